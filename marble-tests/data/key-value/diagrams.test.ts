/** The store in virtual time. */
import { catchError, concat, filter, ignoreElements, map, of, switchMap } from 'rxjs';
import { it } from 'vitest';
import type { KeyValueStore } from '../../../adapters/data/key-value/client.js';
import { KeyValueCluster } from '../../../adapters/tools/testing/key-value-cluster.js';
import { marbles } from '../../marbles.js';

const values$ = (store: KeyValueStore<string, string>, after?: number) =>
  store.watch$({ all: true }, after === undefined ? { from: 1 } : { after }).pipe(
    filter((event) => event.type === 'changes'),
    map(({ changes }) => changes.map(({ value }) => value ?? 'x').join('')),
  );

it(
  'a key expires on time although its leader is cut off',
  marbles((m) => {
    const { node, cut$ } = new KeyValueCluster();
    node('b').put$('k', 'v', { ttlMs: 120_000 }).subscribe();
    m.cold('1s a', { a: ['a'] }).subscribe((cut) => cut$.next(cut));
    m.expect(values$(node('b'))).toBeObservable('400ms v 119999ms x');
  }),
);

it(
  'a holder that is cut off loses its lease no later than its keys',
  marbles((m) => {
    const { node, cut$ } = new KeyValueCluster();
    const { lease$, put } = node('c');
    const held$ = lease$({ ttlMs: 3000 }).pipe(
      switchMap((lease) => put('k', 'v', { lease })),
      map(() => 'h'),
      catchError(() => of('e')),
    );
    m.cold('10500ms c', { c: ['c'] }).subscribe((cut) => cut$.next(cut));
    m.expect(held$).toBeObservable('405ms h 12594ms (e|)');
    m.expect(values$(node('a'))).toBeObservable('405ms v 12594ms x');
  }),
);

it(
  'a watch continues after a list, with one event for a transaction',
  marbles((m) => {
    const store = new KeyValueCluster().node('b');
    const operations = [{ put: 'b', value: 'B' }, { deleteRange: { prefix: 'a' } }];
    const later$ = store.transaction$({ operations }).pipe(ignoreElements());
    const seen$ = store.put$('a', 'A').pipe(
      switchMap(() => store.list()),
      switchMap(({ revision }) => concat(later$, values$(store, revision))),
    );
    m.expect(seen$).toBeObservable('400ms e', { e: 'Bx' });
  }),
);
