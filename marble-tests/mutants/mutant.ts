/** A planted bug: a small change of the source, and how it must be found. */
import type { AppScenario } from '../clusters/deployment/app-scenarios.js';
import type { FaultGroup } from '../clusters/deployment/hold-scenarios.js';
import type { Scenario } from '../clusters/deployment/scenarios.js';
import type { ShopScenario } from '../clusters/deployment/shop-scenarios.js';
import type { StoreScenario } from '../clusters/deployment/store-scenarios.js';

/** A test, by its file under `marble-tests` and its title. */
export interface NamedTest {
  readonly file: string;
  readonly title: string;
}

export interface Mutant {
  /** What the changed program does. Unique. */
  readonly name: string;
  /** What the removed code prevents: rows of known-failures.test.ts, or defects S1 to S21. */
  readonly failure: string;
  /** Relative to the root of the project. */
  readonly file: string;
  /** Occurs exactly once in the file. */
  readonly before: string;
  readonly after: string;
  /** The simulated deployment that finds it. Default: `simulate` runs. */
  readonly scenario?:
    | Scenario
    | { readonly app: AppScenario }
    | { readonly hold: FaultGroup }
    | { readonly shop: ShopScenario }
    | { readonly store: StoreScenario };
  /** The test that finds it. Default: the simulator must find it. */
  readonly test?: NamedTest;
  /** Why the simulator does not find it. */
  readonly because?: Reason;
}

/** Why the simulator does not find some bugs. */
export const reasons = {
  honest: 'nodes and clients of the simulator send only valid data',
  slow: 'the cluster recovers, but more slowly',
  cost: 'the result is the same, at a higher cost',
  room: 'the simulator of the core runs no rooms',
  scripted: 'each rule for lost data has a scripted test, so the simulator is not asked',
  rare: 'too rare for 1,000 seeds, or for 20 deployments',
} as const;

export type Reason = keyof typeof reasons;
