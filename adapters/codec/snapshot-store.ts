/**
 * Stores snapshots in pieces, so that a large one is never in memory as a whole.
 *
 * The core and the log contain only `S`, a reference to a complete snapshot. In the store on disk,
 * `S` names a file. With `inlineSnapshots` and `encodedSnapshots`, which are for small states, `S`
 * contains the data itself.
 */
import { crc32 } from './checksum.js';
import { joinBytes } from './containers.js';
import { decodePieces, encodePieces } from './pieces.js';
import type { Codec } from './values.js';
import { DecodeError } from './values.js';

/** Keep pieces below 4 MiB: each is sent to other nodes in one frame. */
export interface SnapshotStore<S> {
  /** Begins a snapshot. Several may be written at the same time. */
  create(): SnapshotWriter<S>;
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
  store: SnapshotStore<S>,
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

/** `save` and `load` for a state machine whose state is a plain value, never changed in place. */
export function saveAndLoad<State, S>(
  store: SnapshotStore<S>,
): { readonly save: (state: State) => Promise<S>; readonly load: (snapshot: S) => Promise<State> } {
  return {
    save: (state) => writeSnapshot(encodePieces(state), store),
    load: (snapshot) => decodePieces(store.read(snapshot)),
  };
}

const lengthBytes = 4;

/** Keeps all pieces in one byte array, each after its length. For states of some megabytes. */
export const inlineSnapshots: SnapshotStore<Uint8Array> = {
  create: () => {
    const parts: Uint8Array[] = [];
    return collector(
      parts,
      (piece) => parts.push(lengthPrefix(piece), new Uint8Array(piece)),
      joinBytes,
    );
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

function pieceCount(snapshot: Uint8Array): number {
  const view = new DataView(snapshot.buffer, snapshot.byteOffset, snapshot.byteLength);
  let count = 0;
  for (let at = 0; at < snapshot.length; at += lengthBytes + view.getUint32(at)) count += 1;
  return count;
}

const chunkBytes = 256 << 10;

/** `S` is the data itself. The codec encodes it as a whole for each transfer to another node. */
export function encodedSnapshots<S>(codec: Codec<S>): SnapshotStore<S> {
  return {
    create: () => {
      const parts: Uint8Array[] = [];
      return collector(
        parts,
        (piece) => parts.push(new Uint8Array(piece)),
        (all) => codec.decode(joinBytes(all)),
      );
    },
    async *read(snapshot, from = 0) {
      const bytes = codec.encode(snapshot);
      for (let at = from * chunkBytes; at < bytes.length; at += chunkBytes) {
        yield bytes.subarray(at, at + chunkBytes);
      }
    },
    describe: (snapshot) => describeBytes(codec.encode(snapshot)),
  };
}

function describeBytes(bytes: Uint8Array): { digest: string; bytes: number } {
  return { digest: `${bytes.length}-${crc32(bytes)}`, bytes: bytes.length };
}

function collector<S>(
  parts: Uint8Array[],
  write: (piece: Uint8Array) => void,
  finish: (parts: readonly Uint8Array[]) => S,
): SnapshotWriter<S> {
  return {
    write: async (piece) => write(piece),
    finish: async () => finish(parts),
    abort: async () => void parts.splice(0),
  };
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
