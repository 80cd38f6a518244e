/**
 * Packs the writes of a time slice into few transactions. A transaction has one revision, so a
 * second write to a record begins the next one: the revisions of a key's changes then grow.
 */
import type { Key } from '../../store/internal.js';
import type { Draft, Write } from './draft.js';

export interface Packed<Job> {
  readonly writes: Write[];
  /** The jobs whose last writes it has. */
  readonly completed: Job[];
  /** The job that goes on in the next transaction. */
  continued?: Job;
}

/** Runs share a transaction up to this size. */
const maxShared = { writes: 1000, bytes: 256 << 10 };

/** `commitsEach`: see `Runtime`. */
export function packTransactions<Job extends { readonly draft: Draft }>(
  jobs: readonly Job[],
  commitsEach = false,
): Packed<Job>[] {
  const all: Packed<Job>[] = [];
  const records = new Set<Key>();
  let bytes = 0;
  const beginNext = (): Packed<Job> => {
    const next = { writes: [], completed: [] };
    all.push(next);
    records.clear();
    bytes = 0;
    return next;
  };
  for (const job of jobs) {
    const { draft } = job;
    let last = all.at(-1);
    const isFull =
      (last?.writes.length ?? 0) + draft.writes.length > maxShared.writes ||
      bytes + draft.loggedBytes > maxShared.bytes;
    if (last === undefined || isFull || commitsEach) last = beginNext();
    for (const [at, writes] of draft.finish().entries()) {
      if (writes.some(({ key }) => records.has(key))) {
        if (at > 0) last.continued = job;
        last = beginNext();
      }
      for (const write of writes) {
        last.writes.push(write);
        bytes += write.size;
        if (isRecordKey(write.key)) records.add(write.key);
      }
    }
    last.completed.push(job);
  }
  return all;
}

/** The names of tables begin with a letter, and other keys with `#` or `$`. */
function isRecordKey(key: Key): boolean {
  return key >= 'A';
}
