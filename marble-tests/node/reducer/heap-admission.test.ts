/** The leader refuses commands that would not fit into the heap. */
import { expect, it, vi } from 'vitest';
import { textCodec, valueCodec } from '../../../adapters/codec/values.js';
import { codecsOf } from '../../../adapters/node/reducer/codecs.js';
import { heapLimit } from '../../../adapters/state-machine/memory/heap-admission.js';
import { ReducerMachine } from '../../../adapters/node/reducer/machine.js';
import { admissionError } from '../replica/admission-error.js';

/** `textCodec` has no estimate, so its commands count by their length. */
function start({ isFull = false, mayBeFull = false, commands = textCodec } = {}) {
  const reducer = (state: string) => ({ state, result: null });
  const warn = vi.fn();
  const shrinksState = (command: string): boolean => {
    if (command === 'bad') throw new Error('no such command');
    return command === 'delete';
  };
  const heap = {
    onCommand: vi.fn(),
    budget: () => ({
      bytes: isFull ? 11e6 : 0,
      maxBytes: 10e6,
      setting: '--max-old-space-size' as const,
    }),
    mayBeFull: () => mayBeFull,
    pendingLimitBytes: 8e6,
    maxCommandBytes: 5e6,
  };
  const limit = heapLimit({ heap, shrinksState });
  const codecs = codecsOf<string, null>({ commands });
  const application = new ReducerMachine({ reducer, initialState: '' }, codecs, warn, limit);
  return {
    application,
    heap,
    warn,
    errorOf: (bytes: Uint8Array) => admissionError(application, bytes),
  };
}

it('a full heap refuses a command unless shrinksState returns true', () => {
  const commands = valueCodec<string>();
  const { errorOf, warn } = start({ isFull: true, commands });
  expect(errorOf(commands.encode('delete'))).toBeNull();
  expect(errorOf(commands.encode('add'))).toContain(
    'StateFull: the state is full: its limit is 10 MB',
  );
  expect(errorOf(commands.encode('bad'))).toContain('StateFull');
  expect(warn.mock.calls).toEqual([['shrinksState threw: no such command']]);
  // `apply` refuses what can't be decoded, on every node alike.
  expect(errorOf(Uint8Array.of(0xc1, 0xff))).toBeNull();
});

it('refuses a short command that needs too much heap, without decoding it', () => {
  const commands = { ...valueCodec<string>(), decode: vi.fn<() => string>() };
  const { application, errorOf } = start({ isFull: true, commands });
  const command = valueCodec().encode(Array(1000).fill({ 1000: 0 }));
  const text = 'the decoded command may need 13 MB of heap, and the limit is 5 MB';
  expect(application.validate(command)).toContain(text);
  expect(errorOf(command)).toContain(`CommandTooLarge: ${text}`);
  expect(commands.decode).not.toHaveBeenCalled();
});

it('counts only applied commands towards the size of the state', () => {
  const { application, heap } = start();
  for (const bytes of [5e6, 100]) {
    application.admit(new Uint8Array(bytes), { resolve: vi.fn(), reject: vi.fn() })?.resolve(null);
  }
  application.apply(textCodec.encode('applied'), { index: 1, term: 1, offset: 0 });
  expect(heap.onCommand.mock.calls).toEqual([['applied']]);
});

it('a state that may be full accepts only commands that shrink it, until it is measured', () => {
  const { errorOf } = start({ mayBeFull: true });
  expect(errorOf(textCodec.encode('add'))).toContain('Overloaded');
  expect(errorOf(textCodec.encode('delete'))).toBeNull();
});

it('a command that fits only into an emptier heap is valid, and can be tried again', () => {
  const { application, errorOf } = start();
  expect(application.validate(new Uint8Array(5e6))).toBeNull();
  expect(errorOf(new Uint8Array(5e6))).toContain('Overloaded');
});

it('large pending commands leave room for small ones', () => {
  const { errorOf } = start();
  expect(errorOf(new Uint8Array(4e6))).toBeNull();
  expect(errorOf(new Uint8Array(4e6))).toContain('Overloaded');
  expect(errorOf(new Uint8Array(2e6))).toBeNull();
});

it.each(['resolve', 'reject'] as const)('%s frees the room of a pending command', (outcome) => {
  const { application, errorOf } = start();
  const receiver = { resolve: vi.fn(), reject: vi.fn() };
  application.admit(new Uint8Array(4e6), receiver)?.[outcome]('outcome');
  expect(receiver[outcome].mock.calls).toEqual([['outcome']]);
  expect(errorOf(new Uint8Array(4e6))).toBeNull();
});
