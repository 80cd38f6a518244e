/**
 * Membership changes of running replicas (§6). A new node first gets the log as a non-voter, and
 * then becomes a voter.
 */
import { BehaviorSubject } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ChangeRefused } from '../../../adapters/errors.js';
import { clock } from '../../../adapters/clock/clock.js';
import type { CurrentConfig, ReplicaStatus } from '../../../adapters/node/replica/status.js';
import {
  NotApplied,
  NotLeader,
  OutcomeUnknown,
} from '../../../adapters/state-machine/state-machine.js';
import { maxVoters } from '../../../adapters/node/replica/protocol.js';
import { MembershipChanger } from '../../../adapters/node/replica/duties/membership.js';
import type { ClusterConfig } from '../../../lib/cluster-config.js';
import { clusterOf, isJointConsensus, toFinalConfig } from '../../../lib/cluster-config.js';
import { outcomeOf } from '../../stepped-time.js';
import { ReplicaCluster } from './replica-cluster.js';

const reducer = (sum: number, by: number): { state: number; result: number } => ({
  state: sum + by,
  result: sum + by,
});

type Counters = ReplicaCluster<number, number, number>;
type Options = ConstructorParameters<typeof ReplicaCluster<number, number, number>>[0];

let cluster: Counters;

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(async () => {
  await cluster.stop();
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
});

function start(options: Partial<Options> = {}): void {
  cluster = new ReplicaCluster({ reducer, initialState: 0, ...options });
}

function statusOf(id: string): ReplicaStatus {
  let status: ReplicaStatus | undefined;
  cluster
    .node(id)
    .status$.subscribe((each) => (status = each))
    .unsubscribe();
  return status as ReplicaStatus;
}

/** Waits until the others have applied all committed entries. */
const advance = async (): Promise<unknown> => vi.advanceTimersByTimeAsync(500);

async function refusal(change: Promise<unknown>): Promise<string> {
  const error = await outcomeOf(change);
  expect(error).toBeInstanceOf(ChangeRefused);
  return (error as ChangeRefused).reason;
}

describe('voters', () => {
  it('are added by way of any node, and count towards the majority', async () => {
    start({ snapshotEvery: { entries: 5 } });
    const leader = await cluster.leader();
    for (let times = 0; times < 12; times += 1) await outcomeOf(leader.dispatch(1));
    cluster.start('d');
    const [follower] = await cluster.followers();
    expect(await outcomeOf(follower.changeVoters(['a', 'b', 'c', 'd']))).toBeUndefined();
    await advance();
    for (const id of ['a', 'b', 'c', 'd']) {
      expect(statusOf(id).config).toEqual(clusterOf(['a', 'b', 'c', 'd']));
    }
    expect(cluster.node('d').state).toBe(12);
    // Three of four are needed now: without d, there is no majority if another node is down.
    const away = cluster.ids.filter((id) => id !== leader.id).slice(0, 1);
    cluster.cut$.next(away);
    expect(await outcomeOf(leader.dispatch(1))).toBe(13);
    expect(await outcomeOf(cluster.node('d').dispatch(1))).toBe(14);
  });

  it('are replaced in one step, also the leader', async () => {
    start();
    const leader = await cluster.leader();
    await outcomeOf(leader.dispatch(40));
    const [kept, other] = await cluster.followers();
    cluster.start('d');
    cluster.start('e');
    const next = [kept.id, 'd', 'e'];
    expect(await outcomeOf(kept.changeVoters(next))).toBeUndefined();
    await cluster.leader(...next);
    expect(await outcomeOf(cluster.node('d').dispatch(2))).toBe(42);
    expect(statusOf(leader.id)).toMatchObject({ isRemoved: true, role: 'follower' });
    await Promise.all([outcomeOf(leader.stop()), outcomeOf(other.stop())]);
    expect(await outcomeOf(cluster.node('e').dispatch(1))).toBe(43);
  });

  it('stay the same if the requested list has only another order', async () => {
    start();
    const leader = await cluster.leader();
    const before = statusOf(leader.id).commitIndex;
    expect(await outcomeOf(leader.changeVoters(['c', 'a', 'b']))).toBeUndefined();
    expect(statusOf(leader.id).commitIndex).toBe(before);
  });

  it('learn of their removal, and can be added again', async () => {
    start();
    const leader = await cluster.leader();
    const [removed, kept] = await cluster.followers();
    expect(await outcomeOf(leader.changeVoters([leader.id, kept.id]))).toBeUndefined();
    // The removed node requests votes, and gets a removal notice.
    await vi.advanceTimersByTimeAsync(3000);
    expect(statusOf(removed.id).isRemoved).toBe(true);
    expect(await outcomeOf(leader.dispatch(1))).toBe(1);
    expect(await outcomeOf(leader.changeVoters(['a', 'b', 'c']))).toBeUndefined();
    await advance();
    expect(statusOf(removed.id).isRemoved).toBe(false);
    expect(removed.state).toBe(1);
  });
});

