/** When a leader offers its role to a voter of a higher priority. */
import { describe, expect, it } from 'vitest';
import type { AppendEntriesCall } from '../../lib/index.js';
import type { TestNode } from './alphabet.js';
import {
  at,
  call,
  campaign,
  handle,
  leading,
  persisted,
  received,
  reply,
  restarted,
  sent,
  settle,
  started,
  timedOut,
  timeoutNow,
  vote,
  voteCall,
} from './alphabet.js';

const one = restarted([1], { announceCommits: false });

interface Follower {
  readonly priority?: number;
  /** By how many heartbeats its answers are late. */
  readonly lag?: number;
  readonly until?: number;
}

/** The followers answer, and never take over. Returns the heartbeats at which offers begin. */
function offersOf(node: TestNode, beats: number, followers: Record<string, Follower>): string[] {
  const { currentTerm: term, log } = node;
  const offers: string[] = [];
  const rounds: number[] = [];
  let asked: string | undefined;
  for (let beat = 1; beat <= beats; beat += 1) {
    const messages = sent(settle(node, timedOut));
    rounds.push((messages[0]?.[1] as AppendEntriesCall).round);
    const target = messages.find(([, { type }]) => type === 'timeoutNow')?.[0];
    if (target !== undefined && target !== asked) offers.push(`${target} at ${beat}`);
    asked = target;
    for (const [id, { priority, lag = 0, until = Infinity }] of Object.entries(followers)) {
      const round = rounds.at(-1 - lag);
      if (round === undefined || beat > until) continue;
      settle(node, received(reply(id, term, { round, last: log.lastPosition, priority })));
    }
  }
  return offers;
}

function elect(node: TestNode): TestNode {
  campaign(node);
  settle(node, received(vote('c', node.currentTerm)));
  return node;
}

/** A node that has seen b ask for votes after this many offers of other leaders. */
function voterAfter(offers: number): TestNode {
  const node = started(one);
  for (let count = 0; count < offers; count += 1) {
    settle(node, received(voteCall('b', node.currentTerm + 1, at(1, 1), true)));
  }
  return node;
}

describe('a preferred node that does not take over', () => {
  const followers = { b: { priority: 2 }, c: {} };

  it('is tried ever more rarely, up to a limit', () => {
    const beats = offersOf(leading(one, 'b'), 6500, followers).map((each) => Number(each.slice(5)));
    const waits = beats.slice(1).map((beat, index) => beat - (beats[index] ?? 0) - 10);
    expect(waits).toEqual([32, 64, 128, 256, 512, 1024, 2048, 2048]);
  });

  it('leaves the role to the next best one', () => {
    const offers = offersOf(leading(one, 'b'), 20, { b: { priority: 3 }, c: { priority: 2 } });
    expect(offers).toEqual(['b at 2', 'c at 13']);
  });

  it('is tried by the next leader at once after one failure, and later after more', () => {
    const first = (offers: number) => offersOf(elect(voterAfter(offers)), 130, followers)[0];
    expect([0, 1, 2, 3].map(first)).toEqual(['b at 2', 'b at 2', 'b at 64', 'b at 128']);
  });

  // After three offers, it must lead for 800 + 128 heartbeats. A minimum counts as 5.
  it.each([
    ['is forgiven after it has led for long', 'b', 928, 186, 'b at 2'],
    ['is not forgiven after too few calls', 'b', 927, 186, 'b at 128'],
    ['is not forgiven after many calls in a short time', 'b', 2000, 185, 'b at 128'],
    ['is not forgiven when another node has led', 'c', 928, 186, 'b at 128'],
  ])('%s', (_, leader, calls, minimums, first) => {
    const node = voterAfter(3);
    for (let round = 1; round <= calls; round += 1) {
      settle(node, received(call(leader, 4, { prev: at(1, 1), round })));
    }
    const silence = { type: 'minimumElapsed', minimums } as const;
    settle(node, silence);
    expect(offersOf(elect(node), 130, followers)[0]).toBe(first);
  });

  it.each([
    ['its target', timeoutNow('b', 4)],
    ['another voter', voteCall('c', 5, at(1, 1), true)],
  ])('gets the next offer at once from %s after it has handed over', (_, message) => {
    const node = voterAfter(3);
    settle(node, received(call('b', 4, { prev: at(1, 1) })), received(message));
    expect(offersOf(elect(node), 130, followers)[0]).toBe('b at 2');
  });
});

describe('a preferred node that is always behind a nearer one', () => {
  it('gets the offer at the second checkpoint', () => {
    const offers = offersOf(leading(one, 'c'), 30, { b: { priority: 2, lag: 3 }, c: {} });
    expect(offers).toEqual(['b at 20']);
  });

  it('gets none if it has stopped answering, or has no higher priority', () => {
    const dead = { b: { priority: 2, lag: 3, until: 9 }, c: {} };
    expect(offersOf(leading(one, 'c'), 60, dead)).toEqual([]);
    expect(offersOf(leading(one, 'c'), 60, { b: { lag: 3 }, c: {} })).toEqual([]);
  });
});

it('a target with a slow disk still asks for votes, and for pre-votes a timeout later', () => {
  const node = started(one);
  handle(node, received(call('b', 1, { prev: at(1, 1) })), received(timeoutNow('b', 1)));
  handle(node, timedOut);
  const toC = (actions: Parameters<typeof sent>[0]) => sent(actions).find(([to]) => to === 'c');
  expect(toC(handle(node, persisted(1)))?.[1]).toEqual(voteCall('a', 2, at(1, 1), true));
  expect(toC(handle(node, timedOut))?.[1].type).toBe('preVoteCall');
});
