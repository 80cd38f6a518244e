/**
 * Runs that the search has printed. Each begins in the prepared state of a scenario. A small letter
 * is a mark of `events.ts`, and a capital one is a message that arrives. The first run is that of a
 * planted bug, a read without a round of heartbeats.
 */
import { it } from 'vitest';
import { marbles } from '../../marbles.js';
import { violationIn } from './diagram.js';

it(
  'never: (linearizable) a answers a read with a stale state',
  marbles((m) => {
    const messages = {
      A: 'timeoutNow from a term 1',
      B: 'requestVoteCall from b term 2 isTransfer lastPosition 1.2',
      C: 'requestVoteReply from c term 2 voteGranted',
      D: 'appendEntriesCall from b term 2 round 1 commitIndex 2 entries after 1.2 to 2.3',
      E: 'appendEntriesReply from c term 2 round 1 generation 0 lastPosition 2.3',
    };
    const nodes = {
      a: m.hot('---------r'),
      b: m.hot('Aw--C--wE-'),
      c: m.hot('--Bw-Dw---'),
    };
    m.expect(violationIn('a transfer with a pending read', nodes, messages)).toBeObservable('');
  }),
);

// The disk has another entry at the index of the snapshot, so it must discard the entries after it.
it(
  'an entry and the snapshot that covers it arrive in one turn, and replace a longer log',
  marbles((m) => {
    const messages = {
      A: 'appendEntriesCall from b term 2 round 3 commitIndex 3 entries after 2.3 to 2.4',
      B: 'appendEntriesReply from a term 2 round 3 generation 0 refused lastPosition 1.3',
      C: 'appendEntriesCall from b term 2 round 1 commitIndex 2 entries after 1.2 to 2.3',
      D: 'snapshotReceived from b term 2 snapshot 2.3',
      E: 'appendEntriesCall from b term 2 round 2 commitIndex 3 entries after 2.3 to 2.3',
    };
    const nodes = {
      a: m.hot('-wwAw-jCDw-xA'),
      b: m.hot('p----B-------'),
      c: m.hot('----------E--'),
    };
    m.expect(violationIn('a snapshot during a write', nodes, messages)).toBeObservable('');
  }),
);
