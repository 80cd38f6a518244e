/**
 * Stores snapshots in pieces, so that a large one is never in memory as a whole.
 *
 * The core and the log contain only `S`, a reference to a complete snapshot. In the store on disk,
 * `S` names a file. With `inlineSnapshots` and `encodedSnapshots`, `S` contains the data itself.
 */
import { crc32 } from './checksum.js';
import { joinBytes } from './containers.js';
import type { ImmutableCollection } from './immutable.js';
import { isolated } from './isolation.js';
import type { Steps } from './large-state.js';
import { ChunksDecoder, chunksOf, encodeLarge, lengthOf } from './large-state.js';
import { encodePieces, PiecesDecoder } from './pieces.js';
import { snapshotCodec } from './state-codec.js';
import type { Codec } from './values.js';
import { DecodeError, refusal } from './values.js';

/** Keep pieces below 4 MiB: each is sent to other nodes in one frame. */
export interface SnapshotStore<S> {
  /** Begins a snapshot. Several may be written at the same time. */
  create(): SnapshotWriter<S>;
  /** `create` for a snapshot that comes from another node. Default: `create`. */
  createForDigest?(digest: string): SnapshotWriter<S>;
  /**
   * Yields the pieces in order, starting with number `from`. Default 0. A store on disk throws a
   * StoreError: 'damaged' if a checksum is wrong, 'missing' if the snapshot does not exist.
   */
  read(snapshot: S, from?: number): AsyncIterable<Uint8Array>;
  /** `digest` identifies the content, on every node. `bytes` is the total length of the pieces. */
  describe(snapshot: S): { readonly digest: string; readonly bytes: number };
}

/** One snapshot that is being written. End it with `finish` or `abort`. */
export interface SnapshotWriter<S> {
  /**
   * Resolves when the next piece may be written. The caller may then overwrite `piece`: copy it to
   * keep it. Rejects with a StoreError 'failed'.
   */
  write(piece: Uint8Array): Promise<void>;
  /** Resolves when the snapshot is durable. */
  finish(): Promise<S>;
  /** Deletes what was written. */
  abort(): Promise<void>;
}

/** Takes the next piece only when the one before it is written. */
export async function writeSnapshot<S>(
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  store: Pick<SnapshotStore<S>, 'create'>,
): Promise<S> {
  const writer = store.create();
  try {
    for await (const piece of pieces) await writer.write(piece);
    return await writer.finish();
  } catch (error) {
    await writer.abort();
    throw error;
  }
}

/**
 * `save` and `load` for a state machine with a large state, which it never changes in place. They
 * write the state to a file of `diskStore` in pieces, while commands go on. Only `websocketNetwork`
 * can send such a file: give it `store.snapshots`.
 *
 * @example
 * ```ts
 * import { stateMachine, type Reducer } from 'rxraft/state-machine';
 * import { saveAndLoad } from 'rxraft/storage';
 * import type { DiskStore, SnapshotFile } from 'rxraft/storage/disk';
 *
 * type Names = readonly string[];
 * declare const reducer: Reducer<Names, string, null>;
 * declare const store: DiskStore<readonly string[]>;
 *
 * const files = saveAndLoad<Names, SnapshotFile>(store.snapshots);
 * export const names = stateMachine({ reducer, initialState: [], ...files });
 * ```
 */
export function saveAndLoad<State, S>(
  store: SnapshotStore<S>,
): { readonly save: (state: State) => Promise<S>; readonly load: (snapshot: S) => Promise<State> } {
  const functions = inPieces<State, S>(store, () => null, false);
  for (const each of [functions.save, functions.load]) {
    Object.defineProperty(each, '$store', { value: store });
  }
  return functions;
}

/** The store, if these are the two functions of `saveAndLoad`. */
export function storeOfSaveAndLoad<S>(save: unknown, load: unknown): SnapshotStore<S> | undefined {
  const [one, other] = [save, load].map((each) => (Object(each) as { $store?: unknown }).$store);
  return one === other ? (one as SnapshotStore<S> | undefined) : undefined;
}

/** `saveAndLoad` for a state that may have collections of `immutable`. */
export function inPieces<State, S>(
  store: SnapshotStore<S>,
  immutable: () => ImmutableCollection | null,
  freezes: boolean,
): ReturnType<typeof saveAndLoad<State, S>> {
  const load = async (snapshot: S): Promise<State> => {
    const decoder = new PiecesDecoder<State>({ immutable: immutable() }, freezes);
    for await (const piece of store.read(snapshot)) decoder.add(piece);
    return decoder.end();
  };
  const write = (state: State): Promise<S> =>
    writeSnapshot(encodePieces(state, { immutable: immutable() }), store);
  const writeAndRead = async (state: State): Promise<S> => {
    try {
      const snapshot = await write(state);
      await load(snapshot);
      return snapshot;
    } catch {
      throw refusal('encodedSnapshots takes the state itself, so leave out saveAndLoad');
    }
  };
  return { save: '$joinsPieces' in store ? writeAndRead : write, load };
}

/** Whether the data of a snapshot is the name of a file of `diskStore`. */
export function isSnapshotFile(
  data: unknown,
): data is { readonly digest: string; readonly pieces: number; readonly bytes: number } {
  const { digest, pieces, bytes } = Object(data) as Record<string, unknown>;
  const isDigest = typeof digest === 'string' && isFileDigest(digest);
  return (
    isDigest &&
    typeof pieces === 'number' &&
    typeof bytes === 'number' &&
    Object.keys(data as object).length === 3
  );
}

export function isFileDigest(digest: string): boolean {
  return /^[0-9a-f]{64}$/.test(digest);
}

const lengthBytes = 4;

