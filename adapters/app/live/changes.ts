/** The changes of a table, for the server. */
import type { Observable } from 'rxjs';
import { buffer, defer, filter, finalize, map, merge, mergeAll, observeOn, takeUntil } from 'rxjs';
import { decodeRecord } from '../data/app-state.js';
import { textOfKey } from '../data/layout.js';
import { AppError, codes } from '../errors.js';
import { plainValues } from '../users.js';
import type { Sessions } from './sessions.js';

/** Undefined: there was no record, or there is none any more. */
export interface Change<Row> {
  readonly key: string;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
  readonly revision: number;
}

export function changesOf<S>(sessions: Sessions<S>, name: string): Observable<Change<unknown>> {
  const {
    runtime: { state },
    node,
    gateway,
    scheduler,
    ended$,
  } = sessions;
  return defer(() => {
    const prefix = state.tables.get(name)?.prefix;
    if (prefix === undefined) throw new AppError(codes.notFound, `there is no table ${name}`);
    let hasBegun = false;
    const cancel = gateway.confirm(() => (hasBegun = true));
    const changes$ = state.change$.pipe(
      filter(({ key }) => key.startsWith(prefix) && state.revision > state.storedRevision),
      map(({ key, old, value }) => ({
        key: textOfKey(key.slice(prefix.length)),
        before: decodeRecord(old),
        after: value === null ? undefined : plainValues.decode(value),
        revision: state.revision,
      })),
      buffer(node.tracker.applied$),
      filter(({ length }) => length > 0),
    );
    const gap$ = state.dropped$.pipe(
      filter(() => hasBegun),
      map((): never => {
        const text =
          'this node fell behind, and skips changes: read the table, and subscribe again';
        throw new AppError(codes.unavailable, text);
      }),
    );
    const batches$ = merge(changes$, gap$).pipe(takeUntil(ended$));
    return batches$.pipe(observeOn(scheduler), mergeAll(), finalize(cancel));
  });
}
