/** Searches a scenario, and throws unless the search is complete. */
import { formatTest } from './diagram.js';
import type { Scenario, ScenarioName } from './scenarios.js';
import { scenarios } from './scenarios.js';
import type { Result, SearchOptions } from './search.js';
import { search } from './search.js';

/** The error of a violation contains its shortest run as a test. */
export function verify(
  name: ScenarioName,
  options: SearchOptions,
): Extract<Result, { outcome: 'complete' }> {
  const { prepare, alike }: Scenario = scenarios[name];
  const first = search(prepare(), { ...options, alike });
  if (first.outcome === 'complete') return first;
  if (first.outcome === 'incomplete') {
    const { limit, states } = first;
    const text = `incomplete: the search reached its limit of ${limit} after ${states} states`;
    if (!('run' in first)) throw new Error(text);
    throw new Error(`${text}, in this run:\n\n${formatTest(name, 'endless steps', first.run)}`);
  }
  const second = search(prepare(), { ...options, alike, isShortest: true });
  const { rule, run } = second.outcome === 'violation' ? second : first;
  const which =
    second.outcome === 'violation' ? 'the shortest run' : 'a run, maybe not the shortest';
  throw new Error(
    `${rule}\nThis is ${which}. Paste it into marble-tests/exhaustive/found.test.ts:\n\n` +
      formatTest(name, rule, run),
  );
}
