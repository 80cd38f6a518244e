/**
 * For each diagram of `marble-tests/paper`, a change of `lib/` that removes its rule.
 * `removals.test.ts` checks that the diagram then fails.
 */
import type { Mutant, NamedTest } from './mutant.js';
import { existing } from './mutants.js';

type Change = Pick<Mutant, 'file' | 'before' | 'after'>;

export interface Removal extends Change {
  readonly name: string;
  readonly test: NamedTest;
}

const repliesDoNotWait: Change = {
  file: 'lib/take.ts',
  before: 'if (state.hardStateDurable) renderMessages(',
  after: 'renderMessages(',
};

const noConsistencyCheck = existing('the common prefix is assumed, not searched');

const conflictsStay: Change = {
  file: 'lib/replication.ts',
  before: 'if (conflict <= lastIndex(entries)) append',
  after: 'if (conflict <= lastIndex(entries) && conflict > state.log.lastIndex) append',
};

const nextIndexStays: Change = {
  file: 'lib/replication.ts',
  before: '  peer.goBack(next, state.round);\n  if (next',
  after: '  if (next',
};

const oneFollowerCommits: Change = {
  file: 'lib/commitment.ts',
  before: 'quorumValue(log.latestConfig, has)',
  after: 'Math.max(0, ...state.peers.map(({ match }) => match))',
};

const commitsAlone: Change = { ...oneFollowerCommits, after: 'state.durableIndex' };

const winsWithoutVotes: Change = {
  file: 'lib/election.ts',
  before: 'if (hasWon(state, state.votes)) becomeLeader',
  after: 'becomeLeader',
};

