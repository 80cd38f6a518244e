import { deserialize, serialize } from 'node:v8';
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { messageCodec } from '../../../adapters/codec/messages.js';
import { recentBytes } from '../../../adapters/codec/recent-bytes.js';
import type { Codec } from '../../../adapters/codec/values.js';
import { byteCodec, valueCodec } from '../../../adapters/codec/values.js';
import { keepCommands } from '../../../adapters/storage/disk/kept-commands.js';
import type { LogEntries, Message } from '../../../lib/index.js';

const values = valueCodec<unknown>();

/** The commands follow this index. */
function range(index: number, commands: readonly unknown[], term = 1): LogEntries {
  const prevPosition = { term, index };
  return { prevPosition, length: commands.length, terms: [], configs: [], commands };
}

function call(entries: LogEntries): Message {
  return { type: 'appendEntriesCall', from: 'a', term: 9, round: 1, commitIndex: 0, entries };
}

/** The network and the store of a node. `store` returns the values that a restart would read. */
function node(given: Codec<unknown> = values) {
  const encode = vi.fn((value: unknown) => given.encode(value));
  const codec = { encode, decode: (bytes: Uint8Array) => given.decode(bytes) };
  const recent = keepCommands(codec);
  const messages = messageCodec(codec);
  const send = (entries: LogEntries) => messages.encode(call(entries));
  const receive = (frame: Uint8Array) => {
    const message = messages.decode(frame);
    return (message.type === 'appendEntriesCall' && message.entries.commands) || [];
  };
  const store = (entries: LogEntries) =>
    entries.commands?.map((_, at) => {
      const bytes = recent.take(entries, at);
      return bytes && given.decode(bytes.slice());
    });
  return { encode, send, receive, store };
}

describe('a store does not encode', () => {
  it.each([
    ['objects', [{ n: 1 }, { n: 2 }]],
    ['equal texts', ['x', 'x']],
    ['values that are falsy', [0, '', null, false, NaN]],
  ])('%s that the network has sent or received', (_, commands) => {
    const [leader, follower] = [node(), node()];
    const received = follower.receive(leader.send(range(4, commands)));
    expect(leader.store(range(4, commands))).toEqual(commands);
    expect(follower.store(range(4, received))).toEqual(commands);
    expect(leader.encode).toHaveBeenCalledTimes(commands.length);
    expect(follower.encode).not.toHaveBeenCalled();
  });

  it('the entries of two messages in one write', () => {
    const [leader, follower] = [node(), node()];
    const frames = [range(4, [[1], undefined]), range(6, [[3]])].map(leader.send);
    const received = frames.flatMap(follower.receive);
    expect(follower.store(range(4, received))).toEqual([[1], undefined, [3]]);
    expect(follower.encode).not.toHaveBeenCalled();
  });

  it('the objects of several nodes that share a codec', () => {
    const all = node();
    const proposed = [{ n: 1 }];
    const frame = all.send(range(4, proposed));
    const logs = [proposed, all.receive(frame), all.receive(frame)];
    for (const log of logs) expect(all.store(range(4, log))).toEqual([{ n: 1 }]);
    expect(all.encode).toHaveBeenCalledTimes(1);
  });
});

