/** Reads without a log entry (§8, thesis §6.4), and the check of the quorum (thesis §6.2). */
import type { Mutant } from '../mutant.js';

export const reads: readonly Mutant[] = [
  {
    name: 'a read before the leader has committed an entry of its term',
    failure: 'S20, E1',
    file: 'lib/reads.ts',
    before: 'const index = Math.max(state.commitIndex, state.termStart);',
    after: 'const index = state.commitIndex;',
  },
  {
    name: 'a read does not remember the commit index of its request',
    failure: 'S20, E9',
    file: 'lib/reads.ts',
    before: 'const index = Math.max(state.commitIndex, state.termStart);',
    after: 'const index = 0;',
  },
  {
    name: 'answers gathered before the request confirm a read',
    failure: 'E3',
    file: 'lib/reads.ts',
    before: 'state.reads.push({ reads, index, round: state.round + 1 });',
    after: 'state.reads.push({ reads, index, round: state.round });',
    test: {
      file: 'lib/reads.test.ts',
      title: 'E3: is not confirmed by a round that began before it (thesis §6.4)',
    },
    because: 'rare',
  },
  {
    name: 'a read needs no quorum',
    failure: 'E6',
    file: 'lib/reads.ts',
    before: 'if (read.round > round || read.index > appliedIndex) break;',
    after: 'if (read.round > round + Infinity || read.index > appliedIndex) break;',
  },
  {
    name: 'a read is answered before its index is applied',
    failure: 'E9',
    file: 'lib/reads.ts',
    before: 'if (read.round > round || read.index > appliedIndex) break;',
    after: 'if (read.round > round) break;',
  },
  {
    name: 'reads outlive the leadership',
    failure: 'E4',
    file: 'lib/election.ts',
    before: '  refuseReads(state);\n}',
    after: '  if (state.round < 0) refuseReads(state);\n}',
  },
  {
    name: 'a read without other traffic starts no heartbeat',
    failure: 'E4',
    file: 'lib/reads.ts',
    before: 'if (quorumRound(state) <= state.round) heartbeat(state);',
    after: 'if (quorumRound(state) < 0) heartbeat(state);',
    test: {
      file: 'lib/reads.test.ts',
      title: 'D6: both majorities during a membership change (§6)',
    },
    because: 'slow',
  },
  {
    name: 'reads have no limit',
    failure: 'law 6',
    file: 'lib/reads.ts',
    before: 'if (state.reads.length >= state.limits.waitingReads) {',
    after: 'if (state.reads.length === Infinity) {',
    test: {
      file: 'lib/reads.test.ts',
      title: 'E4: above the limit, and when the leader steps down',
    },
    because: 'small',
  },
  {
    name: 'an answer to a call of an older term has a round',
    failure: 'E3, bug log 12',
    file: 'lib/take.ts',
    before: 'replyOf(state, 0, true, origin)',
    after: 'replyOf(state, 10, true, origin)',
    test: {
      file: 'lib/reads.test.ts',
      title: 'E3: a reply to a call of an older term confirms no round of the current term',
    },
    because: 'rare',
  },
  {
    name: 'a leader without answers continues to lead',
    failure: 'E4',
    file: 'lib/reads.ts',
    before: 'return state.heartbeatsWithoutQuorum >= state.limits.maxHeartbeatsWithoutQuorum;',
    after: 'return state.heartbeatsWithoutQuorum === Infinity;',
  },
  {
    name: 'a leader with a stalled disk continues to lead',
    failure: 'G, thesis §6.2',
    file: 'lib/reads.ts',
    before: 'state.heartbeatsWithoutQuorum = isAnswered && written ? 0',
    after: 'state.heartbeatsWithoutQuorum = isAnswered ? 0',
    test: {
      file: 'lib/reads.test.ts',
      title: 'G13: if its own disk does not answer',
    },
    because: 'slow',
  },
];
