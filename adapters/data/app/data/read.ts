/** The `read` of a node. */
import { filter, merge, observeOn, take, timer } from 'rxjs';
import type { Receiver } from '../../../clock/internal.js';
import { promiseOf } from '../../../clock/internal.js';
import { NotLeader } from '../../../errors.js';
import type { ReadOptions, ReplicaNode } from '../../../node/replica/internal.js';
import { AppError, codes } from '../wire/errors.js';
import type { AppState } from './app-state.js';
import { NotLoaded } from './app-state.js';
import { databaseOf } from './database.js';
import { unreadinessOf } from './notices.js';
import { overdue } from './overdue.js';
import { Reader } from './reader.js';

/** If the selector has to wait for a migration or a new index, it runs again after that. */
export function readTables<Part>(
  node: ReplicaNode,
  state: AppState,
  selector: (db: never) => Part,
  how?: ReadOptions,
  onRead?: (reader: Reader) => void,
): Promise<Part> {
  const { scheduler, tracker, client, timeoutMs } = node;
  const { id } = node.options;
  const deadline = scheduler.now() + timeoutMs;
  const select = (receiver: Receiver<Part>): void => {
    const reader = new Reader(state);
    try {
      return receiver.resolve(readOnce(state, selector, reader));
    } catch (error) {
      if (reader.awaited === null && !(error instanceof NotLoaded)) return receiver.reject(error);
    } finally {
      onRead?.(reader);
    }
    const { awaited } = reader;
    const isUsable = (): boolean => state.tryRead(() => awaited?.() ?? true) ?? false;
    const late$ = timer(Math.min(deadline - scheduler.now(), timeoutMs), scheduler);
    const changed$ = merge(tracker.applied$, state.indexes.fillingChanged$);
    merge(changed$.pipe(filter(isUsable)), late$, node.stop$)
      .pipe(take(1), observeOn(scheduler))
      .subscribe(() => {
        if (isUsable()) return select(receiver);
        const cause = state.tryRead(() => unreadinessOf(state)) ?? 'is loading its data';
        receiver.reject(new AppError(codes.unavailable, `${id} ${cause}`));
      });
  };
  return promiseOf((receiver) => {
    const confirmed: Receiver<unknown> = {
      resolve: () => select(receiver),
      reject: (error) => receiver.reject(error),
    };
    if (how?.consistency === 'stale') client.readStale(confirmed);
    else confirm(node, confirmed);
  }, scheduler);
}

/** A leader that has announced slow code may be silent for much longer than `timeoutMs`. */
function confirm(node: ReplicaNode, receiver: Receiver<null>): void {
  if (!node.options.timeoutMs) return node.client.read(receiver);
  const waiting = overdue(node).subscribe(() => {
    const error = new NotLeader(node.tracker.leader$.value);
    error.message = `no leader has confirmed the read of ${node.options.id} within timeoutMs`;
    receiver.reject(error);
  });
  const end = (settle: () => void): void => {
    if (waiting.closed) return;
    waiting.unsubscribe();
    settle();
  };
  node.client.read({
    resolve: () => end(() => receiver.resolve(null)),
    reject: (error) => end(() => receiver.reject(error)),
  });
}

export function readOnce<Part>(
  state: AppState,
  selector: (db: never) => Part,
  reader: Reader = new Reader(state),
): Part {
  try {
    return reader.run('a read', Infinity, () => selector(databaseOf(reader) as never));
  } finally {
    reader.isClosed = true;
  }
}
