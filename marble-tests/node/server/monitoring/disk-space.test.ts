import { tmpdir } from 'node:os';
import { firstValueFrom } from 'rxjs';
import { expect, it } from 'vitest';
import { diskSpace$, diskWarning } from '../../../../adapters/node/server/monitoring/disk-space.js';

it.each([
  [2e9, 1e12, 0, false],
  [9e8, 1e12, 0, true],
  [2e9, 1e12, 6e8, true],
  [2e8, 1e9, 0, false],
  [0, 0, 1, false],
])('%d of %d bytes free, snapshot of %d: warns %s', (freeBytes, totalBytes, snapshot, warns) => {
  expect(diskWarning({ freeBytes, totalBytes }, snapshot) !== undefined).toBe(warns);
});

it('measures a real disk', async () => {
  expect((await firstValueFrom(diskSpace$(tmpdir()))).freeBytes).toBeGreaterThan(0);
});
