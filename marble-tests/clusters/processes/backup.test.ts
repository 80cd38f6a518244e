/** Backups under load, and the loss of a majority, with the built program. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { freeAddresses } from '../../free-addresses.js';
import type { ProcessResult } from './cluster.js';
import { cleanUp, Cluster, Run, until } from './cluster.js';
import { Load } from './load.js';

afterEach(cleanUp);

const run = (...args: string[]): Promise<ProcessResult> => new Run(args).ended;

/** Starts a node with the command that `restore` or `recover` has printed. */
async function startPrinted(stdout: Buffer): Promise<string> {
  const [address = ''] = await freeAddresses(1);
  const command = /^ {2}rxraft (node .*--alone.*)$/m.exec(stdout.toString())?.[1] ?? '';
  await new Run(command.replace('HOST:PORT', address).split(' ')).waitForOutput(/leads/);
  return address;
}

it('a backup under load has all that was acknowledged before, and restores it', async () => {
  const cluster = await Cluster.start();
  const file = join(cluster.folder, 'backup');
  const load = new Load(cluster.nodes, 'a', 4, 0);
  await until('some writes', async () => load.acknowledged.size > 300);
  const before = new Map(load.acknowledged);
  expect(await cluster.client(['backup', file])).toMatchObject({ code: 0, stderr: '' });
  await until('more writes', async () => load.acknowledged.size > before.size + 100);
  await load.stop();

  const again = await cluster.client(['backup', file]);
  expect([again.code, again.stderr]).toEqual([1, expect.stringContaining('--force')]);
  const verified = await run('verify', file);
  const content = /complete, 0\.\d MB, entries up to \d+ of the cluster n1,n2,n3/;
  expect([verified.code, content.test(verified.stdout.toString())]).toEqual([0, true]);

  const data = join(cluster.folder, 'restored');
  const cut = join(cluster.folder, 'cut');
  writeFileSync(cut, readFileSync(file).subarray(0, -7));
  for (const args of [['verify'], ['restore', '--id', 'n1', '--data', data]]) {
    const { code, stderr } = await run(...args, cut);
    expect([code, stderr]).toEqual([1, expect.stringContaining('incomplete or damaged')]);
  }
  const restored = await run('restore', file, '--data', data, '--id', 'n1');
  expect([restored.code, restored.stderr]).toEqual([0, '']);
  const twice = await run('restore', file, '--data', data, '--id', 'n1');
  expect([twice.code, twice.stderr]).toEqual([1, expect.stringContaining('an empty folder')]);

  // While the old cluster runs.
  const address = await startPrinted(restored.stdout);
  load.acknowledged.clear();
  for (const [key, value] of before) load.acknowledged.set(key, value);
  expect(await load.check([address])).toEqual([]);
});

it('recovers all that one node had, after the two others are lost, and grows again', async () => {
  const cluster = await Cluster.start({ snapshotEvery: 100 });
  const load = new Load(cluster.nodes, 'b', 4, 2);
  await until('some writes', async () => load.acknowledged.size > 500);
  await load.stop();
  const nodes = async () => (await cluster.live()).followers.concat((await cluster.live()).leader);
  await until(
    'all have all',
    async () => new Set((await nodes()).map((n) => n.applied)).size === 1,
  );
  await cluster.stop();
  const data = (id: string): string => join(cluster.folder, 'data', id);
  rmSync(data('n1'), { recursive: true });

  const asked = await run('recover', '--data', data('n2'));
  expect([asked.code, asked.stderr]).toEqual([2, expect.stringContaining('nothing was changed')]);
  expect(asked.stdout.toString()).toMatch(/voters +n1, n2, n3\n/);
  const recovered = await run('recover', '--data', data('n2'), '--yes');
  expect([recovered.code, recovered.stderr]).toEqual([0, '']);
  const address = await startPrinted(recovered.stdout);
  expect(await load.check([address])).toEqual([]);

  // n1 begins with an empty folder, and n3 still has its old one.
  const add = async (id: string): Promise<ProcessResult> => {
    const [own = ''] = await freeAddresses(1);
    const place = ['--id', id, '--data', data(id), '--listen', own];
    await new Run(['node', ...place, '--join', address]).waitForOutput(/listens on/);
    return run('add', '--nodes', address, id, own);
  };
  const refused = await add('n3');
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('of this cluster')]);
  expect((await add('n1')).code).toBe(0);
  expect(await load.check([address])).toEqual([]);
});
