/** The changes of a table, for the server. */
import type { Observable } from 'rxjs';
import {
  buffer,
  concatWith,
  defer,
  EMPTY,
  filter,
  finalize,
  map,
  merge,
  mergeAll,
  mergeMap,
  observeOn,
  takeUntil,
} from 'rxjs';
import { stackSafe } from '../../../clock/internal.js';
import { errorMessage } from '../../../errors.js';
import { revisionAt, valueOf } from '../../store/internal.js';
import { textOfKey } from '../data/layout.js';
import { guardMissingFields } from '../data/missing-fields.js';
import { decodeRow } from '../data/rows.js';
import { AppError, codes } from '../wire/errors.js';
import type { Sessions } from './sessions.js';

/** Undefined: there was no record, or there is none any more. */
export interface Change<Row> {
  readonly key: string;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
  /** It grows with each change of this key. Changes of other keys may have the same. */
  readonly revision: number;
}

export function changesOf(sessions: Sessions, name: string): Observable<Change<unknown>> {
  const {
    runtime: { state },
    node,
    scheduler,
    ended$,
  } = sessions;
  return defer(() => {
    const table = state.tables.get(name);
    if (table === undefined) throw new AppError(codes.notFound, `there is no table ${name}`);
    const { prefix } = table;
    const rowOf = (key: string, value: Uint8Array | null): unknown =>
      guardMissingFields(table, textOfKey(key.slice(prefix.length)), decodeRow(table, value));
    const changes$ = state.store.commit$.pipe(
      filter(({ revision }) => revision > revisionAt(node.replayedIndex)),
      mergeMap(({ revision, changes }) =>
        changes
          .filter(({ key }) => key.startsWith(prefix))
          .map(({ key, old, value }) => ({
            key: textOfKey(key.slice(prefix.length)),
            before: rowOf(key, old && valueOf(old)),
            after: rowOf(key, value),
            revision,
          })),
      ),
      buffer(node.tracker.applied$),
      filter(({ length }) => length > 0),
      takeUntil(ended$),
    );
    const fault$ = defer(() => {
      const { fault } = node.tracker;
      if (fault === null) return EMPTY;
      throw new AppError(codes.unavailable, `the node has stopped: ${errorMessage(fault)}`);
    });
    const batches$ = merge(changes$, failAtGap(sessions)).pipe(concatWith(fault$));
    return batches$.pipe(observeOn(scheduler), mergeAll());
  }).pipe(stackSafe());
}

/** Errors at each snapshot, except for those with which the node starts. */
function failAtGap({ runtime, node, gateway, ended$ }: Sessions): Observable<never> {
  let isStarting = true;
  // The start ends when the node is up to date, or has looked for a leader in vain.
  const watching = gateway.stalled$.subscribe(() => (isStarting &&= node.hasLeader));
  watching.add(gateway.confirm(() => (isStarting = false)));
  return runtime.state.store.dropped$.pipe(
    // The tracker learns the position of a loaded state only after it is shown.
    filter(() => node.tracker.current.appliedIndex >= node.replayedIndex + (isStarting ? 1 : 0)),
    map((): never => {
      const text =
        'this node fell behind or rebuilds its file, and skips changes: read the table, and ' +
        'subscribe again';
      throw new AppError(codes.unavailable, text);
    }),
    takeUntil(ended$),
    finalize(() => watching.unsubscribe()),
  );
}
