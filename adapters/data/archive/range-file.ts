/**
 * A range of committed entries, in the layout of a backup. Each piece is a `packEntries`. The head
 * has the checksum of the range before it, so the files of a node form a chain.
 */
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import * as v from 'valibot';
import type { LogEntries, LogIndex } from '../../../lib/index.js';
import { lastIndex, positionedEntries } from '../../../lib/index.js';
import { packEntries, unpackEntries } from '../../codec/internal.js';
import { byteCodec } from '../../codec/index.js';
import { errorMessage } from '../../errors.js';
import type { CommittedLog } from '../../node/replica/internal.js';
import { Pace } from '../../node/replica/internal.js';
import { digestBytes, framed, lengthBytes } from '../../node/server/internal.js';
import { rangeName } from './files.js';
import type { Entry, OpenRange } from './source.js';
import { ArchiveError } from './source.js';
import { stepsOf } from './steps.js';

const format = 'rxraft archive 1';

/** A file ends with the piece that exceeds this. Node and reader hold one file in memory. */
const maxRangeBytes = 8 << 20;

const headSchema = v.object({
  format: v.literal(format),
  name: v.string(),
  history: v.string(),
  /** Null: the chain begins here. */
  previous: v.nullable(v.string()),
});

type Link = Pick<v.InferOutput<typeof headSchema>, 'history' | 'previous'>;

interface PackedRange {
  readonly name: string;
  readonly last: LogIndex;
  readonly chunks: readonly Uint8Array[];
  readonly bytes: number;
  readonly checksum: string;
}

/** Packs the first entries between two indexes. Null: a snapshot has replaced them. */
export async function packRange(
  log: Pick<CommittedLog, 'read'>,
  [after, upTo]: readonly [LogIndex, LogIndex],
  link: Link,
): Promise<PackedRange | null> {
  const pieces: Uint8Array[] = [];
  const range = { first: after + 1, last: after, earliest: 0, latest: 0 };
  const pace = new Pace(4);
  let bytes = 0;
  while (range.last < upTo && bytes < maxRangeBytes) {
    const entries = await log.read(range.last, upTo);
    if (entries === null) break;
    for (const time of timesOf(entries)) {
      range.earliest = Math.min(range.earliest || time, time);
      range.latest = Math.max(range.latest, time);
    }
    const piece = packEntries(entries, byteCodec);
    pieces.push(piece);
    bytes += piece.length;
    range.last = lastIndex(entries);
    if (pace.isDue) await pace.pause();
  }
  if (pieces.length === 0) return null;
  const name = rangeName(range);
  const chunks: Buffer[] = [];
  for await (const chunk of framed({ format, name, ...link }, pieces)) {
    chunks.push(chunk);
    if (pace.isDue) await pace.pause();
  }
  const checksum = (chunks.at(-1) as Buffer).toString('hex');
  // On a busy node, each call of the file system waits for a turn of the event loop.
  return { name, last: range.last, chunks: [Buffer.concat(chunks)], bytes, checksum };
}

function* timesOf(entries: LogEntries<Uint8Array>): Generator<number, void> {
  for (const entry of positionedEntries(entries)) {
    for (const { time } of stepsOf(entry)) if (time !== null) yield time;
  }
}

/** Rejects with an ArchiveError. */
export async function readRange(
  path: string,
  read: (path: string) => Promise<Buffer> | Buffer = readFile,
): Promise<Required<OpenRange> & { readonly entries: readonly Entry[] }> {
  let bytes: Buffer;
  try {
    bytes = await read(path);
  } catch (cause) {
    throw new ArchiveError(path, `the file can't be read: ${errorMessage(cause)}`, { cause });
  }
  const body = bytes.subarray(0, -digestBytes);
  const checksum = createHash('sha256').update(body).digest('hex');
  const start = body.indexOf('\n') + 1;
  if (start === 0 || checksum !== bytes.subarray(-digestBytes).toString('hex')) {
    throw new ArchiveError(path, 'the file is incomplete or damaged');
  }
  const { success, output } = v.safeParse(headSchema, JSON.parse(body.toString('utf8', 0, start)));
  if (!success) {
    throw new ArchiveError(path, `this is no "${format}": use the version of rxraft that wrote it`);
  }
  if (output.name !== basename(path)) {
    throw new ArchiveError(path, `the file has the content of ${output.name}`);
  }
  const entries: Entry[] = [];
  for (let at = start; at < body.length;) {
    const end = at + lengthBytes + body.readUInt32BE(at);
    const piece = unpackEntries(body.subarray(at + lengthBytes, end), byteCodec);
    for (const entry of positionedEntries(piece)) entries.push(entry);
    at = end;
  }
  return { entries, checksum, previous: output.previous, history: output.history };
}
