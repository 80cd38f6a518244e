/** Log replication (§5.3) on the leader. */
import { describe, expect, it } from 'vitest';
import type { AppendEntriesCall, Message } from '../../lib/index.js';
import type { TestNode, TestInput } from './alphabet.js';
import {
  accepted,
  at,
  call,
  campaign,
  commandsAfter,
  dropped,
  handle,
  leading,
  minimumElapsed,
  only,
  proposed,
  received,
  rejected,
  reply,
  restarted,
  sent,
  sentTo,
  settle,
  started,
  timedOut,
  vote,
} from './alphabet.js';

const one = restarted([1], { announceCommits: false });

function calls(messages: readonly Message<string>[]): AppendEntriesCall<string>[] {
  return messages.filter((message) => message.type === 'appendEntriesCall');
}

function progress(
  node: TestNode,
  id: string,
): { matchIndex: number; nextIndex: number } | undefined {
  return node.peers.find((peer) => peer.id === id);
}

describe('a leader', () => {
  it('appends the proposals of a turn in order, and sends them in one call (§5.3)', () => {
    const node = leading(one, 'b');
    const actions = handle(node, proposed(1, 'x'), proposed(2, 'y', 'z'));
    expect(actions.slice(0, 2)).toEqual([accepted(1, at(2, 3)), accepted(2, at(2, 4))]);
    const entries = commandsAfter(at(2, 2), ['x', 'y', 'z']);
    expect(sentTo(actions, 'b')).toEqual([call('a', 2, { round: 2, entries })]);
    expect(only(actions, 'persist').map((write) => write.entries)).toEqual([entries]);
  });

  it('J5: 64 proposals in one turn get 64 different positions', () => {
    const node = leading(one, 'b');
    const many = Array.from({ length: 64 }, (_, number) => proposed(number, `${number}`));
    const places = only(handle(node, ...many), 'accepted').map((each) => each.firstPosition.index);
    expect(new Set(places).size).toBe(64);
    expect(places.map((index) => node.log.slice(index - 1, index).commands)).toEqual(
      Array.from({ length: 64 }, (_, number) => [`${number}`]),
    );
  });

  it('refuses empty proposals, and proposals above the limits', () => {
    const node = leading({ ...one, limits: { uncommittedEntries: 3 } }, 'b');
    expect(handle(node, proposed(1))).toEqual([rejected(1, 'emptyProposal', 'a')]);
    expect(handle(node, proposed(2, 'x', 'y', 'z'))).toEqual([rejected(2, 'overloaded', 'a')]);
    expect(handle(node, proposed(3, 'x'))[0]).toEqual(accepted(3, at(2, 3)));
    expect(handle(node, proposed(4, 'x'))).toEqual([rejected(4, 'overloaded', 'a')]);
    const bytes = { limits: { uncommittedBytes: 3 }, sizeOf: (text: string) => text.length };
    const full = leading({ ...one, ...bytes }, 'b');
    expect(handle(full, proposed(1, 'four'))[0]).toEqual(accepted(1, at(2, 3)));
    expect(handle(full, proposed(2, 'x'))).toEqual([rejected(2, 'overloaded', 'a')]);
  });

  it('B20: sends no message to itself', () => {
    const config = { voters: ['a', 'b'], newVoters: ['b', 'c'], nonVoters: [] };
    const node = started(one);
    settle(node, received(call('b', 1, { prev: at(1, 1), commit: 1 })));
    const actions = [
      ...campaign(node),
      ...settle(node, received(vote('b', 2))),
      ...settle(node, received(reply('b', 2, { last: at(2, 2) }))),
      ...settle(node, { type: 'configProposed', proposal: 1, config }),
      ...settle(node, timedOut),
    ];
    expect(sent(actions).map(([to]) => to)).not.toContain('a');
  });
});