/** Keeps all pieces in one byte array, each after its length. For states of some megabytes. */
export const inlineSnapshots: SnapshotStore<Uint8Array> = {
  create: () => {
    const parts: Uint8Array[] = [];
    return {
      write: async (piece) => void parts.push(lengthPrefix(piece), new Uint8Array(piece)),
      finish: async () => joinBytes(parts),
      abort: async () => void parts.splice(0),
    };
  },
  async *read(snapshot, from = 0) {
    const view = new DataView(snapshot.buffer, snapshot.byteOffset, snapshot.byteLength);
    let number = 0;
    for (let at = 0; at < snapshot.length; number += 1) {
      const begin = at + lengthBytes;
      if (begin > snapshot.length) throw new DecodeError('the snapshot ends within a piece');
      at = begin + view.getUint32(at);
      if (at > snapshot.length) throw new DecodeError('the snapshot ends within a piece');
      if (number >= from) yield snapshot.subarray(begin, at);
    }
  },
  describe: (snapshot) => {
    const { digest, bytes } = describeBytes(snapshot);
    return { digest, bytes: bytes - lengthBytes * pieceCount(snapshot) };
  },
};

/** The first piece of a snapshot of `inlineSnapshots`. Throws a RangeError if it has none. */
export function firstInlinePiece(snapshot: Uint8Array): Uint8Array {
  const view = new DataView(snapshot.buffer, snapshot.byteOffset, snapshot.byteLength);
  return snapshot.subarray(lengthBytes, lengthBytes + view.getUint32(0));
}

function pieceCount(snapshot: Uint8Array): number {
  const view = new DataView(snapshot.buffer, snapshot.byteOffset, snapshot.byteLength);
  let count = 0;
  for (let at = 0; at < snapshot.length; at += lengthBytes + view.getUint32(at)) count += 1;
  return count;
}

/**
 * `S` is the data itself, which the codec encodes for each transfer to another node. A `valueCodec`
 * works on a large state in short steps, and any other codec in one.
 */
export function encodedSnapshots<S>(codec: Codec<S>): SnapshotStore<S> {
  const states = isolated(snapshotCodec(codec));
  const store: SnapshotStore<S> = {
    create: () => {
      const decoder = new ChunksDecoder(codec, states);
      return {
        write: async (piece) => decoder.add(new Uint8Array(piece)),
        finish: async () => decoder.end(),
        abort: async () => undefined,
      };
    },
    async *read(snapshot, from = 0) {
      yield* chunksOf([states.encode(snapshot)], from);
    },
    describe: (snapshot) => describeBytes(states.encode(snapshot)),
  };
  // `read` yields other pieces than were written, so `saveAndLoad` checks that it can load them.
  return Object.defineProperties(store, {
    $joinsPieces: { value: true },
    $outgoing: { value: (snapshot: S) => outgoingBytes(states.encode(snapshot)) },
    $outgoingSteps: {
      value: (snapshot: S) => {
        const steps = encodeLarge(snapshot, codec);
        return steps && outgoingParts(steps, () => outgoingOf(store, snapshot));
      },
    },
  });
}

/** A snapshot for one transfer: its pieces are those that its digest describes. */
export interface OutgoingSnapshot {
  readonly digest: string;
  readonly bytes: number;
  read(from: number): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

/** A store with a codec encodes the snapshot once, because each call may give other bytes. */
export function outgoingOf<S>(store: SnapshotStore<S>, snapshot: S): OutgoingSnapshot {
  const encoding = store as { $outgoing?(snapshot: S): OutgoingSnapshot | null };
  const outgoing = encoding.$outgoing?.(snapshot);
  if (outgoing) return outgoing;
  const { digest, bytes } = store.describe(snapshot);
  return { digest, bytes, read: (from) => store.read(snapshot, from) };
}

/** `outgoingOf` in steps, for a large state. Null for any other snapshot. */
export function outgoingStepsOf<S>(
  store: SnapshotStore<S>,
  snapshot: S,
): Steps<OutgoingSnapshot> | null {
  const encoding = store as { $outgoingSteps?(snapshot: S): Steps<OutgoingSnapshot> | null };
  return encoding.$outgoingSteps?.(snapshot) ?? null;
}

function outgoingBytes(bytes: Uint8Array): OutgoingSnapshot {
  return { ...describeBytes(bytes), read: (from) => chunksOf([bytes], from) };
}

function* outgoingParts(
  steps: Steps<Uint8Array[] | null>,
  inOneStep: () => OutgoingSnapshot,
): Steps<OutgoingSnapshot> {
  const parts = yield* steps;
  if (parts === null) return inOneStep();
  let checksum = 0;
  for (const chunk of chunksOf(parts)) {
    checksum = crc32(chunk, checksum);
    yield;
  }
  const bytes = lengthOf(parts);
  return { digest: digestOfEncoded(bytes, checksum), bytes, read: (from) => chunksOf(parts, from) };
}

function describeBytes(bytes: Uint8Array): { digest: string; bytes: number } {
  return { digest: digestOfEncoded(bytes.length, crc32(bytes)), bytes: bytes.length };
}

/** The digest of `encodedSnapshots`, from the length and the CRC-32 of the joined pieces. */
export function digestOfEncoded(length: number, checksum: number): string {
  return `${length}-${checksum}`;
}

export function lengthPrefix(piece: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(lengthBytes);
  new DataView(bytes.buffer).setUint32(0, piece.length);
  return bytes;
}

/**
 * Whether an error of `read` must end the node. A store marks its StoreError with `isTransient` if
 * no data is lost, for example because a newer snapshot has replaced this one.
 */
export function isSnapshotLost(error: unknown): boolean {
  return error instanceof Error && error.name === 'StoreError' && !('isTransient' in error);
}
