import { firstValueFrom } from 'rxjs';
import { afterEach, expect, it } from 'vitest';
import type * as Module from '../../adapters/reducer/replica.js';
import { cleanUp, temporaryFolder } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Version } from './versions.js';
import { current, second } from './versions.js';

afterEach(cleanUp);

it('a follower has its own commands under a leader of release 0.2', async () => {
  const [a = '', b = ''] = await freeAddresses(2);
  const start = async (version: Version, id: string, priority: number | 'never') =>
    (await version.import<typeof Module>('rxraft/replica')).replica({
      id,
      priority,
      nodes: { a, b },
      folder: temporaryFolder(),
      timeoutMs: 60_000,
      initialState: 0,
      reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
    });
  const leader = await start(second, 'a', 1);
  const follower = await start(current, 'b', 'never');
  try {
    for (let sum = 1; sum <= 20; sum += 1) {
      expect([await follower.dispatch(1), follower.state]).toEqual([sum, sum]);
    }
    expect(await firstValueFrom(follower.leader$)).toBe('a');
  } finally {
    await Promise.all([leader.stop(), follower.stop()]);
  }
});
