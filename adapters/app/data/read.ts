/** The `read` of a node. */
import { filter, merge, observeOn, take, timer } from 'rxjs';
import type { Receiver } from '../../clock/virtual-time.js';
import { promiseOf } from '../../clock/virtual-time.js';
import type { ReadOptions } from '../../replica/options.js';
import type { ReplicaNode } from '../../replica/replica-node.js';
import { AppError, codes } from '../errors.js';
import type { AppState } from './app-state.js';
import { databaseOf } from './database.js';
import { Reader } from './reader.js';

/** If the selector uses a table that is being migrated, it runs again after the migration. */
export function readTables<S, Part>(
  node: ReplicaNode<S>,
  state: AppState,
  selector: (db: never) => Part,
  how?: ReadOptions,
): Promise<Part> {
  const { scheduler, tracker, client } = node;
  const { id, timeoutMs = 5000 } = node.options;
  const deadline = scheduler.now() + timeoutMs;
  const select = (receiver: Receiver<Part>): void => {
    const reader = new Reader(state);
    try {
      return receiver.resolve(readOnce(state, selector, reader));
    } catch (error) {
      if (reader.awaited === null) return receiver.reject(error);
    }
    const table = reader.awaited;
    const isUsable = (): boolean => state.loaded !== null && state.obstacleOf(table) === null;
    const late$ = timer(Math.min(deadline - scheduler.now(), timeoutMs), scheduler);
    merge(tracker.applied$.pipe(filter(isUsable)), late$, node.stop$)
      .pipe(take(1), observeOn(scheduler))
      .subscribe(() => {
        if (isUsable()) return select(receiver);
        const cause = state.unreadiness ?? 'is loading a snapshot';
        receiver.reject(new AppError(codes.unavailable, `${id} ${cause}`));
      });
  };
  return promiseOf((receiver) => {
    const confirmed: Receiver<unknown> = {
      resolve: () => select(receiver),
      reject: (error) => receiver.reject(error),
    };
    if (how?.consistency === 'stale') client.readStale(confirmed);
    else client.read(confirmed);
  }, scheduler);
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
