/** All scenarios by name: those of `scenarios.ts` and `lost-data.ts`, and the pairs of features. */
import { lostData } from './lost-data.js';
import { pairs } from './pairs.js';
import type { Scenario } from './scenarios.js';
import { scenarios } from './scenarios.js';

export const catalog: Readonly<Record<string, Scenario>> = { ...scenarios, ...lostData, ...pairs };

export function scenarioNamed(name: string): Scenario {
  const scenario = catalog[name];
  if (scenario === undefined) throw new Error(`there is no scenario "${name}"`);
  return scenario;
}
