/**
 * Deletes old outcomes. After each ten minutes in which a node leads, it logs the current revision.
 * These marks give each record a least age, whatever the time of day is on any node.
 */
import type { Observable } from 'rxjs';
import {
  catchError,
  concat,
  EMPTY,
  exhaustMap,
  expand,
  filter,
  ignoreElements,
  interval,
} from 'rxjs';
import type { NodeView } from '../../../../node/replica/internal.js';
import type { Range } from '../../../store/internal.js';
import {
  keyAfter,
  keyOf,
  revisionAt,
  revisionOf,
  valueOf,
  withPrefix,
} from '../../../store/internal.js';
import type { AppState } from '../../data/app-state.js';
import { ownKeys } from '../../data/layout.js';
import { commandTimes } from '../../wire/time-limits.js';
import { decodeList, encodeList } from './calls.js';
import type { TransactionPipeline } from '../pipeline.js';
import type { Draft } from '../draft.js';

/**
 * In marks. A page repeats a command for half an hour at most, so each of its sendings is outdated
 * before the outcome is deleted.
 */
const maxAge = { outcome: 6, sending: 2 };

const recordsPerStep = 1000;
/** Each of these records can name a user. Nodes read the last one only when it is written. */
const prefixes = [ownKeys.requests, ownKeys.attempts, ownKeys.disconnect];
const ranges = prefixes.map((prefix) => withPrefix(prefix));

export function expireOutcomes(
  state: AppState,
  node: NodeView,
  pipeline: TransactionPipeline,
): Observable<never> {
  const mark$ = pipeline.commit$((draft) => {
    const earlier = marksOf(draft).slice(0, maxAge.outcome);
    draft.put(ownKeys.ages, encodeList([revisionAt(node.log.appliedIndex), ...earlier]));
  });
  const delete$ = (range: Range | null): Observable<Range | null> =>
    range === null ? EMPTY : pipeline.commit$((draft) => deleteSome(draft, range));
  const all$ = concat(mark$, ...ranges.map((range) => delete$(range).pipe(expand(delete$))));
  return interval(commandTimes.ageMarkMs, node.scheduler).pipe(
    filter(() => ranges.some((range) => state.store.keys.count(range))),
    // The next round deletes the rest.
    exhaustMap(() => all$.pipe(catchError(() => EMPTY))),
    ignoreElements(),
  );
}

/** Whether a call from a page that knew this revision may have had an outcome that is deleted. */
export function isOutdated(draft: Draft, seen: number): boolean {
  return seen < (marksOf(draft)[maxAge.sending] ?? 0);
}

/** The newest is first. */
function marksOf(draft: Draft): readonly number[] {
  const record = draft.get(ownKeys.ages);
  return record === null ? [] : (decodeList(valueOf(record)) as number[]);
}

/** Returns the rest of the range, or null. */
function deleteSome(draft: Draft, range: Range): Range | null {
  const mark = marksOf(draft)[maxAge.outcome];
  if (mark === undefined) return null;
  let last = null;
  for (const record of draft.listSome(range, recordsPerStep)) {
    last = record;
    // A record that is not applied yet has the revision 0.
    if (revisionOf(record) > 0 && revisionOf(record) <= mark) draft.write(keyOf(record), null);
    if (draft.isLarge) break;
  }
  return last && { ...range, start: keyAfter(keyOf(last)) };
}
