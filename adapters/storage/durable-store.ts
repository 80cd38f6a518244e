/**
 * A store on any backend that keeps values under keys and writes atomic batches, such as IndexedDB.
 * Opening it checks that everything that was acknowledged is there.
 */
import type { HardState, StorageAction } from '../../lib/action.js';
import type { Recovered } from '../../lib/config.js';
import { recoveredOf } from '../../lib/config.js';
import type { LogEntries } from '../../lib/entries.js';
import { contains, emptyEntries, lastPosition } from '../../lib/entries.js';
import type { LogIndex, LogPosition, Term } from '../../lib/position.js';
import { comparePositions, origin } from '../../lib/position.js';
import type { Snapshot } from '../../lib/snapshot.js';
import { unpackEntries, unpackSnapshot } from '../codec/entries.js';
import { byteCodec, valueCodec } from '../codec/values.js';
import { errorMessage } from '../errors.js';
import { invalidWrite, storeOf } from './group-commit.js';
import type { Codecs, Operation } from './log-writer.js';
import { LogWriter } from './log-writer.js';
import { MutableLog } from './mutable-log.js';
import type { Head, Identity } from './records.js';
import {
  clusterIdKey,
  damaged,
  decoded,
  emptyHead,
  headKey,
  identityKey,
  lostKey,
  openHead,
  openIdentity,
  openLost,
  openNumbered,
  readNumber,
  recordKey,
  recordNumberOf,
  recordRange,
  rejectOtherOwner,
  replaceNode,
  sealIdentity,
  sealNumbered,
  snapshotKey,
  triedKey,
} from './records.js';
import type { ReplayMarks } from '../codec/replay-marks.js';
import { marksOfUnmarkedLog } from '../codec/replay-marks.js';
import { copyOfBytes } from './snapshot-encoding.js';
import type { Store } from './store.js';
import { generationsPerEntry, StoreError } from './store.js';

/** Keys and values are bytes, and keys are sorted by their bytes. */
export interface Readable {
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  iterator(range: {
    readonly gte?: Uint8Array;
    readonly lt?: Uint8Array;
  }): AsyncIterable<[Uint8Array, Uint8Array]>;
}

/** An open database that no other store uses. */
export interface KeyValueBackend extends Readable {
  /** Writes all operations or none, and resolves when they survive a power loss. */
  batch(operations: readonly Operation[]): Promise<void>;
  /** Writes a value that a power loss may undo. Without it, the store keeps no commit index. */
  putUnsynced?(key: Uint8Array, value: Uint8Array): Promise<void>;
  close(): Promise<void>;
  /** Converts an error of the backend. */
  errorOf(cause: unknown): StoreError;
}

/** `snapshots` is `byteCodec`, or the `snapshotCodec` of a user's codec. */
export interface Place<C, S> extends Codecs<C, S>, Identity {
  /** The folder or the name of the database, for errors. */
  readonly where: string;
}

/**
 * Reads the whole database and durably increments the generation. If that fails, it closes the
 * backend and rejects with a StoreError.
 */
export async function openStore<C, S>(
  backend: KeyValueBackend,
  place: Place<C, S>,
): Promise<Store<C, S>> {
  try {
    return await open(backend, place);
  } catch (error) {
    await backend.close();
    throw backend.errorOf(error);
  }
}

