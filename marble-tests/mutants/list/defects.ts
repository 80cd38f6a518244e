/**
 * The defects S1 to S21 of the crate raftbare (noraft 0.4.0), planted in rxraft. They were found by
 * running the crate, and S20 and S21 by reading it. The regression test of each names its number.
 */
import type { Mutant } from '../mutant.js';

export const defects: readonly Mutant[] = [
  {
    name: 'the longer log wins, whatever its last term',
    failure: 'S1, A1',
    file: 'lib/position.ts',
    before: 'a.term - b.term || a.index - b.index',
    after: 'a.index - b.index',
  },
  {
    name: 'the common prefix is assumed, not searched',
    failure: 'S2',
    file: 'lib/replication.ts',
    before: 'if (log.termAt(index) !== term) return index;',
    after: 'if (index > entries.prevPosition.index && log.termAt(index) !== term) return index;',
  },
  {
    name: 'truncation keeps the index of issued writes',
    failure: 'S3',
    file: 'lib/state.ts',
    before: '    this.issuedIndex = Math.min(this.issuedIndex, index);\n',
    after: '',
  },
  {
    name: 'an installed snapshot loses entries after it that are not written yet',
    failure: 'S4',
    file: 'lib/compaction.ts',
    before: 'Math.max(state.issuedIndex, position.index)',
    after: 'log.lastIndex',
    test: {
      file: 'lib/compaction.test.ts',
      title: 'S4: keeps the entries after it that arrived in the same turn (§7)',
    },
    because: 'rare',
  },
  {
    name: 'an acknowledgement of the disk does not advance the commit index',
    failure: 'S5, A11',
    file: 'lib/commitment.ts',
    before: "if (state.role === 'leader') advanceCommit(state);",
    after: "if (state.role === 'leader' && state.sequence < 0) advanceCommit(state);",
  },
  {
    name: 'a node takes the candidate it voted for as its leader',
    failure: 'S6',
    file: 'lib/election.ts',
    before: '  state.votedFor = call.from;\n  state.hardStateDue = true;\n}',
    after: '  state.votedFor = state.leaderId = call.from;\n  state.hardStateDue = true;\n}',
  },
  {
    name: 'stepping down within a term clears the vote',
    failure: 'S7, A4',
    file: 'lib/election.ts',
    before: 'if (term > state.currentTerm) {\n',
    after: 'if (term >= state.currentTerm) {\n',
    test: {
      file: 'lib/election.test.ts',
      title: 'S7, A4: stays valid when a leader steps down within its term (§5.2)',
    },
    because: 'rare',
  },
  {
    name: 'an installed snapshot leaves commitIndex behind',
    failure: 'S8',
    file: 'lib/compaction.ts',
    before: '  state.commitIndex = position.index;\n',
    after: '',
  },
  {
    name: 'the leader counts its own entries before they are durable',
    failure: 'S9, B2, A11',
    file: 'lib/commitment.ts',
    before: 'id === state.id ? state.durableIndex :',
    after: 'id === state.id ? log.lastIndex :',
  },
  {
    name: 'a cluster is created without the node that creates it',
    failure: 'S10',
    file: 'lib/membership.ts',
    before: 'if (validateConfig(config) !== null || !config.voters.includes(state.id)) return',
    after: 'if (validateConfig(config) !== null)',
    test: {
      file: 'lib/membership.test.ts',
      title: 'S10, D16: is refused without the node itself, without voters, and with a repeated id',
    },
    because: 'honest',
  },
  {
    name: 'a vote request raises the term although a leader is alive',
    failure: 'S11, D11',
    file: 'lib/election.ts',
    before: 'if (call.term > state.currentTerm && isDisruptive(state, call)) {',
    after: 'if (call.term > Number.MAX_SAFE_INTEGER) {',
    test: {
      file: 'lib/election-timers.test.ts',
      title: 'S11, D11: vote requests of higher terms do not depose it (thesis §4.2.3)',
    },
    because: 'slow',
  },
  {
    name: 'a removed node gets no notice',
    failure: 'S11, D11',
    file: 'lib/membership.ts',
    before:
      'if (id !== state.id && !isMember(latestConfig, id)) state.noticesDue.set(id, position);',
    after: 'if (id === state.id) state.noticesDue.set(id, position);',
  },
  {
    name: 'a new term keeps the vote of the old one',
    failure: 'S12, A3',
    file: 'lib/election.ts',
    before: '    if (state.votedFor !== joiningVote) state.votedFor = null;\n',
    after: '',
  },
  {
    name: 'a node assumes that its leader is alive until its own election timeout',
    failure: 'S13',
    file: 'lib/election.ts',
    before: 'hasMinimumElapsed(state, minimums)) state.leaderAlive = false;',
    after: 'hasMinimumElapsed(state, minimums)) return;',
    test: {
      file: 'paper/7-joint-consensus.test.ts',
      title: 'servers ignore vote requests for the minimum election timeout after a heartbeat (§6)',
    },
    because: 'slow',
  },
  {
    name: 'every acknowledgement repeats all entries in flight',
    failure: 'S14, J8',
    file: 'lib/replication.ts',
    before: 'peer.next = Math.max(peer.next, peer.match + 1);',
    after: 'peer.next = peer.match + 1;',
    test: {
      file: 'lib/calls.test.ts',
      title: 'J8, S14: with 64 proposals in flight each entry is sent once',
    },
    because: 'cost',
  },
  {
    name: 'a diverged log is repaired one entry at a time',
    failure: 'S15',
    file: 'lib/replication.ts',
    before: 'const common = log.lastNotAfter(hint);',
    after:
      'const common = log.positionAt(Math.max(log.base.index, Math.min(log.lastIndex, peer.next - 2)));',
  },
  {
    name: 'a vote request of a higher term starts the timer anew',
    failure: 'S16',
    file: 'lib/election.ts',
    before: 'if (call.term > state.currentTerm) becomeFollower(state, call.term, null);',
    after:
      'if (call.term > state.currentTerm) {\n    becomeFollower(state, call.term, null);\n    state.timerDue = true;\n  }',
    test: {
      file: 'paper/4-rules-for-servers.test.ts',
      title: 'restart the election timer when they grant a vote, not when they refuse',
    },
    because: 'slow',
  },
  {
    name: 'a change to no voters is accepted',
    failure: 'S17, D16',
    file: 'lib/membership.ts',
    before: 'if (validateConfig(config) !== null || !isValidChange(latestConfig, config))',
    after: 'if (!isValidChange(latestConfig, config))',
    test: {
      file: 'lib/membership.test.ts',
      title: 'D16: with %s',
    },
    because: 'honest',
  },
  {
    name: 'a slice walks all terms of the log',
    failure: 'S18',
    file: 'lib/log.ts',
    before: 'return end === first ? [] : this.runs.slice(first, end);',
    after: 'return this.runs.filter((run) => run.index > from && run.index <= to);',
    test: {
      file: 'lib/log.test.ts',
      title:
        'S18: the cost of an operation does not grow with the number of terms and configurations',
    },
    because: 'cost',
  },
  {
    name: 'every answer starts another snapshot transfer',
    failure: 'S19',
    file: 'lib/replication.ts',
    before: 'if (!peer.snapshotUnderway) peer.snapshotDue = true;',
    after: 'peer.snapshotDue = true;',
    test: {
      file: 'lib/compaction.test.ts',
      title:
        'C7, S19: sends its snapshot to a follower that lags behind, one transfer at a time (§7)',
    },
    because: 'cost',
  },
  {
    name: 'a read before the leader has committed an entry of its term',
    failure: 'S20, E1',
    file: 'lib/reads.ts',
    before: 'const index = Math.max(state.commitIndex, state.termStart);',
    after: 'const index = state.commitIndex;',
  },
  {
    name: 'a conflict at the end of a snapshot is kept',
    failure: 'C2, S21',
    file: 'lib/compaction.ts',
    before: 'if (log.contains(position)) {',
    after: 'if (log.lastIndex >= position.index) {',
  },
];