/** By the file and the title of the diagram. */
const changes: Record<string, Record<string, Change>> = {
  '0-a-first-cluster': {
    'three servers elect a leader (§5.2)': winsWithoutVotes,
    'the leader commits a command when a majority has stored it (§5.3)': commitsAlone,
    'two servers replace a lost leader, and keep the committed command (§5.2, §5.4)': {
      file: 'lib/election.ts',
      before: 'if (hasLostQuorum(state)) {',
      after: 'if (false) {',
    },
    'the old leader commits nothing alone, and gets the log of the new one (§5.3)': conflictsStay,
  },
  '1-state': {
    'currentTerm is 0 at the first start, and the server is a follower (Figure 2, §5.2)': {
      file: 'lib/config.ts',
      before: 'currentTerm = 0, votedFor',
      after: 'currentTerm = 1, votedFor',
    },
    'currentTerm is on disk before the server replies (Figure 2, §5.1)': repliesDoNotWait,
    'votedFor is on disk before the vote is sent (Figure 2, §5.2)': repliesDoNotWait,
    'log entries are on disk before they are acknowledged (Figure 2, §5.3)': {
      file: 'lib/commitment.ts',
      before: 'Math.min(state.durableIndex, state.matchedIndex)',
      after: 'state.matchedIndex',
    },
    'a restarted server keeps its term and its vote (Figure 2, §5.2)': {
      file: 'lib/state.ts',
      before: 'this.votedFor = recovered.votedFor;',
      after: 'this.votedFor = null;',
    },
    'commitIndex and lastApplied begin at 0: a restart applies the log again (Figure 2, §5.3)': {
      file: 'lib/state.ts',
      before: 'Math.max(known, this.log.base.index)',
      after: 'this.log.lastIndex',
    },
    'nextIndex makes the first call of a new leader carry only its new entry (Figure 2, §5.3)': {
      file: 'lib/election.ts',
      before: 'peer.reset(state.log.lastIndex + 1,',
      after: 'peer.reset(1,',
    },
    'matchIndex keeps the best reply: a late reply does not lower it (Figure 2, §5.3)': {
      file: 'lib/replication.ts',
      before: 'peer.match = Math.max(peer.match, index);',
      after: 'peer.match = index;',
    },
    'matchIndex of an earlier leadership does not count for a commit (Figure 2, §5.3)': {
      file: 'lib/calls.ts',
      before: '    this.match = 0;\n',
      after: '',
    },
  },
  '2-append-entries': {
    "a call has the leader's term and id, prev, the entries and leaderCommit (Figure 2, §5.3)": {
      file: 'lib/calls.ts',
      before: 'commitIndex: state.commitIndex,',
      after: 'commitIndex: 0,',
    },
    '1. refuses a call of an older term, and replies with its own term (Figure 2, §5.1)': {
      file: 'lib/replication.ts',
      before: 'isStale(state, call) || ',
      after: '',
    },
    '2. refuses a call whose prev is not in its log, and replies with a hint (Figure 2, §5.3)':
      noConsistencyCheck,
    '3. replaces its log from the first conflict on, in one write (Figure 2, §5.3)': conflictsStay,
    '3. deletes nothing without a conflict, even if a late call is shorter (Figure 2, §5.3)': {
      file: 'lib/replication.ts',
      before: 'if (conflict <= lastIndex(entries)) append',
      after: 'append',
    },
    '4. writes only the entries that it lacks, even if a call comes twice (Figure 2, §5.3, §5.5)': {
      file: 'lib/replication.ts',
      before: 'if (conflict <= lastIndex(entries)) appendNewEntries(state, entries, conflict - 1);',
      after: 'appendNewEntries(state, entries, entries.prevPosition.index);',
    },
    '5. commits what the leader has committed, but not beyond the call (Figure 2, §5.3)': {
      file: 'lib/replication.ts',
      before: 'Math.min(call.commitIndex, established)',
      after: 'Math.min(call.commitIndex, state.log.lastIndex)',
    },
    '5. changes commitIndex only if leaderCommit is greater (Figure 2, §5.3)': {
      file: 'lib/replication.ts',
      before: 'state.commitIndex = Math.max(state.commitIndex, ',
      after: 'state.commitIndex = Math.max(0, ',
    },
  },
  '3-request-vote': {
    "a request has the candidate's term and id, and its last log position (Figure 2, §5.4.1)": {
      file: 'lib/take.ts',
      before: 'from, term, isTransfer, lastPosition }',
      after: 'from, term, isTransfer, lastPosition: origin }',
    },
    '1. refuses a request of an older term, and replies with its own term (Figure 2, §5.1)': {
      file: 'lib/election.ts',
      before: 'if (call.term < state.currentTerm || ',
      after: 'if (',
    },
    '2. after a vote, refuses other candidates until the next term (Figure 2, §5.2)': {
      file: 'lib/election.ts',
      before: ' || !free',
      after: '',
    },
    '2. votes only for an up-to-date log: the later last term wins (Figure 2, §5.4.1)': existing(
      'the longer log wins, whatever its last term',
    ),
    '2. with equal last terms, votes only for a log that is at least as long (Figure 2, §5.4.1)': {
      file: 'lib/position.ts',
      before: 'a.term - b.term || a.index - b.index',
      after: 'a.term - b.term',
    },
  },
  '4-rules-for-servers': {
    'apply each entry up to commitIndex, once and in order (Figure 2, §5.3)': {
      file: 'lib/take.ts',
      before: 'Math.min(state.commitIndex, state.durableIndex)',
      after: 'state.durableIndex',
    },
    'adopt the higher term of a request, and become followers (Figure 2, §5.1)': {
      file: 'lib/election.ts',
      before: '  if (call.term > state.currentTerm) becomeFollower(state, call.term, null);\n',
      after: '',
    },
    'adopt the higher term of a reply, and become followers (Figure 2, §5.1)': {
      file: 'lib/replication.ts',
      before: '    becomeFollower(state, reply.term, null);\n',
      after: '',
    },
    'send one reply per vote request or call, and no other message (Figure 2, §5.2)': {
      file: 'lib/take.ts',
      before: 'if (state.repliesDue) renderReplies(state, actions);',
      after: '',
    },
    'restart the election timer with each call of the current leader (Figure 2, §5.2)': {
      file: 'lib/election.ts',
      before: '  state.leaderAlive = true;\n  if (!keepsTimer(state)) waitForLeader(state);',
      after: '  state.leaderAlive = true;',
    },
    'restart the election timer when they grant a vote, not when they refuse (Figure 2, §5.2)': {
      file: 'lib/election.ts',
      before: '!upToDate) return;\n  startWait(state);',
      after: '!upToDate) return;',
    },
    'become candidates after a timeout and a granted pre-vote (Figure 2, §5.2)': {
      file: 'lib/election.ts',
      before: 'if (mayCampaign(state)) campaign',
      after: "if (state.role !== 'follower' && mayCampaign(state)) campaign",
    },
    'write the next term with their own vote, and refuse a rival (Figure 2, §5.2)': {
      file: 'lib/election.ts',
      before: '  state.votedFor = state.id;\n',
      after: '',
    },
    'ask for a new timer when they begin, and after each timeout (Figure 2, §5.2)': {
      file: 'lib/election.ts',
      before: '  startWait(state);\n  state.campaignDue = true;',
      after: '  state.campaignDue = true;',
    },
    'broadcast their vote request once their own vote is on disk (Figure 2, §5.2)': {
      file: 'lib/election.ts',
      before: '  startWait(state);\n  state.campaignDue = true;',
      after: '  startWait(state);',
    },
    'lead with two of three votes, and do not count a refusal (Figure 2, §5.2)': winsWithoutVotes,
    'become followers with a call of the new leader, not of an old one (Figure 2, §5.2)': {
      file: 'lib/election.ts',
      before: " || state.role !== 'follower') becomeFollower",
      after: ') becomeFollower',
    },
    'try again in the next term if they have not won by the timeout (Figure 2, §5.2)': {
      file: 'lib/election.ts',
      before: 'if (mayCampaign(state)) campaign',
      after: "if (state.role !== 'candidate' && mayCampaign(state)) campaign",
    },
    'call every server as soon as they are elected (Figure 2, §5.2)': {
      file: 'lib/election.ts',
      before: '  state.timerDue = true;\n  state.callsDue = true;',
      after: '  state.timerDue = true;',
    },
    'broadcast an empty call at each timeout, and set the next timer (Figure 2, §5.2)': {
      file: 'lib/election.ts',
      before: '      heartbeat(state);\n',
      after: '',
    },
    "append a client's command, and apply it once it is committed (Figure 2, §5.3)": {
      file: 'lib/replication.ts',
      before: '  state.log.appendCommands(commands);\n',
      after: '',
    },
    'send each follower the entries from its nextIndex on (Figure 2, §5.3)': {
      file: 'lib/replication.ts',
      before: '  state.log.appendCommands(commands);\n  state.callsDue = true;',
      after: '  state.log.appendCommands(commands);',
    },
    'count each acknowledged index towards the commit: matchIndex (Figure 2, §5.3)': {
      file: 'lib/replication.ts',
      before: '  peer.match = Math.max(peer.match, index);\n',
      after: '',
    },
    'answer a refusal with the entries that the follower lacks (Figure 2, §5.3)': nextIndexStays,
    'commit the highest index that a majority has (Figure 2, §5.3, §5.4)': oneFollowerCommits,
  },
  '5-figure-7': {
    '(a) a follower that lacks the last entry gets it (Figure 7, §5.3)': nextIndexStays,
    '(b) a follower that lacks many entries gets them in one call (Figure 7, §5.3)': nextIndexStays,
    '(c) a follower with an extra uncommitted entry loses it (Figure 7, §5.3)': conflictsStay,
    '(d) a follower with extra entries of a later term loses them all (Figure 7, §5.3)':
      conflictsStay,
    '(e) a follower with missing and extra entries keeps only the common ones (Figure 7, §5.3)':
      conflictsStay,
    '(f) a follower with whole terms that the leader lacks loses them (Figure 7, §5.3)':
      noConsistencyCheck,
  },
  '6-figure-8': {
    '(a) S1 leads term 2, and an entry on two of five servers is not committed (Figure 8, §5.4.2)':
      oneFollowerCommits,
    '(b) S5 wins term 3 without the vote of S2, and writes another entry 2 (Figure 8, §5.4.1)': {
      file: 'lib/election.ts',
      before: ' || !upToDate',
      after: '',
    },
    '(c) S1 leads term 4, and does not commit the entry of term 2 on a majority (Figure 8, §5.4.2)':
      {
        file: 'lib/commitment.ts',
        before: ' || index < state.termStart',
        after: '',
      },
    '(d) if S1 crashes now, S5 can win and overwrite the entry of term 2 (Figure 8, §5.4.2)':
      conflictsStay,
    '(e) if an entry of term 4 reaches a majority, S1 commits all up to it (Figure 8, §5.4.2)': {
      file: 'lib/commitment.ts',
      before: '  state.commitIndex = index;\n',
      after: '',
    },
    '(e) then S5 cannot win, and the next leader keeps the committed entries (Figure 8, §5.4.3)': {
      file: 'lib/state.ts',
      before: 'comparePositions(lastPosition, log.lastPosition) >= 0 &&',
      after: '',
    },
  },
  '7-joint-consensus': {
    'the leader appends C_old,new, and C_new only when that is committed (§6)': {
      file: 'lib/membership.ts',
      before: '    appendConfig(state, toFinalConfig(latestConfig));\n',
      after: '',
    },
    'the leader also calls the new servers once it has appended C_old,new (§6)': {
      file: 'lib/state.ts',
      before: 'uniqueNodes(this.members).filter(',
      after: 'this.members.voters.filter(',
    },
    'a majority of C_old alone commits nothing (§6)': {
      file: 'lib/quorum.ts',
      before: 'Math.min(value, majorityValue(config.newVoters, valueOf))',
      after: 'value',
    },
    'a majority of C_new alone commits nothing (§6)': {
      file: 'lib/quorum.ts',
      before: 'Math.min(value, majorityValue(config.newVoters, valueOf))',
      after: 'majorityValue(config.newVoters, valueOf)',
    },
    'a candidate wins only when C_old and C_new have each given it a majority (§6)': {
      file: 'lib/election.ts',
      before: 'hasQuorum(config, counts)',
      after: 'hasQuorum({ ...config, newVoters: [] }, counts)',
    },
    'a server that is only in C_new can win an election during the change (§6)': {
      file: 'lib/state.ts',
      before: 'isVoter(this.log.latestConfig, this.id)',
      after: 'this.log.latestConfig.voters.includes(this.id)',
    },
    'a configuration takes effect when it is appended, and ends if it is overwritten (§6)': {
      file: 'lib/log.ts',
      before: 'if (configs.length > 0) this.findLatestConfig();',
      after: 'if (start === 0) this.findLatestConfig();',
    },
    'new servers first catch up as non-voters, which do not count for majorities (§6)': {
      file: 'lib/quorum.ts',
      before: 'majorityValue(config.voters, valueOf)',
      after: 'majorityValue([...config.voters, ...config.nonVoters], valueOf)',
    },
    'a leader that is not in C_new needs two of its three servers to commit it (§6)': {
      file: 'lib/commitment.ts',
      before: 'const index = quorumValue(log.latestConfig, has);',
      after:
        'const { voters } = log.latestConfig;\n' +
        'const counted = state.isVoter ? voters : [state.id, ...voters.slice(0, -1)];\n' +
        'const index = quorumValue({ ...log.latestConfig, voters: counted }, has);',
    },
    'a leader that is not in C_new steps down when C_new is committed (§6)': {
      file: 'lib/membership.ts',
      before: '  state.steppingDown = true;\n',
      after: '',
    },
    'servers ignore vote requests for the minimum election timeout after a heartbeat (§6)':
      existing('a vote request raises the term although a leader is alive'),
  },
  '8-figure-13': {
    'a snapshot has the last included index and term, and the configuration as of then (§7)': {
      file: 'lib/compaction.ts',
      before: 'config: log.configAt(index)',
      after: 'config: log.latestConfig',
    },
    'a leader sends its snapshot if it has deleted the next entry for a follower (Figure 13, §7)': {
      file: 'lib/replication.ts',
      before: 'if (!peer.snapshotUnderway) peer.snapshotDue = true;',
      after: '',
    },
    '1. ignores a snapshot of an older term (Figure 13, §7)': {
      file: 'lib/compaction.ts',
      before: 'if (term < state.currentTerm) {',
      after: 'if (false) {',
    },
    '5. saves the snapshot, and keeps only the newest one (Figure 13, §7)': {
      file: 'lib/compaction.ts',
      before: '  state.snapshotDue = { snapshot, installed: true };\n',
      after: '',
    },
    '6. keeps the entries after the snapshot if its log has the same position (Figure 13, §7)': {
      file: 'lib/compaction.ts',
      before: 'if (log.contains(position)) {',
      after: 'if (false) {',
    },
    '7. empties its log if that lacks the position of the snapshot (Figure 13, §7)': existing(
      'a conflict at the end of a snapshot is kept',
    ),
    '8. emits restore only when the snapshot is on disk (Figure 13, §7)': {
      file: 'lib/compaction.ts',
      before: 'if (installed) state.restoreDue = snapshot;',
      after: '',
    },
    '8. reports the members that the snapshot lists (Figure 13, §7)': {
      file: 'lib/compaction.ts',
      before: 'log.reset(position, config);',
      after: 'log.reset(position, log.latestConfig);',
    },
  },
  '9-reads': {
    'a follower rejects a command, and names the leader if it knows one (§8)': {
      file: 'lib/state.ts',
      before: 'reason: outcome, leaderId: this.leaderId',
      after: 'reason: outcome, leaderId: null',
    },
    'a follower refuses a read, and names the leader if it knows one (§8)': {
      file: 'lib/reads.ts',
      before: "if (state.role !== 'leader') {",
      after: 'if (false) {',
    },
    'a new leader commits an entry without a command, and with it all earlier entries (§8)': {
      file: 'lib/election.ts',
      before: '  state.log.appendTerm(state.currentTerm);\n',
      after: '',
    },
    'a read waits until the leader has committed an entry of its own term (§8)': existing(
      'a read before the leader has committed an entry of its term',
    ),
    'a read waits for a round of heartbeats with a majority, and writes nothing (§8)': {
      file: 'lib/reads.ts',
      before: 'read.round > round || ',
      after: '',
    },
    'a heartbeat that was sent before the read does not confirm it (§8)': {
      file: 'lib/reads.ts',
      before: 'round: state.round + 1 }',
      after: 'round: state.round }',
    },
    'a deposed leader refuses the read instead of returning stale data (§8)': {
      file: 'lib/election.ts',
      before: '  refuseReads(state);\n',
      after: '',
    },
  },
};

export const removals: readonly Removal[] = Object.entries(changes).flatMap(([name, diagrams]) =>
  Object.entries(diagrams).map(([title, { file, before, after }]) => ({
    name: `${name}: ${title}`,
    file,
    before,
    after,
    test: { file: `paper/${name}.test.ts`, title },
  })),
);