describe('flow control', () => {
  const tight = { ...one, limits: { entriesPerMessage: 2, entriesInFlight: 4 } };
  const commands = ['s', 't', 'u', 'v', 'w', 'x', 'y', 'z'];

  it('limits the entries per message, and the entries in flight', () => {
    const node = leading(tight, 'b');
    settle(node, received(reply('b', 2, { last: at(2, 2) })));
    const lengths = (...inputs: TestInput[]): number[] =>
      calls(sentTo(settle(node, ...inputs), 'b')).map((each) => each.entries.length);
    expect(lengths(proposed(1, ...commands))).toEqual([2, 2]);
    expect(lengths(received(reply('b', 2, { round: 2, last: at(2, 4) })))).toEqual([2]);
    expect(lengths(timedOut)).toEqual([0]);
    expect(lengths(proposed(2, 'one more'))).toEqual([]);
    expect(lengths(received(reply('b', 2, { round: 4, last: at(2, 8) })))).toEqual([2, 1]);
  });

  it('H13: limits bytes as well, but a message has at least one entry', () => {
    const limits = { bytesPerMessage: 3, bytesInFlight: 6 };
    const node = leading({ ...one, limits, sizeOf: (text) => text.length }, 'b');
    settle(node, received(reply('b', 2, { last: at(2, 2) })));
    const shipped = (...inputs: TestInput[]): unknown[] =>
      calls(sentTo(settle(node, ...inputs), 'b')).map((each) => each.entries.commands);
    expect(shipped(proposed(1, 'x', 'y', 'long enough', 'z'))).toEqual([
      ['x', 'y'],
      ['long enough'],
    ]);
    expect(shipped(received(reply('b', 2, { round: 3, last: at(2, 5) })))).toEqual([['z']]);
    expect(shipped(proposed(2, 'a', 'b', 'c', 'd'))).toEqual([['a', 'b', 'c'], ['d']]);
  });

  it('J8, S14: with 64 proposals in flight each entry is sent once', () => {
    const node = leading(one, 'b');
    const follower = started(restarted([1], { id: 'b' }));
    const line: Message<string>[] = [call('a', 2, { round: 1, prev: at(1, 1), terms: [2] })];
    let shipped = 0;
    for (let number = 0; number < 640; number += 1) {
      line.push(...sentTo(settle(node, proposed(number, 'x')), 'b'));
      if (number % 64 !== 63) continue;
      for (const message of calls(line)) shipped += message.entries.length;
      const answers = line
        .splice(0)
        .flatMap((message) => sentTo(settle(follower, received(message)), 'a'));
      for (const answer of answers) line.push(...sentTo(settle(node, received(answer)), 'b'));
    }
    expect(follower.log.lastPosition).toEqual(node.log.lastPosition);
    expect(shipped).toBeLessThanOrEqual(641 * 1.1);
  });
});

