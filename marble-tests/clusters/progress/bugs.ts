/** Planted bugs of liveness that the check must find in the scenarios of the gate. */
import type { Mutant } from '../../mutants/mutant.js';
import type { Scenario } from './check.js';
import { amongThree, gateSamples, samplesOf, slowClusters } from './scenarios.js';

export interface Bug extends Pick<Mutant, 'name' | 'file' | 'before' | 'after'> {
  readonly scenarios: readonly Scenario[];
  readonly rule: 'progress' | 'elections' | 'step down';
}

const seed = 1;

export const bugs: readonly Bug[] = [
  {
    name: 'the answers of non-voters keep a leader from stepping down',
    file: 'lib/reads.ts',
    before: 'const isAnswered = round > state.lastQuorumRound;',
    after: `const isAnswered = round > state.lastQuorumRound || state.log.latestConfig.nonVoters
      .some((id) => state.peer(id).ackRound > state.round - 3);`,
    scenarios: samplesOf('non-voters', seed, gateSamples),
    rule: 'step down',
  },
  {
    name: 'a pre-vote needs a majority of all members, with the non-voters',
    file: 'lib/election.ts',
    before: 'hasWon(state, state.preVotes)',
    after: '(2 * state.preVotes.size > state.peers.length + 1)',
    scenarios: samplesOf('non-voters', seed, gateSamples),
    rule: 'progress',
  },
  {
    name: 'a node that has missed its promotion grants no vote',
    file: 'lib/election.ts',
    before: 'const free = state.votedFor === null ||',
    after: 'const free = (state.isVoter && state.votedFor === null) ||',
    scenarios: samplesOf('a missed promotion', seed, gateSamples),
    rule: 'progress',
  },
  {
    name: 'a node grants no pre-vote to a node whose promotion it has missed',
    file: 'lib/election.ts',
    before: '} else if (mayVoteFor(state, call.lastPosition) &&',
    after: `} else if (
      mayVoteFor(state, call.lastPosition) && isVoter(state.log.latestConfig, call.from) &&`,
    scenarios: samplesOf('a missed promotion', seed, gateSamples),
    rule: 'progress',
  },
  {
    name: 'the old voters of a joint configuration keep a leader from stepping down',
    file: 'lib/reads.ts',
    before: 'return quorumValue(state.log.latestConfig, (id) =>',
    after: 'return quorumValue({ ...state.log.latestConfig, newVoters: [] }, (id) =>',
    scenarios: samplesOf('a joint configuration', seed, gateSamples),
    rule: 'step down',
  },
  {
    name: 'a node starts an election without a pre-vote',
    file: 'lib/election.ts',
    before: '> skippedTimeouts) startPreVote(state);',
    after: '> skippedTimeouts) becomeCandidate(state);',
    scenarios: amongThree(seed),
    rule: 'elections',
  },
  {
    name: 'a node of priority 0 never starts an election',
    file: 'lib/election.ts',
    before: 'const skippedTimeouts = 3;',
    after: 'const skippedTimeouts = Infinity;',
    scenarios: samplesOf('priorities', seed, gateSamples),
    rule: 'progress',
  },
  {
    name: 'the wait after a failed takeover does not grow',
    file: 'lib/takeover.ts',
    before: 'firstWait * 2 ** peer.offers',
    after: 'firstWait',
    scenarios: samplesOf('priorities', seed, gateSamples),
    rule: 'elections',
  },
  {
    name: 'a new leader ignores the failed takeovers',
    file: 'lib/calls.ts',
    before: 'if (this.offers === 1) this.offerWait = 0;',
    after: 'this.offerWait = 0;',
    scenarios: samplesOf('priorities', seed, gateSamples),
    rule: 'progress',
  },
  {
    name: 'patience doubles only once',
    file: 'lib/patience.ts',
    before: 'const maxFactor = 8;',
    after: 'const maxFactor = 2;',
    scenarios: slowClusters('a round trip of 2 s', seed),
    rule: 'progress',
  },
  {
    name: 'a patient leader waits no longer for its quorum and its disk',
    file: 'lib/patience.ts',
    before: 'if (patience.factor === 1) return isLong;',
    after: 'return isLong;',
    scenarios: slowClusters('writes of 900 ms', seed),
    rule: 'progress',
  },
  {
    name: 'a patient leader stays as long as its disk answers',
    file: 'lib/patience.ts',
    before: 'Math.max(patience.quorumSilence, patience.diskSilence)',
    after: 'patience.diskSilence',
    scenarios: samplesOf('slow links or disks', seed, gateSamples),
    rule: 'step down',
  },
  {
    name: 'a late call of the leader is no sign of slowness',
    file: 'lib/replication.ts',
    before: 'noteCall(state, call);',
    after: '',
    scenarios: slowClusters('1 MB at 10 Mbit/s', seed),
    rule: 'progress',
  },
];
