/**
 * Start here if you know marble tests, but not Raft. Raft keeps the same list of commands, the log,
 * on several servers. Each server applies the commands in order, so all compute the same state.
 *
 * In this file, the servers a, b and c keep a sum, and a command is a number to add. The four tests
 * tell one story. Each test repeats the events of the one before, and adds new ones.
 *
 * The other files have one diagram for each of the rules of Raft. They follow the paper "In Search
 * of an Understandable Consensus Algorithm (Extended Version)" by Ongaro and Ousterhout, and "§5.2"
 * or "Figure 2" in a title refers to that paper. Read them in their order:
 *
 *     1-state               what a server keeps on disk, and the notation of the files 1 to 9
 *     2-append-entries      how a leader copies its log to the other servers
 *     3-request-vote        which candidate gets a server's vote
 *     4-rules-for-servers   what followers, candidates and leaders do
 *     5-figure-7            how a new leader repairs logs that differ from its own
 *     6-figure-8            why an entry on a majority is not always committed
 *     7-joint-consensus     how servers join and leave
 *     8-figure-13           how snapshots keep the log short
 *     9-reads               how a client reads the latest state
 */
import type { Observable } from 'rxjs';
import { merge, mergeMap, skip } from 'rxjs';
import { it } from 'vitest';
import { latency } from '../../adapters/network/memory-network.js';
import { ReplicaCluster } from '../../adapters/tools/index.js';
import { selectRole } from '../../lib/index.js';
import { marbles } from '../marbles.js';

/** Starts a, b and c in memory. Your own tests get `ReplicaCluster` from 'rxraft/testing'. */
function startCluster(): ReplicaCluster<number, number, null> {
  return new ReplicaCluster({
    initialState: 0,
    reducer: (sum: number, by: number) => ({ state: sum + by, result: null }),
    // A message takes one frame, which is a virtual millisecond.
    link: () => latency({ minimumMs: 1 }),
    // A leader sends a message every two frames, even without commands: its heartbeat.
    heartbeatMs: 2,
    // The others wait 6 to 12 frames for it. In production that time is random. `ReplicaCluster`
    // gives a the shortest timeout, and b the next.
    electionTimeoutMs: { minimum: 6, jitter: 6 },
  });
}

/** The line of one server in a diagram: each new role, and each new sum. */
function lineOf(cluster: ReplicaCluster<number, number, null>, id: string): Observable<unknown> {
  const role$ = cluster.node(id).action$.pipe(selectRole());
  const sum$ = cluster.node(id).state$.pipe(skip(1));
  return merge(role$, sum$);
}

const values = {
  F: 'follower', //  waits for the messages of a leader
  C: 'candidate', // has got none in time, and asks the others for their votes
  L: 'leader', //    has the votes of a majority, and decides the order of the commands
  // A digit in the line of a server is its new sum. So `37` is the sum 3, and then the sum 7.
  1: 1,
  3: 3,
  7: 7,
};

// All servers start as followers. The timeout of a elapses first, in frame 6. It asks whether the
// others would vote for it, which takes two frames, and becomes a candidate. The votes take two
// more frames. From then on, the heartbeats of a keep b and c from starting an election.
it(
  'three servers elect a leader (§5.2)',
  marbles((m) => {
    const cluster = startCluster();
    const a = 'F-------C-L---';
    const b = 'F-------------';
    const c = 'F-------------';

    m.expect(lineOf(cluster, 'a')).toBeObservable(a, values);
    m.expect(lineOf(cluster, 'b')).toBeObservable(b, values);
    m.expect(lineOf(cluster, 'c')).toBeObservable(c, values);
  }),
);

// A digit in the line `toA$` is a command that a client sends to a: here, add 1. The leader appends
// it to its log, and sends it to b and c. Their answers arrive two frames later. Now a majority has
// stored the command, so it is committed: no later leader can remove it. Only then does a apply it.
// Its next message tells b and c to do the same.
it(
  'the leader commits a command when a majority has stored it (§5.3)',
  marbles((m) => {
    const cluster = startCluster();
    const toA$ = m.hot('--------------1-----');
    const a = '         F-------C-L-----1---';
    const b = '         F----------------1--';
    const c = '         F----------------1--';

    toA$.pipe(mergeMap((by) => cluster.node('a').dispatch$(Number(by)))).subscribe();
    m.expect(lineOf(cluster, 'a')).toBeObservable(a, values);
    m.expect(lineOf(cluster, 'b')).toBeObservable(b, values);
    m.expect(lineOf(cluster, 'c')).toBeObservable(c, values);
  }),
);

// At `x`, the network cuts a off, so b and c get no more heartbeats. Two of three are still a
// majority, so they elect b. The new leader has the committed 1, and adds a 2 from the line `toB$`.
// For a while, a also acts as a leader. It becomes a follower after ten unanswered heartbeats.
it(
  'two servers replace a lost leader, and keep the committed command (§5.2, §5.4)',
  marbles((m) => {
    const cluster = startCluster();
    const cut$ = m.hot('----------------------x----------------------', { x: ['a'] });
    const toA$ = m.hot('--------------1------------------------------');
    const toB$ = m.hot('------------------------------------2--------');
    const a = '         F-------C-L-----1-------------------------F--';
    const b = '         F----------------1--------------C-L---3------';
    const c = '         F----------------1---------------------3-----';

    cut$.subscribe(cluster.cut$);
    toA$.pipe(mergeMap((by) => cluster.node('a').dispatch$(Number(by)))).subscribe();
    toB$.pipe(mergeMap((by) => cluster.node('b').dispatch$(Number(by)))).subscribe();
    m.expect(lineOf(cluster, 'a')).toBeObservable(a, values);
    m.expect(lineOf(cluster, 'b')).toBeObservable(b, values);
    m.expect(lineOf(cluster, 'c')).toBeObservable(c, values);
  }),
);

// Two leaders do no harm, because only one has a majority. This time a accepts a 4 while it is cut
// off. No other server stores the 4, so it is not committed, and no sum changes.
//
// At `o`, a is connected again. It deletes the 4 from its log, takes the entries of b instead, and
// has the sum 3 too. Unlike that of a bare `stateMachine`, the `dispatch$` of a replica retries the
// 4 with the new leader, which commits it. So all three servers apply 1, 2 and 4, in this order.
it(
  'the old leader commits nothing alone, and gets the log of the new one (§5.3)',
  marbles((m) => {
    const cluster = startCluster();
    const cuts = { x: ['a'], o: [] };
    const cut$ = m.hot('----------------------x-----------------------o-------', cuts);
    const toA$ = m.hot('--------------1----------4----------------------------');
    const toB$ = m.hot('------------------------------------2-----------------');
    const a = '         F-------C-L-----1-------------------------F------37---';
    const b = '         F----------------1--------------C-L---3----------7----';
    const c = '         F----------------1---------------------3----------7---';

    cut$.subscribe(cluster.cut$);
    toA$.pipe(mergeMap((by) => cluster.node('a').dispatch$(Number(by)))).subscribe();
    toB$.pipe(mergeMap((by) => cluster.node('b').dispatch$(Number(by)))).subscribe();
    m.expect(lineOf(cluster, 'a')).toBeObservable(a, values);
    m.expect(lineOf(cluster, 'b')).toBeObservable(b, values);
    m.expect(lineOf(cluster, 'c')).toBeObservable(c, values);
  }),
);
