/** The `data` of a replica's backup: a line of text, an inline snapshot, and its CRC-32. */
import { crc32 } from './checksum.js';
import { joinBytes } from './containers.js';
import { inlineSnapshots, writeSnapshot } from './snapshot-store.js';

type Bytes = Uint8Array;

const head = /* @__PURE__ */ new TextEncoder().encode('rxraft replica backup 1\n');

export async function packBackup(pieces: AsyncIterable<Bytes>): Promise<Bytes> {
  const snapshot = await writeSnapshot(pieces, inlineSnapshots);
  return joinBytes([head, snapshot, checksumOf(snapshot)]);
}

export function isReplicaBackup(data: unknown): data is Bytes {
  return ArrayBuffer.isView(data) && head.every((byte, at) => (data as Bytes)[at] === byte);
}

/** The snapshot of `inlineSnapshots`, or null if the data is incomplete or damaged. */
export function unpackBackup(data: Bytes): Bytes | null {
  const snapshot = new Uint8Array(data.subarray(head.length, -4));
  const checksum = data.subarray(-4);
  return checksumOf(snapshot).every((byte, at) => checksum[at] === byte) ? snapshot : null;
}

function checksumOf(snapshot: Bytes): Bytes {
  const checksum = crc32(snapshot);
  return Uint8Array.of(checksum >>> 24, checksum >>> 16, checksum >>> 8, checksum);
}
