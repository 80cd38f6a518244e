/** The reducer of each node gets the same command, or the command is refused. */
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { Subject } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { packEntries, unpackEntries } from '../../adapters/codec/entries.js';
import type { Codec } from '../../adapters/codec/values.js';
import { byteCodec, valueCodec } from '../../adapters/codec/values.js';
import { withGuardedBatches } from '../../adapters/state-machine/batches.js';
import { stateMachineSettings } from '../../adapters/state-machine/options.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { entriesOf, origin } from '../../lib/index.js';
import { plainValue } from '../codec/arbitraries.js';
import { changedByJson, json, keptByJson, refusedByDefault } from '../codec/commands.js';

const echo = { reducer: (state: null, result: unknown) => ({ state, result }), initialState: null };
const values = valueCodec<unknown>();
const ownPack = { pack: json.encode, unpack: json.decode };

/** Dispatches the commands in one turn. Returns the batches for the log, and the refusals. */
function propose(commands: readonly unknown[], options: object = {}) {
  const { adapter, requests } = stateMachine({ ...echo, ...options });
  const [batches, errors]: [unknown[], string[]] = [[], []];
  new Subject<never>()
    .pipe(adapter)
    .subscribe((input) => input.type === 'proposed' && batches.push(...input.commands));
  requests.hold();
  const reject = (error: unknown) => errors.push(String(error));
  for (const command of commands) requests.dispatch(command, { resolve: () => undefined, reject });
  requests.release();
  return { batches, errors };
}

function settingsOf(own: object = {}, commands?: Codec<unknown>) {
  const options = { ...echo, ...own };
  const settings = withGuardedBatches<null, unknown, unknown, unknown, null>(
    options,
    stateMachineSettings(options),
  );
  if (commands) settings.onStore?.({ commands, marks: undefined as never });
  return settings;
}

const entryOf = (command: unknown) => entriesOf(origin, [{ type: 'command', command }]);
const bare = (fields: object): object => Object.assign(Object.create(null) as object, fields);

describe.each([{}, { copyCommands: false }, { sizeOf: () => 1 }])('with %o', (options) => {
  it.each(refusedByDefault)('%s: the commands around it are logged', (text, command) => {
    const { batches, errors } = propose([[1], command, [2]], options);
    expect(batches).toEqual([[[1], [2]]]);
    expect(errors).toEqual([expect.stringContaining(`NotApplied: ${text}. `)]);
    expect(errors.join()).not.toContain('pack');
  });

  it.each<[string, unknown, unknown]>([
    ['0 for -0', { change: -0 }, { change: 0 }],
    ['0 for a command -0', -0, 0],
    ['a prototype', { query: bare({ a: 1 }) }, { query: { a: 1 } }],
    ['undefined for a hole', Object.assign([], { 1: 'b' }), [undefined, 'b']],
    ['an array without its named properties', /a/.exec('a'), ['a']],
    ['no symbol keys', { a: 1, [Symbol('mark')]: 2 }, { a: 1 }],
    ['a Date for a subclass without methods', new (class extends Date {})(5), new Date(5)],
    [
      'its own classes for those of another realm',
      runInNewContext('({ all: [new Date(5), Uint8Array.of(1)] })'),
      { all: [new Date(5), Uint8Array.of(1)] },
    ],
  ])('the leader gets %s', (_, command, expected) => {
    expect(propose([command], options)).toStrictEqual({ batches: [[expected]], errors: [] });
  });

  it('the leader gets two objects for one that occurs twice', () => {
    const address = { city: 'Oslo' };
    const [[[billing, shipping]]] = propose([[address, address]], options).batches as [[object[]]];
    expect([billing, shipping]).toEqual([address, address]);
    expect(new Set([address, billing, shipping]).size).toBe(3);
  });

  it('40 levels of shared arrays are too large', () => {
    const shared = Array.from({ length: 40 }).reduce((part) => [part, part], []);
    const { errors } = propose([shared], { ...options, limits: { maxCommandBytes: 10_000 } });
    expect(errors).toEqual([expect.stringMatching(/^CommandTooLarge/)]);
  });

  it('the log has what valueCodec decodes', async () => {
    await fc.assert(
      fc.property(plainValue, fc.boolean(), (value, isShared) => {
        const command = isShared ? [value, value] : [value];
        const decoded = values.decode(values.encode([command]));
        expect(propose([command], options).batches).toStrictEqual([decoded]);
      }),
    );
  });
});

it('an old entry is applied with its Buffer, its -0 and its shared object', () => {
  const part = {};
  const command = { body: Buffer.from('hi'), change: -0, twice: [part, part], map: new Map() };
  const [applied] = settingsOf().unpack([command]) as [typeof command];
  expect(applied).toStrictEqual(command);
  expect(applied.twice[0]).toBe(applied.twice[1]);
});

it.each([
  ['by default', {}],
  ['with copyCommands: false', { copyCommands: false }],
  ['with an unpack that returns its batch', { pack: Array.from, unpack: (all: unknown) => all }],
])('unpack gives new copies %s', (_, options) => {
  const batch = [{ lines: [1] }];
  const [first] = settingsOf(options).unpack(batch) as typeof batch;
  first?.lines.push(2);
  expect(batch).toEqual([{ lines: [1] }]);
});

