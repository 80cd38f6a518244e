/**
 * The box "Rules for Servers" of Figure 2. A server has one of three roles. A follower only
 * answers. If no leader calls it for an election timeout, it becomes a candidate and asks for
 * votes. With a majority it becomes the leader, which replicates the commands of clients.
 *
 * The operator has no clock. It asks for a timer with `setElectionTimeout`, and gets `timedOut`.
 * The clock adapter draws a random duration, so that candidates rarely split the vote: see "each
 * timeout is random" in adapters/tools/testing/clock-acceptance.ts.
 *
 * Unlike in the paper, a server first asks whether a majority would vote for it, so that an
 * isolated server does not raise its term: see lib/pre-vote.test.ts. In the diagrams, `t` is the
 * timeout, and `g` is the granted pre-vote.
 */
import { describe, it } from 'vitest';
import { raft } from '../../lib/index.js';
import {
  accepted,
  apply,
  at,
  broadcast,
  call,
  commandsAfter,
  committed,
  entriesAfter,
  logOf,
  minimumElapsed,
  persist,
  persisted,
  preVote,
  preVoteCall,
  preVoted,
  proposed,
  received,
  reply,
  restarted,
  roleChanged,
  send,
  showing,
  timedOut,
  timer,
  vote,
  voteCall,
} from '../lib/alphabet.js';
import { marbles } from '../marbles.js';
import { elected, logIn, withDisk } from './servers.js';

/** A follower in term 1, with one entry. */
const one = restarted([1]);
const others = ['b', 'c'];

