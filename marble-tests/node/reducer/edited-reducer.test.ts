/** A folder on disk refuses an edited reducer, and keeps its data. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { planRecovery } from '../../../adapters/node/server/recovery.js';
import { ReplayDiffers, replica } from '../../../adapters/node/reducer/replica.js';
import { freeAddresses } from '../../free-addresses.js';

it('at a restart and at a recovery', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'edited-reducer-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [address = ''] = await freeAddresses(1);
  const sellOne = async (cluster: string, price: number): Promise<number> => {
    const { dispatch, read, stop } = replica({
      id: 'a',
      nodes: { a: address },
      folder,
      cluster,
      timeoutMs: 20_000,
      initialState: 0,
      reducer: (sum: number, count: number) => ({ state: sum + count * price, result: null }),
    });
    return dispatch(1)
      .then(() => read((sum) => sum))
      .finally(stop);
  };
  expect(await sellOne('old', 5)).toBe(5);
  await expect(sellOne('old', 6)).rejects.toThrow(ReplayDiffers);
  await planRecovery(folder, { cluster: 'new' });
  await expect(sellOne('new', 6)).rejects.toThrow(ReplayDiffers);
  expect(await sellOne('new', 5)).toBe(10);
  expect(await sellOne('new', 5)).toBe(15);
});
