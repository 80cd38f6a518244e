/** A store refuses a core that did not start from its content: its writes would erase data. */
import type { MonoTypeOperatorFunction } from 'rxjs';
import { tap } from 'rxjs';
import type { CoreStart, StorageAction } from '../../lib/action.js';
import type { Recovered } from '../../lib/config.js';
import type { LogEntries } from '../../lib/entries.js';
import { contains, lastIndex, lastPosition, termAt } from '../../lib/entries.js';
import { origin, samePosition } from '../../lib/position.js';
import { StoreError } from './store.js';

/**
 * Errors with a StoreError 'foreign' at the first write of a core that started with another log,
 * an earlier term, or without the saved vote. `source` identifies the folder, database or disk.
 *
 * An action that a program has made lacks `startedFrom`. It is refused if it lowers the term, or
 * cuts the log as only a core without a log does.
 */
export function requireStartFrom<C, S>(
  { currentTerm, votedFor, entries }: Recovered<C, S>,
  where: string,
  source = where,
): MonoTypeOperatorFunction<StorageAction<C, S>> {
  const last = entries ? lastPosition(entries) : origin;
  const hasLog = (start: CoreStart): boolean =>
    samePosition(lastPosition(start.entries), last) && (start.source ?? source) === source;
  const hasVote = (start: CoreStart): boolean =>
    start.currentTerm === currentTerm
      ? votedFor === null || start.votedFor === votedFor
      : start.currentTerm > currentTerm;
  let untouched = entries;
  const fits = (action: StorageAction<C, S>): boolean => {
    const { startedFrom, hardState } = action;
    const log = untouched;
    if (action.entries || action.snapshot) untouched = null;
    if (startedFrom) return hasLog(startedFrom) && hasVote(startedFrom);
    return !(hardState && hardState.currentTerm < currentTerm) && !(log && startsOver(log, action));
  };
  return tap((action) => {
    if (fits(action)) return;
    const text =
      'the node did not start from the content of this store, so nothing was written: open the ' +
      'store for each run, and pass its `recovered`, as in raft({ id, ...store.recovered })';
    throw new StoreError('foreign', where, text);
  });
}

/**
 * Raft removes entries only where they conflict (§5.3). So it never writes the first configuration
 * of its cluster again, and never drops the entries behind a snapshot whose position it has (§7).
 */
function startsOver(log: LogEntries, { snapshot, entries }: StorageAction): boolean {
  if (!entries || lastIndex(entries) >= lastIndex(log)) return false;
  if (snapshot) return entries.length === 0 && contains(log, snapshot.position);
  return entries.configs[0]?.index === 1 && termAt(entries, 1) === 0;
}