describe('with an own pack', () => {
  it.each(changedByJson)('%s: the commands around it are logged', (text, command) => {
    const { batches, errors } = propose([1, command, 2], ownPack);
    expect(batches.map((batch) => json.decode(batch as Uint8Array))).toEqual([[1], [2]]);
    expect(errors).toEqual([expect.stringContaining(`NotApplied: ${text}. `)]);
  });

  it.each(keptByJson)('%s is logged', (_, command) => {
    expect(propose([command], ownPack)).toEqual({ batches: [json.encode([command])], errors: [] });
  });

  it('unpack may add defaults and a class', () => {
    class Order {
      count = 1;
    }
    const unpack = (all: object[]) => all.map((each) => Object.assign(new Order(), each));
    expect(propose([{ sku: 'tea' }], { pack: Array.from, unpack }).errors).toEqual([]);
  });

  it.each<[string, object]>([
    ['valueCodec', values],
    [
      'a wrapper',
      { encode: (all: unknown) => values.encode(all), decode: values.decode.bind(values) },
    ],
  ])('%s takes a Uint8Array, but no Buffer', (_, codec) => {
    const { encode: pack, decode: unpack } = codec as Record<string, unknown>;
    const { batches, errors } = propose([Uint8Array.of(1), Buffer.of(1)], { pack, unpack });
    expect(batches).toHaveLength(1);
    expect(errors.join()).toContain('command is a Buffer, but comes back as a Uint8Array');
  });

  it.each<[string, unknown, unknown]>([
    ['as the batch', Buffer.of(1), Uint8Array.of(1)],
    ['within the batch', { data: Buffer.of(1) }, { data: Uint8Array.of(1) }],
  ])('the leader unpacks no Buffer %s', (_, packed, logged) => {
    const { batches } = propose([1], { pack: () => packed, unpack: () => [1] });
    expect(batches).toStrictEqual([logged]);
  });

  it('an empty batch must come back empty', () => {
    const joining = {
      pack: (all: string[]) => all.join(),
      unpack: (all: string) => all.split(','),
    };
    expect(settingsOf(joining).pack(['a', 'b'])).toBe('a,b');
    expect(() => settingsOf(joining).pack([])).toThrow('length 0 comes back with length 1');
  });
});

const sorted = (record: object): object => Object.fromEntries(Object.entries(record).sort());
const reversed = (record: object): object => Object.fromEntries(Object.entries(record).reverse());
const ordering = (order: typeof sorted): Codec<unknown> => ({
  encode: json.encode,
  decode: (bytes) => (json.decode(bytes) as object[]).map(order),
});

describe('with an own codec of the store', () => {
  it.each([
    ['command.at is a Date, but comes back as a text', { at: new Date(0) }],
    ['command.note is undefined, and only one side has that field', { note: undefined }],
  ])('%s', (text, command) => {
    const { pack } = settingsOf({}, json);
    expect(pack([{ sku: 'tea' }])).toEqual([{ sku: 'tea' }]);
    expect(() => pack([command])).toThrow(
      expect.objectContaining({
        name: 'NotApplied',
        message: expect.stringMatching(`^${text}.*change the store's codec`) as unknown,
      }),
    );
  });

  it('the leader takes the order of its keys, if the next node gets that order too', () => {
    const batch = [{ b: 1, a: 2 }];
    expect(JSON.stringify(settingsOf({}, ordering(sorted)).pack(batch))).toBe('[{"a":2,"b":1}]');
    expect(() => settingsOf({}, ordering(reversed)).pack(batch)).toThrow('comes back reordered');
  });

  it('unpack gets a Buffer on each node if that codec restores it', () => {
    const buffers = {
      encode: (bytes: unknown) => bytes as Uint8Array,
      decode: (bytes: Uint8Array) => Buffer.from(bytes),
    };
    const texts = {
      pack: ([text]: string[]) => Buffer.from(text ?? ''),
      unpack: (bytes: Buffer) => [String(bytes)],
    };
    const batch = settingsOf(texts, buffers).pack(['hi']);
    expect(batch).toStrictEqual(Buffer.from('hi'));
    expect(() => packEntries(entryOf(batch), byteCodec as Codec<unknown>)).toThrow(
      'command is a text',
    );
  });
});

describe('a codec that the state machine does not know', () => {
  const latin1: Codec<unknown> = {
    encode: (text) => Buffer.from(text as string, 'latin1'),
    decode: (bytes) => Buffer.from(bytes).toString('latin1'),
  };
  const asText = { pack: JSON.stringify, unpack: JSON.parse };

  it.each<[string, unknown, Codec<unknown>, object]>([
    ['command.at is a Date, but comes back as a text', { at: new Date(0) }, json, {}],
    ['command is an object that comes back reordered', { b: 1, a: 2 }, ordering(sorted), {}],
    ['command.sign is a text that comes back changed', { sign: '€' }, latin1, asText],
  ])('throws at a new entry: %s', (text, command, codec, options) => {
    const encode = (each: unknown) => packEntries(entryOf(settingsOf(options).pack([each])), codec);
    expect(() => encode({ sku: 'tea' })).not.toThrow();
    expect(() => encode(command)).toThrow(new RegExp(`^commands: .*${text}.*pack and unpack`));
  });

  it('throws at a new entry that is frozen', () => {
    const batch = settingsOf().pack(Object.freeze([new Date(0)]));
    expect(() => packEntries(entryOf(batch), json)).toThrow('command is a Date');
  });

  it('decodes a new batch once, however often it encodes it', () => {
    const codec = { ...json, decode: vi.fn(json.decode) };
    const entries = entryOf(settingsOf().pack([1]));
    expect(packEntries(entries, codec)).toEqual(packEntries(entries, codec));
    expect(codec.decode).toHaveBeenCalledTimes(1);
  });

  it('encodes an entry from a peer as it is', () => {
    const entries = entryOf(settingsOf().pack([{ at: new Date(0) }]));
    const received = unpackEntries(packEntries(entries, values), values);
    expect(() => packEntries(received, json)).not.toThrow();
  });
});
