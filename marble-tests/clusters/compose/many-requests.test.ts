/** No number of requests that end during their subscription overflows the stack. */
import type { Observable } from 'rxjs';
import {
  catchError,
  concatMap,
  defer,
  EMPTY,
  endWith,
  merge,
  mergeMap,
  of,
  range,
  startWith,
  Subject,
  timer,
  toArray,
} from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { connect, paged, withRefusals } from '../../../adapters/data/app/client/connect.js';
import { defineApp } from '../../../adapters/data/app/index.js';
import { turnScheduler } from '../../../adapters/clock/index.js';
import { subjectChannel } from '../../../adapters/network/channel/channel-network.js';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import type { Slice } from '../../../adapters/node/recipes/index.js';
import {
  effects,
  jobs,
  lock,
  locks,
  runOnce,
  whileLeader,
  whileLocked,
  withEffects,
} from '../../../adapters/node/recipes/index.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { room } from '../../../adapters/node/room/room.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import { AppCluster } from '../../../adapters/tools/testing/app-cluster.js';
import { KeyValueCluster } from '../../../adapters/tools/testing/key-value-cluster.js';
import { marbles } from '../../marbles.js';
import { sums } from '../../node/room/group.js';

/** Behind `concatMap`, the stack of Node has room for at most 1,500 requests. */
const many = 3000;
const few = 20;
const invalid = new Map() as never;
const options = { ids: ['a'], scheduler: turnScheduler };

const { app, query } = defineApp({ user: z.string(), tables: {} });
const lists = app({ list: query(z.any(), (): never => [] as never) });

function replicaOf<State, Command, Result>(slice: Slice<State, Command, Result>) {
  const store = memoryStore<Uint8Array, Uint8Array>();
  const fault$ = new Subject<never>();
  const node = customReplica({
    ...slice,
    id: 'a',
    initialVoters: ['a'],
    network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
    store: { ...store, storage: (action$) => merge(store.storage(action$), fault$) },
    onWarning: () => undefined,
  });
  const fail = async () => {
    fault$.error(new Error('the disk is broken'));
    await node.stop().catch(() => undefined);
    return node;
  };
  onTestFinished(async () => {
    await fail();
  });
  return { node, fail };
}

const failed = <State, Command, Result>(slice: Slice<State, Command, Result>) =>
  replicaOf(slice).fail();

async function stoppedStore() {
  const node = new KeyValueCluster(options).node('a');
  await node.stop();
  return node;
}

async function stoppedApp() {
  const cluster = new AppCluster(lists, options);
  const page = cluster.connect('ann');
  await cluster.stop();
  return { page, node: cluster.node('a') };
}

type Request = () => Observable<unknown>;

const on =
  <Target>(open: () => Target | Promise<Target>, ask: (to: Target) => Observable<unknown>) =>
  async (): Promise<Request> => {
    const target = await open();
    return () => ask(target);
  };

/** Emits `done`, or the name of the error. */
const outcomeOf = (request: Request) =>
  defer(request).pipe(
    endWith('done'),
    catchError((error: unknown) => of((error as Error).name)),
  );

/** The outcomes of requests that wait behind `first$`. */
const queue = (first$: Observable<unknown>, request: Request, count: number) =>
  range(1, count).pipe(
    startWith(0),
    concatMap((at) => (at === 0 ? first$.pipe(concatMap(() => EMPTY)) : outcomeOf(request))),
    toArray(),
  );

const times = (count: number, outcome: string) => Array.from({ length: count }, () => outcome);

describe.each<[string, string, () => Promise<Request>]>([
  ['watch$ of a stopped store', 'done', on(stoppedStore, (store) => store.watch$({ key: 'k' }))],
  ['lease$ of a stopped store', 'done', on(stoppedStore, (store) => store.lease$({ ttlMs: 1000 }))],
  [
    'an invalid deleteRange$',
    'NotApplied',
    on(stoppedStore, (store) => store.deleteRange$({ prefix: invalid })),
  ],
  [
    'lock on a failed node',
    'done',
    on(
      () => failed(locks),
      (node) => lock(node, 'l'),
    ),
  ],
  [
    'whileLocked on a failed node',
    'done',
    on(
      () => failed(locks),
      (node) => whileLocked(node, 'l', () => [1]),
    ),
  ],
  [
    'whileLeader on a failed node',
    'Error',
    on(
      () => failed(sums),
      (node) => whileLeader(node, () => [1]),
    ),
  ],
  [
    'runOnce on a failed node',
    'Error',
    on(
      () => failed(jobs),
      (node) => runOnce(node, 'j', of(1), () => [1]),
    ),
  ],
  [
    'effects on a failed node',
    'Error',
    on(
      () => failed(withEffects(sums, () => true)),
      (node) => effects(node, (due$) => due$),
    ),
  ],
  [
    'a query of a stopped node',
    'AppError',
    on(stoppedApp, ({ node }) => node.as('ann').query.list(1)),
  ],
  [
    'changes$ of an unknown table',
    'AppError',
    on(stoppedApp, ({ node }) => node.changes$('other' as never)),
  ],
  ['a query of a closed page', 'AppError', on(stoppedApp, ({ page }) => page.query.list(1))],
  [
    'withRefusals of a closed page',
    'AppError',
    on(stoppedApp, ({ page }) => withRefusals(page.query.list)(1)),
  ],
  [
    'a list of a closed page',
    'AppError',
    on(stoppedApp, ({ page }) => paged(page.query.list, 1).state$),
  ],
  [
    'a query with an invalid input',
    'AppError',
    on(stoppedApp, ({ page }) => page.query.list(invalid)),
  ],
  [
    'a list with an invalid input',
    'AppError',
    on(stoppedApp, ({ page }) => paged(page.query.list, invalid).state$),
  ],
  [
    'a query of an idle client',
    'done',
    on(
      () => connect<typeof lists>('/live'),
      (page) => page.query.list(1),
    ),
  ],
  [
    'a room with an invalid store',
    'ConfigError',
    on(
      () => subjectChannel(new Subject()),
      (channels) => room({ ...sums, channels, store: invalid }),
    ),
  ],
])('%s', (_, outcome, open) => {
  it('gives each request of a long queue its outcome, in one frame', async () => {
    const request = await open();
    marbles((m) => {
      const outcomes$ = queue(timer(2), request, many);
      m.expect(outcomes$).toBeObservable('--(a|)', { a: times(many, outcome) });
    })();
  });

  it('answers a short queue synchronously', async () => {
    const first$ = new Subject<never>();
    let outcomes: unknown[] = [];
    queue(first$, await open(), few).subscribe((all) => (outcomes = all));
    first$.complete();
    expect(outcomes).toEqual(times(few, outcome));
  });
});

describe('the waiters of a lock on a node that fails', () => {
  /** Returns the numbers of the waiters, in the order in which they catch the error. */
  async function caughtBy(count: number) {
    const { node, fail } = replicaOf(locks);
    await node.dispatch({ type: 'acquire', name: 'l', owner: 'other', forMs: 600_000 });
    const caught: number[] = [];
    range(0, count)
      .pipe(mergeMap((at) => lock(node, 'l').pipe(catchError(() => of(at)))))
      .subscribe((at) => caught.push(at));
    await fail();
    return caught;
  }

  it('all get its error', async () => {
    expect(await caughtBy(many)).toHaveLength(many);
  });

  it('catch it in reverse order, because catchError first passes on the turn', async () => {
    expect(await caughtBy(4)).toEqual([3, 2, 1, 0]);
  });
});
