/** The first page of the file: a checksum, and then pieces, each after its length. */
import {
  checksumOf,
  crc32,
  inlineSnapshots,
  joinBytes,
  lengthPrefix,
} from '../../../codec/internal.js';
import { textCodec } from '../../../codec/index.js';
import { StoreError } from '../../../storage/index.js';
import { readLength, writeLength } from '../commands.js';
import type { SavedTree } from './paged-records.js';

/** Raise it with any change of the pages or of derived records. Nodes then rebuild their files. */
const fileFormat = 1;

/** The first piece, as JSON. The others are the checkpoint of the node. */
export interface FileHead {
  readonly nextId: number;
  /** Keys, timers and derived records. */
  readonly trees: readonly SavedTree[];
  readonly activeFormat: number;
  /** Absent in a store without one. */
  readonly derivation?: unknown;
}

export function headPiece(head: FileHead): Uint8Array {
  return textCodec.encode(JSON.stringify([fileFormat, head]));
}

export function headPage(pieces: readonly Uint8Array[]): Uint8Array {
  const parts = pieces.flatMap((piece) => [lengthPrefix(piece), piece]);
  const page = joinBytes([new Uint8Array(4), ...parts]);
  writeLength(page, 0, checksumOf(parts));
  return page;
}

/** Null: it has another format. Rejects with a StoreError. */
export async function readHead(page: Uint8Array): Promise<[FileHead, Uint8Array[]] | null> {
  const body = page.subarray(4);
  if (body.length === 0 || crc32(body) !== readLength(page, 0)) {
    throw new StoreError('damaged', 'page 0', 'wrong checksum');
  }
  const pieces: Uint8Array[] = [];
  for await (const piece of inlineSnapshots.read(body)) pieces.push(piece);
  const text = textCodec.decode(pieces.shift() as Uint8Array);
  const [format, head] = JSON.parse(text) as [number, FileHead];
  return format === fileFormat ? [head, pieces] : null;
}
