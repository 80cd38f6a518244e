/**
 * Runs the simulator on a copy of the sources with a planted bug. It is a process of its own,
 * because the bug may cause an endless loop or end the process.
 */
import { simulate } from '../../adapters/tools/testing/simulation/simulate.js';
import { Violation } from '../../adapters/tools/testing/simulation/violation.js';
import type { Mutant } from './mutant.js';

/** How the simulator found a planted bug. */
export interface Catch {
  /** How many seeds it took. */
  readonly seeds: number;
  /** The broken invariant, or the error that ended a run. */
  readonly rule: string;
}

export type HuntMessage =
  | { readonly type: 'ready' }
  | { readonly type: 'seed'; readonly seed: number }
  /** `caught` is null if no seed found the bug. */
  | { readonly type: 'end'; readonly caught: Catch | null };

/** As in the command `rxraft simulate`. */
const sizes = [3, 5, 7];

const send = (message: HuntMessage): void => void process.send?.(message);

const scenario = JSON.parse(process.argv[3] ?? 'null') as Required<Mutant>['scenario'] | null;
const isApp = scenario !== null && typeof scenario === 'object' && 'app' in scenario;
const isStore = scenario !== null && typeof scenario === 'object' && 'store' in scenario;
const isShop = scenario !== null && typeof scenario === 'object' && 'shop' in scenario;
const isHold = scenario !== null && typeof scenario === 'object' && 'hold' in scenario;
const deployment = scenario && (await import('../clusters/deployment/scenarios.js'));
const app = isApp ? await import('../clusters/deployment/app-scenarios.js') : null;
const store = isStore ? await import('../clusters/deployment/store-scenarios.js') : null;
const shop = isShop ? await import('../clusters/deployment/shop-scenarios.js') : null;
const holds = isHold ? await import('../clusters/deployment/hold-scenarios.js') : null;

async function hunt(seeds: number): Promise<Catch | null> {
  for (let seed = 1; seed <= seeds; seed += 1) {
    send({ type: 'seed', seed });
    try {
      if (isApp) await app?.simulateSeats(scenario.app, seed);
      else if (isStore) await store?.simulateStore(scenario.store, seed);
      else if (isShop) await shop?.simulateShop(scenario.shop, seed);
      else if (isHold) await holds?.simulateHolds(scenario.hold, seed);
      else if (scenario !== null) await deployment?.simulateDeployment(scenario, seed);
      else await simulate({ seed, nodes: sizes[seed % sizes.length] ?? 3, shrinkRuns: 0 });
    } catch (error) {
      const rule = error instanceof Violation ? error.rule : String(error).replace(/\n.*/s, '');
      return { seeds: seed, rule };
    }
  }
  return null;
}

process.once('disconnect', () => process.exit());
send({ type: 'ready' });
send({ type: 'end', caught: await hunt(Number(process.argv[2])) });
