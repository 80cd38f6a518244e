/** Recover and restore keep the state, also when they are killed. */
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { byteCodec } from '../../../adapters/codec/values.js';
import { ReducerVersionError, ReplayDiffers } from '../../../adapters/errors.js';
import {
  jobs,
  locks,
  rates,
  settings,
  slice,
  slices,
  withEffects,
} from '../../../adapters/node/recipes/index.js';
import { codecsOf } from '../../../adapters/node/reducer/codecs.js';
import { ReducerMachine } from '../../../adapters/node/reducer/machine.js';
import { ReplicatedState } from '../../../adapters/node/replica/state/replicated-state.js';
import { askNode } from '../../../adapters/node/server/ask-node.js';
import { receiveBackup, withBackup } from '../../../adapters/node/server/backup.js';
import {
  clearInterrupted,
  withStoppedNode,
  writeNewCluster,
} from '../../../adapters/node/server/new-cluster.js';
import { completeRecovery, planRecovery } from '../../../adapters/node/server/recovery.js';
import { replica } from '../../../adapters/node/reducer/replica.js';
import { diskStore, ownerOf, StoreError } from '../../../adapters/storage/disk/disk-store.js';
import { freeAddresses } from '../../free-addresses.js';

const sum = {
  initialState: 0,
  reducer: (state: number, by: number) => ({ state: state + by, result: null }),
};
const parts = { jobs, locks, rates, settings, mails: withEffects(sum, () => true) };
const program = slices(parts);
const base = mkdtempSync(join(tmpdir(), 'recovery-'));
const backup = join(base, 'backup');
let address: string;
let before: typeof program.initialState;
let folders = 0;

const newFolder = (): string => join(base, `${(folders += 1)}`);
const start = (folder: string, cluster: string) =>
  replica({ id: 'a', nodes: { a: address }, folder, cluster, timeoutMs: 20_000, ...program });
const application = (edit: object = {}) => new ReducerMachine({ ...program, ...edit }, codecsOf());
const complete = (folder: string, edit?: object): Promise<void> =>
  completeRecovery({ folder, cluster: 'new', id: 'a' }, application(edit));
const restore = (folder: string): Promise<void> =>
  withBackup(backup, ({ head: source, pieces }) =>
    writeNewCluster({ folder, cluster: 'new', id: 'a', pieces, source }),
  );

function copyOf(folder: string): string {
  const copy = newFolder();
  cpSync(folder, copy, { recursive: true, filter: (path) => !/^(lock|old)-/.test(basename(path)) });
  return copy;
}

async function planned(): Promise<string> {
  const folder = copyOf(join(base, 'lost'));
  await planRecovery(folder, { cluster: 'new' });
  return folder;
}

/** The folders that a kill before each step would leave. */
async function killed(folder: string, run: (folder: string) => Promise<void>): Promise<string[]> {
  const copies: string[] = [];
  const spies = (['rename', 'rm'] as const).map((name) => {
    const change = files[name];
    return vi.spyOn(files, name).mockImplementation((...values: unknown[]) => {
      if (existsSync(folder)) copies.push(copyOf(folder));
      return Reflect.apply(change, files, values) as Promise<void>;
    });
  });
  syncBuiltinESMExports();
  await run(folder).finally(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  });
  expect(copies.length).toBeGreaterThan(3);
  return copies;
}

function savedState(folder: string): Promise<unknown> {
  return withStoppedNode(folder, async ({ state: { pieces } }) => {
    const loaded = application();
    (await new ReplicatedState(loaded).restore(pieces))();
    return loaded.state;
  });
}

async function useRecipes(node: ReturnType<typeof start>, name: string): Promise<void> {
  const [lock, mails] = [slice(node, parts, 'locks'), slice(node, parts, 'mails')];
  const [token] = await Promise.all([
    lock.dispatch({ type: 'acquire', name: 'released', owner: name, forMs: 1000 }),
    lock.dispatch({ type: 'acquire', name, owner: name, forMs: 1000 }),
    ...[1, 2].map((command) => mails.dispatch({ type: 'do', command })),
    slice(node, parts, 'jobs').dispatch({ job: name, firing: 7 }),
    slice(node, parts, 'settings').dispatch({ name, value: 1, version: 0 }),
    slice(node, parts, 'rates').dispatch({
      key: name,
      window: 0,
      ageMs: 0,
      want: 2,
      limit: 5,
      windowMs: 9,
    }),
  ]);
  await lock.dispatch({ type: 'release', name: 'released', token: token ?? 0 });
  await expect(lock.dispatch({ type: 'acquire', name, owner: name, forMs: -1 })).rejects.toThrow(
    'lease',
  );
  for (const { at } of node.state.mails.due.slice(-1)) await mails.dispatch({ type: 'done', at });
}

