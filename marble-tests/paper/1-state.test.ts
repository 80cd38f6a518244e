/**
 * 0-a-first-cluster shows Raft from outside. From here on, each diagram shows one rule of the
 * paper.
 *
 * The rules in these files guarantee the five properties of Figure 3, which the exhaustive search
 * checks: a term has at most one leader; a leader only appends to its log; two logs with an entry
 * of the same index and term are equal up to it; each later leader has each committed entry; and no
 * two servers apply different entries at one index.
 *
 * A server is the operator `raft(config)`. Its inputs are messages, timeouts and answers of the
 * disk. Its outputs are actions, such as "send this" or "write this". In most diagrams, the upper
 * line has the inputs of server a, and the lower line has the actions that `showing` selects.
 * The other servers are b and c. With `connect`, each line shows the stream that it names.
 *
 * Time is divided into numbered terms, each with at most one leader. A log is written as the terms
 * of its entries: `restarted([1, 1, 2])` is a server with three entries, and `at(2, 3)` is the
 * position of the last one: term 2, index 3. `call` and `reply` are AppendEntries, `voteCall` and
 * `vote` are RequestVote. Each takes the sender and its term first. A leader numbers its calls, and
 * a reply repeats this `round`. In a diagram, a group such as `(ab)` happens in its first frame.
 * `withDisk` completes each write at once, for diagrams that are not about the disk.
 * `pristine()` is a new server, and `persist(1, …)` is its first write.
 * The paper calls a request with its reply an RPC, a remote procedure call. Its names currentTerm
 * and votedFor are the newest term that a server knows, and its vote in that term.
 * `adapters/tools/testing/alphabet.ts` defines all of these short names.
 *
 * This file shows the box "State" of Figure 2: what a server must write to disk before it answers,
 * and what it may lose in a crash.
 */
import { describe, it } from 'vitest';
import { raft } from '../../lib/index.js';
import {
  apply,
  at,
  broadcast,
  call,
  committed,
  entriesAfter,
  logOf,
  persist,
  persisted,
  preVote,
  preVoteCall,
  preVoted,
  pristine,
  proposed,
  received,
  reply,
  restarted,
  roleChanged,
  send,
  showing,
  timedOut,
  vote,
  voteCall,
} from '../lib/alphabet.js';
import { marbles } from '../marbles.js';
import { elected, logIn, withDisk } from './servers.js';

