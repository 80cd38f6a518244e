/** Reports the changes of keys to a client, starting at an index of the log. */
import { firstValueFrom, timer } from 'rxjs';
import type { LogIndex } from '../../../lib/index.js';
import { currentScheduler } from '../../clock/internal.js';
import type {
  ChangeEncoding,
  ChangeSource,
  CommandBatch,
  RecentCommands,
} from '../../node/replica/internal.js';
import { streamChanges } from '../../node/replica/internal.js';
import type { KeyChange, Range, Records } from '../store/internal.js';
import {
  decodeCommit,
  FrozenRange,
  keyBytesOf,
  onlyKey,
  toKey,
  valueOf,
  withPrefix,
} from '../store/internal.js';
import type { WatchAnswer, WatchRequest } from './protocol.js';

/** The limit of a `Backlog`. It is low, because each client has its own. */
const maxBacklogBytes = 256 << 10;

/** The overhead of each pair, counted as bytes. */
const pairBytes = 256;

const valuesPerAnswer = 1024;

/** Sends the current index after this many entries without a change of a watched key. */
const maxUnreportedEntries = 1000;

/** The old values that are kept for all clients that still read the current ones. */
export const maxKeptBytes = 128 << 20;

/**
 * Yields the changes from the index `from` on. Without `from`, starts after the last entry that
 * this node has applied. If the changes are no longer kept, because `from` is too old or the client
 * too slow, yields the current values instead. After `idleMs` without an answer, yields one without
 * changes. `store` returns null while a snapshot is being loaded.
 */
export function watchKeys(
  request: WatchRequest,
  store: () => Records | null,
  node: ChangeSource,
  signal: AbortSignal,
  idleMs?: number,
): AsyncGenerator<WatchAnswer> {
  const start = request.from === null ? node.appliedIndex : request.from - 1;
  let sentIndex = start;
  const watching = (index: LogIndex): WatchAnswer | null => {
    sentIndex = index;
    return index < 0 ? null : { type: 'watching', index };
  };
  const encoding: ChangeEncoding<WatchAnswer> = {
    isAhead: () => isAhead(request, node.appliedIndex),
    first: watching,
    current: () => {
      // The offset may be of another history.
      request = { ...request, offset: 0 };
      const values = store();
      sentIndex = node.appliedIndex;
      return values && inTurns(currentValues(values, node, request));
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
    idle: watching,
  };
  return streamChanges(node, encoding, start, signal, idleMs);
}

/** Whether the client claims changes that do not exist. The node must be up to date. */
export function isAhead({ from, offset }: WatchRequest, appliedIndex: LogIndex): boolean {
  return from !== null && (offset ? from : from - 1) > appliedIndex;
}

export function changesIn({ index, commands }: CommandBatch, request: WatchRequest): KeyChange[] {
  const changes: KeyChange[] = [];
  for (const bytes of index === request.from ? commands.slice(request.offset) : commands) {
    for (const change of bytes === null ? [] : decodeCommit(bytes)) {
      if (isWatched(change.key, request)) changes.push(change);
    }
  }
  return changes;
}

function isWatched(key: Uint8Array, { key: watched, isPrefix }: WatchRequest): boolean {
  if (isPrefix ? key.length < watched.length : key.length !== watched.length) return false;
  return watched.every((byte, at) => key[at] === byte);
}

export function watchedRange({ key, isPrefix }: WatchRequest): Range {
  return (isPrefix ? withPrefix : onlyKey)(toKey(key));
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

/** Yields the current values, then the changes meanwhile. Returns the index to continue after. */
export function* currentValues(
  map: Records,
  { recent, appliedIndex: index }: ChangeSource,
  request: WatchRequest,
): Generator<WatchAnswer, LogIndex> {
  const frozen = new FrozenRange(map, watchedRange(request), maxKeptBytes);
  const backlog = new Backlog(index, recent, request);
  try {
    while (!frozen.isRead) {
      backlog.collect();
      const copies = frozen.next(valuesPerAnswer).map((record) => record.slice());
      const values = copies.map((copy) => ({ key: keyBytesOf(copy), value: valueOf(copy) }));
      yield { type: 'current', index, isLast: frozen.isRead, values };
    }
  } finally {
    frozen.release();
  }
  yield* backlog.answers;
  return backlog.index;
}

/** Lets the event loop run after each piece of the values. */
async function* inTurns(
  answers: Generator<WatchAnswer, LogIndex>,
): AsyncGenerator<WatchAnswer, LogIndex> {
  const scheduler = currentScheduler();
  try {
    for (let next = answers.next(); ; next = answers.next()) {
      if (next.done === true) return next.value;
      yield next.value;
      if (next.value.type === 'current') await firstValueFrom(timer(0, scheduler));
    }
  } finally {
    answers.return(0);
  }
}
