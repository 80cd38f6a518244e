/** Late answers make a node wait longer. Silence and lost messages do not. */
import { describe, expect, it } from 'vitest';
import type { PreVoteCall } from '../../lib/index.js';
import { raft } from '../../lib/index.js';
import { marbles } from '../marbles.js';
import type { TestInput, TestNode } from './alphabet.js';
import {
  at,
  call,
  campaign,
  commandsAfter,
  handle,
  leading,
  minimumElapsed,
  only,
  persisted,
  preVote,
  preVoteCall,
  proposed,
  received,
  reply,
  restarted,
  sent,
  sentTo,
  settle,
  showing,
  started,
  timedOut,
  timer,
  vote,
  voteCall,
} from './alphabet.js';

const one = restarted([1]);
const heartbeat = (round: number): TestInput => received(call('b', 1, { round, prev: at(1, 1) }));

const factorOf = (node: TestNode): number => node['state'].patience.factor;

/** Runs the timer to its end, as a clock does. Returns the minimum timeouts that this took. */
function waitOut(node: TestNode): number {
  let minimums = 1;
  while (only(handle(node, minimumElapsed), 'setElectionTimeout').length > 0) minimums += 1;
  settle(node, timedOut);
  return minimums;
}

/** The node follows b, whose next call comes after the timeout. `gap` is the step of its rounds. */
function afterPauses(pauses: number, gap = 1, node = started(one)): TestNode {
  settle(node, heartbeat(1));
  for (let pause = 1; pause <= pauses; pause += 1) {
    waitOut(node);
    settle(node, heartbeat(1 + pause * gap));
  }
  return node;
}

/** The number of heartbeats until the leader steps down. */
function heartbeatsLeft(node: TestNode): number {
  let count = 0;
  for (; node.role === 'leader'; count += 1) handle(node, timedOut);
  return count;
}

function elect(node: TestNode): TestNode {
  while (handle(node, minimumElapsed).length > 0);
  campaign(node);
  settle(node, received(vote('b', node.currentTerm)));
  return node;
}

describe('a sign of slowness', () => {
  it(
    'is a pre-vote that comes after the next timeout, and the third doubles the waits',
    marbles((m) => {
      const late = (round: number): TestInput => received(preVote('b', 1, round));
      const inputs = { m: minimumElapsed, t: timedOut, 1: late(1), 2: late(2), 3: late(3) };
      const input$ = m.hot('-mtmt1mt2mt3mt', inputs);
      const expected = '    s-s-s--s--s--2';
      const patient = (patience: number) => ({ ...timer('follower'), patience });
      const timers = { s: timer('follower'), 2: patient(2) };
      const output$ = input$.pipe(raft(one), showing('setElectionTimeout'));
      m.expect(output$).toBeObservable(expected, timers);
    }),
  );

  it('is the next call of a leader that was given up, but no call after lost ones', () => {
    expect([2, 3, 4, 5, 6].map((pauses) => factorOf(afterPauses(pauses)))).toEqual([1, 2, 4, 8, 8]);
    expect(factorOf(afterPauses(6, 2))).toBe(1);
  });

  it('is that call also if another term has begun', () => {
    const node = afterPauses(2);
    waitOut(node);
    settle(node, received(call('c', 2, { prev: at(1, 1) })), heartbeat(4));
    expect([factorOf(node), node.leaderId]).toEqual([2, 'c']);
  });

  it('is that call also on a voter that has left the leader before its own timeout', () => {
    const node = afterPauses(2);
    settle(node, minimumElapsed, received(voteCall('c', 2, at(1, 1))), heartbeat(4));
    expect(factorOf(node)).toBe(2);
  });

  it('is a vote that comes after the timeout, but no refusal in time', () => {
    const [slow, split] = [started(one), started(one)];
    for (let count = 0; count < 3; count += 1) {
      handle(slow, minimumElapsed);
      campaign(slow);
      settle(slow, minimumElapsed, timedOut, received(vote('b', slow.currentTerm, false)));
      handle(split, minimumElapsed);
      campaign(split);
      settle(split, received(vote('b', split.currentTerm, false)));
    }
    expect([factorOf(slow), factorOf(split)]).toEqual([2, 1]);
  });

  it('is a quorum that answers after its leader has stepped down, but no minority', () => {
    const patienceWith = (config: typeof one): number => {
      const node = afterPauses(2, 1, started(config));
      handle(node, minimumElapsed);
      campaign(node);
      settle(node, ...['b', 'c'].map((id) => received(vote(id, 2))));
      heartbeatsLeft(node);
      settle(node, received(reply('b', 2, { last: at(1, 1) })));
      return factorOf(node);
    };
    const five = { id: 'a', initialVoters: ['a', 'b', 'c', 'd', 'e'] };
    expect([patienceWith(one), patienceWith(five)]).toEqual([2, 1]);
  });

  it('is a write that outlasts the minimum timeout, once it has ended', () => {
    const node = afterPauses(2);
    const [write] = only(handle(node, received(call('c', 2, { prev: at(1, 1) }))), 'persist');
    handle(node, minimumElapsed, timedOut);
    expect(factorOf(node)).toBe(1);
    handle(node, persisted(write?.sequence ?? 0));
    expect(factorOf(node)).toBe(2);
  });

  it('counts once for a burst of old answers', () => {
    const node = started(one);
    const calls = Array.from(
      { length: 20 },
      () => sentTo(settle(node, minimumElapsed, timedOut), 'b')[0],
    );
    for (const each of calls.slice(0, -1)) {
      settle(node, received(preVote('b', 1, (each as PreVoteCall).round)));
    }
    expect(factorOf(node)).toBe(1);
  });

  it('is forgotten after ten seconds, which the clock notes on its next input', () => {
    const afterGap = (minimums: number): number => {
      const node = afterPauses(2);
      settle(node, Object.assign({ minimums }, minimumElapsed), timedOut, heartbeat(4));
      return factorOf(node);
    };
    expect([afterGap(20), afterGap(30)]).toEqual([2, 1]);
  });

  it('is forgotten after as many calls if the clock notes nothing', () => {
    const afterCalls = (calls: number): number => {
      const node = afterPauses(2);
      for (let round = 4; round < 4 + calls; round += 1) settle(node, heartbeat(round));
      settle(node, minimumElapsed, timedOut, heartbeat(4 + calls));
      return factorOf(node);
    };
    expect([afterCalls(100), afterCalls(140)]).toEqual([2, 1]);
  });

  it('never adds up with a clock that has no minimum', () => {
    const node = afterPauses(0);
    for (let round = 2; round < 9; round += 1) {
      settle(node, timedOut);
      expect(only(settle(node, heartbeat(round)), 'setElectionTimeout')).toEqual([
        timer('follower'),
      ]);
    }
  });

  it('is remembered for a minute if the late call was large', () => {
    const afterGaps = (minimums: number, bytes: number): number => {
      const node = afterPauses(0);
      const entries = commandsAfter(at(1, 1), ['x'.repeat(bytes)]);
      for (const round of [2, 3, 4]) {
        settle(node, Object.assign({ minimums }, minimumElapsed), timedOut);
        settle(node, received(call('b', 1, { round, entries })));
      }
      return factorOf(node);
    };
    expect([afterGaps(150, 20_000), afterGaps(170, 20_000), afterGaps(150, 9)]).toEqual([2, 1, 1]);
  });
});

