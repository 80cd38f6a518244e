/** `maxStateBytes` limits the state of one replica. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { StateLimit } from '../../../adapters/node/reducer/memory/state-limit.js';
import { StateSize } from '../../../adapters/state-machine/memory/state-size.js';
import type { Replica } from '../../../adapters/node/reducer/replica.js';
import { replica, StateFull } from '../../../adapters/node/reducer/replica.js';
import { freeAddresses } from '../../free-addresses.js';

type List = Replica<unknown[], unknown, null>;

const text = 'x'.repeat(10_000);
/** Measuring this many texts takes several slices. */
const many = 500_000;
const patiently = { timeout: 20_000 };

let folder: string;
const running: List[] = [];

/** Null empties the list, and a number adds that many texts. */
function reducer(list: unknown[], command: unknown): { state: unknown[]; result: null } {
  const added =
    typeof command === 'number'
      ? Array<unknown>(command).fill(command === many ? 'x' : text)
      : [command];
  return { state: command === null ? [] : [...list, ...added], result: null };
}

async function start(maxStateBytes: number, id = 'a'): Promise<List> {
  const [address = ''] = await freeAddresses(1);
  const node = replica({
    id,
    nodes: { [id]: address },
    folder: join(folder, id),
    timeoutMs: 20_000,
    reducer,
    initialState: [],
    maxStateBytes,
    shrinksState: (command) => command === null,
  });
  running.push(node);
  return node;
}

const untilFull = (node: List): Promise<void> =>
  vi.waitFor(() => expect(node.dispatch(0)).rejects.toThrow(StateFull), patiently);

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'max-state-'));
});
afterEach(async () => {
  await Promise.all(running.splice(0).map((node) => node.stop()));
  await rm(folder, { recursive: true });
});

it.each([0, -1, NaN])('refuses a limit of %d', async (limit) => {
  await expect(start(limit)).rejects.toThrow(/maxStateBytes.*give a number above 0/);
});

it.each([
  ['texts', text],
  ['bytes', new Uint8Array(10_000)],
])('a burst of %s ends at the limit, until the state shrinks', async (_, value) => {
  const node = await start(95_000);
  await Promise.allSettled(Array.from({ length: 40 }, () => node.dispatch(value)));
  expect(node.state).toHaveLength(10);
  await expect(node.dispatch(value)).rejects.toThrow(/95000 bytes.*a higher maxStateBytes$/);
  await node.dispatch(null);
  await vi.waitFor(() => node.dispatch(value), patiently);
});

it('counts what the reducer creates, but not the state of another replica', async () => {
  const [a, b] = [await start(95_000), await start(95_000, 'b')];
  await a.dispatch(20);
  await untilFull(a);
  await expect(b.dispatch(text)).resolves.toBeNull();
});

it('opens a state above the limit', async () => {
  const before = await start(Infinity);
  await before.dispatch(20);
  await before.stop();
  const node = await start(1000);
  expect(await node.read((list) => list.length)).toBe(20);
  await untilFull(node);
});

it('does not raise the limit of the process', async () => {
  const state = Array<string>(4000).fill(text);
  const tracked = { versions: { state }, warn: vi.fn() };
  const shared = new StateSize(100e6, () => ({ heap: 50e6, young: 0, buffers: 0 }));
  shared.track(tracked);
  const limit = new StateLimit(shared, 1e9, () => tracked.versions.state);
  const expected = { maxBytes: 30e6, setting: '--max-old-space-size' };
  await expect.poll(() => limit.budget(), patiently).toMatchObject(expected);
  await expect.poll(() => limit.mayBeFull(0), patiently).toBe(true);
});

it('takes the first command after a large state has shrunk', async () => {
  const node = await start(95_000);
  await node.dispatch(many);
  await untilFull(node);
  await node.dispatch(null);
  await expect(node.dispatch(text)).resolves.toBeNull();
});

it('refuses the first command after a restart with a large state', async () => {
  const before = await start(Infinity);
  await before.dispatch(many);
  await before.stop();
  await expect((await start(95_000)).dispatch(text)).rejects.toThrow(StateFull);
});
