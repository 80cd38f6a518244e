/** The rolling upgrades that upgrade.test.ts leaves out. */
import { afterEach, it } from 'vitest';
import { cleanUp } from '../clusters/processes/cluster.js';
import { appWorkload } from './pages.js';
import { expectUpgrade, type Upgrade } from './upgrades.js';
import { baseline, current } from './versions.js';
import { workloadsOf } from './workloads.js';

afterEach(cleanUp);

const [store, replica] = await workloadsOf(baseline);
const app = await appWorkload(baseline, current);

it.each<Upgrade>([
  { workload: store, flags: [], losesDisk: true },
  { workload: store, flags: ['--on-disk'], losesDisk: true },
  { workload: replica, flags: [] },
  { workload: app, flags: ['--trigger'], losesDisk: true },
  { workload: app, flags: ['--trigger', '--on-disk'], losesDisk: true },
])('$workload.name with $flags loses no write', { timeout: 300_000 }, expectUpgrade);