describe('voters', () => {
  it('are changed by a leader with rare heartbeats', async () => {
    let drawn = 0;
    const electionTimeoutMs = { minimum: 6000, jitter: 6000 };
    const random = (): number => (drawn++ % 6) / 6;
    start({ clock: clock({ electionTimeoutMs, heartbeatMs: 3000, random }) });
    const leader = await cluster.leader();
    const [, kept] = await cluster.followers();
    expect(await outcomeOf(leader.changeVoters([leader.id, kept.id]))).toBeUndefined();
  });
});

it('are changed once if the request is repeated meanwhile', async () => {
  start({ timeoutMs: 20_000 });
  const leader = await cluster.leader();
  const changes = [
    leader.changeVoters(['a', 'b', 'c', 'd']),
    leader.changeVoters(['d', 'c', 'b', 'a']),
  ];
  const before = statusOf(leader.id).commitIndex;
  cluster.start('d');
  const ends = await Promise.all(changes.map(outcomeOf));
  expect(ends).toEqual([undefined, undefined]);
  expect(statusOf(leader.id).config).toEqual(clusterOf(['a', 'b', 'c', 'd']));
  expect(statusOf(leader.id).commitIndex - before).toBeLessThanOrEqual(3);
});

it('are added to a single node with rare heartbeats', async () => {
  let drawn = 0;
  const electionTimeoutMs = { minimum: 6000, jitter: 6000 };
  const random = (): number => (drawn++ % 6) / 6;
  start({ clock: clock({ electionTimeoutMs, heartbeatMs: 3000, random }), timeoutMs: 20_000 });
  const leader = await cluster.leader();
  const [other] = await cluster.followers();
  expect(await outcomeOf(leader.changeVoters([leader.id]))).toBeUndefined();
  cluster.cut$.next([other.id]);
  const both = [leader.id, other.id];
  expect(await refusal(leader.changeVoters(both))).toBe('noMajority');
  // Its heartbeat interval is longer than the timeout for voters.
  await vi.advanceTimersByTimeAsync(1600);
  cluster.cut$.next([]);
  expect(await outcomeOf(leader.changeVoters(both))).toBeUndefined();
  expect(statusOf(leader.id).config.voters).toHaveLength(2);
});

describe('a change ends without leaving a timer', () => {
  it('if the node stops while it checks the voters', async () => {
    start();
    const leader = await cluster.leader();
    const [lost] = await cluster.followers();
    cluster.cut$.next([lost.id]);
    const change = leader.changeVoters([leader.id, lost.id]).catch((error: unknown) => error);
    await vi.advanceTimersByTimeAsync(100);
    await cluster.stop();
    expect(vi.getTimerCount()).toBe(0);
    expect(await change).toBeInstanceOf(NotLeader);
  });

  it('if the node stops while a member catches up', async () => {
    start();
    const leader = await cluster.leader();
    const change = leader.changeVoters(['a', 'b', 'c', 'd']).catch((error: unknown) => error);
    await vi.advanceTimersByTimeAsync(1000);
    await cluster.stop();
    expect(vi.getTimerCount()).toBe(0);
    expect(await change).toBeInstanceOf(NotLeader);
  });
});

type ChangerOptions = ConstructorParameters<typeof MembershipChanger>[0];

function changerOn({
  changeConfig,
  ...streams
}: Pick<ChangerOptions, 'config$' | 'leader$' | 'sender$'> &
  Pick<ChangerOptions['stateMachine'], 'changeConfig'>): MembershipChanger {
  const never = (): Promise<never> => new Promise(() => undefined);
  return new MembershipChanger({
    id: 'a',
    ...streams,
    stateMachine: { changeConfig, read: never, dispatch: never },
    addresses: () => new Map(),
    addressOf: () => undefined,
    askStatus: async () => null,
  });
}

