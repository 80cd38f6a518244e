/** The converted entries and snapshots of release 0.1 have the effect that they had there. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DecodeError, pack } from '../../adapters/codec/message-pack.js';
import { convertBatch, convertSnapshot } from '../../adapters/tools/cli/migrate/formats.js';
import { keyValueMachine } from '../../adapters/data/key-value/machine.js';
import { Store } from '../../adapters/data/store/store.js';
import { unpackBatch } from '../../adapters/node/replica/requests/command-log.js';
import { ReplicatedState } from '../../adapters/node/replica/state/replicated-state.js';
import { first } from './versions.js';

interface OldState {
  readonly values: Map<string, Uint8Array>;
  readonly addresses: Map<string, string>;
}

const folder = join(first.folder, 'dist/adapters/key-value');
const old = {
  ...(await import(`${folder}/commands.js`)),
  ...(await import(`${folder}/reducer.js`)),
} as {
  emptyState(): OldState;
  reducer(state: OldState, command: object): unknown;
  save(state: OldState): Uint8Array;
  packBlock(commands: readonly object[]): Uint8Array;
};

const [a, b, empty] = [Uint8Array.of(0), Uint8Array.of(255), Uint8Array.of()];
const commands = [
  { type: 'address', id: 'ü', address: '127.0.0.1:1' },
  { type: 'address', id: 'gone', address: '127.0.0.1:2' },
  { type: 'address', id: 'gone', address: null },
  ...[a, b, empty].flatMap((key) => [
    { type: 'put', key, value: key, condition: null },
    { type: 'put', key, value: b, condition: 'absent' },
    { type: 'put', key, value: new Uint8Array(300_000), condition: a },
    { type: 'delete', key, condition: b },
  ]),
];

it.each([0, 2, 4, 9, 14])('a store with a snapshot after %i commands', async (count) => {
  const expected = old.emptyState();
  for (const command of commands.slice(0, count)) old.reducer(expected, command);
  const application = new Store();
  const state = new ReplicatedState(keyValueMachine(application));
  (await state.restore(convertSnapshot(old.save(expected))))();
  for (const command of commands.slice(count)) old.reducer(expected, command);
  const items = unpackBatch(convertBatch(old.packBlock(commands.slice(count))));
  items.forEach((item, offset) => state.apply(item, { term: 1, index: 1, offset }));

  expect(state.addresses).toEqual(expected.addresses);
  expect(application.size).toBe(expected.values.size);
  for (const [key, value] of expected.values) {
    expect(Buffer.compare(application.get(Buffer.from(key, 'latin1')) ?? b, value)).toBe(0);
  }
});

it.each([{ add: 1 }, [1], [2], 1, 'text', [1, 2, 3]].map((value) => [value]))(
  'refuses %j',
  (value) => {
    expect(() => convertBatch(pack(value))).toThrow(DecodeError);
    expect(() => [...convertSnapshot(pack(value))]).toThrow(DecodeError);
  },
);
