/** The marks that limit the votes of a folder, beside its `lostPosition`. */
import type { LogIndex, LogPosition, Term } from '../../../lib/position.js';
import { origin } from '../../../lib/position.js';
import { readMarks, storeErrorOf, writeMark } from './folder.js';

/** After a cut tail: the first term, and the least log, for which the node may vote. */
export interface TailBound {
  readonly term: Term;
  readonly last: LogPosition;
}

/** The values are those of the opening. The functions reject with a StoreError. */
export interface VoteMarks {
  /** The index of the barrier that admitted this disk, or 0. */
  readonly incarnation: LogIndex;
  readonly setIncarnation: (incarnation: LogIndex) => Promise<void>;
  /** The store has dropped an unreadable last write, which it may have acknowledged. */
  readonly isCut: boolean;
  /** Ends `isCut`. The next opening recovers the bound as its term and `lostPosition`. */
  readonly setTailBound: (bound: TailBound | null) => Promise<void>;
}

const unknownBound: TailBound = { term: 0, last: origin };

/** Marks a cut tail. Call it before the log goes on, which removes the evidence. */
export function markAsCut(folder: string): Promise<void> {
  return writeBound(folder, unknownBound);
}

function writeBound(folder: string, bound: TailBound | null): Promise<void> {
  return writeMark(folder, 'cut', bound && [bound.term, bound.last.term, bound.last.index]);
}

export async function openVoteMarks(
  folder: string,
  isCutNow: boolean,
): Promise<{ readonly voteMarks: VoteMarks; readonly bound: TailBound }> {
  const fail = (error: unknown): never => {
    throw storeErrorOf(folder, error);
  };
  const cuts = await readMarks(folder, 'cut');
  // A crash can leave an older file beside the newest one.
  const isCut = isCutNow || cuts.length > 1 || cuts[0]?.[0] === 0;
  const [term = 0, lastTerm = 0, index = 0] = isCut ? [] : (cuts[0] ?? []);
  const voteMarks: VoteMarks = {
    incarnation: Math.max(0, ...(await readMarks(folder, 'incarnation')).flat()),
    setIncarnation: (incarnation) => writeMark(folder, 'incarnation', [incarnation]).catch(fail),
    isCut,
    setTailBound: (bound) => writeBound(folder, bound).catch(fail),
  };
  return { voteMarks, bound: { term, last: { term: lastTerm, index } } };
}