async function open<C, S>(backend: KeyValueBackend, place: Place<C, S>): Promise<Store<C, S>> {
  const { where, cluster, node } = place;
  const { recovered, writer: firstWriter, isNew } = await recover(backend, place);
  let writer = firstWriter;
  const lost = await readLost(backend, where, recovered);
  const operations = writer.batchOf([{ hardState: lost.hardState }], recovered.generation + 1);
  const generation = recovered.generation + 1 + lost.generations;
  let { isCopy } = lost.recovered;
  const identity = { key: identityKey, value: sealIdentity({ cluster, node }) };
  if (isNew) operations.push({ type: 'put', ...identity });
  await backend.batch(operations);

  const savedMarks = await readNote<ReplayMarks | null>(backend, marksKey, null);
  const commitIndex = await readNote<LogIndex>(backend, committedKey, 0);
  let commits = commitIndexWriter(backend, commitIndex);
  const { entries } = recovered;
  // A release without marks has saved neither them nor a commit index.
  const hasNoNotes = savedMarks === null && commitIndex === 0 && 'putUnsynced' in backend;
  const isUnmarked = hasNoNotes && entries?.commands;
  let unsaved = isUnmarked ? marksOfUnmarkedLog(lastPosition(entries).index) : null;
  // Marks join the next batch: a transaction of their own would need another sync.
  const takeMarks = (): Operation[] => {
    if (unsaved === null) return [];
    const value = sealNote(marksKey, unsaved);
    unsaved = null;
    return [{ type: 'put', key: marksKey, value }];
  };
  const close = async (): Promise<void> => {
    await commits.written();
    if (unsaved !== null) await backend.batch(takeMarks()).catch(() => undefined);
    await backend.close();
  };
  const write = async (actions: readonly StorageAction<C, Uint8Array>[]): Promise<void> => {
    let operations: Operation[];
    try {
      operations = writer.batchOf(actions);
    } catch (cause) {
      throw invalidWrite(where, cause);
    }
    if (isCopy && actions.some(({ hardState }) => hardState && !hardState.isCopy)) {
      operations.push({ type: 'del', key: lostKey });
      isCopy = false;
    }
    await commit(operations);
  };
  const commit = async (operations: readonly Operation[]): Promise<void> => {
    try {
      await backend.batch([...operations, ...takeMarks()]);
    } catch (error) {
      throw backend.errorOf(error);
    }
  };
  const erase = async (hardState: HardState): Promise<void> => {
    await commits.written();
    commits = commitIndexWriter(backend, 0);
    writer = writerOf(emptyHead, place);
    unsaved = null;
    const deletions = await deletionsOf(backend).catch((error: unknown) => {
      throw backend.errorOf(error);
    });
    await commit([
      ...deletions,
      { type: 'put', ...identity },
      ...writer.batchOf([{ hardState }], generation),
    ]);
  };
  return storeOf({
    recovered: {
      ...recovered,
      ...lost.hardState,
      ...lost.recovered,
      generation,
      ...(commitIndex > 0 && { commitIndex }),
    },
    where,
    snapshots: {
      encode: (data) => copyOfBytes(place.snapshots.encode(data)),
      isInLog: (position) => writer.has(position),
    },
    write,
    close,
    erase,
    noteCommitted: 'putUnsynced' in backend ? (index) => commits.note(index) : undefined,
    marks: { saved: savedMarks ?? unsaved, note: (marks) => (unsaved = marks) },
    commands: place.commands,
  });
}

interface Loss {
  readonly hardState: HardState | null;
  readonly recovered: Pick<Recovered, 'lostPosition' | 'isCopy'>;
  /** Add it to the saved generation. */
  readonly generations: number;
}

/** The origin means that the log is out of date up to an unknown position, as that of a copy. */
async function readLost(database: Readable, where: string, saved: Recovered): Promise<Loss> {
  const sealed = await database.get(lostKey);
  if (sealed === undefined) return { hardState: null, recovered: {}, generations: 0 };
  const lost = openLost(sealed, `${where}, lost`);
  const isBehind = comparePositions(lastPosition(saved.entries ?? emptyEntries()), lost) < 0;
  return {
    hardState: lost.term > saved.currentTerm ? { currentTerm: lost.term, votedFor: null } : null,
    recovered: lost.index === 0 ? { isCopy: true } : isBehind ? { lostPosition: lost } : {},
    generations: lost.index * generationsPerEntry,
  };
}

/** It gets snapshots that are encoded already. */
function writerOf<C, S>(head: Head, { commands }: Codecs<C, S>): LogWriter<C, Uint8Array> {
  return new LogWriter(head, { commands, snapshots: byteCodec });
}

async function deletionsOf(database: Readable): Promise<Operation[]> {
  const deletions: Operation[] = [];
  for await (const [key] of database.iterator({})) deletions.push({ type: 'del', key });
  return deletions;
}

/**
 * Writes a higher commit index at once, because a tab can close at any time. One write runs at a
 * time, and at most one waits. If a write fails, the older index stays valid.
 */
function commitIndexWriter(
  backend: KeyValueBackend,
  saved: LogIndex,
): { readonly note: (index: LogIndex) => void; readonly written: () => Promise<void> } {
  let newest = saved;
  let isQueued = false;
  let writing = Promise.resolve();
  const write = async (): Promise<void> => {
    isQueued = false;
    await backend.putUnsynced?.(committedKey, sealNote(committedKey, newest));
  };
  const note = (index: LogIndex): void => {
    if (index <= newest) return;
    newest = index;
    if (!isQueued) writing = writing.then(write).catch(() => undefined);
    isQueued = true;
  };
  return { note, written: () => writing };
}

const marksKey = new TextEncoder().encode('marks');
const committedKey = new TextEncoder().encode('committed');
const noteCodec = valueCodec<unknown>();

function sealNote(key: Uint8Array, note: unknown): Uint8Array {
  return sealNumbered(key, 0, noteCodec.encode(note));
}

/** A damaged note counts as none, because the log is complete without it. */
async function readNote<T>(database: Readable, key: Uint8Array, none: T): Promise<T> {
  try {
    const sealed = await database.get(key);
    return sealed ? (noteCodec.decode(openNumbered(key, sealed, 'a note').body) as T) : none;
  } catch {
    return none;
  }
}

export interface Recovery<C, S> {
  readonly recovered: Recovered<C, S>;
  readonly writer: LogWriter<C, Uint8Array>;
  /** The database was empty. */
  readonly isNew: boolean;
}

/**
 * Reads everything that was acknowledged, or throws a StoreError: it skips and repairs nothing, and
 * does not write.
 */
