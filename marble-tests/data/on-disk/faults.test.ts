/** Whatever happens to its file, a node has exactly the committed state. */
import {
  existsSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { filter, firstValueFrom, mergeMap, takeWhile, toArray } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import type { NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import { encodeCommand } from '../../../adapters/data/store/commands.js';
import { randomOf } from '../../../adapters/tools/testing/storage-model.js';
import { cleanUp, Run, temporaryFolder } from '../../clusters/processes/cluster.js';
import { freeAddresses } from '../../free-addresses.js';
import type { Copy } from './store-process.js';
import { StoreProcess } from './store-process.js';
import { inCampaign, seed } from '../../search.js';

afterEach(cleanUp);

const blockBytes = 4096;

async function newNode(): Promise<StoreProcess> {
  const [address = ''] = await freeAddresses(1);
  return new StoreProcess('a', address);
}

async function ask(node: StoreProcess, request: NodeRequest) {
  const connection = await connect(node.address, nodeProtocol());
  return connection.ask(request).finally(() => connection.close());
}

async function snapshot(node: StoreProcess): Promise<void> {
  expect(await ask(node, { type: 'snapshot' })).toMatchObject({ type: 'snapshotTaken' });
}

/** A stopped node with a snapshot, and a log after it. */
async function filled(round = 'two'): Promise<StoreProcess> {
  const node = await newNode();
  await node.start();
  await node.write('one');
  await snapshot(node);
  await node.write(round);
  await node.stop();
  return node;
}

/** Flips a bit in values that no start reads. */
function spoilValues(bytes: Buffer): void {
  const text = '<two two 15';
  expect(bytes.includes(text)).toBe(true);
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text)) bytes.write('=', at);
}

it.each(['SIGTERM', 'SIGKILL'] as const)(
  'resumes after %s, with request ids, leases and deadlines',
  async (signal) => {
    const node = await newNode();
    const { client, address } = node;
    const http = (method: string, path: string) => fetch(`http://${address}${path}`, { method });
    const key = Buffer.from('once');
    const command = encodeCommand({ type: 'put', key, value: key, condition: null });
    const putOnce = () => ask(node, { type: 'dispatch', requestId: 'mine', command });
    await node.start();
    const lease = (await (await http('POST', '/leases?ttl=600')).json()) as { id: number };
    await client.put('leased', 'v', { lease });
    await client.put('long', 'v', { ttlMs: 600_000 });
    await client.put('short', 'v', { ttlMs: 3000 });
    const first = await putOnce();
    expect(await client.delete('once')).toBe('done');
    const { entries } = await client.list({ prefix: 'l' });
    // A second commit begins only after the first one has ended.
    for (const round of signal === 'SIGKILL' ? ['one', 'two'] : []) {
      await node.write(round);
      await node.committed(round);
    }
    await node.write('three');
    await node.stop(signal);

    await node.start();
    await node.expectValues();
    expect([await putOnce(), await client.get('once')]).toEqual([first, undefined]);
    expect((await client.list({ prefix: 'l' })).entries).toEqual(entries);
    await http('DELETE', `/leases/${lease.id}`);
    expect(await client.get('leased')).toBeUndefined();
    await expect.poll(() => client.get('short', { consistency: 'stale' })).toBeUndefined();
    expect(node.hasRebuilt).toBe(false);
  },
);

type Fault = [string, (node: StoreProcess) => unknown];

it.each<Fault>([
  ['is cut off', ({ file }) => truncateSync(file, statSync(file).size / 2 + 7)],
  ['is no database', (node) => node.damage((bytes) => bytes.fill('text', 0, blockBytes))],
  ['has a wrong value', (node) => node.damage(spoilValues)],
  ...inCampaign<Fault>(
    ['is deleted', (node) => node.replace({})],
    ['is empty', ({ file }) => truncateSync(file)],
    ['is of another cluster', async (node) => node.replace((await filled('other')).copy())],
  ),
])('rebuilds a file that %s, says so, and then resumes from it', async (_, fault) => {
  const node = await filled();
  await fault(node);
  for (const hasRebuilt of [true, false]) {
    await node.start();
    await node.expectValues();
    await node.write('three');
    await node.stop();
    expect(node.hasRebuilt, node.run.output).toBe(hasRebuilt);
  }
});

