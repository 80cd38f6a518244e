/** The blocks of a record: each is its length, its type, and what it contains. */
import type { GenericSchema } from 'valibot';
import {
  maxLength,
  maxValue,
  minValue,
  nullable,
  number,
  optional,
  picklist,
  pipe,
  regex,
  safeInteger,
  safeParse,
  strictObject,
  string,
} from 'valibot';
import type { HardState } from '../../../lib/action.js';
import type { LogEntries } from '../../../lib/entries.js';
import { termAt } from '../../../lib/entries.js';
import type { LogPosition, NodeGeneration } from '../../../lib/position.js';
import type { Snapshot } from '../../../lib/snapshot.js';
import {
  fieldsOfEntries,
  packSnapshot,
  unpackEntries,
  unpackSnapshot,
} from '../../codec/entries.js';
import { packTemporary } from '../../codec/message-pack.js';
import type { Codec } from '../../codec/values.js';
import { byteCodec, DecodeError, valueCodec } from '../../codec/values.js';
import type { Identity } from '../records.js';
import type { KeptCommands } from './kept-commands.js';

/** Stands for a complete snapshot, and is the same on each node that receives it. */
export interface SnapshotFile {
  /** SHA-256 over all pieces with their lengths, in hexadecimal. */
  readonly digest: string;
  readonly pieces: number;
  /** Of all pieces. */
  readonly bytes: number;
}

/** `codec`: the store has encoded this state itself, by the option `snapshots` or without. */
export interface LoggedFile extends SnapshotFile {
  readonly codec?: 'given' | 'default' | undefined;
}

/** At the start of each segment, so that the segments before it can be deleted. */
export interface Head extends Identity, HardState {
  readonly generation: NodeGeneration;
  /** The end of the log before this record. */
  readonly last: LogPosition;
}

export type Block<C> =
  | { readonly type: 'head'; readonly head: Head }
  | { readonly type: 'entries'; readonly entries: LogEntries<C> }
  /** The position of the snapshot is in the log: the entries after it stay. */
  | { readonly type: 'snapshot'; readonly snapshot: Snapshot<SnapshotFile> }
  /** The snapshot replaces the whole log (§7). */
  | { readonly type: 'foreignSnapshot'; readonly snapshot: Snapshot<SnapshotFile> };

const types = ['head', 'entries', 'snapshot', 'foreignSnapshot'] as const;
const prefixBytes = 5;

/** The commands are encoded already. Copy the bytes at once: see `packTemporary`. */
export function packBlock(block: Block<Uint8Array>): [Uint8Array, Uint8Array] {
  if (block.type === 'head' && block.head.triedAfter !== undefined) return packTried(block.head);
  const body = bodyOf(block);
  const prefix = Buffer.allocUnsafe(prefixBytes);
  prefix.writeUInt32BE(body.length);
  prefix[4] = types.indexOf(block.type);
  return [prefix, body];
}

/** No log ends at this index. */
const triedIndex = Number.MAX_SAFE_INTEGER;

/**
 * Not every release reads a head with a further field. So a second head follows, whose `last` has
 * `triedAfter` as its term: recovery uses only the `last` of the first head that it reads. A
 * release without the field writes a plain head when it opens the store, which removes the value.
 */
function packTried({ triedAfter = 0, ...head }: Head): [Uint8Array, Uint8Array] {
  const packed = (last: LogPosition): Uint8Array =>
    Buffer.concat(packBlock({ type: 'head', head: { ...head, last } }));
  return [packed(head.last), packed({ term: triedAfter, index: triedIndex })];
}

function unpackHead(bytes: Uint8Array): Head {
  const head = heads.decode(bytes);
  return head.last.index === triedIndex ? { ...head, triedAfter: head.last.term } : head;
}

