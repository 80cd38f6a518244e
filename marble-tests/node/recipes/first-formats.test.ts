/** Data of the first release's recipes in a program with today's. */
import { firstValueFrom, of, Subject } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { byteCodec } from '../../../adapters/codec/values.js';
import {
  channelNetwork,
  subjectChannel,
} from '../../../adapters/network/channel/channel-network.js';
import type { AnySlice } from '../../../adapters/node/recipes/index.js';
import {
  fromFirstRecipes,
  jobs,
  locks,
  rateLease,
  rates,
  runOnce,
  settings,
  slice,
  slices,
  whileLocked,
  withEffects,
} from '../../../adapters/node/recipes/index.js';
import { codecsOf } from '../../../adapters/node/reducer/codecs.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { ReducerMachine } from '../../../adapters/node/reducer/machine.js';
import type { VersionedReducer } from '../../../adapters/node/reducer/state/versions.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';

const parts = { jobs, locks, rates, settings };
const { previous } = fromFirstRecipes(parts);
const today = slices(parts);
const at = { index: 1, term: 1, offset: 0 };
const advice = 'fromFirstRecipes';
const commands = {
  jobs: { job: 'j', firing: 7 },
  locks: { type: 'acquire', name: 'l', owner: 'ann', now: 1, forMs: 5 },
  rates: { key: 'r', window: 9, want: 2, limit: 3 },
};
const bytesOf = (command: unknown): Uint8Array => codecsOf().commands.encode(command);

describe.each([
  ['jobs', 0, { j: [0, 1, 2, 3, 4, 5, 6, 7] }],
  ['locks', 1, { l: { owner: 'ann', token: 4096, renewed: 4096, forMs: 10_000 } }],
  ['rates', 1, { r: { window: 9, ageMs: 0, leased: 2 } }],
] as const)('old %s', (name, warnings, converted) => {
  const bytes = bytesOf({ slice: name, command: commands[name] });
  const recipe: AnySlice = parts[name];

  it('are converted, alone and as a slice', () => {
    const alone = new ReducerMachine(fromFirstRecipes(recipe) as never, codecsOf());
    const all = new ReducerMachine(fromFirstRecipes(parts), codecsOf());
    alone.apply(bytesOf(commands[name]), at);
    all.apply(bytes, at);
    expect(alone.state).toEqual(converted);
    expect(all.state).toEqual({ ...today.initialState, [name]: converted });
  });

  it('are refused in a snapshot, and by a new version that does not convert them', async () => {
    const both = new ReducerMachine({ ...today, version: 2, previous }, codecsOf());
    both.apply(bytes, at);
    const restored = new ReducerMachine(today, codecsOf()).restore(both.snapshot(), 1);
    await expect(restored).rejects.toThrow(advice);
    expect(() => both.versions.switchTo(2)).toThrow(advice);
  });

  it('are refused within withEffects', () => {
    const old = fromFirstRecipes(recipe).previous;
    const { state } = old.reducer({} as never, commands[name] as never, at);
    const wrapped = withEffects(recipe as typeof jobs, () => false);
    const { versions } = new ReducerMachine(wrapped, codecsOf());
    expect(() => versions.requireReadable({ state, due: [] }, 1)).toThrow(advice);
  });

  it('cause one warning if their log entries mean something else today', async () => {
    const warn = vi.fn();
    const application = new ReducerMachine(today, codecsOf(), warn);
    await Promise.allSettled([bytes, bytes].map(async (each) => application.apply(each, at)));
    expect(warn.mock.calls).toEqual(Array(warnings).fill([expect.stringContaining(advice)]));
  });
});

it.each([
  ['locks', { type: 'acquire', name: 'l', owner: 'ann', forMs: 5 }],
  ['rates', { key: 'r', window: 0, ageMs: 0, want: 1, limit: 3, windowMs: 5 }],
])("the old %s refuse today's commands", (name, command) => {
  const machine = new ReducerMachine(fromFirstRecipes(parts), codecsOf());
  const bytes = bytesOf({ slice: name, command });
  expect(() => machine.apply(bytes, at)).toThrow('not active yet');
  machine.versions.switchTo(2);
  expect(machine.apply(bytes, at).isChanged).toBe(true);
});

it('a job remembers as many firings before its last one as a new job would', () => {
  const { j = [] } = fromFirstRecipes(jobs).migrate({ j: 30_000_000 } as never);
  expect([j.length, j[0], j.at(-1)]).toEqual([200, 29_999_801, 30_000_000]);
});

it.each([settings, { settings }, slices(parts)])('refuses what has no old format', (given) => {
  expect(() => fromFirstRecipes(given as AnySlice)).toThrow('give it locks, jobs or rates');
});

it("three nodes go on with today's operators", async () => {
  const disks = ['a', 'b', 'c'].map((id) => ({
    id,
    disk: new MemoryDisk<Uint8Array, Uint8Array>(),
  }));
  const start = <State, Command>(reducer: VersionedReducer<State, Command, unknown>) => {
    const channels = subjectChannel(new Subject());
    const codecs = { commands: byteCodec, snapshots: byteCodec };
    const nodes = disks.map(({ id, disk }) =>
      customReplica({
        ...reducer,
        id,
        initialVoters: ['a', 'b', 'c'],
        timeoutMs: 60_000,
        store: memoryStore(disk),
        network: channelNetwork({ ...codecs, cluster: 'test', id, channels }),
      }),
    );
    const stop = async (): Promise<void> => {
      await Promise.all(nodes.map((node) => node.stop()));
    };
    return { nodes, stop };
  };
  const old = start(previous as VersionedReducer<unknown, unknown, unknown>);
  const token = await old.nodes[0]?.dispatch({ slice: 'locks', command: commands.locks });
  await old.nodes[0]?.dispatch({ slice: 'jobs', command: commands.jobs });
  await old.nodes[0]?.dispatch({ slice: 'rates', command: commands.rates });
  await old.stop();

  const { nodes, stop } = start(fromFirstRecipes(parts));
  onTestFinished(stop);
  const [node] = nodes as [(typeof nodes)[number]];
  const lock$ = whileLocked(slice(node, parts, 'locks'), 'l', (lease) => of(lease.token), {
    owner: 'ann',
  });
  expect(await firstValueFrom(lock$)).toBe(token);
  const runs = nodes.map((each) =>
    runOnce(slice(each, parts, 'jobs'), 'j', of(5, 6, 7, 8), (n) => of(n)),
  );
  expect(await Promise.any(runs.map((run$) => firstValueFrom(run$)))).toBe(8);
  const isAllowed = rateLease(slice(node, parts, 'rates'), { key: 'r', limit: 3, windowMs: 1e9 });
  expect([await isAllowed(), await isAllowed()]).toEqual([true, false]);
});
