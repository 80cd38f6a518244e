/**
 * Keeps the log out of memory. The core replaces old batches by placeholders. At the start, the
 * store returns placeholders too. A batch is read from the store again if a follower lacks it, or
 * if it has to be applied.
 */
import type { MonoTypeOperatorFunction, OperatorFunction } from 'rxjs';
import { map, Observable } from 'rxjs';
import type {
  AppendEntriesCall,
  LogEntries,
  LogIndex,
  NetworkAction,
  NodeId,
  StateMachineAction,
  Unload,
} from '../../../../lib/index.js';
import { lastIndex } from '../../../../lib/index.js';
import { ensure } from '../../../../lib/internal.js';
import type { CommandReader } from '../../../storage/internal.js';
import { fingerprint } from '../../../trace/internal.js';

interface Placeholder {
  /** The length of the batch in bytes. */
  readonly length: number;
  /** What a trace shows for the batch. Empty if the node has no trace. */
  readonly digest: string;
}

/** The command of a log entry: see `packBatch`. */
export type Batch = Uint8Array | Placeholder;

type Entries = LogEntries<Batch>;
type LoadedEntries = LogEntries<Uint8Array>;

export function placeholderOf(batch: Batch, isTraced: boolean): Placeholder {
  if (isPlaceholder(batch)) return batch;
  return { length: batch.length, digest: isTraced ? fingerprint(batch) : '' };
}

/** The applied batches that stay in memory, for followers that are a little behind. */
const keepBytes = 256 << 10;

/** The option `unload` of the core. The node must then have `loadOutgoingEntries` too. */
export function unloading(isTraced: boolean): Unload<Batch> {
  return { keepBytes, placeholderOf: (batch) => placeholderOf(batch, isTraced) };
}

export function isPlaceholder(batch: Batch | undefined): batch is Placeholder {
  return batch !== undefined && !ArrayBuffer.isView(batch);
}

export function digestOfBatch(batch: Batch): string {
  return isPlaceholder(batch) ? batch.digest : fingerprint(batch);
}

function isLoaded(entries: Entries): entries is LoadedEntries {
  return entries.commands?.some(isPlaceholder) !== true;
}

/** Resolves with null if the store has deleted a batch. Rejects with a StoreError. */
export async function loadEntries(
  entries: Entries,
  reader?: CommandReader,
): Promise<LoadedEntries | null> {
  if (isLoaded(entries)) return entries;
  const stored = await reader?.read(entries);
  const first = entries.prevPosition.index + 1;
  const commands = entries.commands?.map((batch, at) => {
    const bytes = isPlaceholder(batch) ? stored?.get(first + at) : undefined;
    if (bytes === undefined) return batch;
    return (reader?.decode?.(bytes) as Batch | undefined) ?? bytes;
  });
  const result = { ...entries, commands: commands ?? null };
  return isLoaded(result) ? result : null;
}

/** The store must keep these entries until they are applied. Rejects with a StoreError. */
export function loadEntriesToApply(
  entries: Entries,
  reader?: CommandReader,
): Entries | Promise<Entries> {
  if (isLoaded(entries)) return entries;
  return loadEntries(entries, reader).then((loaded) => {
    ensure(loaded !== null, () => `the entries after ${entries.prevPosition.index} are deleted`);
    return loaded;
  });
}

/** The bytes of batches that may wait in memory for the state machine. */
const maxWaitingBytes = 8 << 20;

/**
 * Limits the memory of entries that wait while the state machine loads a snapshot or older entries.
 * Above the limit, batches become placeholders until those in memory are applied.
 */
export function unloadWaitingEntries<S>(
  appliedIndex: () => LogIndex,
): MonoTypeOperatorFunction<StateMachineAction<Batch, S>> {
  let waitingBytes = 0;
  let lastInMemoryIndex = 0;
  return map((action) => {
    if (action.type !== 'apply') return action;
    const { entries } = action;
    if (appliedIndex() >= lastInMemoryIndex) waitingBytes = 0;
    if (waitingBytes >= maxWaitingBytes) {
      const commands = entries.commands?.map((batch) => batch && placeholderOf(batch, false));
      return { ...action, entries: { ...entries, commands: commands ?? null } };
    }
    for (const batch of entries.commands ?? []) {
      if (!isPlaceholder(batch)) waitingBytes += batch?.length ?? 0;
    }
    lastInMemoryIndex = lastIndex(entries);
    return action;
  });
}

/**
 * Loads the batches of AppendEntries calls. The calls to one follower stay in order, and those to
 * other followers don't wait. Drops a call if the store has deleted its entries.
 *
 *     action$             -p-a-b------      p, a: calls to follower 1; p has placeholders
 *     loaded              -----b--(pa)      b: a call to follower 2
 *
 * Errors with a StoreError.
 */
export function loadOutgoingEntries<S>(
  reader?: CommandReader,
): OperatorFunction<NetworkAction<Batch, S>, NetworkAction<Uint8Array, S>> {
  return (action$) =>
    new Observable((subscriber) => {
      /** For each follower whose calls wait: resolves when the last one is sent. */
      const queues = new Map<NodeId, Promise<void>>();

      const enqueue = (to: NodeId, call: AppendEntriesCall<Batch>): void => {
        const send = async (): Promise<void> => {
          const entries = subscriber.closed ? null : await loadEntries(call.entries, reader);
          if (queues.get(to) === sent) queues.delete(to);
          if (entries === null) return;
          subscriber.next({ type: 'sendMessage', to, message: { ...call, entries } });
        };
        const before = queues.get(to) ?? Promise.resolve();
        const sent = before.then(send).catch((error: unknown) => subscriber.error(error));
        queues.set(to, sent);
      };

      const next = (action: NetworkAction<Batch, S>): void => {
        if (action.type !== 'installSnapshot' && action.message.type === 'appendEntriesCall') {
          const { message } = action;
          const receivers = action.type === 'sendMessage' ? [action.to] : action.to;
          if (!isLoaded(message.entries) || receivers.some((id) => queues.has(id))) {
            return receivers.forEach((id) => enqueue(id, message));
          }
        }
        subscriber.next(action as NetworkAction<Uint8Array, S>);
      };

      return action$.subscribe({
        next,
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      });
    });
}

/** The parts that a node needs together: see `Extensions`. */
export const unloader = { unloading, loadOutgoingEntries, loadEntriesToApply };