it('a change is not applied on top of a newer one by another leader', async () => {
  start();
  const current = (config: ClusterConfig, index: number): CurrentConfig => ({
    config,
    index,
    isCommitted: true,
  });
  const config$ = new BehaviorSubject(current(clusterOf(['a', 'b', 'c']), 1));
  const leader$ = new BehaviorSubject<string | null>('a');
  const sender$ = new BehaviorSubject('a');
  const proposed: ClusterConfig[] = [];
  const changeConfig = async (config: ClusterConfig) => {
    proposed.push(config);
    const index = config$.value.index + 1;
    config$.next(current(isJointConsensus(config) ? toFinalConfig(config) : config, index));
    return { term: 1, index };
  };
  const voters = changerOn({ changeConfig, config$, leader$, sender$ });
  const change = voters
    .change({ type: 'changeVoters', voters: ['a', 'b', 'd'] })
    .catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(100);
  leader$.next('b');
  config$.next(current(clusterOf(['a', 'b', 'c', 'e']), 7));
  leader$.next('a');
  sender$.next('b');
  sender$.next('d');
  expect(await change).toBeInstanceOf(NotLeader);
  expect(proposed.filter(isJointConsensus)).toEqual([]);
});

it('an appended change has an unknown outcome after a step-down', async () => {
  start();
  const config = clusterOf(['a', 'b', 'c']);
  const config$ = new BehaviorSubject<CurrentConfig>({ config, index: 1, isCommitted: true });
  const leader$ = new BehaviorSubject<string | null>('a');
  const sender$ = new BehaviorSubject('b');
  const changeConfig = async (to: ClusterConfig) => {
    config$.next({ config: to, index: 2, isCommitted: true });
    leader$.next('b');
    return { term: 1, index: 2 };
  };
  const voters = changerOn({ changeConfig, config$, leader$, sender$ });
  // The next leader completes the joint configuration.
  expect(
    await outcomeOf(voters.change({ type: 'changeVoters', voters: ['a', 'b'] })),
  ).toBeInstanceOf(OutcomeUnknown);
});

describe('a change is refused', () => {
  it('if the new node does not start: it stays a non-voter', async () => {
    start({ timeoutMs: 20_000 });
    const leader = await cluster.leader();
    const four = ['a', 'b', 'c', 'd'];
    expect(await refusal(leader.changeVoters(four))).toBe('notCaughtUp');
    expect(statusOf(leader.id).config).toEqual({ ...clusterOf(cluster.ids), nonVoters: ['d'] });
    expect(await outcomeOf(leader.dispatch(1))).toBe(1);
    // The next change removes it or makes it a voter.
    cluster.start('d');
    expect(await outcomeOf(leader.changeVoters(four))).toBeUndefined();
    expect(statusOf(leader.id).config).toEqual(clusterOf(four));
  });

  it('if too few voters run to commit it', async () => {
    start({ timeoutMs: 20_000 });
    const leader = await cluster.leader();
    const [lost, kept] = await cluster.followers();
    cluster.cut$.next([lost.id]);
    const error = await outcomeOf(leader.changeVoters([leader.id, lost.id]));
    expect(error).toMatchObject({ reason: 'noMajority' });
    expect((error as Error).message).toContain(`No answer from ${lost.id}`);
    // A change without the lost node succeeds.
    expect(await outcomeOf(leader.changeVoters([leader.id, kept.id]))).toBeUndefined();
  });

  it('during another change', async () => {
    start({ timeoutMs: 20_000 });
    const leader = await cluster.leader();
    const first = leader.changeVoters(['a', 'b', 'c', 'd']);
    const second = leader.changeVoters(['a', 'b']);
    expect(await refusal(second)).toBe('changeInProgress');
    expect(await refusal(first)).toBe('notCaughtUp');
  });

  it('during another change whose ids look the same when they are joined', async () => {
    start({ timeoutMs: 20_000 });
    const leader = await cluster.leader();
    const first = leader.changeVoters(['a', 'b', 'c', 'd']);
    const second = leader.changeVoters(['a', 'b', 'c, d']);
    expect(await refusal(second)).toBe('changeInProgress');
    expect(await refusal(first)).toBe('notCaughtUp');
  });

  it('without a leader, with NotApplied', async () => {
    start({ timeoutMs: 500 });
    cluster.cut$.next(['a', 'b']);
    const outcome = outcomeOf(cluster.node('c').changeVoters(['a', 'b']));
    expect(await outcome).toBeInstanceOf(NotLeader);
  });

  it.each([
    ['no voters', [], 'a cluster needs at least one voter'],
    ['a duplicate id', ['a', 'a'], 'a node id is listed twice'],
    ['no node ids', [''], '"" is not a node id'],
    [
      'too many',
      Array.from({ length: maxVoters + 1 }, (_, at) => `n${at}`),
      `${maxVoters + 1} voters, and the limit is ${maxVoters}`,
    ],
  ])('to %s', async (_, voters, text) => {
    start();
    const leader = await cluster.leader();
    const error = await outcomeOf(leader.changeVoters(voters));
    expect(error).toBeInstanceOf(NotApplied);
    expect((error as Error).message).toContain(text);
  });
});