describe('a patient node', () => {
  it('waits for a varying number of minimum timeouts', () => {
    const node = afterPauses(4);
    waitOut(node);
    const waits = new Set(Array.from({ length: 20 }, () => waitOut(node)));
    expect([...waits].sort()).toEqual([4, 5, 6, 7]);
  });

  it('refuses pre-votes until its own minimum has elapsed', () => {
    const node = afterPauses(4);
    // The timer has run on after the last call, so its first minimum is not a whole one.
    handle(node, minimumElapsed);
    const answers = Array.from({ length: 5 }, () => {
      handle(node, minimumElapsed);
      return sent(handle(node, received(preVoteCall('c', 1, at(1, 1))))).length;
    });
    expect(answers).toEqual([0, 0, 0, 1, 1]);
  });

  it('starts its timer with the next call if its clock has dropped a timeout', () => {
    const node = afterPauses(3);
    while (handle(node, minimumElapsed).length > 0);
    expect(only(handle(node, heartbeat(9)), 'setElectionTimeout')).toHaveLength(1);
  });

  it('halves its waits after each calm minute, but not while it needs them', () => {
    const after = (minimums: number, perCall: number): number => {
      const node = afterPauses(5);
      for (let count = 1; count <= minimums; count += 1) {
        handle(node, minimumElapsed);
        if (count % perCall === 0) handle(node, heartbeat(100 + count));
      }
      return factorOf(node);
    };
    expect([150, 170, 330, 490].map((minimums) => after(minimums, 1))).toEqual([8, 4, 2, 1]);
    expect(after(490, 2)).toBe(8);
  });

  it('leads without a quorum for that many times as long', () => {
    expect(heartbeatsLeft(leading(one, 'b'))).toBe(10);
    expect(heartbeatsLeft(elect(afterPauses(5)))).toBe(80);
  });

  it('leads while its quorum and its disk answer in different heartbeats', () => {
    const node = elect(afterPauses(3));
    let sequence = 0;
    for (let beat = 1; beat <= 100; beat += 1) {
      const written = beat % 15 === 0 ? [persisted(sequence)] : [];
      const actions = handle(node, ...written, proposed(beat, 'x'), timedOut);
      sequence = only(actions, 'persist')[0]?.sequence ?? sequence;
      if (beat % 15 === 7) handle(node, received(reply('b', 2, { round: beat, last: at(1, 1) })));
    }
    expect(node.role).toBe('leader');
  });
});

describe('a voter with a slow disk', () => {
  const answersTo = (asker: string): string[] => {
    const node = started(one);
    handle(node, received(voteCall('b', 2, at(1, 1))));
    handle(node, received(preVoteCall(asker, 2, at(1, 1))));
    return sent(handle(node, persisted(1))).map(([to, { type }]) => `${type} to ${to}`);
  };

  it('sends its vote alone, so that the candidate keeps the term that it wins', () => {
    expect(answersTo('b')).toEqual(['requestVoteReply to b']);
  });

  it('still answers the pre-vote of another node', () => {
    expect(answersTo('c')).toEqual(['preVoteReply to c', 'requestVoteReply to b']);
  });
});
