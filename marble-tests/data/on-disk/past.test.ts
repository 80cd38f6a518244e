/** A replay moves its state from memory into a file when that grows. */
import { expect, it, onTestFinished } from 'vitest';
import { readVersions, verifySource, withPast } from '../../../adapters/data/archive/internal.js';
import { replayLimits } from '../../../adapters/data/archive/replay.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { newFolder } from '../app/served.js';
import { freeAddresses } from '../../free-addresses.js';

it('reads the same, whether it moves never, in the middle or at the start', async () => {
  const [a = ''] = await freeAddresses(1);
  const folder = newFolder();
  const node = keyValueNode({ id: 'a', nodes: { a }, folder: newFolder(), archive: { folder } });
  await node.put('expiring', '', { ttlMs: 600_000 });
  for (const length of [10, 5000, 20]) await node.put('k', 'x'.repeat(length));
  await node.stop();
  const { memoryBytes } = replayLimits;
  onTestFinished(() => void (replayLimits.memoryBytes = memoryBytes));

  const snapshots = new Set<string>();
  for (const limit of [memoryBytes, 2000, 0]) {
    replayLimits.memoryBytes = limit;
    await withPast(folder, {}, async (past) => {
      expect(past.store.file !== undefined).toBe(limit < memoryBytes);
      snapshots.add(Buffer.concat([...past.snapshot()]).toString('hex'));
    });
    const lengths: unknown[] = [];
    await readVersions(folder, 'k', {}, (version) => {
      lengths.push('value' in version && version.value?.length);
    });
    expect(lengths).toEqual([10, 5000, 20]);
    expect(await verifySource(folder, {})).toMatchObject([{ faults: [] }]);
  }
  expect(snapshots.size).toBe(1);
});
