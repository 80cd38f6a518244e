import { loadCopy } from '../exhaustive/build.js';
import type { Bug } from './bugs.js';
import type { check as sourceCheck, Outcome, Scenario } from './check.js';

export type Check = typeof sourceCheck;

/** Loads the check as a bundle, which runs faster than Vitest's modules, and can have a bug. */
export async function checkWith(bug?: Bug): Promise<Check> {
  return (await loadCopy<{ check: Check }>('progress', ['check'], bug)).check;
}

/** Runs the scenarios. A failure contains its scenario, which `check` takes to repeat it. */
export function checkAll(
  check: Check,
  scenarios: readonly Scenario[],
): { outcomes: Outcome[]; failures: string[] } {
  const outcomes = scenarios.map((scenario) => check(scenario));
  const failures = outcomes.flatMap(({ violations }, at) =>
    violations.map((violation) => `${violation}: ${JSON.stringify(scenarios[at])}`),
  );
  return { outcomes, failures };
}
