/** A Buffer in a command is a Buffer on the leader, and with most codecs a Uint8Array elsewhere. */
import { Subject } from 'rxjs';
import { afterEach, expect, it, vi } from 'vitest';
import { valueCodec } from '../../adapters/codec/values.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';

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

it.each<[string, unknown, object]>([
  ['as the command', body, {}],
  ['deep in the command', { files: [{ body }] }, {}],
  ['with copyCommands: false', { body }, { copyCommands: false }],
  ['in a batch that pack only wraps', { body }, packing((commands) => ({ commands }))],
  ['in a batch that is a Buffer', { body }, packing((all) => Buffer.from(values.encode(all)))],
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
  ['a circular command', circular, { ...packing((all) => all), sizeOf: () => 1 }],
])('%s gets no warning', (_, command, options) => {
  const { batches, warnings } = dispatchTwice(command, options);
  expect([batches.length, warnings]).toEqual([2, []]);
});
