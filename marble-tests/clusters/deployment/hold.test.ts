/** `rxraft hold`, `cancel --all` and `resume` in a deployment. */
import { describe, expect, it, vi } from 'vitest';
import { inCampaign, seeds } from '../../search.js';
import { simulateHolds } from './hold-scenarios.js';

vi.mock('../../../adapters/storage/disk/sqlite-file.js', () => import('./page-file.js'));

const groups = [
  'leaders',
  'machines',
  ...inCampaign(...(['clocks', 'networks and snapshots', 'files'] as const)),
] as const;

describe.each(seeds)('an app with seed %i', (seed) => {
  it.each(groups)('begins no held work, and loses none, under faults of %s', async (group) => {
    await expect(simulateHolds(group, seed)).resolves.toBeTypeOf('string');
  });
});
