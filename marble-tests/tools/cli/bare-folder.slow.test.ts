/** The commands that read a folder, on one of the bare operator and on those of replicas. */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { Command } from 'commander';
import { lastValueFrom, of } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { openSource } from '../../../adapters/data/archive/open-source.js';
import { addBackupCommands } from '../../../adapters/tools/cli/restore/backup-commands.js';
import { addRehearseCommand } from '../../../adapters/tools/cli/rehearse/rehearse-command.js';
import { byteCodec, valueCodec } from '../../../adapters/codec/values.js';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { withStoppedNode } from '../../../adapters/node/server/new-cluster.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { saveAndLoad, seedStore } from '../../../adapters/storage/index.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import { clusterOf } from '../../../lib/cluster-config.js';
import { entriesOf } from '../../../lib/entries.js';
import { origin } from '../../../lib/position.js';
import type { Data } from '../../formats/records.js';
import { fromBase64, Records } from '../../formats/records.js';
import { newFolder } from '../../storage/disk/history.js';

async function rxraft(...args: string[]): Promise<{ stdout: string; stderr: string }> {
  const output = { stdout: '', stderr: '' };
  const spies = (['stdout', 'stderr'] as const).map((name) =>
    vi.spyOn(process[name], 'write').mockImplementation((text) => {
      output[name] += String(text);
      return true;
    }),
  );
  const program = new Command();
  addBackupCommands(program);
  addRehearseCommand(program);
  try {
    await program.parseAsync(args, { from: 'user' });
    return output;
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}

const recover = (folder: string) => rxraft('recover', '--data', folder, '--yes');
const kindOf = (folder: string) => withStoppedNode(folder, (node) => node.kind());
const filesOf = (folder: string) =>
  readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), 'base64')]);

const open = (folder: string) =>
  diskStore({
    folder,
    cluster: 'c',
    node: 'a',
    commands: valueCodec(),
    snapshots: valueCodec(),
    segmentBytes: 4096,
  });

interface Content {
  readonly batches?: readonly unknown[];
  readonly state?: unknown;
  readonly inPieces?: boolean;
}

async function folderWith({ batches = [], state, inPieces = false }: Content): Promise<string> {
  const folder = newFolder();
  const store = await open(folder);
  const config = clusterOf(['a', 'b', 'c']);
  const data = inPieces ? await saveAndLoad(store.snapshots).save(state) : state;
  const snapshot = state === undefined ? null : { position: { term: 1, index: 5 }, config, data };
  const entries = entriesOf(snapshot?.position ?? origin, [
    { type: 'config', config },
    { type: 'term', term: 2 },
    ...batches.map((command) => ({ type: 'command' as const, command })),
  ]);
  const hardState = { currentTerm: 2, votedFor: null };
  const write = { type: 'persist', sequence: 1, hardState, snapshot, entries } as const;
  await lastValueFrom(of(write).pipe(store.storage));
  await store.close();
  return folder;
}

describe.each<[string, Content]>([
  ['the command 1', { batches: [[1]] }],
  ['the command 70', { batches: [[70]] }],
  [
    'several numbers',
    {
      batches: [
        [70, 80, 90],
        [1, 2, 3],
      ],
    },
  ],
  ['an object', { batches: [[{ type: 'bid', cents: 10 }]] }],
  ['packed commands', { batches: [Uint8Array.of(1, 2)] }],
  ["a state that looks like a replica's head", { state: [1, 0] }],
  ['a small file of saveAndLoad', { state: { sum: 1 }, inPieces: true }],
  ['a large file of saveAndLoad', { state: new Array(50_000).fill(1), inPieces: true }],
])('a folder of the bare operator with %s', (_, content) => {
  it('is refused by the commands that read it, which name seedStore', async () => {
    const [folder, other] = [await folderWith(content), newFolder()];
    const before = filesOf(folder);
    const reducer = join(newFolder(), 'reducer.mjs');
    mkdirSync(join(reducer, '..'));
    writeFileSync(reducer, 'export default {};');
    for (const command of [
      () => recover(folder),
      () => rxraft('restore', folder, '--data', other, '--id', 'a'),
      () => rxraft('rehearse', '--reducer', reducer, '--data', folder),
      // The source of verify, history, export, list and get.
      () => openSource(folder, () => undefined),
    ]) {
      await expect(command()).rejects.toThrow('call seedStore');
    }
    expect(filesOf(folder)).toEqual(before);
  });

  it('is set aside by resync with the steps for loop, and keeps the old files', async () => {
    const folder = await folderWith(content);
    const { stdout } = await rxraft('resync', '--data', folder);
    expect(stdout).toContain('changeConfig(toDemoted(config, id))');
    expect(stdout).not.toContain('Start the node again');
    const copy = stdout.trim().split('\n').at(-1) ?? '';
    expect(await kindOf(copy)).toBe('bare');
    const stores = [await open(folder), await open(copy)];
    for (const store of stores) await store.close();
    expect(stores.map(({ recovered }) => recovered.currentTerm)).toEqual([0, 2]);
  });
});