export async function recover<C, S>(
  database: Readable,
  place: Place<C, S>,
): Promise<Recovery<C, S>> {
  const isNew = await isEmpty(database);
  if (!isNew) await checkIdentity(database, place);
  const head = isNew ? emptyHead : await readHead(database, place.where);
  const snapshot = await readSnapshot(database, place, head);
  const writer = writerOf(head, place);
  const entries = await replay(database, place, writer, snapshot?.position ?? origin);
  const { generation, currentTerm, votedFor } = head;
  const clusterId = (writer.clusterId = await readClusterId(database, place.where));
  const triedAfter = (writer.triedAfter = await readTried(database, place.where, head));
  const hardState = {
    currentTerm,
    votedFor,
    ...(clusterId !== undefined && { clusterId }),
    ...(triedAfter !== undefined && { triedAfter }),
  };
  const recovered = { generation, ...hardState, snapshot, entries };
  try {
    recoveredOf({ id: place.node, ...recovered });
  } catch (error) {
    throw damaged(place.where, error);
  }
  return { recovered, writer, isNew };
}

async function isEmpty(database: Readable): Promise<boolean> {
  const keys = database.iterator({})[Symbol.asyncIterator]();
  const first = await keys.next();
  await keys.return?.();
  return first.done === true;
}

async function checkIdentity(database: Readable, place: Identity & { where: string }) {
  const { where } = place;
  const sealed = await database.get(identityKey);
  if (sealed === undefined) throw missing(where, 'the identity is missing');
  rejectOtherOwner(openIdentity(sealed, `${where}, identity`), place);
}

async function readHead(database: Readable, where: string): Promise<Head> {
  const sealed = await database.get(headKey);
  if (sealed === undefined) throw missing(where, 'the head is missing');
  return openHead(sealed, `${where}, head`);
}

async function readClusterId(database: Readable, where: string): Promise<number | undefined> {
  const sealed = await database.get(clusterIdKey);
  return sealed && openNumbered(clusterIdKey, sealed, `${where}, cluster`).number;
}

async function readTried(database: Readable, where: string, head: Head): Promise<Term | undefined> {
  const sealed = await database.get(triedKey);
  const saved = sealed && openNumbered(triedKey, sealed, `${where}, tried`);
  return saved?.number === head.generation ? readNumber(saved.body) : undefined;
}

async function readSnapshot<C, S>(
  database: Readable,
  { where, snapshots }: Place<C, S>,
  { snapshotBatch }: Head,
): Promise<Snapshot<S> | null> {
  const sealed = await database.get(snapshotKey);
  if (sealed === undefined && snapshotBatch === 0) return null;
  if (sealed === undefined) throw missing(where, 'the snapshot is missing');
  const location = `${where}, snapshot`;
  const { number, body } = openNumbered(snapshotKey, sealed, location);
  if (number !== snapshotBatch) {
    throw missing(where, `the snapshot is of batch ${number}, not of ${snapshotBatch}`);
  }
  return decoded(() => unpackSnapshot(body, snapshots), location);
}

/** Reads the records in order. Each replaces the entries that it overlaps. */
async function replay<C, S>(
  database: Readable,
  { where, commands }: Place<C, S>,
  writer: LogWriter<C, Uint8Array>,
  base: LogPosition,
): Promise<LogEntries<C>> {
  const log = new MutableLog<C>();
  const begin = (position: LogPosition): void => {
    log.prevPosition = position;
    writer.begin(position);
  };
  const { firstRecord, nextRecord } = writer.head;
  let before = 0;
  for await (const [key, sealed] of database.iterator(recordRange)) {
    const number = recordNumberOf(key);
    const location = `${where}, record ${number}`;
    const { number: link, body } = openNumbered(recordKey(number), sealed, location);
    const fits = before === 0 ? number === firstRecord : link === before;
    if (!fits) throw gap(location, 'records before it are missing');
    const entries = decoded(() => unpackEntries(body, commands), location);
    const { prevPosition } = entries;
    if (before === 0 && prevPosition.index <= base.index) begin(prevPosition);
    try {
      log.replaceAfter(entries);
      writer.found(number, entries);
    } catch (error) {
      throw gap(location, errorMessage(error));
    }
    before = number;
  }
  if (before !== (firstRecord === nextRecord ? 0 : nextRecord - 1)) {
    throw gap(`${where}, record ${nextRecord - 1}`, 'it is missing, and maybe others before it');
  }
  if (before === 0) begin(base);
  if (!contains(log, base)) throw gap(where, 'the log does not continue the snapshot');
  log.compactTo(base);
  writer.foundSnapshot(base);
  return log.entries();
}

function gap(location: string, what: string): StoreError {
  return new StoreError('gap', location, `${what}: ${replaceNode}`);
}

function missing(location: string, what: string): StoreError {
  return new StoreError('missing', location, `${what}: ${replaceNode}`);
}
