/** The leader makes a member without its data a non-voter, and later a voter again. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { MemberAddress } from '../../../adapters/node/replica/requests/command-log.js';
import type { Note } from '../../../adapters/node/replica/state/notes.js';
import { MembershipChanger } from '../../../adapters/node/replica/duties/membership.js';
import { StatusTracker } from '../../../adapters/node/replica/status.js';
import type { RejoinOptions } from '../../../adapters/node/replica/duties/rejoin.js';
import { Barriers, promoteNonVoters } from '../../../adapters/node/replica/duties/rejoin.js';
import type { ClusterConfig } from '../../../lib/cluster-config.js';
import {
  clusterOf,
  isJointConsensus,
  toDemoted,
  toFinalConfig,
} from '../../../lib/cluster-config.js';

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
    id: 'a',
    addresses: () => new Map(),
    addressOf: () => undefined,
    config$: this.tracker.config$,
    leader$: this.tracker.leader$,
    sender$: this.tracker.sender$,
    askStatus: async () => null,
    stateMachine: this as never,
  });

  readonly options: RejoinOptions = {
    tracker: this.tracker,
    membership: this.membership,
    stateMachine: this,
    memberAddresses: () => new Map(),
    notes: () => this.notes,
    connect: async () =>
      ({
        ask: async () => ({ type: 'status', status: { applied: this.appliedByC } }),
        close: () => undefined,
      }) as never,
  };

  readonly notes = new Map<string, string>();
  readonly barriers = new Barriers(this.options);

  constructor() {
    this.tracker.onAction({ type: 'roleChanged', role: 'leader', currentTerm: 2, leaderId: 'a' });
    this.tracker.onAction({ type: 'configChanged', config: abc, index: 1 });
    this.tracker.onAction({ type: 'committed', commitIndex: 10 });
    promoteNonVoters(this.options, true).subscribe();
  }

  async dispatch(item?: MemberAddress | Note): Promise<void> {
    this.lastIndex += 1;
    await new Promise((resolve) => setTimeout(resolve, 10));
    if (item && 'note' in item) {
      if (item.value === null) this.notes.delete(item.note);
      else this.notes.set(item.note, item.value);
    }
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

  async barrier(id: string, incarnation?: number): Promise<unknown> {
    const answer = this.barriers
      .commit({ type: 'barrier', id, ...(incarnation !== undefined && { incarnation }) })
      .catch(String);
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
    expect(answers).toMatchObject([barrier, { ...barrier, index: 14 }]);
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

  it.each([
    [500, true],
    [3000, false],
  ])('applies steady writes %i ms after the leader, and gets a vote: %s', async (lagMs, votes) => {
    const leader = new Leader();
    await leader.barrier('c');
    for (let ms = 5000; ms < 15_000; ms += 200) {
      leader.tracker.onApplied(ms);
      leader.appliedByC = ms - lagMs;
      await leader.receiveFromC();
    }
    expect(leader.configs.length > 1).toBe(votes);
  });

  it('does not make the change of an operator fail, and stays removed', async () => {
    const leader = new Leader();
    const barrier = leader.barriers.commit({ type: 'barrier', id: 'c' });
    await vi.advanceTimersByTimeAsync(15);
    const removal = leader.membership.change({ type: 'remove', id: 'c' });
    await vi.advanceTimersByTimeAsync(100);
    await Promise.all([barrier, removal]);
    leader.appliedByC = 100;
    await leader.receiveFromC();
    expect(leader.configs).toEqual([toDemoted(abc, 'c'), clusterOf(['a', 'b'])]);
  });
});

it('a barrier for a new node changes no member', async () => {
  const leader = new Leader();
  expect(await leader.barrier('d')).toMatchObject({ index: 11, isMember: false });
  expect(leader.configs).toEqual([]);
});

it('a node with its own disk stays a voter, so that it can still be part of a majority', async () => {
  const leader = new Leader();
  expect(await leader.barrier('c', 0)).toMatchObject({ index: 11, isMember: true });
  expect([leader.configs, leader.notes.size]).toEqual([[], 0]);
});

it('a second node with the id of the leader gets no barrier', async () => {
  expect(await new Leader().barrier('a')).toContain('another node with the id a leads');
});

describe('the incarnation of an id', () => {
  it('only grows, and is the index of an entry', async () => {
    const leader = new Leader();
    const [, concurrent] = await Promise.all([leader.barrier('d', 9), leader.barrier('d', 8)]);
    for (const answer of [
      concurrent,
      await leader.barrier('d', 7),
      await leader.barrier('d', 99),
    ]) {
      expect(answer).toContain('not the newest incarnation');
    }
    expect([...leader.notes.values()]).toEqual(['9']);
  });

  it('is kept for all members, and for the newest former ones', async () => {
    const leader = new Leader();
    await leader.barrier('c', 1);
    for (let at = 2; at < 300; at += 1) await leader.barrier(`${at}`.padEnd(64, 'x'), at);
    expect(leader.notes.size).toBe(258);
    expect([...leader.notes.values()].slice(0, 2)).toEqual(['1', '43']);
    expect([...leader.notes.keys()].filter((name) => name.length > 63)).toEqual([]);
  });
});
