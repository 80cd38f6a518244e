/** The leader makes a member without its data a non-voter, and later a voter again. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { MembershipChanger } from '../../adapters/replica/membership.js';
import { StatusTracker } from '../../adapters/replica/node-status.js';
import type { RejoinOptions } from '../../adapters/replica/rejoin.js';
import { commitBarrierAndDemote, promoteNonVoters } from '../../adapters/replica/rejoin.js';
import type { ClusterConfig } from '../../lib/cluster-config.js';
import { clusterOf, isJointConsensus, toDemoted, toFinalConfig } from '../../lib/cluster-config.js';

const abc = clusterOf(['a', 'b', 'c']);

/** The leader `a`. It commits each entry after 10 ms. */
class Leader {
  readonly tracker = new StatusTracker('a');
  readonly configs: ClusterConfig[] = [];
  appliedIndex = 10;
  private lastIndex = 10;
  /** As `c` reports it. */
  appliedByC = 0;

  readonly membership = new MembershipChanger({
    ...{ id: 'a', addresses: () => new Map(), addressOf: () => undefined },
    ...{ config$: this.tracker.config$, leader$: this.tracker.leader$ },
    ...{ sender$: this.tracker.sender$, askStatus: async () => null, stateMachine: this as never },
  });

  readonly options: RejoinOptions = {
    ...{ tracker: this.tracker, membership: this.membership, stateMachine: this },
    memberAddresses: () => new Map(),
    connect: async () =>
      ({
        ask: async () => ({ type: 'status', status: { applied: this.appliedByC } }),
        close: () => undefined,
      }) as never,
  };

  constructor() {
    this.tracker.onAction({ type: 'roleChanged', role: 'leader', currentTerm: 2, leaderId: 'a' });
    this.tracker.onAction({ type: 'configChanged', config: abc, index: 1 });
    this.tracker.onAction({ type: 'committed', commitIndex: 10 });
    promoteNonVoters(this.options).subscribe();
  }

  async dispatch(): Promise<void> {
    this.lastIndex += 1;
    await new Promise((resolve) => setTimeout(resolve, 10));
    this.tracker.onAction({ type: 'committed', commitIndex: (this.appliedIndex += 1) });
  }

  /** The heartbeats of a read get an answer. */
  async read(): Promise<void> {
    this.tracker.sender$.next('b');
  }

  async changeConfig(config: ClusterConfig): Promise<void> {
    this.configs.push(config);
    this.tracker.onAction({ type: 'configChanged', config, index: this.lastIndex + 1 });
    await this.dispatch();
    if (isJointConsensus(config)) await this.changeConfig(toFinalConfig(config));
  }

  async barrier(id: string): Promise<unknown> {
    const answer = commitBarrierAndDemote(id, this.options);
    await vi.advanceTimersByTimeAsync(50);
    return answer;
  }

  async receiveFromC(): Promise<void> {
    this.tracker.sender$.next('c');
    await vi.advanceTimersByTimeAsync(200);
  }
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

describe('a member that asks for a barrier', () => {
  it('becomes a non-voter once, although each node forwards its request', async () => {
    const leader = new Leader();
    const answers = await Promise.all([leader.barrier('c'), leader.barrier('c')]);
    expect(leader.configs).toEqual([toDemoted(abc, 'c')]);
    const barrier = { type: 'barrier', term: 2, index: 13, isMember: true };
    expect(answers).toEqual([barrier, barrier]);
  });

  it('becomes a voter only when it has applied the change that made it a non-voter', async () => {
    const leader = new Leader();
    await leader.barrier('c');
    leader.appliedByC = 11;
    await leader.receiveFromC();
    expect(leader.configs).toHaveLength(1);
    leader.appliedByC = 12;
    await leader.receiveFromC();
    expect(leader.configs.at(-1)).toEqual(abc);
  });

  it('does not make the change of an operator fail, and stays removed', async () => {
    const leader = new Leader();
    const barrier = commitBarrierAndDemote('c', leader.options);
    await vi.advanceTimersByTimeAsync(15);
    const removal = leader.membership.change({ type: 'remove', id: 'c' });
    await vi.advanceTimersByTimeAsync(100);
    await Promise.all([barrier, removal]);
    leader.appliedByC = 100;
    await leader.receiveFromC();
    expect(leader.configs).toEqual([toDemoted(abc, 'c'), clusterOf(['a', 'b'])]);
  });
});

it.each(['a', 'd'])('a barrier for the leader or a new node changes no member: %s', async (id) => {
  const leader = new Leader();
  expect(await leader.barrier(id)).toMatchObject({ index: 11, isMember: id === 'a' });
  expect(leader.configs).toEqual([]);
});
