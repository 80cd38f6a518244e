/** How Raft systems have failed, and the tests that reproduce each failure. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

/** A test file that names the number of the failure, or a file and the title of a test in it. */
type Test = string | readonly [file: string, title: string];

const failures: Record<string, readonly [failure: string, first: Test, ...others: Test[]]> = {
  // A. Elections, terms and votes
  A1: [
    'A node with old entries wins an election, because its log is longer',
    ['paper/3-request-vote', 'the later last term wins'],
    ['paper/3-request-vote', 'votes only for a log that is at least as long'],
  ],
  A2: [
    'A vote is sent before it is on disk, and given again after a restart',
    ['paper/1-state', 'votedFor is on disk before the vote is sent'],
  ],
  A3: [
    'Term and vote are saved in two steps, and a crash between them mixes them up',
    'lib/commitment',
  ],
  A4: ['A node that steps down within a term loses its vote', 'lib/election'],
  A5: [
    'A candidate ignores the elected leader of its own term',
    ['paper/4-rules-for-servers', 'become followers with a call of the new leader'],
  ],
  A7: ['Repeated or old votes are counted, and elect a leader without a majority', 'lib/election'],
  A8: [
    'A node answers before it has saved a higher term',
    'lib/election-timers',
    [
      'state-machine/state-machine',
      'a deposed leader does not acknowledge commands that were overwritten (J1)',
    ],
  ],
  A10: [
    'All nodes time out in step, and no election succeeds',
    ['../adapters/tools/testing/clock-acceptance.ts', 'each timeout is random (§5.2)'],
    'clock/elections',
  ],
  A11: ['A single voter does not wait for its own disk', 'lib/commitment'],
  A12: ['Answers of the disk arrive out of order, or one answers several writes', 'lib/commitment'],
  A14: ['The majority of a small or even number of voters is computed wrong', 'lib/cluster-config'],

  // B. Replication and commitment
  B1: [
    'A follower acknowledges entries that are not on its disk',
    ['paper/1-state', 'log entries are on disk before they are acknowledged'],
  ],
  B2: ['The leader counts itself before its own write is on disk', 'lib/commitment'],
  B3: [
    'An entry of an older term is committed by counting its copies (Figure 8)',
    ['paper/6-figure-8', 'does not commit the entry of term 2 on a majority'],
  ],
  B4: [
    'A new leader writes no entry of its term, and older entries stay uncommitted',
    ['paper/9-reads', 'and with it all earlier entries'],
  ],
  B5: ['A short or late message truncates the log without a conflict', 'lib/replication'],
  B7: [
    'A follower acknowledges its whole log, not only what the message confirmed',
    'lib/replication',
  ],
  B8: [
    'A follower commits up to the end of its log, not only up to the last new entry',
    ['paper/2-append-entries', 'but not beyond the call'],
  ],
  B9: [
    'A follower takes the commit index of a message that does not match its log',
    'lib/commitment',
  ],
  B11: [
    'A late acknowledgement moves `matchIndex` back, or one from before a restart raises it',
    ['paper/1-state', 'a late reply does not lower it'],
    ['paper/1-state', 'matchIndex of an earlier leadership'],
    'lib/calls',
    'lib/scenarios',
  ],
  B12: ['A late refusal moves `nextIndex` back, or a valid one is ignored', 'lib/calls'],
  B15: [
    'The term of a missing entry is read as 0, and matches',
    'lib/replication',
    'lib/compaction',
    'lib/entries',
  ],
  B16: [
    'The quorum index is computed from numbers that are sorted as text',
    'lib/cluster-config',
    'lib/commitment',
  ],
  B17: ['A batch with a change of members is committed by one quorum as a whole', 'lib/membership'],
  B20: ['A node sends messages to itself', 'lib/calls', 'network/websocket-network'],
  B22: ['Entries are out of order, or have a later term than their message', 'lib/replication'],
  B23: [
    'Repeated, late or replayed messages change the log',
    ['paper/2-append-entries', 'writes only the entries that it lacks'],
    'lib/scenarios',
  ],

  // C. Snapshots
  C1: [
    'An old snapshot removes newer entries, or sets the state back',
    'lib/compaction',
    ['paper/8-figure-13', 'keeps the entries after the snapshot'],
    'state-machine/state-machine',
  ],
  C2: [
    'A conflicting entry at the end of a snapshot is kept',
    ['paper/8-figure-13', 'empties its log'],
  ],
  C3: ['A message that begins before the snapshot is refused, again and again', 'lib/compaction'],
  C5: ['A snapshot does not have the members', 'lib/compaction'],
  C6: ['A snapshot has a change of members that is not committed', 'lib/compaction'],
  C7: ['A leader without entries never sends its snapshot to a new follower', 'lib/compaction'],
  C8: [
    'A snapshot is acknowledged, or the log deleted, before the snapshot is on disk',
    'lib/compaction',
  ],
  C10: [
    'A partial or empty snapshot is loaded after a crash',
    'storage/disk/snapshot-files.slow',
    'storage/durable-store',
  ],
  C11: [
    'An older snapshot is loaded, with a gap between it and the log',
    ['storage/disk/damage.slow', 'without %s is refused'],
    'storage/durable-store',
  ],
  C12: ['Pieces of two snapshots are mixed', 'network/websocket-frames'],
  C15: [
    'A snapshot does not have the request ids, and repeated commands are applied twice',
    'node/reducer/custom-replica.slow',
  ],
  C16: ['A node asks for votes while it installs a snapshot', 'lib/compaction'],

  // D. Members
  D1: [
    'Members change before the leader commits an entry of its term, so two majorities decide',
    'lib/membership',
  ],
  D2: ['Two changes of members are under way at once', 'lib/membership'],
  D3: [
    'A change of members takes effect when it is applied, not when it is in the log',
    'lib/membership',
  ],
  D4: ['A change of members stays in effect after its entry was truncated', 'lib/membership'],
  D6: [
    'During a change, the votes of old and new members are counted together',
    ['paper/7-joint-consensus', 'a majority of C_old alone commits nothing'],
    ['paper/7-joint-consensus', 'a majority of C_new alone commits nothing'],
    ['paper/7-joint-consensus', 'have each given it a majority'],
    'lib/reads',
  ],
  D7: ['The joint configuration ends before it is committed', 'lib/membership'],
  D8: ['A leader that was removed does not step down, or does so too early', 'lib/removal'],
  D11: [
    'A removed or isolated node deposes working leaders',
    'lib/election-timers',
    ['paper/7-joint-consensus', 'servers ignore vote requests for the minimum election timeout'],
    [
      'lib/scenarios',
      'S11: a removed node that got no removal notice deposes no leader (thesis §4.2.3)',
    ],
  ],
  D12: [
    'A non-voter, or a node that does not know the candidate yet, refuses a vote that is needed',
    'lib/election-timers',
  ],
  D13: [
    'A non-voter asks for votes, or is counted',
    'lib/election-timers',
    ['paper/7-joint-consensus', 'new servers first catch up as non-voters'],
    ['lib/reads', 'E3, D18: voters: non-voters and removed nodes do not count (thesis §6.4)'],
  ],
  D14: [
    'A new node gets a vote before it has the log, and blocks commits',
    'lib/membership',
    'node/replica/membership-steps',
  ],
  D16: ['The last voter is removed, or an id is listed twice', 'lib/membership'],
  D18: [
    'Acknowledgements of removed nodes are counted',
    [
      'lib/removal',
      'D11: gets one removal notice when C_new is committed, and starts no elections (§6)',
    ],
    'lib/reads',
  ],
  D19: [
    'A cluster is created twice, or with different members',
    'lib/membership',
    'lib/config',
    'network/websocket-handshake',
    ['lib/own-data', 'a node of another cluster'],
    'tools/cli/node-options',
  ],
  D20: ['An isolated old leader changes the members', 'lib/membership'],

  // E. Reads and answers to clients
  E1: [
    'A new leader answers a read before it has committed an entry of its term',
    ['paper/9-reads', 'a read waits until the leader has committed an entry of its own term'],
  ],
  E2: ['An answer to an older request confirms a new read', 'lib/reads'],
  E3: [
    'Answers from before a read confirm it',
    ['paper/9-reads', 'a heartbeat that was sent before the read does not confirm it'],
    'lib/reads',
  ],
  E4: ['A read is never answered', 'lib/reads', 'state-machine/state-machine'],
  E6: ['A paused leader answers reads, because its lease still looks valid', 'lib/scenarios'],
  // E7 does not apply, because there are no leases:
  // Clocks drift, and two leaders hold a lease.
  E9: [
    'A read is answered before its index is applied',
    'lib/reads',
    'state-machine/state-machine',
  ],
  E10: [
    'A client gets the result of another command at the same index',
    'state-machine/state-machine',
  ],
  E11: ['A command is reported as failed, and applied later', 'state-machine/state-machine'],
  E12: [
    'A repeated command is applied twice',
    ['tools/cli/client-commands', 'repeats a request whose connection was lost'],
    ['node/rpc/forwarding', 'retries a lost read, but not a write that may have been done'],
    [
      'node/reducer/custom-replica.slow',
      'has its command applied once, with the same result on every node',
    ],
  ],
  E13: [
    'Nodes remove request ids at different times, and their states differ',
    'node/replica/sessions.slow',
  ],
  E15: ['The same entries give different states', 'state-machine/known-failures'],
  E17: ['A command on which the reducer throws stops every node', 'state-machine/state-machine'],

  // F. Partitions, pre-vote and transfer of leadership
  F1: [
    'A refused candidate does not learn the higher term, and is never elected',
    'lib/election-timers',
    'lib/pre-vote',
  ],
  // F2 does not apply, because all nodes of a protocol version use it:
  // Only some of the nodes use pre-vote.
  F3: [
    'The node with the newest log has the lowest term, and no leader is elected',
    'lib/election-timers',
  ],
  F4: ['A granted pre-vote is counted as a vote', 'lib/pre-vote'],
  F6: ['A pre-vote changes the term, the vote or the timer', 'lib/pre-vote'],
  F7: ['An isolated leader keeps its role', 'lib/reads'],
  F8: ['A node that returns with a higher term never joins again', 'lib/election-timers'],
  F10: ['Leadership is transferred to a node that is behind', 'lib/transfer'],
  F11: ['An old or misdirected transfer starts an election', 'lib/transfer'],
  F12: ['The protection of the leader blocks a transfer', 'lib/transfer'],

  // G. Storage
  G1: [
    'A crash during a write leaves half a record, and the node does not start',
    ['storage/disk/damage.slow', 'with %s is whole or refused, in folder %i'],
    ['storage/disk/power-loss.slow', 'a power loss loses nothing acknowledged of writes %s'],
  ],
  G2: [
    'Damage in the middle of the log is taken for an unfinished write, and entries are lost',
    'storage/durable-store',
    ['storage/disk/damage.slow', 'with %s is whole or refused, in folder %i'],
    'storage/disk/acknowledged',
  ],
  G3: [
    'An fsync fails, and its repetition reports success without writing',
    'storage/disk/writes.slow',
    'storage/group-commit',
  ],
  G4: ['A write that a full disk cut short is acknowledged', 'storage/disk/writes.slow'],
  G5: ['A new folder is not synced, and is gone after a power loss', 'storage/disk/folder.slow'],
  G8: [
    'Term, truncation and new entries are written in separate steps',
    [
      'storage/disk/damage.slow',
      'a batch of several records is recovered as a whole or not at all',
    ],
    'storage/durable-writes',
    ['paper/2-append-entries', 'replaces its log from the first conflict on'],
  ],
  G9: [
    'A crash between a snapshot and the deletion of the log loses entries',
    ['lib/compaction', 'C8: does not change the log before it is durable (§7)'],
    ['storage/disk/power-loss.slow', 'a power loss loses nothing acknowledged of writes %s'],
    ['storage/durable-writes', 'G8: are one batch: term, vote, snapshot, truncation and append'],
  ],
  G10: [
    'Two processes use one store',
    'storage/disk/folder.slow',
    'storage/memory-store',
    'storage/indexed-db-store',
  ],
  G11: [
    'A node that was restored from a backup has lost what it acknowledged',
    ['lib/own-data', 'a copied storage'],
    'lib/lost-disk',
    'clusters/deployment/disk-check',
    ['lib/calls', 'B11: a follower that has restarted with a shorter log is asked from there on'],
    [
      'lib/scenarios',
      'B11: a node that lost its disk and kept its generation gets the whole log again (§5.3)',
    ],
  ],
  G12: ['A follower that lost the end of its log takes a commit index beyond it', 'lib/commitment'],
  G13: ['A leader whose disk hangs keeps its role', 'lib/reads', 'lib/scenarios'],
  G14: [
    'Parallel writes finish out of order',
    'storage/group-commit',
    ['lib/commitment', 'A12: confirms all writes up to its sequence'],
  ],
  G15: ['IndexedDB reports a write before it is on disk', 'storage/indexed-db-store'],
  G16: [
    'Appending and positional writes to one file overwrite each other',
    'storage/disk/acknowledged',
  ],
  G17: [
    'A file of another format version is misread',
    'storage/disk/damage.slow',
    'storage/durable-store',
  ],
  G18: [
    'The applied index is saved apart from the data, and a crash skips or repeats entries',
    ['clusters/deployment/file-faults.ts', 'starts from the file'],
  ],
  G19: [
    'A node serves from a damaged or foreign database beside its log',
    ['clusters/deployment/file-faults.ts', 'damaged pages of the leader'],
    ['clusters/deployment/file-faults.ts', 'a file of another cluster'],
  ],
  G20: [
    'An archive of the log has a hole that shows only at the restore',
    ['clusters/deployment/archiver', 'leaves a named gap'],
    ['clusters/deployment/archiver', 'has no hole after a %s at each step'],
  ],

  // H. Network and malformed input
  H1: ['A node accepts messages of another cluster', 'network/websocket-handshake'],
  H2: ['A node sends messages in the name of another', 'network/websocket-frames'],
  H3: [
    'Web pages and unknown programs connect as nodes',
    'network/websocket-handshake',
    'node/server/http.slow',
    'node/reducer/replica.slow',
    'node/server/dashboard/server',
  ],
  H4: [
    'Keys such as `__proto__` change the prototype of objects',
    ['codec/values', 'refuses to encode %s, which would not come back'],
    'codec/messages',
  ],
  H6: [
    'A value that is not a safe integer is used as a term or index',
    'codec/messages',
    ['lib/numbers', '%s is dropped, and changes nothing'],
  ],
  H8: ['An acknowledgement beyond the end of the log moves the commit index', 'lib/calls'],
  H9: ['A malformed message ends the node', 'network/websocket-frames', 'codec/entries'],
  H10: [
    'Huge frames, or compressed ones that expand, fill the memory',
    'network/websocket-frames',
    'node/rpc/server.slow',
    'codec/messages',
    ['network/message-frames', 'commits more entries at once than fit into a frame'],
  ],
  H12: ['A value is nested too deeply to be stored', 'codec/values', 'state-machine/state-machine'],
  H13: [
    'Messages for a slow follower fill the memory',
    'network/websocket-network',
    'lib/calls',
    ['lib/scenarios', 'G13: gets no more unwritten entries than its window, and the rest later'],
  ],
  H14: ['Uncommitted entries fill the memory', 'lib/node'],
  H15: ['A dead connection looks open', 'network/websocket-network'],
  H16: ['Two connections of one peer are used at once', 'network/websocket-frames'],
  H17: ['All nodes reconnect at once, again and again', 'network/websocket-network'],
  H19: ['Text changes when it is stored and read', 'codec/values'],
  H20: [
    'Requests of clients are read as messages of nodes',
    'network/websocket-network',
    'data/key-value/protocol',
  ],

  // I. Node and RxJS
  I1: [
    'A blocked event loop causes an election, though heartbeats have arrived',
    'clock/clock',
    'clock/runtime',
  ],
  I2: [
    'A browser slows down the timers of a hidden tab, and elections fail',
    'clock/hidden-tab',
    'browser/tabs',
  ],
  I3: ['A timer of 2^31 ms or more fires at once', 'clock/clock', 'clock/turn-scheduler'],
  I5: ['The wall clock jumps', 'clock/turn-scheduler', 'clock/clock'],
  I6: [
    'Timers drift, and nodes time out in step',
    'clock/clock',
    ['../adapters/tools/testing/clock-acceptance.ts', 'each timeout is random (§5.2)'],
  ],
  I7: ['`next` within `next` mixes two turns, or overflows the stack', 'lib/raft', 'lib/loop'],
  I8: ['`switchMap` cancels a write, or `mergeMap` reorders writes', 'storage/group-commit'],
  I9: ['Two subscriptions run two nodes with one identity', 'state-machine/state-machine'],
  I10: ['An exception ends a stream unnoticed', 'clock/clock', 'lib/raft'],
  I12: ['Nodes share a mutable value', 'network/memory-network', 'lib/membership'],
  I13: ['The core depends on time or random numbers', ['package/lint-rules.campaign', '%s']],
  I14: ['A storage error becomes an unhandled rejection', 'storage/group-commit'],
  I15: [
    'Timers, sockets or files keep a process alive',
    ['../adapters/tools/testing/clock-acceptance.ts', 'unsubscribing leaves no timer'],
    'network/websocket-network',
    'storage/disk/folder.slow',
  ],

  // J. Asynchronous code around the core
  J1: [
    'A client whose command was overwritten gets a success, because only the index is compared',
    'state-machine/state-machine',
  ],
  J2: [
    "A command that is sent as soon as a leader is announced overwrites the leader's first entry",
    'lib/election',
  ],
  J3: ['A change of members stays in effect after its entry was truncated', 'lib/membership'],
  J4: ['Members change before the leader has committed an entry of its term', 'lib/membership'],
  J5: [
    'Two commands get one index, because reading and writing it are two steps',
    'lib/calls',
    'state-machine/state-machine',
  ],
  J6: [
    'A restarted node has term 0 and no vote',
    ['paper/1-state', 'a restarted server keeps its term and its vote'],
  ],
  J7: ['A late heartbeat truncates committed entries', 'lib/replication'],
  J8: [
    'Each command resends all that are pending, and is synced alone',
    'lib/calls',
    'storage/disk/writes.slow',
  ],
  J9: [
    'Entries are applied twice, or not at all after a restart',
    'lib/commitment',
    'lib/compaction',
    'state-machine/state-machine',
  ],
};

function read(file: string): string {
  const path = file.endsWith('.ts') ? file : `${file}.test.ts`;
  return readFileSync(new URL(path, import.meta.url), 'utf8').replaceAll('\\', '');
}

it('each known failure names tests that exist', () => {
  const missing = Object.entries(failures).flatMap(([number, [failure, ...tests]]) =>
    tests
      .filter((test) =>
        typeof test === 'string'
          ? !new RegExp(`\\b${number}\\b`).test(read(test))
          : !read(test[0]).includes(test[1]),
      )
      .map((test) => ({ number, failure, test })),
  );
  expect(missing).toEqual([]);
});
