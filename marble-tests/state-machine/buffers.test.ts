/** A Buffer in a command is a Buffer on the leader, and with most codecs a Uint8Array elsewhere. */
import { of, Subject } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { valueCodec } from '../../adapters/codec/values.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { clusterOf, entriesOf, origin } from '../../lib/index.js';

afterEach(() => vi.restoreAllMocks());

function dispatchTwice(command: unknown, options: object) {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  const reducer = (state: null, result: unknown) => ({ state, result });
  const machine = stateMachine({ reducer, initialState: null, ...options });
  const batches: unknown[] = [];
  new Subject<never>()
    .pipe(machine.adapter)
    .subscribe((input) => input.type === 'proposed' && batches.push(...input.commands));
  for (const each of [command, command]) void machine.dispatch(each);
  return { batches, warnings: warn.mock.calls.flat() };
}

const body = Buffer.from('hi');
const values = valueCodec<unknown>();
const packing = (pack: (commands: unknown[]) => unknown) => ({ pack, unpack: () => [] });
const circular = { list: [] as unknown[] };
circular.list.push(circular, circular);
const shared = Array.from({ length: 50 }).reduce((part) => [part, part], []);

it.each<[string, unknown, object]>([
  ['as the command', body, {}],
  ['deep in the command', { files: [{ body }] }, {}],
  ['with copyCommands: false', { body }, { copyCommands: false }],
  ['in a batch that pack only wraps', { body }, packing((commands) => ({ commands }))],
  [
    'that unpack may make of a Uint8Array',
    { body: new Uint8Array(body) },
    packing((all) => Buffer.from(values.encode(all))),
  ],
])('a Buffer %s gets one warning with the remedy', (_, command, options) => {
  const { batches, warnings } = dispatchTwice(command, options);
  expect(batches).toHaveLength(2);
  expect(warnings).toEqual([expect.stringContaining('new Uint8Array(buffer)')]);
});

it('the Buffer is not converted', () => {
  expect(dispatchTwice({ body }, {}).batches[0]).toStrictEqual([{ body }]);
});

it.each<[string, unknown, object]>([
  ['a Uint8Array', { body: new Uint8Array(body) }, {}],
  ['a Buffer that pack encodes for all nodes', { body }, packing((all) => values.encode(all))],
  ['a command whose parts are shared', shared, { ...packing((all) => all), sizeOf: () => 1 }],
  ['a text that pack puts into a Buffer', 'hi', packing((all) => Buffer.from(all.join()))],
  ['a circular command', circular, { ...packing((all) => all), sizeOf: () => 1 }],
])('%s gets no warning', (_, command, options) => {
  const { batches, warnings } = dispatchTwice(command, options);
  expect([batches.length, warnings]).toEqual([2, []]);
});

describe.each<[string, (bytes: Uint8Array) => string, number]>([
  ['toString warns once', (bytes) => bytes.toString(), 1],
  ['Buffer.from is quiet', (bytes) => Buffer.from(bytes).toString(), 0],
])('for a Buffer that comes back as a Uint8Array, %s', (_, read, count) => {
  const hi = new Uint8Array(body);
  const entries = entriesOf(origin, [{ type: 'command', command: hi }]);
  const snapshot = { position: { term: 1, index: 1 }, config: clusterOf(['a']), data: hi };

  it.each(['decode', 'unpack', 'load'] as const)('in %s', async (name) => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    // The warning comes once in a process.
    vi.resetModules();
    const machines = await import('../../adapters/state-machine/state-machine.js');
    const { packEntries, unpackEntries } = await import('../../adapters/codec/entries.js');
    const codec = { encode: (text: unknown) => Buffer.from(String(text)), decode: read };
    const run = () => {
      if (name === 'decode') return unpackEntries(packEntries<unknown>(entries, codec), codec);
      const { adapter } = machines.stateMachine({
        reducer: (state: string, text: string) => ({ state: state + text, result: null }),
        initialState: '',
        pack: (all): Uint8Array => codec.encode(all),
        unpack: (bytes) => [read(bytes)],
        save: (state): Uint8Array => codec.encode(state),
        load: read,
      });
      return of(
        name === 'load'
          ? { type: 'restore' as const, snapshot }
          : { type: 'apply' as const, entries },
      )
        .pipe(adapter)
        .subscribe();
    };
    run();
    run();
    const warning: unknown = expect.stringContaining('Buffer.from(bytes).toString()');
    expect(warn.mock.calls.flat()).toEqual(Array.from({ length: count }, () => warning));
  });
});
