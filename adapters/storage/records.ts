/**
 * The format on disk. Each value starts with the version of the format and a checksum over version,
 * key and body, which detects a value that was changed, truncated or moved to another key.
 *
 *     identity   the node and the cluster that the store belongs to
 *     head       the newest batch: its number, term and vote, and the range of live records
 *     cluster    the `clusterId` of the newest `hardState`, if that has one
 *     tried      the generation of the head that it belongs to, and `triedAfter`
 *     snapshot   the number of its batch, and the snapshot
 *     lost       only read: the position up to which the node had lost its log
 *     committed  the index of a committed entry; it may lag or be missing
 *     peers      ignored
 *     r number   the number of the previous record, and the entries of one append
 */
import type { GenericSchema } from 'valibot';
import {
  maxLength,
  maxValue,
  minValue,
  nullable,
  number,
  pipe,
  safeInteger,
  safeParse,
  strictObject,
  string,
} from 'valibot';
import type { LogPosition, NodeGeneration, NodeId, Term } from '../../lib/position.js';
import { DecodeError, valueCodec } from '../codec/values.js';
import { crc32 } from '../codec/checksum.js';
import { StoreError } from './store.js';

/** Increment it with every change of the format. */
export const formatVersion = 1;

export interface Identity {
  readonly cluster: string;
  readonly node: NodeId;
}

/**
 * Written with every batch. The live records are those from `firstRecord` to before `nextRecord`.
 */
export interface Head {
  /** Increases by one with every batch. */
  readonly batch: number;
  readonly generation: NodeGeneration;
  readonly currentTerm: Term;
  readonly votedFor: NodeId | null;
  readonly firstRecord: number;
  readonly nextRecord: number;
  /** The batch that wrote the snapshot, or 0 without one. */
  readonly snapshotBatch: number;
}

export const emptyHead: Head = Object.freeze({
  batch: 0,
  generation: 0,
  currentTerm: 0,
  votedFor: null,
  firstRecord: 1,
  nextRecord: 1,
  snapshotBatch: 0,
});

const count = pipe(number(), safeInteger(), minValue(0));

/** A counter above this is damaged: incremented, it could exceed the safe integers. */
const counter = pipe(count, maxValue(2 ** 52));

const identitySchema = strictObject({ cluster: string(), node: string() });

const headSchema = strictObject({
  batch: counter,
  generation: counter,
  currentTerm: count,
  votedFor: nullable(pipe(string(), maxLength(64))),
  firstRecord: counter,
  nextRecord: counter,
  snapshotBatch: counter,
});

export const identityKey: Uint8Array = textKey('identity');
export const headKey: Uint8Array = textKey('head');
export const clusterIdKey: Uint8Array = textKey('cluster');
export const triedKey: Uint8Array = textKey('tried');
export const lostKey: Uint8Array = textKey('lost');
export const snapshotKey: Uint8Array = textKey('snapshot');

/** The range of the keys of records, which are sorted by number. */
export const recordRange: { readonly gte: Uint8Array; readonly lt: Uint8Array } = {
  gte: textKey('r'),
  lt: textKey('s'),
};

export function recordKey(number: number): Uint8Array {
  return concatenate([recordRange.gte, numberBytes(number)]);
}

export function recordNumberOf(key: Uint8Array): number {
  return readNumber(key.subarray(recordRange.gte.length));
}

