/** One pass copies a command. Its size and its verdict must be those of the separate passes. */
import * as fc from 'fast-check';
import { Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { sizeOfValue, validateValue } from '../../adapters/codec/values.js';
import { copyCommand, maxCommandDepth } from '../../adapters/state-machine/copy-command.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { plainValue } from '../codec/arbitraries.js';

const nested = (depth: number): unknown => (depth === 0 ? 1 : [nested(depth - 1)]);

const faults: [string, unknown][] = [
  ['a lone surrogate', { text: '\ud800' }],
  ['a lone surrogate in a long text', { text: '\ud800'.padEnd(100) }],
  ['a lone surrogate in a key', { '\udc00': 1 }],
  ['a key __proto__', JSON.parse('{"__proto__":1}')],
  ['a function', { run: () => 1 }],
  ['a symbol', [Symbol('s')]],
  ['an invalid date', { at: new Date(NaN) }],
  ['a huge bigint', [1n << 9000n]],
  ['a Map', { map: new Map() }],
  ['48 levels', nested(48)],
];

describe('copyCommand', () => {
  it('measures plain data as sizeOfValue does', async () => {
    await fc.assert(
      fc.property(fc.array(plainValue), (command) => {
        const { copy, bytes } = copyCommand(command);
        expect(copy).toStrictEqual(command);
        expect(bytes).toBe(sizeOfValue(command));
      }),
    );
  });

  it('calls a command plain only if it is valid', async () => {
    const part = fc.oneof(plainValue, fc.constantFrom(...faults.map(([, each]) => each)));
    await fc.assert(
      fc.property(fc.array(part, { maxLength: 3 }), (command) => {
        const isValid = validateValue(command, maxCommandDepth) === null;
        expect(!copyCommand(command).isPlain || isValid).toBe(true);
      }),
    );
    expect(copyCommand({ lines: [{ sku: 'té', at: new Date(0) }] }).isPlain).toBe(true);
  });

  it.each([0, 30, 31, 100])('keeps an object shared that follows %i others', (count) => {
    const part = { n: 1 };
    const command = [...Array.from({ length: count }, () => ({})), part, part];
    const { copy, bytes } = copyCommand(command);
    expect(copy.at(-1)).toBe(copy.at(-2));
    expect(copy.at(-1)).not.toBe(part);
    expect(bytes).toBeNull();
  });

  it('stops at the first text beyond the limit', () => {
    const command = Array.from({ length: 1000 }, () => 'é'.repeat(100));
    expect(copyCommand(command, 1000).copy).toBe(command);
    expect(copyCommand(command, 1 << 20).copy).not.toBe(command);
  });

  it('does not copy bytes beyond the limit', () => {
    const command = { bytes: new Uint8Array(1000) };
    expect(copyCommand(command, 100).copy).toBe(command);
    expect(copyCommand(command, 2000).copy.bytes).not.toBe(command.bytes);
  });
});

/** Dispatches the commands in one batch. */
function propose(commands: readonly unknown[], options: object = {}) {
  const reducer = (state: null, result: unknown) => ({ state, result });
  const { adapter, requests } = stateMachine({ reducer, initialState: null, ...options });
  const [proposed, errors]: [unknown[], unknown[]] = [[], []];
  new Subject<never>()
    .pipe(adapter)
    .subscribe((input) => input.type === 'proposed' && proposed.push(...input.commands.flat()));
  requests.hold();
  const receiver = { resolve: () => undefined, reject: (error: unknown) => errors.push(error) };
  for (const command of commands) requests.dispatch(command, receiver);
  requests.release();
  return { proposed, errors };
}

describe('dispatch', () => {
  it.each(faults)('refuses %s, and proposes the commands around it', (_, command) => {
    const { proposed, errors } = propose([{ n: 1 }, command, nested(47)]);
    expect(proposed).toEqual([{ n: 1 }, nested(47)]);
    expect(errors).toMatchObject([{ name: 'NotApplied' }]);
  });

  it('refuses a fault that begins a batch because the batch before is full', () => {
    const limits = { maxBatchCommands: 2 };
    const { proposed, errors } = propose([[1], [2], { text: '\ud800' }, [3]], { limits });
    expect(proposed).toEqual([[1], [2], [3]]);
    expect(errors).toHaveLength(1);
  });

  it('reads each field of a plain command once', () => {
    let reads = 0;
    const line = {
      get count() {
        return (reads += 1);
      },
    };
    expect(propose([{ lines: [line] }]).proposed).toEqual([{ lines: [{ count: 1 }] }]);
    expect(reads).toBe(1);
  });

  const part = { text: 'x'.repeat(40) };

  it.each([
    ['a tree', { text: 'é'.repeat(40) }],
    ['a shared object, each time that it occurs', [part, part]],
    ['bytes', new Uint8Array(90)],
  ])('takes %s at maxCommandBytes, and refuses it below', (_, command) => {
    const errorsAt = (maxCommandBytes: number) =>
      propose([command], { limits: { maxCommandBytes } }).errors;
    expect(errorsAt(sizeOfValue(command))).toEqual([]);
    expect(errorsAt(sizeOfValue(command) - 1)).toMatchObject([{ name: 'CommandTooLarge' }]);
  });

  it.each([90, 95, 96, 100])('copies %i bytes at a limit of 100', (length) => {
    const command = new Uint8Array(length).fill(1);
    const { proposed } = propose([command], { limits: { maxCommandBytes: 100 } });
    command.fill(9);
    expect(proposed).toEqual([new Uint8Array(length).fill(1)]);
  });

  it('copies each command that it accepts, at any limit', async () => {
    const command = fc.oneof(fc.uint8Array({ minLength: 1 }), fc.array(plainValue));
    await fc.assert(
      fc.property(command, fc.nat(6), (given, slack) => {
        const limits = { maxCommandBytes: sizeOfValue(given) + slack };
        const [copy] = propose([given], { limits }).proposed;
        expect(copy).toStrictEqual(given);
        expect(copy).not.toBe(given);
      }),
    );
  });

  it('copies what a sizeOf of the program notes on the command', () => {
    const sizeOf = (command: { size?: number }) => (command.size = 7);
    expect(propose([{}], { sizeOf }).proposed).toEqual([{ size: 7 }]);
  });
});
