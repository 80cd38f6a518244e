/** Random commands. */
import * as fc from 'fast-check';
import type { Command } from '../../../adapters/data/store/commands.js';

/** Few keys, so that commands affect the same ones. */
export const keys = fc.constantFrom(
  ...['', '__proto__', 'constructor', 'a', 'b', 'ключ'].map((text) => Buffer.from(text)),
  new Uint8Array([0, 255, 128]),
);

export const values = fc.uint8Array({ maxLength: 4, max: 3 });

const conditions = fc.oneof(fc.constant(null), fc.constant('absent' as const), values);

export const commands: fc.Arbitrary<Command> = fc.oneof(
  fc.record({ type: fc.constant('put' as const), key: keys, value: values, condition: conditions }),
  fc.record({ type: fc.constant('delete' as const), key: keys, condition: conditions }),
);
