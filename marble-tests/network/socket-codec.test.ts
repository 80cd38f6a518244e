/** The codec of a WebSocket saves copies, and has the bytes of `messageCodec`. */
import { describe, expect, it, vi } from 'vitest';
import { messageCodec } from '../../adapters/codec/messages.js';
import type { Codec } from '../../adapters/codec/values.js';
import { byteCodec, valueCodec } from '../../adapters/codec/values.js';
import { socketCodec } from '../../adapters/network/websocket/socket-codec.js';
import { keepCommands } from '../../adapters/storage/disk/kept-commands.js';
import type { AppendEntriesCall, LogEntries } from '../../lib/index.js';
import { awkward } from '../codec/awkward.js';

function call<C>(...commands: (C | undefined)[]): AppendEntriesCall<C> {
  const prevPosition = { term: 1, index: 4 };
  const entries = { prevPosition, length: commands.length, terms: [], configs: [], commands };
  return { type: 'appendEntriesCall', from: 'a', term: 1, round: 1, commitIndex: 0, entries };
}

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

function expectSameBytes<C>(codec: Codec<C>, message: AppendEntriesCall<C>) {
  expect(hex(socketCodec(codec).encode(message))).toBe(hex(messageCodec(codec).encode(message)));
}

describe('has the bytes of messageCodec', () => {
  it.each([0, 1, 255, 256, 65_535, 65_536])('for a command of %i bytes', (length) => {
    expectSameBytes(byteCodec, call(new Uint8Array(length).fill(7)));
  });

  it.each([
    ['one batch', [[{ n: 1, text: 'é'.repeat(70_000) }]]],
    ['null', [null]],
    ['two entries', ['a', 'b']],
    ['an entry without a command', [undefined]],
  ])('for %s of valueCodec', (_, commands) => {
    expectSameBytes(valueCodec<unknown>(), call<unknown>(...commands));
  });

  it('for a codec that returns an ArrayBuffer', () => {
    const encode = (n: number) => Uint8Array.of(n).buffer as never;
    expectSameBytes({ encode, decode: () => 0 }, call(5));
  });

  it('for a valueCodec whose encode a program has replaced', () => {
    const codec = Object.assign(valueCodec<number>(), {
      encode: (n: number) => Uint8Array.of(n, n),
    });
    expectSameBytes(codec, call(5));
  });
});

it('throws what valueCodec throws for a fault or a size', () => {
  const frames = socketCodec(valueCodec<unknown>({ bytes: 10 }));
  expect(() => frames.encode(call(new Map()))).toThrow('it is not a plain object');
  expect(() => frames.encode(call('x'.repeat(20)))).toThrow('larger than 10 bytes');
});

describe('the disk store', () => {
  it.each(Object.entries(awkward))('gets the right bytes with a codec %s', (_, create) => {
    const [given, large] = [create(), 'x'.repeat(20_000)];
    const encode = vi.fn((value: unknown) => given.encode(value as never));
    const codec = { encode, decode: (bytes: Uint8Array) => given.decode(bytes) };
    const [kept, frames] = [keepCommands(codec), socketCodec(codec)];
    const commands = [{ large }, { n: 1 }, { large, n: 2 }];
    const calls = commands.map((command) => call<unknown>(command));
    const received = calls.map((each) => frames.encode(each)).map((each) => frames.decode(each));
    const stored = [...calls, ...received].map((each) => {
      const bytes = kept.take((each as { entries: LogEntries }).entries, 0) ?? [];
      return structuredClone(given.decode(new Uint8Array(bytes)));
    });
    expect(stored).toEqual([...commands, ...commands]);
    expect(encode).toHaveBeenCalledTimes(commands.length);
  });

  it.each([
    ['shares the frame of a large command', 100_000, true],
    ['has a copy of a small command, which would keep a whole buffer', 10, false],
  ])('%s', (_, length, isShared) => {
    const codec = valueCodec<string>();
    const [kept, frames] = [keepCommands(codec), socketCodec(codec)];
    const sent = call('x'.repeat(length));
    const frame = frames.encode(sent);
    expect(kept.take(sent.entries, 0)?.buffer === frame.buffer).toBe(isShared);
    const { entries } = frames.decode(frame) as AppendEntriesCall<string>;
    expect(kept.take(entries, 0)?.buffer === frame.buffer).toBe(isShared);
  });
});
