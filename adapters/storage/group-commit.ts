/**
 * Group commit: one write at a time, and the actions that arrive meanwhile are the next batch. Also
 * `storeOf`, which all durable stores share.
 */
import type { ObservableInput, OperatorFunction } from 'rxjs';
import { defer, finalize, from, identity, map, Observable } from 'rxjs';
import type { HardState, StorageAction } from '../../lib/action.js';
import type { Recovered } from '../../lib/config.js';
import type { StorageInput } from '../../lib/input.js';
import type { LogIndex } from '../../lib/position.js';
import { errorMessage } from '../errors.js';
import { shared } from '../shared.js';
import type { SnapshotEncoding } from './snapshot-encoding.js';
import { SnapshotEncoder } from './snapshot-encoding.js';
import type { Codec } from '../codec/values.js';
import type { ReplayMarkStore } from '../codec/replay-marks.js';
import { requireStartFrom } from './start-check.js';
import { linkStore } from './store-link.js';
import type { Store } from './store.js';
import { StoreError } from './store.js';

/**
 * Passes actions to `write` in batches: those that arrive while a write runs form the next one, so
 * that a hundred of them take one sync. Without a write in flight, an action is written at once.
 * When a write completes, the operator emits `persisted` with the last number of the batch. With
 * writes of three frames:
 *
 *     action$:   123------4---|
 *     write:     a--b--   c--     a = [1], b = [2, 3], c = [4]
 *     persisted: ---1--3-----4|
 *
 * `write` must be atomic. If it fails, the stream errors, and the collected actions are never
 * written. When `action$` completes, the remaining actions are written first. Unsubscribing also
 * unsubscribes from the write in flight, and writes nothing more.
 *
 * @example
 * ```ts
 * import type { Adapters, StorageAction } from 'rxraft';
 * import { groupCommit } from 'rxraft/storage';
 *
 * // Your database: it writes the actions in one transaction, and resolves when that is durable.
 * declare function writeAtomically(batch: readonly StorageAction[]): Promise<void>;
 *
 * export const storage: Adapters['storage'] = groupCommit(writeAtomically);
 * ```
 */
export function groupCommit<A extends { readonly sequence: number }>(
  write: (batch: readonly A[]) => ObservableInput<unknown>,
): OperatorFunction<A, StorageInput> {
  return (action$) =>
    new Observable<StorageInput>((subscriber) => {
      let gathered: A[] = [];
      let newest = 0;
      let writing = false;
      let starting = false;
      let ended = false;
      const error = (cause: unknown) => subscriber.error(cause);
      const start = (batch: readonly A[], sequence: number) => {
        const complete = () => {
          subscriber.next({ type: 'persisted', sequence });
          writing = false;
          proceed();
        };
        try {
          const written = write(batch);
          // A promise can't be cancelled, so it needs no subscription.
          if (written instanceof Promise) written.then(complete, error);
          else subscriber.add(from(written).subscribe({ error, complete }));
        } catch (cause) {
          error(cause);
        }
      };
      const proceed = () => {
        // A write may complete synchronously. A loop instead of recursion keeps the stack small.
        if (starting) return;
        starting = true;
        while (!writing && gathered.length > 0 && !subscriber.closed) {
          const batch = gathered;
          gathered = [];
          writing = true;
          start(batch, newest);
        }
        starting = false;
        if (ended && !writing) subscriber.complete();
      };
      subscriber.add(
        action$.subscribe({
          next: (action) => {
            gathered.push(action);
            newest = action.sequence;
            proceed();
          },
          error,
          complete: () => {
            ended = true;
            proceed();
          },
        }),
      );
    });
}

/** For an action that does not fit the log, or a value that can't be encoded. */
export function invalidWrite(where: string, cause: unknown): StoreError {
  const text = `the write is invalid: ${errorMessage(cause)}`;
  return new StoreError('failed', where, text, { cause });
}

/** The `close` of each store whose node has ended, by its place, until it is closed. */
const ending = /* @__PURE__ */ shared('endingStores', new Map<string, () => Promise<void>>());

