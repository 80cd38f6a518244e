/** The tests that this mode repeats really use the disk kind. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { keyValueNode } from '../../../../adapters/data/key-value/embedded.js';
import { FileStore } from '../../../../adapters/data/store/disk/file-store.js';
import { PagedRecords } from '../../../../adapters/data/store/disk/paged-records.js';
import { Store } from '../../../../adapters/data/store/store.js';
import { ann, notes } from '../../app/notes.js';
import { newFolder, startOne } from '../../app/served.js';
import { SteppedCluster } from '../../app/stepped-cluster.js';
import { freeAddresses } from '../../../free-addresses.js';
import { ClockedCluster } from '../../key-value/clocked-cluster.js';
import { pass } from '../../../stepped-time.js';

const fileIn = (folder: string): string => readFileSync(join(folder, 'records.sqlite'), 'latin1');

it('an app with a folder writes to SQLite', async () => {
  const folder = newFolder();
  const node = await startOne({ folder });
  await node.as(ann).command.write(['key', 'my text']);
  await node.stop();
  expect(fileIn(folder)).toContain('my text');
});

it('a store with a folder writes to SQLite', async () => {
  const [folder, [a = '']] = [newFolder(), await freeAddresses(1)];
  const node = keyValueNode({ id: 'a', nodes: { a }, folder, timeoutMs: 20_000 });
  await node.put('key', 'my text').finally(node.stop);
  expect(fileIn(folder)).toContain('my text');
});

it('an app in memory resumes from its file', async () => {
  const resume = vi.spyOn(FileStore.prototype, 'resume');
  onTestFinished(() => resume.mockRestore());
  const cluster = new SteppedCluster(notes);
  await cluster.settle(cluster.node('b').as(ann).command.add());
  await cluster.deploy(notes, ['b']);
  expect(await cluster.select((db) => db.counts.get('left'))).toBe(1);
  expect(resume).toHaveBeenCalledOnce();
});

it('the stores of the model test have files', async () => {
  expect(new ClockedCluster().node('a').application).toBeInstanceOf(FileStore);
  await pass(10);
});

it('a store without a node has pages', () => {
  const { keyspace, derived } = new Store();
  for (const records of [keyspace.keys, keyspace.timers, derived]) {
    expect(records).toBeInstanceOf(PagedRecords);
  }
});