describe('a store gets the right bytes', () => {
  it.each([
    ['another index', 5, 1],
    ['another term', 4, 2],
    ['the same position of another group', 4, 1],
  ])('of an object that was changed, and proposed again at %s', (_, index, term) => {
    const { send, store } = node();
    const command = { attempt: 1 };
    send(range(4, [command]));
    command.attempt = 2;
    expect(store(range(index, [command], term))).toEqual([{ attempt: 2 }]);
  });

  const newCommand = () => ({ n: 1, list: [{ at: new Date(1) }], bytes: Uint8Array.of(1) });
  type Command = ReturnType<typeof newCommand>;

  it.each<[string, number, (command: Command) => unknown]>([
    ['nothing', 0, () => undefined],
    ['a field', 1, (command) => (command.n = 2)],
    ['its fields, by adding one', 1, (command) => Object.assign(command, { more: 1 })],
    ['its fields, by deleting one', 1, (command) => Reflect.deleteProperty(command, 'n')],
    ['its fields, by deleting the last', 1, (command) => Reflect.deleteProperty(command, 'bytes')],
    ['a list', 1, (command) => command.list.pop()],
    ['a date within a list', 1, (command) => command.list[0]?.at.setTime(2)],
    ['bytes', 1, (command) => command.bytes.fill(2)],
  ])('if an operator changes %s of a command: it encodes %i times', (_, calls, change) => {
    const [leader, follower] = [node(), node()];
    const proposed = [newCommand()];
    const received = follower.receive(leader.send(range(4, proposed))) as Command[];
    leader.encode.mockClear();
    [...proposed, ...received].forEach(change);
    expect(leader.store(range(4, proposed))).toEqual(proposed);
    expect(follower.store(range(4, received))).toEqual(proposed);
    expect(leader.encode).toHaveBeenCalledTimes(calls);
    expect(follower.encode).toHaveBeenCalledTimes(calls);
  });

  it.each<[string, object[], object[]]>([
    ['moves an item to the next list', [[1, 2], [3]], [[1], [2, 3]]],
    ['moves a field to the next object', [{ a: 1, b: 2 }, {}], [{ a: 1 }, { b: 2 }]],
    ['renames a field', [{ a: 1 }], [{ b: 1 }]],
  ])('if an operator %s', (_, command, changed) => {
    const { send, store } = node();
    send(range(4, [command]));
    command.forEach((part, at) => {
      if (Array.isArray(part)) part.length = 0;
      for (const key of Object.keys(part)) Reflect.deleteProperty(part, key);
      Object.assign(part, changed[at]);
    });
    expect(store(range(4, [command]))).toEqual([changed]);
  });

  it('of a command with a Map, whose changes it would not see', () => {
    const { send, store } = node({ encode: serialize, decode: deserialize });
    const command = { map: new Map([['n', 1]]) };
    send(range(4, [command]));
    command.map.set('n', 2);
    expect(store(range(4, [command]))).toEqual([{ map: new Map([['n', 2]]) }]);
  });

  it('of a circular command', () => {
    const { send, store } = node({ encode: serialize, decode: deserialize });
    const command: unknown[] = [];
    command.push(command, command);
    send(range(4, [command]));
    expect(store(range(4, [command]))).toEqual([command]);
  });

  it('if another group has sent another text at the same position', () => {
    const { send, store } = node();
    send(range(4, ['of one group']));
    expect(store(range(4, ['of the other']))).toEqual(['of the other']);
  });

  it('if the codec encodes into the same buffer each time', () => {
    const buffer = new Uint8Array(1);
    const { send, store } = node({ encode: (n) => buffer.fill(n as number), decode: ([n]) => n });
    send(range(4, [1]));
    send(range(5, [2]));
    expect(store(range(4, [1, 2]))).toEqual([1, 2]);
  });

  it('if the codec decodes in place', () => {
    const flip = (bytes: Uint8Array) => (bytes.forEach((byte, at) => (bytes[at] = ~byte)), bytes);
    const flipping: Codec<unknown> = {
      encode: (value) => flip(values.encode(value)),
      decode: (bytes) => values.decode(flip(bytes)),
    };
    const { receive, store } = node(flipping);
    expect(store(range(4, receive(node(flipping).send(range(4, ['x'])))))).toEqual(['x']);
  });

  it('if the network reads the next frame into the same buffer', () => {
    const { receive, store } = node();
    const frame = node().send(range(4, ['x']));
    const received = receive(frame);
    frame.fill(0);
    expect(store(range(4, received))).toEqual(['x']);
  });

  it('in any order of messages and writes', async () => {
    const command = fc.constantFrom<unknown>('x', 'y', 0, undefined, { n: 1 }, { n: 2 });
    const step = fc.record({
      kind: fc.constantFrom('send', 'receive', 'store'),
      index: fc.integer({ min: 1, max: 4 }),
      term: fc.integer({ min: 1, max: 2 }),
      commands: fc.array(command, { minLength: 1, maxLength: 3 }),
    });
    const property = fc.property(fc.array(step, { size: 'medium' }), (steps) => {
      const { send, receive, store } = node();
      for (const { kind, index, term, commands } of steps) {
        const entries = range(index, commands, term);
        if (kind === 'send') send(entries);
        else if (kind === 'receive') receive(node().send(entries));
        else expect(store(entries)).toEqual(commands);
      }
    });
    await fc.assert(property);
  });
});

describe('the bytes that no store takes', () => {
  const megabyte = () => [new Uint8Array(1 << 20)];

  it.each([
    [4, 0],
    [5, 1],
  ])('are limited: after %i messages of 1 MiB, the first is encoded %i times', (count, calls) => {
    const { encode, send, store } = node();
    const ranges = Array.from({ length: count }, (_, at) => range(at + 1, megabyte()));
    ranges.forEach(send);
    encode.mockClear();
    store(ranges[0] as LogEntries);
    expect(encode).toHaveBeenCalledTimes(calls);
  });

  it('do not include those that it has taken', () => {
    const { encode, send, store } = node();
    send(range(1, ['waiting']));
    for (let index = 2; index < 10; index += 1) {
      const entries = range(index, megabyte());
      send(entries);
      store(entries);
    }
    store(range(1, ['waiting']));
    expect(encode).toHaveBeenCalledTimes(9);
  });

  it('are not kept for a codec without a store, or for byteCodec', () => {
    keepCommands(byteCodec);
    expect(recentBytes.get(byteCodec)).toBeUndefined();
    expect(recentBytes.get(valueCodec())).toBeUndefined();
  });
});
