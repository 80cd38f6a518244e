/**
 * The bytes of a transaction, on the wire and in the log: `3: 1 byte, time: 8, [checks,
 * operations]: MessagePack`. The leader sets the time. Decoding throws a DecodeError, and its
 * results alias the bytes.
 */
import { DecodeError } from '../../../codec/index.js';
import { packTemporary, unpackList } from '../../../codec/internal.js';
import { isCount } from '../../../node/replica/internal.js';
import type { Key, Range } from '../keys.js';
import { allKeys, numberBytes, readNumber, toBytes, toKey, writeNumber } from '../keys.js';
import type {
  Check,
  Operation,
  OperationResult,
  StoredEntry,
  Transaction,
  TransactionAnswer,
} from './transaction.js';
import { limits } from './transaction.js';

type Row = readonly unknown[];

/** 1 and 2 are a single put and delete. */
const kind = 3;
const headBytes = 1 + numberBytes;

/** The code of an operation is its place here. */
export const types = [
  ...['get', 'put', 'delete', 'list', 'count', 'deleteRange', 'deleteSome'],
  ...['grant', 'renew', 'revoke', 'expire'],
] as readonly Operation['type'][];

export function isTransaction(bytes: Uint8Array): boolean {
  return bytes[0] === kind;
}

export function timeOf(bytes: Uint8Array): number {
  return readNumber(bytes, 1);
}

export function setTime(bytes: Uint8Array, now: number): void {
  writeNumber(bytes, 1, now);
}

export function encodeTransaction({ checks, operations }: Transaction, now = 0): Uint8Array {
  const checkRows = checks.map(({ key, expected }) => [keyField(key), expected]);
  const body = packTemporary([checkRows, operations.map(rowOf)]);
  const bytes = new Uint8Array(headBytes + body.length);
  bytes[0] = kind;
  setTime(bytes, now);
  bytes.set(body, headBytes);
  return bytes;
}

export function decodeTransaction(bytes: Uint8Array): Transaction {
  if (!isTransaction(bytes)) throw invalid();
  const body = unpackList(bytes.subarray(headBytes), { depth: 3, maxValues: 8 * limits.steps });
  return {
    checks: asRow(body[0]).map((row) => checkOf(asRow(row))),
    operations: asRow(body[1]).map((row) => operationOf(asRow(row))),
  };
}

function rowOf(step: Operation): Row {
  const code = types.indexOf(step.type);
  if (step.type === 'put') return [code, keyField(step.key), step.value, step.ttlMs, step.lease];
  if ('key' in step) return [code, keyField(step.key)];
  if (step.type === 'grant') return [code, step.lease, step.ttlMs];
  if ('lease' in step) return [code, step.lease];
  if (step.type === 'expire') return [code];
  const { start, end } = step.range;
  const row = [code, keyField(start), end === allKeys.end ? null : keyField(end)];
  return step.type === 'list' ? [...row, step.limit, step.isReversed] : row;
}

function checkOf([key, expected]: Row): Check {
  const isValue = expected === null || expected instanceof Uint8Array;
  return { key: asKey(key), expected: isValue ? expected : asCount(expected) };
}

function operationOf([code, a, b, c, d]: Row): Operation {
  const type = types[asCount(code)];
  switch (type) {
    case 'get':
    case 'delete':
      return { type, key: asKey(a) };
    case 'put':
      return { type, key: asKey(a), value: asBytes(b), ttlMs: asCount(c), lease: asCount(d) };
    case 'list':
      return { type, range: asRange(a, b), limit: asCount(c), isReversed: d === true };
    case 'count':
    case 'deleteRange':
    case 'deleteSome':
      return { type, range: asRange(a, b) };
    case 'grant':
      return { type, lease: asCount(a), ttlMs: asCount(b) };
    case 'renew':
    case 'revoke':
      return { type, lease: asCount(a) };
    case 'expire':
      return { type };
    default:
      throw invalid();
  }
}

/** 1 to 3 are the answers of a watch. */
const answerCodes = { committed: 4, checkFailed: 5, leaseEnded: 6, overLimit: 7 };

export function encodeAnswer(answer: TransactionAnswer): Uint8Array {
  const fields: unknown[] = [answerCodes[answer.type]];
  if (answer.type === 'committed') fields.push(answer.revision, ...answer.results.map(resultRow));
  if (answer.type === 'checkFailed') fields.push(answer.check);
  if (answer.type === 'overLimit') fields.push(answer.text);
  return new Uint8Array(packTemporary(fields));
}

/** Null: it is another kind of answer. */
export function answerOf([code, first, ...rest]: Row): TransactionAnswer | null {
  switch (code) {
    case answerCodes.committed:
      return { type: 'committed', revision: asCount(first), results: rest.map(resultOf) };
    case answerCodes.checkFailed:
      return { type: 'checkFailed', check: asCount(first) };
    case answerCodes.leaseEnded:
      return { type: 'leaseEnded' };
    case answerCodes.overLimit:
      if (typeof first !== 'string') throw invalid();
      return { type: 'overLimit', text: first };
    default:
      return null;
  }
}

/** All keys and values share one byte string: msgpackr takes long to recognize each one. */
function resultRow({ count, hasMore, entries }: OperationResult): Row | number {
  if (!hasMore && entries.length === 0) return count;
  const length = entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  const bytes = new Uint8Array(length);
  const row: unknown[] = [count, hasMore, bytes];
  let at = 0;
  for (const { key, value, revision, expiresAt } of entries) {
    bytes.set(key, at);
    bytes.set(value, at + key.length);
    at += key.length + value.length;
    row.push(key.length, value.length, revision, expiresAt);
  }
  return row;
}

function resultOf(field: unknown): OperationResult {
  if (typeof field === 'number') return { count: asCount(field), hasMore: false, entries: [] };
  const row = asRow(field);
  const { buffer, byteOffset, length } = asBytes(row[2]);
  let taken = 0;
  const take = (size: number): Uint8Array => {
    taken += size;
    if (taken > length) throw invalid();
    return new Uint8Array(buffer, byteOffset + taken - size, size);
  };
  const entries: StoredEntry[] = [];
  for (let at = 3; at < row.length; at += 4) {
    const [key, value] = [take(asCount(row[at])), take(asCount(row[at + 1]))];
    entries.push({ key, value, revision: asCount(row[at + 2]), expiresAt: asCount(row[at + 3]) });
  }
  return { count: asCount(row[0]), hasMore: row[1] === true, entries };
}

function asRange(start: unknown, end: unknown): Range {
  return { start: asKey(start), end: end === null ? allKeys.end : asKey(end) };
}

const ascii = /^[ -~]*$/;

/** Most keys are text, which msgpackr handles faster than bytes. */
function keyField(key: Key): string | Uint8Array {
  return ascii.test(key) ? key : toBytes(key);
}

function asKey(field: unknown): Key {
  return typeof field === 'string' && ascii.test(field) ? field : toKey(asBytes(field));
}

function asBytes(field: unknown): Uint8Array {
  if (field instanceof Uint8Array) return field;
  throw invalid();
}

function asCount(field: unknown): number {
  if (isCount(field)) return Math.abs(field);
  throw invalid();
}

function asRow(field: unknown): Row {
  if (Array.isArray(field)) return field;
  throw invalid();
}

function invalid(): DecodeError {
  return new DecodeError('a transaction or its answer has invalid fields');
}