/** Resolves when no ended node of this program holds the folder or database. */
export async function released(where: string): Promise<void> {
  // `catchError` subscribes to the next node before it unsubscribes from the last one.
  await Promise.resolve();
  await ending.get(where)?.();
}

/** A store that is open. `write` is atomic, and rejects with a StoreError. */
export function storeOf<C, S, Stored>(options: {
  readonly where: string;
  readonly recovered: Recovered<C, S>;
  readonly snapshots: SnapshotEncoding<S, Stored>;
  readonly write: (actions: readonly StorageAction<C, Stored>[]) => Promise<void>;
  readonly close: () => Promise<void>;
  readonly erase?: (hardState: HardState) => Promise<void>;
  readonly noteCommitted?: ((index: LogIndex) => void) | undefined;
  readonly marks: ReplayMarkStore;
  readonly commands: Codec<C>;
}): Store<C, S> {
  const { where, recovered, noteCommitted, erase, marks, commands } = options;
  let checkStart = requireStartFrom(recovered, where);
  const encoder = new SnapshotEncoder(options.snapshots);
  let isKeptOpen = false;
  let isWrittenByHand: boolean | undefined;
  let releaseTimer: ReturnType<typeof setTimeout> | undefined;
  let used = false;
  let closed: Promise<void> | null = null;
  let inFlight: Promise<unknown> = Promise.resolve();
  const write = (actions: readonly StorageAction<C, S>[]): Promise<void> => {
    if (closed) throw new StoreError('failed', where, 'the store is closed: open a new one');
    isWrittenByHand ??= actions[0]?.startedFrom === undefined;
    const prepared = options.snapshots.prepareAll?.(actions);
    return prepared?.then(() => encodeAndWrite(actions)) ?? encodeAndWrite(actions);
  };
  const encodeAndWrite = (actions: readonly StorageAction<C, S>[]): Promise<void> => {
    try {
      return options.write(encoder.encode(actions));
    } catch (cause) {
      return Promise.reject(invalidWrite(where, cause));
    }
  };
  const storage: OperatorFunction<StorageAction<C, S>, StorageInput> = (action$) =>
    defer(() => {
      if (used) throw new StoreError('locked', where, 'the store was already used: open a new one');
      used = true;
      return action$.pipe(
        checkStart,
        groupCommit((batch) => (inFlight = write(batch))),
        map((persisted) => encoder.report(persisted)),
        finalize(releaseSoon),
      );
    });
  const close = async (): Promise<void> => {
    clearTimeout(releaseTimer);
    await inFlight.catch(() => undefined);
    await options.close();
  };
  const closeOnce = (): Promise<void> => (closed ??= close().finally(() => ending.delete(where)));
  const releaseSoon = (): void => {
    if (isKeptOpen || closed) return;
    // The program gets a failure from its own call of `close`.
    const release = (): Promise<void> => closeOnce().catch(() => undefined);
    ending.set(where, release);
    // A tool that writes its own actions may go on with the snapshots of the store.
    if (isWrittenByHand) return;
    // Code that awaits the end of the node can still save its last notes.
    releaseTimer = setTimeout(() => void release());
  };
  const notes = noteCommitted && { noteCommitted };
  const link = {
    source: where,
    // A core may get `recovered` and run on another storage.
    noteCommitted: (index: LogIndex) => (used && !closed ? noteCommitted?.(index) : undefined),
  };
  linkStore(recovered, link, {
    commands,
    prepareSnapshot: (data) =>
      used && !closed ? options.snapshots.prepare?.(data as S) : undefined,
    marks: { saved: marks.saved, note: (...note) => used && !closed && marks.note(...note) },
  });
  const erasing = erase && {
    erase: async (hardState: HardState): Promise<void> => {
      // `close` waits for this write, as for any other.
      await (inFlight = inFlight.catch(() => undefined).then(() => erase(hardState)));
      checkStart = identity;
      used = false;
    },
  };
  return {
    ...notes,
    ...erasing,
    recovered,
    marks,
    storage: Object.assign(storage, notes),
    keepOpen: () => void (isKeptOpen = true),
    close: closeOnce,
  };
}
