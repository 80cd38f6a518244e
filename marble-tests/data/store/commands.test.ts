/** The encoding of key-value commands, and their limits. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DecodeError } from '../../../adapters/codec/values.js';
import type { Command } from '../../../adapters/data/store/commands.js';
import {
  decodeCommand,
  encodeCommand,
  maxKeyBytes,
  maxValueBytes,
  validateCommand,
  validateEncoded,
} from '../../../adapters/data/store/commands.js';
import { defaultMaxCommandBytes as maxCommandBytes } from '../../../adapters/node/rpc/admission.js';
import { commands } from '../key-value/arbitraries.js';

const runs = { numRuns: 300 };

/** Buffers and plain arrays of bytes differ in a deep comparison. */
function plain(command: Command): unknown {
  return Object.fromEntries(
    Object.entries(command).map(([name, value]) => [
      name,
      value instanceof Uint8Array ? [...value] : value,
    ]),
  );
}

it('decoding returns the encoded command', async () => {
  await fc.assert(
    fc.property(commands, (command) => {
      expect(plain(decodeCommand(encodeCommand(command)))).toEqual(plain(command));
    }),
    runs,
  );
});

it('decoding random bytes returns a command or throws a DecodeError', async () => {
  const key = new Uint8Array([7]);
  const good = encodeCommand({ type: 'delete', key, condition: key });
  for (let length = 0; length < good.length; length += 1) {
    expect(() => decodeCommand(good.subarray(0, length))).toThrow(DecodeError);
    expect(() => validateEncoded(good.subarray(0, length))).toThrow(DecodeError);
  }
  expect(() => decodeCommand(Buffer.concat([good, key]))).toThrow(DecodeError);
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      try {
        decodeCommand(bytes);
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError);
      }
    }),
    runs,
  );
});

describe('a limit', () => {
  const key = new Uint8Array(maxKeyBytes);
  const value = new Uint8Array(maxValueBytes);

  it('may be reached, and the command then still fits into the log', () => {
    const longest: Command = { type: 'put', key, value, condition: value };
    expect(validateCommand(longest)).toBeNull();
    expect(encodeCommand(longest).length).toBeLessThanOrEqual(maxCommandBytes);
  });

  it.each<[string, Command]>([
    ['the key has 65537', { type: 'delete', key: new Uint8Array(65_537), condition: null }],
    ['the value', { type: 'put', key, value: new Uint8Array(1_048_577), condition: null }],
    ['the expected value', { type: 'delete', key, condition: new Uint8Array(1_048_577) }],
  ])('is named in the error: %s', (text, command) => {
    expect(validateCommand(command)).toContain(text);
    expect(validateEncoded(encodeCommand(command))).toContain(text);
  });
});
