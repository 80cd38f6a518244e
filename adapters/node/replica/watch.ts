/**
 * Requests that get many answers. A client that follows the state gets a snapshot, or the commands
 * after the last one.
 */
import type { Observable } from 'rxjs';
import { filter, firstValueFrom, fromEvent, switchMap, takeUntil, timer } from 'rxjs';
import type { LogIndex } from '../../../lib/index.js';
import { currentScheduler, promiseOf } from '../../clock/internal.js';
import type { Receiver } from '../../clock/internal.js';
import type { Machine } from './machine.js';
import type {
  EntriesUpdate,
  NodeAnswer,
  NodeRequest,
  ReplicaUpdate,
  SnapshotUpdate,
} from './protocol.js';
import type { ChangeEncoding, ChangeSource } from './requests/changes.js';
import { streamChanges } from './requests/changes.js';
import { memoryOf } from './recent-commands.js';
import type { StatusTracker } from './status.js';
import type { DigestAt } from './watched-digest.js';
import { WatchedDigest } from './watched-digest.js';

export interface WatchSource extends ChangeSource {
  /** The state at `appliedIndex`, in pieces. */
  snapshot(): Iterable<Uint8Array>;
  /** The version of the reducer that is active there. A switch resets `recent`. */
  version(): number;
  /** After this many bytes of commands during one snapshot, the node sends only the pieces. */
  readonly maxBacklogBytes: number;
  /** Undefined: clients can't check their state. */
  readonly digest?: WatchedDigest | undefined;
}

/** The node that answers. */
interface Answering {
  readonly node: Omit<ChangeSource, 'confirm'> & {
    readonly client: Record<'confirm' | 'read', (receiver: Receiver<null>) => void>;
    readonly tracker: Pick<StatusTracker, 'loaded$'>;
  };
  readonly machine: Machine;
  /** The state with the request ids, in pieces. */
  readonly backup: () => Iterable<Uint8Array>;
  /** Whether the node runs, and has loaded its state. */
  readonly isLoaded: boolean;
}

/** The answers to a request that has many. Null for others. */
export function answersTo(
  request: NodeRequest,
  answering: Answering,
  signal: AbortSignal,
): AsyncIterable<NodeAnswer> | null {
  const { node, machine, backup, isLoaded } = answering;
  // A backup waits for a read, which has a time limit and comes after the replay.
  if (request.type === 'backup') return backupOf(node, backup);
  const answers = changesFor(request, answering, signal);
  if (answers === null || (isLoaded && !machine.replay.isPending)) return answers;
  const shown$ = node.tracker.loaded$.pipe(
    filter(Boolean),
    switchMap(() => machine.replay.passed$),
  );
  return heldUntil(shown$, answers, signal);
}

/** Holds back the answers until `due$` emits. */
async function* heldUntil<T>(
  due$: Observable<unknown>,
  answers: AsyncIterable<T>,
  signal: AbortSignal,
): AsyncGenerator<T> {
  const wanted$ = due$.pipe(takeUntil(fromEvent(signal, 'abort')));
  if ((await firstValueFrom(wanted$, { defaultValue: 'ended' })) !== 'ended') yield* answers;
}

function changesFor(
  request: NodeRequest,
  { node, machine }: Answering,
  signal: AbortSignal,
): AsyncIterable<NodeAnswer> | null {
  if (request.type !== 'watch' && request.type !== 'subscribe') return null;
  const source: WatchSource = {
    recent: node.recent,
    get appliedIndex() {
      return node.appliedIndex;
    },
    get hasLeader() {
      return node.hasLeader;
    },
    confirm: () => readOn(node),
    snapshot: () => machine.snapshot(false),
    version: () => machine.format.version(),
    maxBacklogBytes: 128 << 20,
    digest: digestOf(node, machine),
  };
  if (request.type === 'watch') return replicaUpdates(source, request.after, signal);
  const { queries } = machine;
  return 'refusal' in queries ? null : asAnswers(queries.subscribe(request.query, source, signal));
}

const digests = new WeakMap<Machine, WatchedDigest>();

function digestOf(node: Answering['node'], machine: Machine): WatchedDigest | undefined {
  if (machine.watchedState !== undefined && !digests.has(machine)) {
    digests.set(machine, new WatchedDigest(node, machine.watchedState));
  }
  return digests.get(machine);
}

function readOn({ client }: Answering['node']): Promise<null> {
  return promiseOf((receiver: Receiver<null>) => client.confirm(receiver));
}

async function* asAnswers(replies: AsyncIterable<Uint8Array>): AsyncGenerator<NodeAnswer> {
  for await (const reply of replies) yield { type: 'reply', reply };
}