it('has all writes with old copies of the file, and with a lost or foreign -wal', async () => {
  const node = await filled();
  const beforeSnapshot = node.copy();
  await node.start();
  await node.write('three');
  await snapshot(node);
  await node.stop();
  const old = node.copy();
  await node.start();
  await node.write('four');
  await node.stop();
  await node.start();
  await node.write('five');
  await node.committed('five');
  await node.write('six');
  await node.stop('SIGKILL');
  const [file, wal] = [readFileSync(node.file), readFileSync(`${node.file}-wal`)];
  const copies: Copy[] = [
    { '': file },
    { '': file, '-wal': wal.subarray(0, wal.length >> 1) },
    { '-wal': wal },
    old,
    { ...old, '-wal': wal },
    beforeSnapshot,
  ];
  for (const copy of copies) {
    node.replace(copy);
    await node.start();
    await node.expectValues();
    await node.stop();
  }
});

describe.each(inCampaign('stopped', 'running'))('a %s node', (state) => {
  it(`survives damaged blocks and bits, with RXRAFT_SEED=${seed}`, async () => {
    const random = randomOf(seed);
    const below = (end: number): number => Math.floor(random() * end);
    const anyBlock = (bytes: Buffer): Buffer =>
      bytes.subarray(blockBytes * below(bytes.length / blockBytes)).subarray(0, blockBytes);
    const flip = (bytes: Buffer, at: number) =>
      bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << below(8)), at);
    const faults: ((bytes: Buffer) => unknown)[] = [
      (bytes) => anyBlock(bytes).fill(0),
      (bytes) => anyBlock(bytes).set(anyBlock(bytes)),
      (bytes) => flip(bytes, below(bytes.length)),
      // The heads of SQLite's file and of its pages.
      (bytes) => flip(bytes, below(120)),
      (bytes) => flip(anyBlock(bytes), below(16)),
    ];
    const node = await filled();
    for (const [round, fault] of faults.entries()) {
      if (state === 'running') await node.start();
      node.damage((bytes) => [1, 2, 3].forEach(() => fault(bytes)));
      if (state === 'stopped') await node.start();
      await node.write(`round ${round}`);
      await node.expectValues();
      await node.stop();
    }
  });
});

it('continues when its file is deleted under it', async () => {
  const node = await filled();
  await node.start();
  node.replace({});
  await node.write('three');
  await node.expectValues();
  await node.stop();
  await node.start();
  await node.expectValues();
});

it('answers a stale read that meets the damage after the rebuild', async () => {
  const node = await filled();
  await node.start();
  node.damage(spoilValues);
  await node.expectValues('stale');
  await node.run.waitForOutput(/rebuilds/);
});

it('continues a watch that meets the damage', async () => {
  const node = await filled();
  await node.start();
  node.damage(spoilValues);
  const values$ = node.client.watch$({ prefix: 'k/' }, { after: 0 }).pipe(
    filter((event) => event.type === 'current'),
    takeWhile(({ isLast }) => !isLast, true),
    mergeMap(({ values }) => values.map(({ key, value }) => [key, value] as const)),
    toArray(),
  );
  expect(new Map(await firstValueFrom(values$))).toEqual(node.values);
  await node.run.waitForOutput(/rebuilds/);
});

it('writes no damage into a snapshot', async () => {
  const node = await filled();
  await node.start();
  node.damage(spoilValues);
  await ask(node, { type: 'snapshot' });
  await node.run.waitForOutput(/rebuilds/);
  await node.write('three');
  await snapshot(node);
  await node.stop();
  await node.start({ onDisk: false });
  await node.expectValues();
});

it('writes no damage into a backup', async () => {
  const [node, file] = [await filled(), join(temporaryFolder(), 'backup')];
  await node.start();
  node.damage(spoilValues);
  const { code } = await node.command('backup', file);
  expect(existsSync(file)).toBe(code === 0);
  await node.run.waitForOutput(/rebuilds/);
  if (code !== 0) expect(await node.command('backup', file)).toMatchObject({ code: 0 });
  await node.stop();
  const names = ['--cluster', 'restored'];
  const restored = new StoreProcess('a', node.address, [...names, '--alone'], node.values);
  await new Run(['restore', file, '--data', restored.folder, '--id', 'a', ...names]).ended;
  await restored.start();
  await restored.expectValues();
});

