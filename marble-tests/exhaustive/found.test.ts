/**
 * Runs that the search has printed. Each begins in the prepared state of a scenario. A small letter
 * is a mark of `events.ts`, and a capital one is a message that arrives. The first run is that of a
 * planted bug, a read without a round of heartbeats.
 */
import { it } from 'vitest';
import { marbles } from '../marbles.js';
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