beforeAll(async () => {
  [address = ''] = await freeAddresses(1);
  const node = start(join(base, 'lost'), 'old');
  await useRecipes(node, 'snapshot');
  await askNode(address, { type: 'snapshot' }, 20_000);
  await useRecipes(node, 'log');
  await receiveBackup(address, backup, 20_000);
  before = node.state;
  await node.stop();
});
afterAll(() => rmSync(base, { recursive: true, force: true }));

it.each(['recover', 'restore'])(
  '%s keeps the state of all recipes, and raises tokens',
  async (how) => {
    const folder = how === 'recover' ? await planned() : newFolder();
    if (how === 'restore') await restore(folder);
    const node = start(folder, 'new');
    expect(await node.read((state) => state)).toEqual(before);
    await useRecipes(node, 'later');
    const { locks: held, mails } = node.state;
    await node.stop();
    expect(held['later']?.token).toBeGreaterThan(before.locks['log']?.token ?? Infinity);
    expect(mails.due.at(-1)?.at.index).toBeGreaterThan(
      before.mails.due.at(-1)?.at.index ?? Infinity,
    );
  },
);

it('the next start completes a killed recovery, without the marks of the old store', async () => {
  const folder = await planned();
  writeFileSync(join(folder, 'lost-0-0'), '');
  for (const each of await killed(folder, complete)) {
    await complete(each);
    expect(await savedState(each)).toEqual(before);
    expect(readdirSync(each).filter((name) => !/^(log|snapshot)-/.test(name))).toEqual([
      'acknowledged',
    ]);
  }
});

it('a killed restore is complete, or no node opens it and it can be repeated', async () => {
  for (const folder of await killed(newFolder(), restore)) {
    if ((await ownerOf(folder)) === null) {
      const opened = diskStore({ folder, cluster: 'new', node: 'a', commands: byteCodec });
      await expect(opened).rejects.toThrow(StoreError);
      expect(await clearInterrupted(folder)).toEqual([]);
      await restore(folder);
    }
    expect(await savedState(folder)).toEqual(before);
  }
});

it.each([
  ['lacks the version', { version: 2 }, ReducerVersionError],
  ['has an edited reducer', { reducer: (state: unknown) => ({ state, result: 0 }) }, ReplayDiffers],
])('a program that %s leaves the recovery to the right one', async (_, edit, error) => {
  const folder = await planned();
  await expect(complete(folder, edit)).rejects.toThrow(error);
  await complete(folder);
  expect(await savedState(folder)).toEqual(before);
});

it('a recovered folder refuses the old name, and a damaged plan', async () => {
  const folder = await planned();
  await expect(start(folder, 'old').read(() => 0)).rejects.toThrow('use the cluster name "new"');
  writeFileSync(join(folder, 'recovery'), '{');
  await expect(complete(folder)).rejects.toThrow('run rxraft recover again');
});

it('a node joins a cluster that is restored in 2060, with a term beyond its first limit', async () => {
  const folder = newFolder();
  await withBackup(backup, ({ head, pieces }) => {
    const source = { ...head, time: '2060-01-01T00:00:00Z' };
    return writeNewCluster({ folder, cluster: 'new', id: 'a', pieces, source });
  });
  const node = start(folder, 'new');
  await node.read(() => 0);
  const [b = ''] = await freeAddresses(1);
  const other = replica({
    id: 'b',
    nodes: { a: address, b },
    folder: newFolder(),
    cluster: 'new',
    initialVoters: [],
    ...program,
  });
  const added = await askNode(address, { type: 'add', id: 'b', address: b }, 30_000);
  const state = await other.read((each) => each).catch(String);
  await Promise.all([node.stop(), other.stop()]);
  expect([added, state]).toEqual([{ type: 'membersChanged' }, before]);
});