describe('all servers', () => {
  it(
    'apply each entry up to commitIndex, once and in order (Figure 2, §5.3)',
    marbles((m) => {
      const inputs = {
        2: received(call('b', 1, { round: 1, prev: at(1, 4), commit: 2 })),
        3: received(call('b', 1, { round: 2, prev: at(1, 4), commit: 3 })),
      };
      const actions = { A: apply(logOf(1, 1)), B: apply(entriesAfter(at(1, 2), [1])) };
      const input$ = m.hot('-2-2-3-', inputs);
      const expected = '    -A---B-';
      const output$ = input$.pipe(raft(restarted([1, 1, 1, 1])), showing('apply'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it(
    'adopt the higher term of a request, and become followers (Figure 2, §5.1)',
    marbles((m) => {
      const inputs = {
        h: received(call('c', 3, { prev: at(2, 2) })),
        // Within the minimum election timeout, a vote request is ignored: see 7-joint-consensus.
        e: minimumElapsed,
        v: received(voteCall('b', 4, at(2, 2))),
      };
      const actions = { 3: roleChanged('follower', 3, 'c'), 4: roleChanged('follower', 4, null) };
      const input$ = m.hot('-h-e-v-', inputs);
      const expected = '    -3---4-';
      m.expect(input$.pipe(elected(one), showing('roleChanged'))).toBeObservable(expected, actions);
    }),
  );

  it(
    'adopt the higher term of a reply, and become followers (Figure 2, §5.1)',
    marbles((m) => {
      const inputs = {
        r: received(reply('c', 3, { round: 0, refused: true })),
        v: received(vote('b', 4, false)),
      };
      const actions = { 3: roleChanged('follower', 3, null), 4: roleChanged('follower', 4, null) };
      const input$ = m.hot('-r-v-', inputs);
      const expected = '    -3-4-';
      m.expect(input$.pipe(elected(one), showing('roleChanged'))).toBeObservable(expected, actions);
    }),
  );
});

describe('followers', () => {
  it(
    'send one reply per vote request or call, and no other message (Figure 2, §5.2)',
    marbles((m) => {
      const inputs = {
        v: received(voteCall('b', 2, at(1, 1))),
        h: received(call('b', 2, { prev: at(1, 1) })),
      };
      const actions = {
        y: send('b', vote('a', 2)),
        r: send('b', reply('a', 2, { last: at(1, 1) })),
      };
      const input$ = m.hot('-v---h---', inputs);
      const expected = '    -y---r---';
      const output$ = input$.pipe(withDisk(raft(one)), showing('sendMessage', 'broadcastMessage'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it(
    'restart the election timer with each call of the current leader (Figure 2, §5.2)',
    marbles((m) => {
      const inputs = {
        h: received(call('b', 3, { prev: at(1, 1) })),
        // The follower refuses this call, but it shows that the leader is alive.
        r: received(call('b', 3, { round: 2, prev: at(2, 7) })),
        o: received(call('c', 2, { prev: at(1, 1) })),
      };
      const input$ = m.hot('--h-r-o-', inputs);
      const expected = '    s-s-s---';
      const output$ = input$.pipe(raft(one), showing('setElectionTimeout'));
      m.expect(output$).toBeObservable(expected, { s: timer('follower') });
    }),
  );

  // If a refused request restarted the timer, a candidate that can't win would delay the others.
  // mutants/list/defects.ts plants that bug under the number S16.
  it(
    'restart the election timer when they grant a vote, not when they refuse (Figure 2, §5.2)',
    marbles((m) => {
      const inputs = {
        n: received(voteCall('b', 2, at(0, 0))),
        y: received(voteCall('c', 2, at(1, 1))),
        // A request of an older term is refused, too.
        o: received(voteCall('b', 1, at(0, 1))),
      };
      const input$ = m.hot('--n-y-o-', inputs);
      const expected = '    s---s---';
      const output$ = input$.pipe(raft(one), showing('setElectionTimeout'));
      m.expect(output$).toBeObservable(expected, { s: timer('follower') });
    }),
  );

  it(
    'become candidates after a timeout and a granted pre-vote (Figure 2, §5.2)',
    marbles((m) => {
      const actions = { f: roleChanged('follower', 1, null), C: roleChanged('candidate', 2, null) };
      const input$ = m.hot('----tg-', { t: timedOut, g: preVoted });
      const expected = '    f----C-';
      m.expect(input$.pipe(raft(one), showing('roleChanged'))).toBeObservable(expected, actions);
    }),
  );
});

describe('candidates', () => {
  const candidacy = { t: timedOut, g: preVoted };
  const roles = { f: roleChanged('follower', 1, null), C: roleChanged('candidate', 2, null) };

  it(
    'write the next term with their own vote, and refuse a rival (Figure 2, §5.2)',
    marbles((m) => {
      const inputs = { ...candidacy, c: received(voteCall('c', 2, at(1, 1))) };
      const actions = { w: persist(1, { vote: [2, 'a'] }), n: send('c', vote('a', 2, false)) };
      const input$ = m.hot('-tg-c-', inputs);
      const expected = '    --w-n-';
      const output$ = input$.pipe(withDisk(raft(one)), showing('persist', 'sendMessage'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it(
    'ask for a new timer when they begin, and after each timeout (Figure 2, §5.2)',
    marbles((m) => {
      const actions = { s: timer('follower'), S: timer('candidate') };
      const input$ = m.hot('--t-g-t-', candidacy);
      const expected = '    s-s-S-S-';
      const output$ = input$.pipe(raft(one), showing('setElectionTimeout'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it(
    'broadcast their vote request once their own vote is on disk (Figure 2, §5.2)',
    marbles((m) => {
      const inputs = { ...candidacy, p: persisted(1) };
      const actions = {
        P: broadcast(others, preVoteCall('a', 1, at(1, 1))),
        V: broadcast(others, voteCall('a', 2, at(1, 1))),
      };
      const input$ = m.hot('-t-g-p-', inputs);
      const expected = '    -P---V-';
      const output$ = input$.pipe(raft(one), showing('broadcastMessage'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it(
    'lead with two of three votes, and do not count a refusal (Figure 2, §5.2)',
    marbles((m) => {
      const inputs = { ...candidacy, n: received(vote('c', 2, false)), y: received(vote('b', 2)) };
      const actions = { ...roles, L: roleChanged('leader', 2, 'a') };
      const input$ = m.hot('-tg-n-y-', inputs);
      const expected = '    f-C---L-';
      const output$ = input$.pipe(withDisk(raft(one)), showing('roleChanged'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it(
    'become followers with a call of the new leader, not of an old one (Figure 2, §5.2)',
    marbles((m) => {
      const inputs = {
        ...candidacy,
        1: received(call('c', 1, { prev: at(1, 1) })),
        2: received(call('b', 2, { prev: at(1, 1) })),
      };
      const actions = {
        ...roles,
        n: send('c', reply('a', 2, { round: 0, refused: true })),
        F: roleChanged('follower', 2, 'b'),
        y: send('b', reply('a', 2, { last: at(1, 1) })),
      };
      const input$ = m.hot('-tg-1-2---', inputs);
      const expected = '    f-C-n-(Fy)';
      const output$ = input$.pipe(withDisk(raft(one)), showing('roleChanged', 'sendMessage'));
      m.expect(output$).toBeObservable(expected, actions);
      // Only the call of the new leader restarts the timer.
      const timer$ = input$.pipe(withDisk(raft(one)), showing('setElectionTimeout'));
      m.expect(timer$).toBeObservable('ffc---f', { f: timer('follower'), c: timer('candidate') });
    }),
  );

  it(
    'try again in the next term if they have not won by the timeout (Figure 2, §5.2)',
    marbles((m) => {
      const inputs = {
        ...candidacy,
        n: received(vote('b', 2, false)),
        G: received(preVote('b', 2, 2)),
      };
      const actions = { ...roles, D: roleChanged('candidate', 3, null) };
      const input$ = m.hot('-tg-n--tG-', inputs);
      const expected = '    f-C-----D-';
      const output$ = input$.pipe(withDisk(raft(one)), showing('roleChanged'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );
});

// `elected(one)` leads term 2. Its log is 1 2, and it has sent index 2 to b and c.
describe('leaders', () => {
  // Unlike the paper's, the first call is not empty: it has a no-op entry, one without a command.
  // 9-reads explains why.
  it(
    'call every server as soon as they are elected (Figure 2, §5.2)',
    marbles((m) => {
      const inputs = { t: timedOut, g: preVoted, v: received(vote('b', 2)) };
      const actions = {
        P: broadcast(others, preVoteCall('a', 1, at(1, 1))),
        V: broadcast(others, voteCall('a', 2, at(1, 1))),
        H: broadcast(others, call('a', 2, { prev: at(1, 1), terms: [2] })),
      };
      const input$ = m.hot('-t-g-v-', inputs);
      const expected = '    -P-V-H-';
      const output$ = input$.pipe(withDisk(raft(one)), showing('broadcastMessage'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it(
    'broadcast an empty call at each timeout, and set the next timer (Figure 2, §5.2)',
    marbles((m) => {
      const actions = {
        T: timer('leader'),
        h: broadcast(others, call('a', 2, { round: 2, prev: at(2, 2) })),
        H: broadcast(others, call('a', 2, { round: 3, prev: at(2, 2) })),
      };
      const input$ = m.hot('-t-----t---', { t: timedOut });
      const expected = '    -(Th)--(TH)';
      const output$ = input$.pipe(elected(one), showing('setElectionTimeout', 'broadcastMessage'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  // The state machine adapter responds to the client: see state-machine/state-machine.test.ts.
  it(
    "append a client's command, and apply it once it is committed (Figure 2, §5.3)",
    marbles((m) => {
      const inputs = {
        2: received(reply('b', 2, { round: 1, last: at(2, 2) })),
        x: proposed(1, 'x'),
        3: received(reply('c', 2, { round: 2, last: at(2, 3) })),
      };
      const actions = {
        A: apply(logOf(1, 2)),
        k: accepted(1, at(2, 3)),
        w: persist(3, { entries: commandsAfter(at(2, 2), ['x']) }),
        X: apply(commandsAfter(at(2, 2), ['x'])),
      };
      const input$ = m.hot('-2-x-----3-', inputs);
      const expected = '    -A-(kw)--X-';
      const output$ = input$.pipe(elected(one), showing('accepted', 'persist', 'apply'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  // Unlike in the paper, nextIndex advances when entries are sent, so calls don't wait for replies.
  // "flow control" in lib/calls.test.ts shows the limits.
  it(
    'send each follower the entries from its nextIndex on (Figure 2, §5.3)',
    marbles((m) => {
      const inputs = { x: proposed(1, 'x'), y: proposed(2, 'y', 'z'), t: timedOut };
      const [x, yz] = [commandsAfter(at(2, 2), ['x']), commandsAfter(at(2, 3), ['y', 'z'])];
      const actions = {
        X: broadcast(others, call('a', 2, { round: 2, entries: x })),
        Y: broadcast(others, call('a', 2, { round: 3, entries: yz })),
        h: broadcast(others, call('a', 2, { round: 4, prev: at(2, 5) })),
      };
      const input$ = m.hot('-x-y-t-', inputs);
      const expected = '    -X-Y-h-';
      const output$ = input$.pipe(elected(one), showing('broadcastMessage', 'sendMessage'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it(
    'count each acknowledged index towards the commit: matchIndex (Figure 2, §5.3)',
    marbles((m) => {
      const inputs = {
        x: proposed(1, 'x'),
        2: received(reply('b', 2, { round: 1, last: at(2, 2) })),
        3: received(reply('b', 2, { round: 2, last: at(2, 3) })),
      };
      const actions = { 2: committed(2), 3: committed(3) };
      const input$ = m.hot('-x-2-3-', inputs);
      const expected = '    ---2-3-';
      m.expect(input$.pipe(elected(one), showing('committed'))).toBeObservable(expected, actions);
    }),
  );

  // The paper goes back by one entry. Here the hint of the reply skips more: see 5-figure-7.
  it(
    'answer a refusal with the entries that the follower lacks (Figure 2, §5.3)',
    marbles((m) => {
      // The log is 1 1 1 2. The call with index 4 fails, because c has only two entries.
      const inputs = { n: received(reply('c', 2, { refused: true, last: at(1, 2) })) };
      const actions = { R: send('c', call('a', 2, { round: 2, prev: at(1, 2), terms: [1, 2] })) };
      const input$ = m.hot('-n-', inputs);
      const expected = '    -R-';
      const output$ = input$.pipe(elected(restarted([1, 1, 1])), showing('sendMessage'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  // The entry must be of the leader's own term. 6-figure-8 shows why.
  it(
    'commit the highest index that a majority has (Figure 2, §5.3, §5.4)',
    marbles((m) => {
      const five = restarted([1], { entries: logIn(['a', 'b', 'c', 'd', 'e'], [1]) });
      const inputs = {
        // The leader has four entries, and is one of the three servers of a majority.
        x: proposed(1, 'x', 'y'),
        b: received(reply('b', 2, { round: 2, last: at(2, 4) })),
        c: received(reply('c', 2, { round: 1, last: at(2, 2) })),
        d: received(reply('d', 2, { round: 2, last: at(2, 4) })),
      };
      const input$ = m.hot('-x-b-c-d-', inputs);
      const expected = '    -----2-4-';
      const output$ = input$.pipe(elected(five, ['b', 'c']), showing('committed'));
      m.expect(output$).toBeObservable(expected, { 2: committed(2), 4: committed(4) });
    }),
  );
});
