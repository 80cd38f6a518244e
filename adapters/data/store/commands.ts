/** The commands of the key-value store, and their bytes: written once by the client, and logged. */
import { DecodeError } from '../../codec/index.js';

/** The longest key, in bytes. */
export const maxKeyBytes = 64 << 10;

/** The longest value, in bytes. */
export const maxValueBytes = 1 << 20;

/** What the current value must be: anything, absent, or these bytes. */
export type Condition = null | 'absent' | Uint8Array;

export type Command =
  | {
      readonly type: 'put';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      readonly condition: Condition;
    }
  | { readonly type: 'delete'; readonly key: Uint8Array; readonly condition: Condition };

const kinds = { put: 1, delete: 2 } as const;

/** Special values of the field "length of the expected value". */
const noCondition = 0xffff_ffff;
const mustBeAbsent = 0xffff_fffe;

const headBytes = 9;

/** `kind: 1 byte, length of the key: 4, length of the expected value: 4, key, expected, value` */
export function encodeCommand(command: Command): Uint8Array {
  const { type, key, condition } = command;
  const expected = condition instanceof Uint8Array ? condition : null;
  const value = command.type === 'put' ? command.value : null;
  const expectedAt = headBytes + key.length;
  const valueAt = expectedAt + (expected?.length ?? 0);
  const bytes = new Uint8Array(valueAt + (value?.length ?? 0));
  bytes[0] = kinds[type];
  writeLength(bytes, 1, key.length);
  writeLength(bytes, 5, expected?.length ?? (condition === null ? noCondition : mustBeAbsent));
  bytes.set(key, headBytes);
  if (expected !== null) bytes.set(expected, expectedAt);
  if (value !== null) bytes.set(value, valueAt);
  return bytes;
}

/** The key and the values of the result are views of `bytes`. Throws a DecodeError. */
export function decodeCommand(bytes: Uint8Array): Command {
  const valueAt = valueOffset(bytes);
  const code = readLength(bytes, 5);
  const expectedAt = headBytes + readLength(bytes, 1);
  const key = bytes.subarray(headBytes, expectedAt);
  const expected = code === noCondition ? null : 'absent';
  const condition = code < mustBeAbsent ? bytes.subarray(expectedAt, valueAt) : expected;
  if (bytes[0] === kinds.delete) return { type: 'delete', key, condition };
  return { type: 'put', key, value: bytes.subarray(valueAt), condition };
}

/** Where the value begins. Throws a DecodeError if the bytes are not a command. */
function valueOffset(bytes: Uint8Array): number {
  const kind = bytes[0];
  const code = readLength(bytes, 5);
  const at = headBytes + readLength(bytes, 1) + (code < mustBeAbsent ? code : 0);
  const isValidPut = kind === kinds.put && at <= bytes.length;
  const isValidDelete = kind === kinds.delete && at === bytes.length;
  if (isValidPut || isValidDelete) return at;
  throw new DecodeError('the bytes are not a command of the key-value store');
}

/** Validates an encoded command, and decodes only a long one. Throws a DecodeError. */
export function validateEncoded(bytes: Uint8Array): string | null {
  // Throws if the command is malformed.
  valueOffset(bytes);
  // No part of a short command can be too long.
  return bytes.length <= maxKeyBytes ? null : validateCommand(decodeCommand(bytes));
}

/** Returns which part of a command is too long, or null. */
export function validateCommand(command: Command): string | null {
  const { key, condition } = command;
  return (
    validateKey(key) ??
    (command.type === 'put' ? validateValue('the value', command.value) : null) ??
    (condition instanceof Uint8Array ? validateValue('the expected value', condition) : null)
  );
}

export function validateKey(key: Uint8Array): string | null {
  if (key.length <= maxKeyBytes) return null;
  return `the key has ${key.length} bytes, and the limit is ${maxKeyBytes}`;
}

function validateValue(name: string, value: Uint8Array): string | null {
  if (value.length <= maxValueBytes) return null;
  return `${name} has ${value.length} bytes, and the limit is ${maxValueBytes}`;
}

/** Writes four bytes, big-endian. */
export function writeLength(bytes: Uint8Array, at: number, length: number): void {
  bytes[at] = length >>> 24;
  bytes[at + 1] = length >>> 16;
  bytes[at + 2] = length >>> 8;
  bytes[at + 3] = length;
}

export function readLength(bytes: Uint8Array, at: number): number {
  let length = 0;
  for (let each = at; each < at + 4; each += 1) length = length * 256 + (bytes[each] ?? 0);
  return length;
}

/**
 * `done`: the store has changed. `missing`: nothing to delete. `conflict`: the condition failed.
 */
export type Result = 'done' | 'missing' | 'conflict';

/** A result is one byte: its place in this list. */
export const results = ['done', 'missing', 'conflict'] as const satisfies readonly Result[];