it('without commands, recover refuses a folder, and resync has the steps of each kind', async () => {
  await expect(recover(await folderWith({}))).rejects.toThrow('call seedStore');
  const { stdout } = await rxraft('resync', '--data', await folderWith({}));
  expect(stdout).toMatch(/rejoins by itself.*toDemoted.*Start the node again/s);
});

it('for a batch that may be of a later format, recover still names the version', async () => {
  const folder = await folderWith({ batches: [[70, null, null]] });
  await expect(recover(folder)).rejects.toThrow('the version that wrote it');
});

describe.each([
  ['byteCodec', { commands: byteCodec, snapshots: byteCodec }],
  ['valueCodec', { commands: valueCodec<Uint8Array>(), snapshots: valueCodec<Uint8Array>() }],
  ['no codec for snapshots', { commands: byteCodec, snapshots: undefined as never }],
])('the folder of a customReplica with %s', (_, codecs) => {
  const openAt = (folder: string) => diskStore({ ...codecs, folder, cluster: 'c', node: 'a' });
  const start = (folder: string) =>
    customReplica({
      id: 'a',
      initialVoters: ['a'],
      reducer: (sum: number, by: number) => ({ state: sum + by, result: null }),
      initialState: 0,
      snapshotEvery: { entries: 5 },
      network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
      store: openAt(folder),
    });

  it.each([0, 1, 12])('and %i commands is refused by recover, and seeds', async (commands) => {
    const [folder, unmarked, seeded] = [newFolder(), newFolder(), newFolder()];
    const node = start(folder);
    await node.read((sum) => sum);
    for (let count = 0; count < commands; count += 1) await node.dispatch(1);
    await node.stop();
    cpSync(folder, unmarked, {
      recursive: true,
      filter: (path) => !/identity-|clusterid-/.test(path),
    });
    for (const each of [folder, unmarked]) {
      const before = filesOf(each);
      await expect(recover(each)).rejects.toThrow('call seedStore');
      expect(filesOf(each)).toEqual(before);
    }
    const survivor = await openAt(folder);
    expect(survivor.recovered.snapshot !== null).toBe(commands > 5);
    await seedStore(await openAt(seeded), survivor, ['a']);
    await survivor.close();
    const successor = start(seeded);
    expect(await successor.read((sum) => sum)).toBe(commands);
    await successor.stop();
  });
});

describe('the folder of a replica', () => {
  const records = new Records<Data & Partial<Record<'store' | 'app', Data>>>('recorded.json');
  const samples = records.versions.flatMap((version) => {
    const { store, app, ...reducer } = records.read(version);
    return Object.entries({ reducer, store, app }).flatMap(([name, data]) =>
      data ? [[name, version, data] as const] : [],
    );
  });

  function unpacked(data: Data): string {
    const folder = newFolder();
    mkdirSync(folder);
    for (const [name, text] of Object.entries(data.folder)) {
      writeFileSync(join(folder, name), gunzipSync(fromBase64(text)));
    }
    return folder;
  }

  it.each(samples)('with the %s of %s is recovered, also without marks', async (_, __, data) => {
    const [folder, unmarked] = [unpacked(data), newFolder()];
    cpSync(folder, unmarked, { recursive: true });
    for (const name of readdirSync(folder)) {
      if (/^(identity|incarnation)-/.test(name)) rmSync(join(unmarked, name));
    }
    expect([await kindOf(folder), await kindOf(unmarked)]).toEqual(['replica', 'replica']);
    expect((await recover(unmarked)).stdout).not.toContain('seedStore');
  });

  it('is refused by seedStore, which names rxraft recover', async () => {
    const folder = unpacked(records.read('0.7.0'));
    const survivor = await diskStore({
      folder,
      cluster: 'formats',
      node: 'a',
      commands: byteCodec,
    });
    await expect(seedStore(memoryStore() as never, survivor, ['a'])).rejects.toThrow(
      'use rxraft recover',
    );
    await survivor.close();
  });
});
