/**
 * Puts all stores of a test on disk, with a cache of a few pages. A node with a folder gets SQLite.
 * A node in memory gets a file in memory, which outlasts its restart. A diagram can't wait for a
 * file to open, so it only gets the tree of pages, as does a store without a node.
 */
import { vi } from 'vitest';
import type * as Host from '../../../../adapters/data/key-value/server/host.js';
import type { Machine } from '../../../../adapters/node/replica/internal.js';
import type * as Files from '../../../../adapters/data/store/disk/file-store.js';
import { pageLimits } from '../../../../adapters/data/store/disk/pages.js';
import type * as Clusters from '../../../../adapters/tools/testing/memory-cluster.js';

Object.assign(pageLimits, { cacheBytes: 32 << 10, commitBytes: 256 << 10 });

vi.mock(
  '../../../../adapters/data/key-value/server/host.js',
  async (original): Promise<typeof Host> => {
    const host = await original<typeof Host>();
    return {
      ...host,
      storeSettingsOf: (given) => host.storeSettingsOf({ onDisk: true, ...given }),
    };
  },
);

vi.mock('../../../../adapters/data/store/engine/ordered-map.js', async () => ({
  OrderedMap: (await import('./stand-ins.js')).CommittingRecords,
}));

vi.mock(
  '../../../../adapters/data/store/disk/file-store.js',
  async (original): Promise<typeof Files> => {
    const files = await original<typeof Files>();
    const { withFile } = await import('./stand-ins.js');
    return { ...files, createStore: withFile(files.createStore) };
  },
);

vi.mock('../../../../adapters/tools/testing/memory-cluster.js', async (original) => {
  const { MemoryCluster } = await original<typeof Clusters>();
  const { placeOnDisk } = await import('./stand-ins.js');
  class ClusterWithFiles extends MemoryCluster<Clusters.Member> {
    protected override startNode(id: string, how: Clusters.MemoryClusterOptions, machine: Machine) {
      const started = super.startNode(id, how, machine);
      if (machine.file) placeOnDisk(machine.file, this.disks.get(id) as object);
      return started;
    }
  }
  return { MemoryCluster: ClusterWithFiles };
});

// A pause after real time would let virtual time run on, by the load of the machine.
vi.mock('../../../../adapters/node/replica/file/pace.js', () => ({
  Pace: class {
    readonly isDue = false;
    readonly isBlocking = (): boolean => false;
    readonly pause = (): Promise<void> => Promise.resolve();
  },
}));
