/** Bugs in the validation of messages, bytes and connections. */
import type { Mutant } from '../mutant.js';

export const edges: readonly Mutant[] = [
  {
    name: 'invalid numbers are accepted',
    failure: 'H6, H8',
    file: 'lib/node.ts',
    before: 'else if (!isSafe) state.drop',
    after: 'else if (term < 0) state.drop',
    test: {
      file: 'lib/numbers.test.ts',
      title: 'H6, H8: a %s',
    },
    because: 'honest',
  },
  {
    name: 'one message raises the term to the last safe integer',
    failure: 'H6',
    file: 'lib/state.ts',
    before: 'Math.ceil(left / 2 ** 21)',
    after: 'left',
    test: {
      file: 'lib/numbers.test.ts',
      title: 'raises the term once per timeout: %s has no other effect',
    },
    because: 'honest',
  },
  {
    name: 'messages of a term that is far ahead are always dropped',
    failure: 'H6',
    file: 'lib/election.ts',
    before:
      'if (state.termLimit > state.currentTerm) becomeFollower(state, state.termLimit, null);',
    after: 'if (state.termLimit < 0) becomeFollower(state, state.termLimit, null);',
    test: {
      file: 'lib/election-timers.test.ts',
      title: 'H6: %s: wins within a few timeouts',
    },
    because: 'honest',
  },
  {
    name: 'entries out of order are accepted',
    failure: 'B22',
    file: 'lib/replication.ts',
    before: '    areWellFormed(entries) &&\n',
    after: '',
    test: {
      file: 'lib/replication.test.ts',
      title: 'B22: %s',
    },
    because: 'honest',
  },
  {
    name: 'entries of a later term than their message are accepted',
    failure: 'B22',
    file: 'lib/replication.ts',
    before: 'lastTerm(entries) <= term;',
    after: 'lastTerm(entries) >= 0;',
    test: {
      file: 'lib/replication.test.ts',
      title: 'B22: %s',
    },
    because: 'honest',
  },
  {
    name: 'entries that conflict with committed ones are accepted',
    failure: 'S21, B5',
    file: 'lib/replication.ts',
    before: 'if (conflict <= Math.min(state.commitIndex, lastIndex(entries))) {',
    after: 'if (conflict < 0) {',
    test: {
      file: 'lib/replication.test.ts',
      title: 'S21: that conflicts with committed entries',
    },
    because: 'honest',
  },
  {
    name: 'an acknowledgement beyond the leader’s log is accepted',
    failure: 'H8',
    file: 'lib/replication.ts',
    before: 'if (reply.round > state.round || !isValidReply(state, reply)) {',
    after: 'if (reply.round > state.round) {',
    test: {
      file: 'lib/calls.test.ts',
      title: 'H8: an acknowledgement of entries that the leader does not have is dropped',
    },
    because: 'honest',
  },
  {
    name: 'the codec swaps term and index in a vote request',
    failure: 'A1, H',
    file: 'adapters/codec/messages.ts',
    before: 'return [...common, isTransfer, lastPosition.term, lastPosition.index];',
    after: 'return [...common, isTransfer, lastPosition.index, lastPosition.term];',
  },
  {
    name: 'the codec loses commands after the first entry of a term',
    failure: 'H',
    file: 'adapters/codec/entries.ts',
    before: 'commands: slots?.some((command) => command !== undefined) ? slots : null,',
    after: 'commands: slots?.[0] !== undefined ? slots : null,',
  },
  {
    name: 'a decoded message shares memory with the received bytes',
    failure: 'I12',
    file: 'adapters/codec/values.ts',
    before: 'decode: (bytes) => new Uint8Array(bytes),',
    after: 'decode: (bytes) => bytes,',
    test: {
      file: 'codec/values.test.ts',
      title: 'copies the bytes that it decodes (H19)',
    },
    because: 'guarded',
  },
  {
    name: 'snapshot transfers to one peer run concurrently',
    failure: 'S19',
    file: 'adapters/network/network.ts',
    before: '        exhaustMap((install) =>',
    after: '        mergeMap((install) =>',
    test: {
      file: 'network/network.test.ts',
      title: 'S19: requests for the same peer are ignored meanwhile',
    },
    because: 'elsewhere',
  },
  {
    name: 'a snapshot with a wrong digest is accepted',
    failure: 'C12',
    file: 'adapters/network/websocket/snapshot.ts',
    before: 'snapshots.describe(data).digest !== download.digest',
    after: 'data === undefined',
    scenario: 'sent: flipped bit',
  },
  {
    name: 'a write that may have been applied is sent again',
    failure: 'E12',
    file: 'adapters/cli/client-commands.ts',
    before: "return mayBeDone ? { type: 'unknown', text: cause } : cause;",
    after: 'return cause;',
    test: {
      file: 'cli/client-commands.test.ts',
      title: 'repeats a read or a command whose connection was lost, but no change of members',
    },
    because: 'elsewhere',
  },
];