it('changes its kind in both directions', async () => {
  const node = await newNode();
  for (const [round, onDisk] of [false, true, false, true].entries()) {
    await node.start({ onDisk });
    await node.expectValues();
    await node.write(`round ${round}`);
    if (round < 2) await snapshot(node);
    await node.stop();
    expect(existsSync(node.file)).toBe(onDisk);
  }
});

it.each([true, ...inCampaign(false)])(
  'a leader (on disk: %s) sends snapshots to both kinds',
  async (onDisk) => {
    const addresses = await freeAddresses(3);
    const peers = addresses.map((address, at) => `n${at}=${address}`).join();
    const values = new Map<string, string>();
    const [leader, disk, memory] = addresses.map((address, at) => {
      const flags = ['--peers', peers, '--priority', at === 0 ? '1' : 'never'];
      return new StoreProcess(`n${at}`, address, flags, values);
    }) as [StoreProcess, StoreProcess, StoreProcess];
    await Promise.all([leader.start({ onDisk }), disk.start(), memory.start({ onDisk: false })]);
    await leader.write('one');
    for (const follower of [disk, memory]) {
      await follower.stop();
      expect(readdirSync(follower.folder).join()).not.toContain('snapshot');
      // The leader keeps 16 MiB of its log before a snapshot.
      for (let at = 0; at < 20; at += 1) await leader.client.put('large', '.'.repeat(1_000_000));
      await leader.write(follower.address);
      await snapshot(leader);
      await follower.start({ onDisk: follower === disk });
      expect(readdirSync(follower.folder).join()).toContain('snapshot');
      await follower.expectValues('stale');
    }
    await disk.stop();
    await disk.start();
    await disk.expectValues('stale');
    expect(disk.hasRebuilt).toBe(false);
  },
);

it('ends when its file has no room, and keeps all acknowledged writes', async () => {
  const node = await newNode();
  // Each file of the log stays below this limit of 36 MiB.
  await node.start({ fileBlocks: 36 << 11 });
  void node.run.ended.then(node.client.close);
  const fill = async (): Promise<void> => {
    for (let at = 0; at < 200; at += 1) {
      const value = `${at} `.padEnd(500_000, '.');
      await node.client.put(`k/${at}`, value);
      node.values.set(`k/${at}`, value);
    }
  };
  await expect(fill()).rejects.toThrow();
  const { code, stderr } = await node.run.ended;
  expect([code, stderr]).toEqual([1, expect.stringMatching(/records\.sqlite: .*this disk/)]);
  await node.start();
  const reader = new StoreProcess('a', node.address, undefined, node.values);
  // The outcome of the last write is unknown.
  await reader.client.delete(`k/${node.values.size}`);
  await reader.expectValues();
});

describe('beside a damaged snapshot', () => {
  async function spoiled(offset: number): Promise<StoreProcess> {
    const node = await filled();
    const [name = ''] = readdirSync(node.folder).filter((each) => each.startsWith('snapshot-'));
    const path = join(node.folder, name);
    writeFileSync(path, readFileSync(path).fill('damage', offset, offset + 6));
    return node;
  }

  it('a node writes a new one from its file', async () => {
    const node = await spoiled(50_000);
    await node.start();
    const has = (name: string) => readFileSync(join(node.folder, name)).includes('damage');
    await expect
      .poll(() => readdirSync(node.folder).filter((name) => /^snapshot/.test(name) && has(name)))
      .toEqual([]);
    await node.stop();
    expect(node.run.output).toContain('replaces its damaged snapshot');
    node.replace({});
    await node.start();
    await node.expectValues();
  });

  it.each([
    [0, ['--on-disk']],
    [50_000, []],
  ])('a start that fails keeps the file: offset %i, with %j', async (offset, flags) => {
    const { file, folder, address } = await spoiled(offset);
    const { size } = statSync(file);
    const place = ['--id', 'a', '--alone', '--data', folder, '--listen', address];
    expect((await new Run(['node', ...place, ...flags]).ended).stderr).toContain('damaged');
    expect(statSync(file).size).toBe(size);
  });
});

it('continues a watch from a revision before its restart', async () => {
  const node = await newNode();
  await node.start();
  await node.write('one');
  const { revision: after } = await node.client.list({ prefix: 'k/' });
  await node.write('two');
  await node.stop();
  await node.start();
  const update$ = node.client.watch$({ prefix: 'k/' }, { after });
  const update = await firstValueFrom(update$.pipe(filter(({ type }) => type !== 'watching')));
  expect(update.type).toBe('changes');
});