describe('a reply', () => {
  const settled = (): TestNode => {
    const node = leading(one, 'b');
    settle(node, proposed(1, 'x', 'y', 'z'));
    settle(node, received(reply('b', 2, { round: 2, last: at(2, 5) })));
    return node;
  };

  it('B11: a follower that has restarted with a shorter log is asked from there on', () => {
    const node = settled();
    const older = received(reply('b', 2, { round: 2, last: at(2, 5) }));
    settle(node, timedOut);
    const back = reply('b', 2, { round: 3, last: at(1, 1), generation: 1 });
    handle(node, received(back));
    expect(progress(node, 'b')).toMatchObject({ matchIndex: 1 });
    expect(handle(node, older)).toEqual([dropped('b', 'staleRound')]);
    expect(progress(node, 'b')).toMatchObject({ matchIndex: 1 });
  });

  it('B11: a follower that is still writing a snapshot keeps its matchIndex (§7)', () => {
    const node = settled();
    settle(node, timedOut);
    settle(node, received(reply('b', 2, { round: 3, last: at(0, 0) })));
    expect(progress(node, 'b')).toEqual({ id: 'b', matchIndex: 5, nextIndex: 6 });
  });

  it('of an earlier leadership does not fill the window: the first call has entries (§5.2)', () => {
    const node = leading(restarted([1], { limits: { entriesInFlight: 2 } }), 'b');
    settle(node, received(reply('b', 2, { round: 1, last: at(2, 2) })));
    for (const [round, index] of [
      [2, 4],
      [3, 6],
    ] as const) {
      settle(node, proposed(round, 'x', 'y'));
      settle(node, received(reply('b', 2, { round, last: at(2, index) })));
    }
    settle(node, received(call('c', 3, { prev: at(2, 6), terms: [3] })), minimumElapsed);
    campaign(node);
    const won = settle(node, received(vote('b', 4)));
    expect(calls(sentTo(won, 'b')).map((each) => each.entries.length)).toEqual([1]);
  });

  it('B12: a stale refusal does not change nextIndex, a new one does (§5.3)', () => {
    const node = settled();
    settle(node, proposed(2, 'lost'));
    settle(node, timedOut);
    const fresh = received(reply('b', 2, { round: 4, refused: true, last: at(2, 5) }));
    expect(sentTo(handle(node, fresh), 'b')).toHaveLength(1);
    const next = progress(node, 'b');
    expect(handle(node, fresh)).toEqual([dropped('b', 'staleRound')]);
    const older = received(reply('b', 2, { round: 1, refused: true, last: at(1, 1) }));
    expect(handle(node, older)).toEqual([dropped('b', 'staleRound')]);
    expect(progress(node, 'b')).toEqual(next);
    // After another lost call the next refusal counts again.
    settle(node, timedOut);
    const again = received(reply('b', 2, { round: 6, refused: true, last: at(2, 5) }));
    expect(calls(sentTo(handle(node, again), 'b')).map((each) => each.entries.length)).toEqual([1]);
  });

  it('B12: a refusal that arrives after a newer acknowledgement lowers nothing (§5.3)', () => {
    const node = settled();
    settle(node, timedOut);
    // The call of round 2 arrived before that of round 1, and both arrived twice.
    const late = received(reply('b', 2, { round: 2, refused: true, last: at(1, 1) }));
    expect(calls(sentTo(handle(node, late), 'b')).map((each) => each.entries.length)).toEqual([0]);
    expect(progress(node, 'b')).toEqual({ id: 'b', matchIndex: 5, nextIndex: 6 });
  });

  it('while the logs are compared, calls are empty and sent one at a time (§5.3)', () => {
    const node = leading(restarted([1, 3, 3, 3], { announceCommits: false }), 'b');
    const lengths = (round: number, last: ReturnType<typeof at>, refused: boolean): number[] => {
      const emitted = handle(node, received(reply('c', 4, { round, refused, last })));
      return calls(sentTo(emitted, 'c')).map((each) => each.entries.length);
    };
    // c has an entry of term 2 at index 4. The leader has none of that term, so it compares at
    // index 1.
    expect(lengths(1, at(2, 4), true)).toEqual([0]);
    expect(progress(node, 'c')).toMatchObject({ nextIndex: 2 });
    // Replies to older calls, and repeated ones, do not end the comparison.
    expect(lengths(1, at(1, 1), false)).toEqual([]);
    expect(lengths(2, at(2, 1), true)).toEqual([]);
    settle(node, timedOut);
    expect(lengths(3, at(1, 1), false)).toEqual([4]);
  });

  it('H8: an acknowledgement of entries that the leader does not have is dropped', () => {
    const node = settled();
    for (const last of [at(2, 99), at(1, 5), at(3, 5)]) {
      const wrong = received(reply('b', 2, { round: 2, last }));
      expect(handle(node, wrong)).toEqual([dropped('b', 'invalid')]);
    }
    const future = received(reply('b', 2, { round: 99, last: at(2, 5) }));
    expect(handle(node, future)).toEqual([dropped('b', 'invalid')]);
    handle(node, received(reply('b', 2, { round: 2, last: at(2, -7) })));
    expect(progress(node, 'b')).toMatchObject({ matchIndex: 5 });
    expect(node.commitIndex).toBe(5);
  });

  it('of an older term, or from a node that is no member, is dropped', () => {
    const node = settled();
    expect(handle(node, received(reply('b', 1)))).toEqual([dropped('b', 'staleTerm')]);
    expect(handle(node, received(reply('z', 2)))).toEqual([dropped('z', 'notMember')]);
    expect(handle(started(one), received(reply('b', 1)))).toEqual([dropped('b', 'staleTerm')]);
  });

  it('S15: finding a conflict takes one round trip per term, not per entry (§5.3)', () => {
    const mine = [1, ...Array<number>(200).fill(2), 5];
    const theirs = [1, ...Array<number>(200).fill(3), ...Array<number>(50).fill(4)];
    const leader = leading(restarted(mine), 'c');
    const follower = started(restarted(theirs, { id: 'b', currentTerm: 6 }));
    let line: Message<string>[] = sentTo(handle(leader, timedOut), 'b');
    let trips = 0;
    for (; line.length > 0 && trips < 20; trips += 1) {
      const answers = line.flatMap((message) => sentTo(settle(follower, received(message)), 'a'));
      line = answers.flatMap((answer) => sentTo(settle(leader, received(answer)), 'b'));
    }
    expect(follower.log.lastPosition).toEqual(leader.log.lastPosition);
    expect(trips).toBeLessThanOrEqual(4);
  });
});
