/** `status$` of a replica, and `selectStatus()` on its actions. */
import { first } from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Replica } from '../../../adapters/node/reducer/options.js';
import type { ReplicaStatus } from '../../../adapters/node/replica/status.js';
import { MemoryDisk } from '../../../adapters/storage/memory-store.js';
import { ReplicaCluster } from '../../../adapters/tools/index.js';
import { ofType } from '../../../lib/selectors.js';
import type { RaftStatus } from '../../../lib/raft-status.js';
import { selectStatus } from '../../../lib/status.js';
import { settle } from '../../stepped-time.js';

type Overlap = Pick<RaftStatus, keyof RaftStatus & keyof ReplicaStatus>;

interface Both {
  own?: Overlap;
  selected?: Overlap;
}

const sum = {
  initialState: 0,
  reducer: (state: number, by: number) => ({ state: state + by, result: state + by }),
  onWarning: () => undefined,
};

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function overlapOf({ role, term, leaderId, commitIndex, config, isReady }: Overlap): Overlap {
  return { role, term, leaderId, commitIndex, config, isReady };
}

function watch(node: Replica<number, number, number>): Both {
  const both: Both = {};
  const error = (): void => undefined;
  node.status$.subscribe({ next: (status) => (both.own = overlapOf(status)), error });
  node.action$
    .pipe(selectStatus())
    .subscribe({ next: (status) => (both.selected = overlapOf(status)), error });
  return both;
}

it('both agree through a start, elections, isolation, a rejoin and the close', async () => {
  const cluster = new ReplicaCluster(sum);
  const watched = new Map(cluster.ids.map((id) => [id, watch(cluster.node(id))]));
  /** Compares after each step of the time, and returns the ready nodes. */
  const compare = async (phase: string): Promise<string> => {
    for (let step = 0; step < 300; step += 1) {
      await vi.advanceTimersByTimeAsync(10);
      for (const [id, { own, selected }] of watched) {
        expect(selected, `${id}, step ${step} of: ${phase}`).toEqual(own);
      }
    }
    return [...watched].flatMap(([id, { own }]) => (own?.isReady ? id : [])).join('');
  };
  expect(await compare('start')).toBe('abc');
  watched.set('d', watch(cluster.start('d', { priority: 'never' })));
  expect(await compare('no member')).toBe('abc');
  const add = (): Promise<void> => cluster.node('a').changeVoters(['a', 'b', 'c', 'd']);
  const called$ = cluster.node('d').leader$.pipe(first(Boolean));
  called$.subscribe(() => cluster.cut$.next(['d']));
  add().catch(() => undefined);
  expect(await compare('a learner is cut off')).toBe('abc');
  cluster.cut$.next([]);
  await settle(add());
  void cluster.node('b').dispatch(2);
  expect(await compare('new member')).toBe('abcd');
  cluster.cut$.next(['d']);
  expect(await compare('a node that never campaigns is cut off')).toBe('abc');
  cluster.cut$.next(['a']);
  expect(await compare('the leader is cut off')).toBe('bcd');
  cluster.cut$.next([]);
  expect(await compare('healed')).toBe('abcd');
  void cluster.node('c').stop();
  expect(await compare('a follower stops')).toBe('abd');
  cluster.disks.set('c', new MemoryDisk());
  watched.set('c', watch(cluster.start('c')));
  expect(await compare('rejoin')).toBe('abcd');
  void cluster.stop();
  expect(await compare('close')).toBe('');
});

it('a leader that has stopped is no active leader', async () => {
  const cluster = new ReplicaCluster({ ...sum, ids: ['a'] });
  const node = cluster.node('a');
  await settle(node.dispatch(1));
  const seen: string[] = [];
  node.action$.pipe(ofType('statusChanged')).subscribe(({ status, isActiveLeader }) => {
    seen.push(`${status.role} ${isActiveLeader}`);
  });
  await settle(cluster.stop());
  expect(new Set(seen)).toEqual(new Set(['leader true', 'follower false']));
});

it('neither is ready while the node loads a snapshot', async () => {
  const cluster = new ReplicaCluster(sum);
  await settle(cluster.node('a').dispatch(1));
  cluster.cut$.next(['c']);
  await vi.advanceTimersByTimeAsync(3000);
  for (const id of ['a', 'b']) {
    await settle(cluster.node(id).dispatch(1));
    await settle(cluster.node(id).takeSnapshot());
  }
  // A restart drops the entries that a snapshot covers.
  await settle(Promise.all([cluster.node('a').stop(), cluster.node('b').stop()]));
  cluster.start('b');
  await settle(cluster.start('a').dispatch(1));
  const { action$, status$ } = cluster.node('c');
  const both = watch(cluster.node('c'));
  const whileLoading: unknown[] = [];
  let appliedIndex = 0;
  let restoredIndex = 0;
  status$.subscribe((status) => ({ appliedIndex } = status));
  action$.subscribe((action) => {
    if (action.type === 'restore') restoredIndex = action.snapshot.position.index;
    if (appliedIndex < restoredIndex) whileLoading.push(both.own?.isReady, both.selected?.isReady);
  });
  cluster.cut$.next([]);
  await vi.advanceTimersByTimeAsync(3000);
  expect(new Set(whileLoading)).toEqual(new Set([false]));
  expect([both.own?.isReady, both.selected?.isReady]).toEqual([true, true]);
  await settle(cluster.stop());
});

it('both show a follower that is not ready before an error ends the node', async () => {
  const cluster = new ReplicaCluster(sum);
  await settle(cluster.node('a').dispatch(1));
  await settle(cluster.node('c').stop());
  const reducer = (state: number, by: number): { state: number; result: number } => {
    if (by === 7) throw new Error('another reducer');
    return sum.reducer(state, by);
  };
  const both = watch(cluster.start('c', { reducer }));
  await vi.advanceTimersByTimeAsync(3000);
  expect(both.selected).toMatchObject({ leaderId: 'a', isReady: true });
  await settle(cluster.node('a').dispatch(7));
  await vi.advanceTimersByTimeAsync(3000);
  await expect(cluster.node('c').stop()).rejects.toThrow('another reducer');
  expect(both.selected).toMatchObject({ role: 'follower', leaderId: null, isReady: false });
  await settle(cluster.stop());
});

it("a node's report has the leader of its last roleChanged, which dashboards also get", async () => {
  const cluster = new ReplicaCluster(sum);
  await settle(cluster.node('a').dispatch(1));
  const learner = cluster.start('d');
  const both = watch(learner);
  let leader: string | null = null;
  learner.action$.pipe(ofType('roleChanged')).subscribe(({ leaderId }) => (leader = leaderId));
  learner.leader$.pipe(first(Boolean)).subscribe(() => cluster.cut$.next(['d']));
  const added = cluster.node('a').changeVoters(['a', 'b', 'c', 'd']);
  added.catch(() => undefined);
  await vi.advanceTimersByTimeAsync(3000);
  expect([both.own?.leaderId, leader]).toEqual([null, 'a']);
  const answer = await settle(learner.requests.answer({ type: 'status' }, false));
  expect(answer).toMatchObject({ status: { leader } });
  void learner.stop();
  const whileStopping = await settle(learner.requests.answer({ type: 'status' }, false));
  expect(whileStopping).toMatchObject({ status: { leader } });
  await settle(cluster.stop());
});
