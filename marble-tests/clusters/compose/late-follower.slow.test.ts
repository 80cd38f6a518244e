/** A `customReplica` on `diskStore` keeps 256 KiB of its log in memory, and reads the rest. */
import { expect, it } from 'vitest';
import { composable } from './parts.js';
import { range, Trio } from './trio.js';

const { stores, networks } = await composable();

type Command = { readonly id: number; readonly text: string };
const program = () => ({
  initialState: {} as Record<number, number>,
  reducer: (lengths: Record<number, number>, { id, text }: Command) => ({
    state: { ...lengths, [id]: text.length },
    result: null,
  }),
  snapshotEvery: { entries: 1000 },
});

it.each([
  ['websocketNetwork', 150_000],
  ['broadcastChannel', 150_000],
  ['memoryNetwork', 150_000],
  ['websocketNetwork', 10],
] as const)('on %s, a late node gets commands of %i bytes from the log', async (network, bytes) => {
  const trio = new Trio(
    'customReplica',
    () => stores.diskStore(),
    await networks[network](),
    program,
  );
  await trio.found('c');
  await trio.dispatch(range(0, 4).map((id) => ({ id, text: '.'.repeat(bytes) })));
  await trio.start('c');
  const state = { 0: bytes, 1: bytes, 2: bytes, 3: bytes };
  await expect.poll(() => trio.states()).toEqual([state, state, state]);
  expect(trio.installed.size).toBe(0);
});
