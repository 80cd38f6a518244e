/** Watches on a node of the same process. */
import { concat, concatMap, ignoreElements, lastValueFrom, range } from 'rxjs';
import { expect, it } from 'vitest';
import { KeyValueCluster } from '../../../adapters/tools/testing/key-value-cluster.js';
import { marbles } from '../../marbles.js';
import { pass, settle } from '../../stepped-time.js';
import { ClockedCluster } from './clocked-cluster.js';

it.each(['a', 'b'])('on %s has a put that follows it before the first election', async (id) => {
  const store = new ClockedCluster().node(id);
  const types: string[] = [];
  store.watch$({ key: 'k' }).subscribe(({ type }) => types.push(type));
  await settle(store.put('k', 'v'));
  await pass(200);
  expect(types).toEqual(['watching', 'changes']);
});

it('gets the current values once, although other writes overflow the recent commands', () => {
  let pieces = 0;
  marbles((m) => {
    const { put, put$, watch$, close } = new KeyValueCluster({ ids: ['a'] }).node('a');
    const fill$ = range(60).pipe(concatMap((key) => put$(`w${key}`, 'v'.repeat(270_000))));
    concat(fill$.pipe(ignoreElements()), watch$({ prefix: 'w' }, { after: 0 })).subscribe(
      (event) => {
        if (event.type !== 'current') return;
        pieces += 1;
        if (pieces <= 20 && pieces % 2 === 0) void put('other', 'v'.repeat(1 << 20));
      },
    );
    m.cold('2s x').subscribe(close);
  })();
  expect(pieces).toBe(60);
});

it('errors with its node', async () => {
  const store = new ClockedCluster({ ids: ['a'] }).node('a');
  const ended = lastValueFrom(store.watch$({ all: true })).catch(String);
  await pass(1000);
  store.requests.tracker.end(new Error('the disk failed'));
  expect(await ended).toContain('the disk failed');
});

it('reports each of several transactions in one entry with its own keys', async () => {
  const store = new ClockedCluster().node('a');
  const keys = ['k1', 'k2', 'k3'];
  await settle(store.transaction({ operations: keys.map((put) => ({ put, value: 'v' })) }));
  const deleted: string[] = [];
  store.watch$({ prefix: 'k' }).subscribe((event) => {
    if (event.type === 'changes') deleted.push(...event.changes.map(({ key }) => key));
  });
  await pass(200);
  await settle(
    Promise.all(keys.map((key) => store.transaction({ operations: [{ delete: key }] }))),
  );
  await pass(200);
  expect(deleted).toEqual(keys);
});
