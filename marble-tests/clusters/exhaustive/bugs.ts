/** Planted bugs that the search must find within the bounds of the gate. */
import type { Mutant } from '../../mutants/mutant.js';
import { existing } from '../../mutants/mutants.js';
import type { lostData } from './lost-data.js';
import type { ScenarioName } from './scenarios.js';

export interface Bug extends Pick<Mutant, 'name' | 'file' | 'before' | 'after'> {
  readonly scenario: ScenarioName | keyof typeof lostData;
  /** The beginning of the rule that it breaks. */
  readonly rule: string;
}

export const bugs: readonly Bug[] = [
  {
    name: 'a vote is sent before it is durable',
    file: 'lib/state.ts',
    before: 'return !this.hardStateDue && this.persistedSequence >= this.hardStateSequence;',
    after: 'return true;',
    scenario: 'a first election',
    rule: '(1) Election Safety',
  },
  {
    name: 'a node votes twice in a term',
    file: 'lib/election.ts',
    before: 'const free = state.votedFor === null || state.votedFor === call.from;',
    after: 'const free = true;',
    scenario: 'a first election',
    rule: '(1) Election Safety',
  },
  {
    name: 'a vote of an older term counts',
    file: 'lib/election.ts',
    before: 'if (reply.term < state.currentTerm) {',
    after: 'if (reply.term < 0) {',
    scenario: 'a first election',
    rule: '(1) Election Safety',
  },
  {
    ...existing('the longer log wins, whatever its last term'),
    scenario: 'a snapshot during a write',
    rule: '(3) Leader Completeness',
  },
  {
    name: 'a follower commits entries that the call has not compared',
    file: 'lib/replication.ts',
    before: 'Math.min(call.commitIndex, established)',
    after: 'Math.min(call.commitIndex, state.log.lastIndex)',
    scenario: 'a divergent log',
    rule: '(4) State Machine Safety',
  },
  {
    name: 'an election under joint consensus asks only the new voters',
    file: 'lib/quorum.ts',
    before: 'quorumValue(config, (id)',
    after:
      'quorumValue(config.newVoters[0] ? { ...config, voters: config.newVoters } : config, (id)',
    scenario: 'a change of all voters',
    rule: '(1) Election Safety',
  },
  {
    name: 'an entry of an older term is committed by counting',
    file: 'lib/commitment.ts',
    before: ' || index < state.termStart) return;',
    after: ') return;',
    scenario: 'Figure 8',
    rule: '(3) Leader Completeness',
  },
  {
    name: 'a follower appends to a conflicting entry instead of replacing it',
    file: 'lib/replication.ts',
    before: 'if (log.termAt(index) !== term) return index;',
    after: 'if (log.termAt(index) === null) return index;',
    scenario: 'Figure 8',
    rule: '(2) Log Matching',
  },
  {
    name: 'a leader cuts its log when a follower refuses a call',
    file: 'lib/replication.ts',
    before: '  const isRepeated = ',
    after: '  log.cutAfter(common.index);\n  const isRepeated = ',
    scenario: 'Figure 8',
    rule: '(9) Leader Append-Only',
  },
  {
    name: 'a write counts as durable when it is issued',
    file: 'lib/take.ts',
    before: 'state.issuedIndex = lastIndex;',
    after: 'state.issuedIndex = state.durableIndex = lastIndex;',
    scenario: 'commands and reads',
    rule: '(3) Leader Completeness',
  },
  {
    ...existing('the leader counts its own entries before they are durable'),
    scenario: 'commands and reads',
    rule: '(3) Leader Completeness',
  },
  {
    ...existing('a read before the leader has committed an entry of its term'),
    scenario: 'commands and reads',
    rule: '(linearizable)',
  },
  {
    name: 'a read needs no round of heartbeats',
    file: 'lib/reads.ts',
    before: 'read.round > round || ',
    after: '',
    scenario: 'a transfer with a pending read',
    rule: '(linearizable)',
  },
  {
    name: 'a joint quorum asks only the old voters',
    file: 'lib/quorum.ts',
    before: 'Math.min(value, majorityValue(config.newVoters, valueOf))',
    after: 'value',
    scenario: 'a change of all voters',
    rule: '(3) Leader Completeness',
  },
  {
    name: 'a joint quorum asks only the new voters',
    file: 'lib/quorum.ts',
    before: 'Math.min(value, majorityValue(config.newVoters, valueOf))',
    after: 'majorityValue(config.newVoters, valueOf)',
    scenario: 'a change of all voters',
    rule: '(3) Leader Completeness',
  },
  {
    ...existing('the common prefix is assumed, not searched'),
    scenario: 'a snapshot during a write',
    rule: '(4) State Machine Safety',
  },
  {
    name: 'a discarded log still counts as durable',
    file: 'lib/compaction.ts',
    before: 'state.durableIndex = state.acknowledgedIndex = 0;',
    after: '',
    scenario: 'a snapshot during a write',
    rule: '(8)',
  },
  {
    name: 'an empty disk joins a new cluster when one other voter reports the term 0',
    file: 'adapters/node/replica/start/rules.ts',
    before: 'missing.length === 0 && peers.every(isUnused)',
    after: 'atTermZero.size > 0',
    scenario: 'a disk emptied in the first election',
    rule: '(1) Election Safety',
  },
  {
    name: 'an empty disk takes part without a barrier',
    file: 'adapters/node/replica/start/rules.ts',
    before: "return askForBarrier('waitingForNodes', isNew ? missing : []);",
    after: "return { type: 'takePart' };",
    scenario: 'a disk emptied after a commit',
    rule: '(3) Leader Completeness',
  },
  {
    ...existing('a majority founds a cluster'),
    scenario: 'a first election of all voters',
    rule: '(1) Election Safety',
  },
  {
    ...existing('an empty voter handles a vote request of a begun cluster'),
    scenario: 'an emptied voter',
    rule: '(3) Leader Completeness',
  },
  {
    name: 'a joining node votes in a new term',
    file: 'lib/election.ts',
    before: 'if (state.votedFor !== joiningVote) state.votedFor = null;',
    after: 'state.votedFor = null;',
    scenario: 'an emptied voter that rejoins',
    rule: '(3) Leader Completeness',
  },
  {
    ...existing('a node without a log does not join first'),
    scenario: 'a founder that joins again',
    rule: '(3) Leader Completeness',
  },
  {
    ...existing('a node ends its joining with the first call'),
    scenario: 'a founder that joins again',
    rule: '(3) Leader Completeness',
  },
  {
    ...existing('a leader sends entries to an emptied voter'),
    scenario: 'a deposed leader and a voter without its data',
    rule: '(linearizable)',
  },
  {
    ...existing('a copy follows a leader as a voter'),
    scenario: 'a deposed leader and a voter without its data',
    rule: '(linearizable)',
  },
  {
    ...existing('a leader feeds a joining learner without a quorum'),
    scenario: 'a deposed leader and its former learner',
    rule: '(3) Leader Completeness',
  },
  {
    ...existing('a copy counts at once'),
    scenario: 'an older copy',
    rule: '(3) Leader Completeness',
  },
  {
    ...existing('a copy is elected by a majority'),
    scenario: 'an older copy',
    rule: '(3) Leader Completeness',
  },
];
