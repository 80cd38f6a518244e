/**
 * Judges the searches of the gate by 40 random mutants, and prints the verdict on each. Run it by
 * hand: `RXRAFT_CAMPAIGN=1 npm run test:exhaustive -- guards`. `RXRAFT_SEED` draws another sample.
 */
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { seed, shareOf } from '../../search.js';
import type { Build } from './build.js';
import { buildWith } from './build.js';
import { shuffledMutants } from './guards.js';

const sample = (await shuffledMutants(seed)).slice(0, 40);

/** Interrupts a mutant that loops. */
const within = <T>(timeout: number, run: () => T): T =>
  runInNewContext('run()', { run }, { timeout }) as T;

/** Only a violation counts as found. A mutant that fails the gate in another way is noticed. */
function verdictOf({ catalog, Reach, search }: Build): string {
  let verdict = 'missed';
  for (const [name, { prepare, alike, reaches, gate }] of Object.entries(catalog)) {
    for (const bounds of gate) {
      try {
        const cluster = within(3000, prepare);
        const reach = new Reach(cluster, reaches);
        const options = { bounds, alike, timeLimitMs: 20_000, onState: reach.onState };
        const result = within(90_000, () => search(cluster, options));
        if (result.outcome === 'violation') return `found in ${name}: ${result.rule}`;
        if (result.outcome === 'incomplete') verdict = `noticed in ${name}: incomplete`;
        else if (!reach.isReached) verdict = `noticed in ${name}: not reached`;
      } catch (error) {
        verdict = `noticed in ${name}: ${String(error)}`;
      }
    }
  }
  return verdict;
}

it.each(shareOf(sample).map((mutant) => [mutant.name, mutant] as const))(
  '%s',
  async (name, mutant) => {
    expect(mutant.after).not.toBe(mutant.before);
    process.stdout.write(`${name}\n    ${verdictOf(await buildWith(mutant))}\n`);
  },
);