function textKey(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

const values = valueCodec<unknown>();

export function sealIdentity(identity: Identity): Uint8Array {
  return seal(identityKey, values.encode(identity));
}

export function sealHead(head: Head): Uint8Array {
  return seal(headKey, values.encode(head));
}

export function openLost(sealed: Uint8Array, location: string): LogPosition {
  const schema = strictObject({ term: count, index: count });
  return parsed(schema, unseal(lostKey, sealed, location), location);
}

/** For a record, `number` is the previous record; for the snapshot, its batch. */
export function sealNumbered(key: Uint8Array, number: number, body: Uint8Array): Uint8Array {
  return seal(key, numberBytes(number), body);
}

export function openIdentity(sealed: Uint8Array, location: string): Identity {
  return parsed(identitySchema, unseal(identityKey, sealed, location), location);
}

export function openHead(sealed: Uint8Array, location: string): Head {
  return parsed(headSchema, unseal(headKey, sealed, location), location);
}

export function openNumbered(
  key: Uint8Array,
  sealed: Uint8Array,
  location: string,
): { readonly number: number; readonly body: Uint8Array } {
  const opened = unseal(key, sealed, location);
  return { number: readNumber(opened.subarray(0, 8)), body: opened.subarray(8) };
}

/** Throws a StoreError 'foreign' if the store belongs to another node or cluster. */
export function rejectOtherOwner(owner: Identity, place: Identity & { where: string }): void {
  const { cluster, node } = owner;
  if (cluster === place.cluster && node === place.node) return;
  const [name, other] = [cluster, place.cluster].map((each) => JSON.stringify(each));
  const found = `it belongs to node ${JSON.stringify(node)} of cluster ${name}`;
  const hint =
    node === place.node
      ? `, not of ${other}: use the cluster name ${name}, or an empty store for a new cluster. ` +
        'A cluster without a name is named after its initial nodes'
      : ': give every node a store of its own';
  throw new StoreError('foreign', place.where, found + hint);
}

function parsed<T>(schema: GenericSchema<T>, body: Uint8Array, location: string): T {
  const result = safeParse(
    schema,
    decoded(() => values.decode(body), location),
  );
  if (!result.success) throw damaged(location);
  return result.output;
}

/** Converts a DecodeError to a StoreError. */
export function decoded<T>(decode: () => T, location: string): T {
  try {
    return decode();
  } catch (cause) {
    throw cause instanceof DecodeError ? damaged(location, cause) : cause;
  }
}

/** The hint for data that can't be repaired. It works for each kind of node. */
export const replaceNode =
  'remove the node from the cluster, and add a node with a new id and an empty storage';

export function damaged(location: string, cause?: unknown): StoreError {
  return new StoreError('damaged', location, `the data is damaged: ${replaceNode}`, { cause });
}

const headerLength = 5;

/** One byte of version, four of checksum, the body. */
function seal(key: Uint8Array, ...body: readonly Uint8Array[]): Uint8Array {
  const sealed = concatenate([new Uint8Array(headerLength), ...body]);
  sealed[0] = formatVersion;
  viewOf(sealed).setUint32(1, checksum(key, sealed));
  return sealed;
}

function unseal(key: Uint8Array, sealed: Uint8Array, location: string): Uint8Array {
  const isCut = sealed.length < headerLength;
  if (isCut || viewOf(sealed).getUint32(1) !== checksum(key, sealed)) throw damaged(location);
  const [version] = sealed;
  if (version !== formatVersion) {
    const text = `format version ${version}, but this version of rxraft reads ${formatVersion}`;
    throw new StoreError('version', location, `${text}: use the version that wrote it`);
  }
  return sealed.subarray(headerLength);
}

function checksum(key: Uint8Array, sealed: Uint8Array): number {
  return crc32(sealed.subarray(headerLength), crc32(key, crc32(sealed.subarray(0, 1))));
}

/** Eight bytes, big-endian, so that they sort like the numbers. */
export function numberBytes(number: number): Uint8Array {
  const bytes = new Uint8Array(8);
  viewOf(bytes).setBigUint64(0, BigInt(number));
  return bytes;
}

/** Returns -1 if the bytes are not a number of `numberBytes`. */
export function readNumber(bytes: Uint8Array): number {
  const number = bytes.length === 8 ? Number(viewOf(bytes).getBigUint64(0)) : -1;
  return Number.isSafeInteger(number) ? number : -1;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function concatenate(parts: readonly Uint8Array[]): Uint8Array {
  const all = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}