/** The state with everything that was acknowledged before the call. */
async function* backupOf(
  node: Answering['node'],
  backup: Answering['backup'],
): AsyncGenerator<NodeAnswer> {
  await promiseOf((receiver: Receiver<null>) => node.client.read(receiver));
  const head = { type: 'snapshot', index: node.appliedIndex, version: 1 } as const;
  yield* snapshotUpdates(head, backup());
}

/** The approximate size of an update. */
const updateBytes = 256 << 10;

/** The updates after the index `after`. Null: a snapshot first. */
export async function* replicaUpdates(
  source: WatchSource,
  after: LogIndex | null,
  signal: AbortSignal,
  idleMs?: number,
): AsyncGenerator<ReplicaUpdate> {
  // The index tells a client that is ahead of this node to try another one.
  const idle = (seen: LogIndex): ReplicaUpdate => {
    const index = Math.min(seen, source.appliedIndex);
    return { type: 'entries', index, batches: [], ...(source.digest && { digest: null }) };
  };
  const next = nextEntries(source);
  const encoding: ChangeEncoding<ReplicaUpdate> = {
    first: (seen) => (seen >= source.appliedIndex ? idle(seen) : null),
    current: () => snapshotWithBacklog(source),
    changes: (seen) => {
      const update = next(seen);
      return update && { index: update.index, update };
    },
    idle,
  };
  source.digest?.open();
  try {
    yield* streamChanges(source, encoding, after ?? -1, signal, idleMs);
  } finally {
    source.digest?.close();
  }
}

/**
 * Makes the next entries for one client. They lead up to the index of a digest, and the last update
 * has it. That index stays fixed meanwhile, so a client that is always behind gets digests too.
 */
function nextEntries(source: WatchSource): (seen: LogIndex) => EntriesUpdate | null {
  const { digest } = source;
  if (digest === undefined) {
    return (seen) => (seen < source.appliedIndex ? entriesAfter(source, seen) : null);
  }
  let target: DigestAt | null = null;
  let checked: LogIndex = -1;
  return (seen) => {
    if (target === null || target.index <= seen) target = digest.newest();
    if (target === null || target.index < seen || target.index === checked) return null;
    const update = entriesAfter(source, seen, target.index);
    if (update.index < target.index) return update;
    checked = target.index;
    return { ...update, digest: target.digest };
  };
}

/**
 * Yields the state, and new commands between its pieces: `recent` may drop them before a large
 * snapshot ends. Returns the last index that it has sent.
 */
async function* snapshotWithBacklog(source: WatchSource): AsyncGenerator<ReplicaUpdate, LogIndex> {
  let index = source.appliedIndex;
  let backlogBytes = 0;
  const canSend = (): boolean =>
    index >= source.recent.startIndex && backlogBytes < source.maxBacklogBytes;
  const head = { type: 'snapshot', index, version: source.version() } as const;
  // The first digest of a large state is computed while its pieces are sent.
  source.digest?.newest();
  for await (const piece of snapshotUpdates(head, source.snapshot())) {
    yield piece;
    const target = source.appliedIndex;
    while (index < target && canSend()) {
      const update = entriesAfter(source, index);
      for (const { commands } of update.batches) {
        for (const command of commands) backlogBytes += memoryOf(command);
      }
      index = update.index;
      yield update;
    }
  }
  return index;
}

function entriesAfter(
  { recent, appliedIndex, digest }: WatchSource,
  after: LogIndex,
  end: LogIndex = appliedIndex,
): EntriesUpdate {
  const batches = recent.after(after, updateBytes).filter(({ index }) => index <= end);
  const last = batches.at(-1);
  const isAll = last === undefined || (recent.after(last.index, 1)[0]?.index ?? Infinity) > end;
  const index = isAll ? end : last.index;
  return { type: 'entries', index, batches, ...(digest && { digest: null }) };
}

/** Lets the event loop run between two pieces. */
async function* snapshotUpdates(
  { type, index, version }: Omit<SnapshotUpdate, 'piece' | 'isLast'>,
  pieces: Iterable<Uint8Array>,
): AsyncGenerator<SnapshotUpdate> {
  const scheduler = currentScheduler();
  let last: Uint8Array | null = null;
  for (const piece of pieces) {
    if (last !== null) {
      yield { type, index, version, piece: last, isLast: false };
      await firstValueFrom(timer(0, scheduler));
    }
    last = piece;
  }
  yield { type, index, version, piece: last ?? new Uint8Array(), isLast: true };
}
