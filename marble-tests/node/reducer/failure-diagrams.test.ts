/** A node that fails in a diagram says so in that frame, although no promise settles there. */
import type { Observable } from 'rxjs';
import {
  catchError,
  delay,
  ignoreElements,
  map,
  mergeMap,
  of,
  Subject,
  switchMap,
  timer,
} from 'rxjs';
import type { Context } from 'rxjs-marbles';
import { describe, it } from 'vitest';
import { subjectChannel } from '../../../adapters/network/channel/channel-network.js';
import { room } from '../../../adapters/node/room/room.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import { ReplicaCluster } from '../../../adapters/tools/index.js';
import { marbles } from '../../marbles.js';

const counter = {
  initialState: 0,
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
  onWarning: () => undefined,
};

const broken = (): never => {
  throw new Error('a bug');
};

/** Emits the name of the error that ends a stream. */
const failureOf = (source$: Observable<unknown>): Observable<string> =>
  source$.pipe(
    ignoreElements(),
    catchError((error: unknown) => of((error as Error).name)),
  );

/** Node c gets this reducer, and learns at 1005 ms that a command is committed. */
function clusterWith(m: Context, reducer: typeof counter.reducer) {
  const cluster = new ReplicaCluster(counter);
  void cluster.node('c').stop();
  const node$ = m.cold('-x').pipe(map(() => cluster.start('c', { reducer })));
  m.cold('1s x')
    .pipe(mergeMap(() => cluster.node('a').dispatch$(2)))
    .subscribe();
  return { cluster, node$ };
}

describe.each(['status$', 'state$', 'role$', 'applied$', 'action$'] as const)('%s', (name) => {
  it(
    'errors when the node fails',
    marbles((m) => {
      const { node$ } = clusterWith(m, broken);
      const failure$ = node$.pipe(switchMap((node) => failureOf(node[name])));
      m.expect(failure$, '^ 3s !').toBeObservable('1005ms e', { e: 'StateDiffers' });
    }),
  );

  it(
    'goes on while the node works',
    marbles((m) => {
      const { node$ } = clusterWith(m, counter.reducer);
      const failure$ = node$.pipe(switchMap((node) => failureOf(node[name])));
      m.expect(failure$, '^ 3s !').toBeObservable('');
    }),
  );
});

it(
  'a test can start the failed node again in the same frame',
  marbles((m) => {
    const { cluster, node$ } = clusterWith(m, broken);
    const sum$ = node$.pipe(
      switchMap((node) => failureOf(node.status$)),
      switchMap(() => cluster.start('c', counter).dispatch$(3)),
    );
    m.expect(sum$, '^ 3s !').toBeObservable('1075ms s', { s: 5 });
  }),
);

it.each([
  ['rejects if the node fails at its start', broken, '2s (e|)'],
  ['resolves if the node can start', counter.reducer, '2s |'],
])('started %s', (_, reducer, expected) =>
  marbles((m) => {
    const { cluster, node$ } = clusterWith(m, counter.reducer);
    node$.pipe(delay(1500)).subscribe((node) => void node.stop());
    const started$ = timer(2000).pipe(switchMap(() => cluster.start('c', { reducer }).started));
    m.expect(failureOf(started$)).toBeObservable(expected, { e: 'ReplayDiffers' });
  })(),
);

it(
  'a room errors when its node fails',
  marbles((m) => {
    const channels = subjectChannel(new Subject<unknown>());
    const options = {
      ...counter,
      name: 'game',
      channels,
      store: () => memoryStore<Uint8Array, Uint8Array>(),
    };
    room({ ...options, create: true })
      .pipe(switchMap((host) => m.cold('5s x').pipe(mergeMap(() => host.dispatch$(2)))))
      .subscribe();
    m.expect(failureOf(room({ ...options, reducer: broken })), '^ 8s !').toBeObservable(
      '5005ms (e|)',
      {
        e: 'StateDiffers',
      },
    );
  }),
);
