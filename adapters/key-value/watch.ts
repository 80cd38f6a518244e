/** Reports the changes of keys to a client, starting at an index of the log. */
import type { LogIndex } from '../../lib/position.js';
import type { ChangeEncoding, ChangeSource } from '../replica/requests/changes.js';
import { streamChanges } from '../replica/requests/changes.js';
import type { CommandBatch, RecentCommands } from '../replica/recent-commands.js';
import { decodeCommand } from './commands.js';
import type { FrozenMap } from './frozen-map.js';
import { keyOf, valueOf } from './slabs.js';
import type { SnapshotMap } from './snapshot-map.js';
import type { KeyChange, WatchAnswer, WatchRequest } from './protocol.js';

/** The approximate size of an answer, in bytes of keys and values. */
const answerBytes = 256 << 10;

/** The limit of a `Backlog`. It is low, because each client has its own. */
const maxBacklogBytes = 256 << 10;

/** The overhead of each pair, counted as bytes. */
const pairBytes = 256;

/** The number of keys that are compared in one turn of the event loop. */
const keysPerTurn = 8192;

/** Sends the current index after this many entries without a change of a watched key. */
const maxUnreportedEntries = 1000;

/** A node that has not reached the requested index ends the watch after this many answers. */
const maxIdleAnswers = 2;

/** Each view keeps old values and slows down writes, so it ends after changes of this size. */
const maxChangedBytes = 64 << 20;

/** All keys and values at an index. */
interface View {
  readonly index: LogIndex;
  readonly frozen: FrozenMap;
  readonly keyCount: number;
  readers: number;
}

/** The newest view of each store, while it is in use: clients that begin together share it. */
const views = new WeakMap<SnapshotMap, WeakRef<View>>();

/**
 * Yields the changes from the index `from` on. Without `from`, starts after the last entry that
 * this node has applied. If the changes are no longer kept, because `from` is too old or the client
 * too slow, yields the current values instead. After `idleMs` without an answer, yields one without
 * changes. `store` returns null while a snapshot is being loaded.
 */
export function watchKeys(
  request: WatchRequest,
  store: () => SnapshotMap | null,
  node: ChangeSource,
  signal: AbortSignal,
  idleMs?: number,
): AsyncGenerator<WatchAnswer> {
  const start = request.from === null ? node.appliedIndex : request.from - 1;
  let sentIndex = start;
  let idleAnswers = 0;
  const watching = (index: LogIndex): WatchAnswer | null => {
    sentIndex = index;
    return index < 0 ? null : { type: 'watching', index };
  };
  const encoding: ChangeEncoding<WatchAnswer> = {
    first: watching,
    current: () => {
      const values = store();
      sentIndex = node.appliedIndex;
      return values && currentValues(values, node, request);
    },
    changes: (after) => {
      const [batch] = node.recent.after(after, 1);
      if (batch === undefined) return null;
      const { index } = batch;
      const changes = changesIn(batch, request);
      if (changes.length === 0) {
        return { index, update: index - sentIndex < maxUnreportedEntries ? null : watching(index) };
      }
      sentIndex = index;
      return { index, update: { type: 'changes', index, changes } };
    },
    idle: (after) => {
      idleAnswers = after > node.appliedIndex ? idleAnswers + 1 : 0;
      if (idleAnswers <= maxIdleAnswers) return watching(after);
      throw new Error(
        `this node has applied entry ${node.appliedIndex}, but not yet entry ${after}`,
      );
    },
  };
  return streamChanges(node, encoding, start, signal, idleMs);
}

function changesIn({ commands }: CommandBatch, request: WatchRequest): KeyChange[] {
  const changes: KeyChange[] = [];
  for (const bytes of commands) {
    if (bytes === null) continue;
    const command = decodeCommand(bytes);
    if (!isWatched(command.key, request)) continue;
    changes.push({ key: command.key, value: command.type === 'put' ? command.value : null });
  }
  return changes;
}

function isWatched(key: Uint8Array, { key: watched, isPrefix }: WatchRequest): boolean {
  if (isPrefix ? key.length < watched.length : key.length !== watched.length) return false;
  return Buffer.compare(key.subarray(0, watched.length), watched) === 0;
}

/**
 * Collects the changes of watched keys while the current values are read. Otherwise, writes of
 * other keys could push them out of `recent`, and the client would get the values again and again.
 */
class Backlog {
  readonly answers: WatchAnswer[] = [];
  private bytes = 0;

  constructor(
    /** `answers` is complete up to this index. */
    public index: LogIndex,
    private readonly recent: RecentCommands,
    private readonly request: WatchRequest,
  ) {}

  /** Copies new changes from `recent`. Stops if that has dropped some, or the backlog is full. */
  collect(): void {
    while (this.index >= this.recent.startIndex && this.bytes <= maxBacklogBytes) {
      const [batch] = this.recent.after(this.index, 1);
      if (batch === undefined) return;
      const changes = changesIn(batch, this.request);
      for (const { key, value } of changes) {
        this.bytes += pairBytes + key.length + (value?.length ?? 0);
      }
      if (this.bytes > maxBacklogBytes) return;
      this.index = batch.index;
      // Make copies: a subarray keeps its whole batch in memory.
      const copies = changes.map(({ key, value }) => ({
        key: key.slice(),
        value: value && value.slice(),
      }));
      if (copies.length > 0)
        this.answers.push({ type: 'changes', index: this.index, changes: copies });
    }
  }
}

/**
 * Yields the current values, then the changes made meanwhile. Returns the index to continue after.
 * A prefix may reuse an older view.
 */
async function* currentValues(
  store: SnapshotMap,
  { recent, appliedIndex: index }: ChangeSource,
  request: WatchRequest,
): AsyncGenerator<WatchAnswer, LogIndex> {
  if (!request.isPrefix) {
    const { key } = request;
    const value = store.get(key)?.slice();
    yield { type: 'current', index, isLast: true, values: value ? [{ key, value }] : [] };
    return index;
  }
  let view = views.get(store)?.deref();
  if (view === undefined || view.frozen.isReleased || view.index < recent.startIndex) {
    view = { index, frozen: store.freeze(maxChangedBytes), keyCount: store.size, readers: 0 };
    views.set(store, new WeakRef(view));
  }
  const backlog = new Backlog(view.index, recent, request);
  view.readers += 1;
  try {
    yield* piecesOf(view, request, backlog);
  } finally {
    view.readers -= 1;
    if (view.readers === 0) view.frozen.release();
  }
  yield* backlog.answers;
  return backlog.index;
}

/** The values of a view in pieces, with a turn of the event loop after each. */
async function* piecesOf(
  { index, frozen, keyCount }: View,
  request: WatchRequest,
  backlog: Backlog,
): AsyncGenerator<WatchAnswer> {
  let piece: KeyChange[] = [];
  let bytes = 0;
  let compared = 0;
  let unread = keyCount;
  for (const records of frozen.read()) {
    backlog.collect();
    unread -= records.length;
    const watched = records.filter((record) => isWatched(keyOf(record), request));
    for (const copy of watched.map((record) => record.slice())) {
      piece.push({ key: keyOf(copy), value: valueOf(copy) });
      bytes += pairBytes + copy.length;
      if (bytes < answerBytes) continue;
      yield { type: 'current', index, isLast: false, values: piece };
      piece = [];
      bytes = 0;
      await new Promise(setImmediate);
    }
    compared += records.length;
    if (compared < keysPerTurn) continue;
    compared = 0;
    await new Promise(setImmediate);
  }
  if (unread > 0) throw new Error('the client reads the current values too slowly');
  yield { type: 'current', index, isLast: true, values: piece };
}