describe('persistent state on all servers', () => {
  it(
    'currentTerm is 0 at the first start, and the server is a follower (Figure 2, §5.2)',
    marbles((m) => {
      const inputs = { h: received(call('b', 1)) };
      const actions = { f: roleChanged('follower', 0, null), F: roleChanged('follower', 1, 'b') };
      const input$ = m.hot('---h-', inputs);
      const expected = '    f--F-';
      const output$ = input$.pipe(raft(pristine()), showing('roleChanged'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it(
    'currentTerm is on disk before the server replies (Figure 2, §5.1)',
    marbles((m) => {
      const inputs = { h: received(call('b', 2, { prev: at(1, 1) })), p: persisted(1) };
      const actions = {
        w: persist(1, { vote: [2, null] }),
        y: send('b', reply('a', 2, { last: at(1, 1) })),
      };
      const input$ = m.hot('-h---p-', inputs);
      const expected = '    -w---y-';
      const output$ = input$.pipe(raft(restarted([1])), showing('persist', 'sendMessage'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it(
    'votedFor is on disk before the vote is sent (Figure 2, §5.2)',
    marbles((m) => {
      const config = restarted([1], { currentTerm: 2 });
      const inputs = { v: received(voteCall('b', 2, at(1, 1))), p: persisted(1) };
      const actions = { w: persist(1, { vote: [2, 'b'] }), y: send('b', vote('a', 2)) };
      const input$ = m.hot('-v---p-', inputs);
      const expected = '    -w---y-';
      const output$ = input$.pipe(raft(config), showing('persist', 'sendMessage'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  // Unlike the paper's, a reply names the last position that the follower has on disk. So a
  // heartbeat gets its reply during a slow write.
  it(
    'log entries are on disk before they are acknowledged (Figure 2, §5.3)',
    marbles((m) => {
      const inputs = {
        e: received(call('b', 1, { prev: at(1, 1), terms: [1] })),
        h: received(call('b', 1, { round: 2, prev: at(1, 2) })),
        p: persisted(1),
      };
      const actions = {
        w: persist(1, { entries: entriesAfter(at(1, 1), [1]) }),
        1: send('b', reply('a', 1, { round: 2, last: at(1, 1) })),
        2: send('b', reply('a', 1, { round: 2, last: at(1, 2) })),
      };
      const input$ = m.hot('-e--h--p-', inputs);
      const expected = '    -w--1--2-';
      const output$ = input$.pipe(raft(restarted([1])), showing('persist', 'sendMessage'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it(
    'a restarted server keeps its term and its vote (Figure 2, §5.2)',
    marbles((m) => {
      const config = restarted([1], { currentTerm: 2, votedFor: 'b' });
      const inputs = {
        c: received(voteCall('c', 2, at(1, 9))),
        b: received(voteCall('b', 2, at(1, 1))),
      };
      const actions = { n: send('c', vote('a', 2, false)), y: send('b', vote('a', 2)) };
      const input$ = m.hot('-c-b-', inputs);
      const expected = '    -n-y-';
      const output$ = input$.pipe(withDisk(raft(config)), showing('persist', 'sendMessage'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );
});

// An entry is committed when no later leader can replace it. Only then may a server apply it.
// commitIndex is the last entry known to be committed, and lastApplied the last applied one.
describe('volatile state on all servers', () => {
  // Unlike in the paper, a store may keep the commit index: see "applies at its start what it knows
  // to be committed" in lib/compaction.test.ts.
  it(
    'commitIndex and lastApplied begin at 0: a restart applies the log again (Figure 2, §5.3)',
    marbles((m) => {
      const inputs = { h: received(call('b', 1, { prev: at(1, 3), commit: 2 })) };
      const actions = { A: apply(logOf(1, 1)) };
      const input$ = m.hot('---h-', inputs);
      const expected = '    ---A-';
      const output$ = input$.pipe(raft(restarted([1, 1, 1])), showing('apply'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );
});

// For each follower, nextIndex is the next entry to send, and matchIndex the last one that it is
// known to have. `elected` starts a as the leader of term 2, with an entry of that term at the end
// of its log. 4-rules-for-servers shows the election.
// These diagrams use elections and replication, so you may want to read them after file 4.
describe('volatile state on leaders', () => {
  const five = restarted([1], { entries: logIn(['a', 'b', 'c', 'd', 'e'], [1]) });

  it(
    'nextIndex makes the first call of a new leader carry only its new entry (Figure 2, §5.3)',
    marbles((m) => {
      const inputs = { t: timedOut, g: preVoted, v: received(vote('b', 2)) };
      const to = ['b', 'c'];
      const actions = {
        P: broadcast(to, preVoteCall('a', 1, at(1, 3))),
        V: broadcast(to, voteCall('a', 2, at(1, 3))),
        4: broadcast(to, call('a', 2, { prev: at(1, 3), terms: [2] })),
      };
      const input$ = m.hot('-t-g-v-', inputs);
      const expected = '    -P-V-4-';
      const server = withDisk(raft(restarted([1, 1, 1])));
      m.expect(input$.pipe(server, showing('broadcastMessage'))).toBeObservable(expected, actions);
    }),
  );

  it(
    'matchIndex keeps the best reply: a late reply does not lower it (Figure 2, §5.3)',
    marbles((m) => {
      const inputs = {
        x: proposed(1, 'x'),
        b: received(reply('b', 2, { round: 2, last: at(2, 3) })),
        l: received(reply('b', 2, { round: 1, last: at(2, 2) })),
        c: received(reply('c', 2, { round: 2, last: at(2, 3) })),
      };
      const input$ = m.hot('-x-b-l-c-', inputs);
      const expected = '    -------3-';
      const output$ = input$.pipe(elected(five, ['b', 'c']), showing('committed'));
      m.expect(output$).toBeObservable(expected, { 3: committed(3) });
    }),
  );

  it(
    'matchIndex of an earlier leadership does not count for a commit (Figure 2, §5.3)',
    marbles((m) => {
      const inputs = {
        // In term 2, b stores index 3.
        x: proposed(1, 'x'),
        b: received(reply('b', 2, { round: 2, last: at(2, 3) })),
        // The leader of term 3 replaces the entries of term 2.
        o: received(call('d', 3, { prev: at(1, 1), terms: [3] })),
        // a wins term 4, and writes another entry at index 3.
        t: timedOut,
        g: received(preVote('c', 3, 2)),
        G: received(preVote('e', 3, 2)),
        v: received(vote('c', 4)),
        V: received(vote('e', 4)),
        // The old reply of b does not count for that entry.
        c: received(reply('c', 4, { round: 3, last: at(4, 3) })),
        e: received(reply('e', 4, { round: 3, last: at(4, 3) })),
      };
      const input$ = m.hot('-xb-o-tgGvV-c-e-', inputs);
      const expected = '    --------------3-';
      const output$ = input$.pipe(elected(five, ['b', 'c']), showing('committed'));
      m.expect(output$).toBeObservable(expected, { 3: committed(3) });
    }),
  );
});
