/** Backups of a replica, and the new clusters that are made of them. */
import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  BackupError,
  receiveBackup,
  verifyBackup,
  withBackup,
} from '../../../adapters/node/server/backup.js';
import { withStoppedNode, writeNewCluster } from '../../../adapters/node/server/new-cluster.js';
import { planRecovery } from '../../../adapters/node/server/recovery.js';
import type { Replica } from '../../../adapters/node/reducer/replica.js';
import { replica } from '../../../adapters/node/reducer/replica.js';
import { freeAddresses } from '../../free-addresses.js';

type Positions = Replica<number, number, readonly number[]>;

/** The results have the position of the command: a fencing token is made of it. */
const reducer = (sum: number, by: number, { term, index }: { term: number; index: number }) => ({
  state: sum + by,
  result: [sum + by, term, index],
});

let folder: string;
let address: string;

const start = (data: string, cluster: string, more: object = {}): Positions =>
  replica({
    id: 'a',
    nodes: { a: address },
    folder: join(folder, data),
    cluster,
    reducer,
    initialState: 10,
    timeoutMs: 20_000,
    ...more,
  });

const file = (name: string): string => join(folder, name);

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'backup-'));
  [address = ''] = await freeAddresses(1);
});
afterAll(() => rm(folder, { recursive: true, force: true }));

it('a backup becomes a new cluster, with later positions and the answers to old requests', async () => {
  const old = start('old', 'shop');
  const first = await old.dispatch(1, { requestId: 'first' });
  const path = file('backup');
  const head = await receiveBackup(address, path, 20_000);
  expect(head).toMatchObject({ cluster: 'shop', index: first[2] });
  expect((await stat(path)).mode & 0o777).toBe(0o600);
  const [, term = 0, index = 0] = await old.dispatch(5);
  await old.stop();

  await withBackup(path, ({ head, pieces }) =>
    writeNewCluster({ folder: file('new'), cluster: 'shop 2', id: 'a', pieces, source: head }),
  );
  const node = start('new', 'shop 2');
  expect(await node.read((sum) => sum)).toBe(11);
  expect(await node.dispatch(1, { requestId: 'first' })).toEqual(first);
  const [sum, laterTerm, laterIndex] = await node.dispatch(2);
  expect(sum).toBe(13);
  expect(laterTerm).toBeGreaterThan(term);
  expect(laterIndex).toBeGreaterThan(index);
  await node.stop();
});

it('a stopped node becomes a new cluster, again and again, and keeps its old files', async () => {
  const old = start('lost', 'shop');
  await old.dispatch(1);
  await expect(withStoppedNode(file('lost'), async () => undefined)).rejects.toThrow('holds it');
  await old.stop();
  let copy: string | null = null;
  for (const [cluster, expected] of [
    ['second', 12],
    ['third', 13],
  ] as const) {
    await withStoppedNode(file('lost'), async ({ id, config }) => {
      expect([id, config.voters]).toEqual(['a', ['a']]);
      copy = await planRecovery(file('lost'), { cluster });
    });
    const node = start('lost', cluster);
    expect(await node.dispatch(1)).toContain(expected);
    await node.stop();
  }
  await withStoppedNode(String(copy), async ({ cluster }) => expect(cluster).toBe('second'));
});

describe('a backup is refused', () => {
  let bytes: Buffer;
  beforeAll(async () => {
    const node = start('small', 'shop');
    await node.dispatch(1);
    await receiveBackup(address, file('small.backup'), 20_000);
    await node.stop();
    bytes = await readFile(file('small.backup'));
  });

  it('if it is cut, and if any byte is changed', async () => {
    await verifyBackup(file('small.backup'));
    const accepted: string[] = [];
    const check = async (what: string, content: Uint8Array): Promise<void> => {
      await writeFile(file('changed'), content);
      const outcome = await verifyBackup(file('changed')).catch((error: unknown) => error);
      if (!(outcome instanceof BackupError)) accepted.push(`${what}: ${String(outcome)}`);
    };
    for (let at = 0; at < bytes.length; at += 1) {
      if (at % 8 === 0) await check(`cut at ${at}`, bytes.subarray(0, at));
      const changed = Buffer.from(bytes);
      changed[at] = (changed[at] ?? 0) ^ (1 << (at % 8));
      await check(`changed at ${at}`, changed);
    }
    await check('longer', Buffer.concat([bytes, Buffer.alloc(1)]));
    expect(accepted).toEqual([]);
  });

  it.each([
    ['of another program', '{"format":"tar"}\n', 'this is no backup'],
    ['of a later version', '', 'use the version of rxraft that wrote it'],
  ])('if it is a file %s', async (_, text, reason) => {
    const later = bytes.toString('latin1').replace('backup 1', 'backup 2');
    await writeFile(file('foreign'), text === '' ? later : text, 'latin1');
    await expect(verifyBackup(file('foreign'))).rejects.toThrow(reason);
  });

  it('and leaves nothing that a node would start with', async () => {
    await writeFile(file('cut'), bytes.subarray(0, -1));
    const target = { folder: file('target'), cluster: 'shop 2', id: 'a' };
    const restored = withBackup(file('cut'), ({ head, pieces }) =>
      writeNewCluster({ ...target, pieces, source: head }),
    );
    await expect(restored).rejects.toThrow('incomplete or damaged');
    expect(await readdir(file('target'))).toEqual([]);
  });
});

it('a backup that fails leaves the file before it, and no part', async () => {
  await writeFile(file('nightly'), 'yesterday');
  const [other = ''] = await freeAddresses(1);
  const node = start('minority', 'shop', { nodes: { a: address, b: other }, timeoutMs: 100 });
  await expect(receiveBackup(address, file('nightly'), 20_000)).rejects.toThrow('leader');
  expect(await readFile(file('nightly'), 'utf8')).toBe('yesterday');
  expect((await readdir(folder)).filter((name) => name.includes('part'))).toEqual([]);
  await expect(receiveBackup(address, file('none/x'), 20_000)).rejects.toThrow(BackupError);
  await node.stop();
});
