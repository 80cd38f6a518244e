/** One rolling upgrade from each release. */
import { afterEach, it } from 'vitest';
import { cleanUp } from '../cluster/cluster.js';
import { expectUpgrade, upgrades } from './upgrades.js';

afterEach(cleanUp);

for (const upgrade of upgrades.filter(({ isInGate }) => isInGate)) {
  it(`an upgrade from ${upgrade.title}`, { timeout: 300_000 }, () => expectUpgrade(upgrade));
}
