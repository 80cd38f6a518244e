/** A rolling upgrade from the baseline under load, and the way back. */
import { afterEach, it } from 'vitest';
import { cleanUp } from '../clusters/processes/cluster.js';
import { appWorkload } from './pages.js';
import { expectUpgrade, type Upgrade } from './upgrades.js';
import { baseline, current } from './versions.js';
import { operatorWorkload, workloadsOf } from './workloads.js';

afterEach(cleanUp);

const [, replica] = await workloadsOf(baseline);
const app = await appWorkload(baseline, current);

it.each<Upgrade>([
  { workload: operatorWorkload, flags: [] },
  { workload: replica, flags: [], losesDisk: true },
  { workload: app, flags: ['--trigger', '--on-disk'] },
])('$workload.name loses no write', { timeout: 300_000 }, expectUpgrade);