function bodyOf(block: Block<Uint8Array>): Uint8Array {
  switch (block.type) {
    case 'head':
      return heads.encode(block.head);
    case 'entries':
      return packTemporary(fieldsOfEntries(block.entries, byteCodec));
    default:
      return packSnapshot(block.snapshot, snapshotFiles);
  }
}

/** Throws a DecodeError. */
export function* unpackBlocks<C>(body: Uint8Array, commands: Codec<C>): Generator<Block<C>> {
  const view = new DataView(body.buffer, body.byteOffset, body.length);
  for (let at = 0; at < body.length;) {
    const begin = at + prefixBytes;
    if (begin > body.length) throw new DecodeError('a record ends within a block');
    const type = types[view.getUint8(at + 4)];
    at = begin + view.getUint32(at);
    const bytes = body.subarray(begin, at);
    if (type === undefined || at > body.length) throw new DecodeError('an invalid block');
    if (type === 'head') yield { type, head: unpackHead(bytes) };
    else if (type === 'entries') yield { type, entries: unpackEntries(bytes, commands) };
    else yield { type, snapshot: unpackSnapshot(bytes, snapshotFiles) };
  }
}

const count = pipe(number(), safeInteger(), minValue(0));

const snapshotFileSchema = strictObject({
  digest: pipe(string(), regex(/^[0-9a-f]{64}$/)),
  pieces: count,
  bytes: count,
  codec: optional(picklist(['given', 'default'])),
});

const headSchema = strictObject({
  cluster: string(),
  node: string(),
  // Incremented, it must stay a safe integer.
  generation: pipe(count, maxValue(2 ** 52)),
  currentTerm: count,
  votedFor: nullable(pipe(string(), maxLength(64))),
  last: strictObject({ term: count, index: count }),
});

const heads = checkedCodec<Head>(headSchema);

/** For the data of a snapshot, where it is a file. */
const snapshotFiles: Codec<LoggedFile> = checkedCodec(snapshotFileSchema);

function checkedCodec<T>(schema: GenericSchema<T>): Codec<T> {
  const values = valueCodec<unknown>();
  return {
    encode: (value) => values.encode(value),
    decode: (bytes) => {
      const result = safeParse(schema, values.decode(bytes));
      if (!result.success) throw new DecodeError('a value has other fields than expected');
      return result.output;
    },
  };
}

/** An entry, or a block, takes as long as this number of bytes. */
const entryCost = 256;
export const blockCost = 2048;

/**
 * Encodes the commands, and splits the entries into ranges of about `maxBytes`, so that no step
 * takes long.
 */
export function* slicesOf<C>(
  entries: LogEntries<C>,
  commands: KeptCommands<C>,
  maxBytes: number,
): Generator<LogEntries<Uint8Array>> {
  const column = entries.commands;
  if (column === null) {
    yield { ...entries, commands: null };
    return;
  }
  let slot: (Uint8Array | undefined)[] = [];
  let [begin, bytes] = [0, 0];
  for (let at = 0; at < column.length; at += 1) {
    const encoded = commands.take(entries, at);
    slot.push(encoded);
    bytes += entryCost + (encoded?.length ?? 0);
    if (bytes < maxBytes || at + 1 === column.length) continue;
    yield slice(entries, begin, slot);
    [begin, bytes, slot] = [at + 1, 0, []];
  }
  yield slice(entries, begin, slot);
}

function slice(
  entries: LogEntries,
  begin: number,
  commands: (Uint8Array | undefined)[],
): LogEntries<Uint8Array> {
  const { prevPosition, length, terms, configs } = entries;
  if (commands.length === length) return { ...entries, commands };
  const index = prevPosition.index + begin;
  const isWithin = (each: { readonly index: number }): boolean =>
    each.index > index && each.index <= index + commands.length;
  return {
    prevPosition: { term: termAt(entries, index) ?? 0, index },
    length: commands.length,
    terms: terms.filter(isWithin),
    configs: configs.filter(isWithin),
    commands,
  };
}
