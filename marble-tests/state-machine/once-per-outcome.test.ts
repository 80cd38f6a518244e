/** Each outcome that the Observable of a write delivers stands for one command. */
import type { Observable } from 'rxjs';
import {
  concatMap,
  delay,
  firstValueFrom,
  lastValueFrom,
  map,
  merge,
  of,
  range,
  retry,
  Subject,
  switchMap,
  take,
  throwError,
  timeout,
  timer,
} from 'rxjs';
import { expect, it } from 'vitest';
import { oncePerOutcome } from '../../adapters/state-machine/once-per-outcome.js';
import { KeyValueCluster } from '../../adapters/tools/testing/key-value-cluster.js';
import { ReplicaCluster } from '../../adapters/tools/testing/replica-cluster.js';
import { marbles } from '../marbles.js';
import { story, sums } from '../node/room/group.js';

// The commands have the results 1, 2, … after four frames.
it.each<[string, Record<string, string>]>([
  ['takes over a pending command', { '^-!': '', '---^': '----(1|)' }],
  ['takes over a result that has arrived', { '^-!': '', '------^': '------(1|)' }],
  ['takes over what was taken over', { '^!': '', '--^!': '', '------^': '------(1|)' }],
  ['sends anew after a result', { '^': '----(1|)', '-----^': '---------(2|)' }],
  ['sends anew beside a running one', { '^': '----(1|)', '-^': '-----(2|)' }],
  ['sends anew beside one that took over', { '^!': '', '--^': '----(1|)', '---^': '-------(2|)' }],
  [
    'takes over each of several commands',
    { '^-!': '', '-^-!': '', '------^': '------(1|)', '-------^': '-------(2|)' },
  ],
])('a subscription %s', (_, subscriptions) =>
  marbles((m) => {
    let sent = 0;
    const write$ = oncePerOutcome(() => m.cold('----(r|)', { r: String((sent += 1)) }));
    for (const [subscription, outcome] of Object.entries(subscriptions)) {
      m.expect(write$, subscription).toBeObservable(outcome);
    }
  })(),
);

it(
  'an error is an outcome, and so is a result after which the subscriber leaves',
  marbles((m) => {
    const outcomes = ['--#', '--(a|)', '--(b|)'].map((each) => m.cold(each));
    const write$ = oncePerOutcome(() => outcomes.shift() ?? []);
    m.expect(write$, '              ^!').toBeObservable('-');
    m.expect(write$, '              ---^').toBeObservable('---#');
    m.expect(write$.pipe(take(1)), '----^').toBeObservable('------(a|)');
    m.expect(write$, '              -------^').toBeObservable('---------(b|)');
  }),
);

it('neither refusals nor kept results overflow the stack', async () => {
  const refused$ = oncePerOutcome(() => throwError(() => new Error('refused')));
  await expect(firstValueFrom(refused$.pipe(retry(5000)))).rejects.toThrow('refused');

  const answer$ = new Subject<void>();
  let sent = 0;
  const write$ = oncePerOutcome(() => answer$.pipe(map(() => (sent += 1))));
  merge(...Array.from({ length: 5000 }, () => write$))
    .subscribe()
    .unsubscribe();
  answer$.next();
  answer$.complete();
  expect(await lastValueFrom(range(5000).pipe(concatMap(() => write$)))).toBe(5000);
});

const slowDisks = { writeMs: { a: 50, b: 50, c: 50 } };
const impatiently = <T>(write$: Observable<T>): Observable<T> =>
  timer(2000).pipe(switchMap(() => write$.pipe(timeout(20), retry(9))));

it(
  'timeout with retry applies a command once on a replica',
  marbles((m) => {
    const node = new ReplicaCluster({ ...sums, ...slowDisks }).node('b');
    m.expect(impatiently(node.dispatch$(30))).toBeObservable('2050ms (r|)', { r: 30 });
    m.expect(node.state$, '1s ^ 3s !').toBeObservable('1s a 1049ms b', { a: 0, b: 30 });
  }),
);

it(
  'a room gives the next subscription the result that the first one has left',
  story(({ member, shows }) => {
    const a = member('a', 'C---');
    const b = member('b', '^---');
    const sum$ = timer(1500).pipe(
      switchMap(() => {
        const add$ = b.current().dispatch$(3);
        const left$ = merge(add$, of(0)).pipe(take(1));
        return left$.pipe(
          delay(1000),
          switchMap(() => add$),
        );
      }),
    );
    shows(sum$, '    --3-');
    shows(a.state$, '03--');
  }),
);

it(
  'timeout with retry writes once to a key-value store',
  marbles((m) => {
    const store = new KeyValueCluster(slowDisks).node('b');
    const operations = [{ put: 'other', value: 'v' }];
    const transaction$ = store.transaction$({
      checks: [{ key: 'other', absent: true }],
      operations,
    });
    const writes: Observable<string>[] = [
      store.compareAndSet$('key', undefined, 'v'),
      transaction$.pipe(map(({ outcome }) => outcome)),
    ];
    for (const write$ of writes) {
      m.expect(impatiently(write$)).toBeObservable('2050ms (d|)', { d: 'done' });
    }
  }),
);

it(
  'a transaction that only reads never gets the answer of an earlier subscription',
  marbles((m) => {
    const store = new KeyValueCluster().node('b');
    const count$ = store.transaction$({ operations: [{ count: {} }] });
    count$.subscribe().unsubscribe();
    const later$ = timer(1000).pipe(
      switchMap(() => store.put$('key', 'v')),
      switchMap(() => count$),
      map((answer) => answer.outcome === 'done' && answer.results[0]),
    );
    m.expect(later$).toBeObservable('1s (c|)', { c: 1 });
  }),
);
