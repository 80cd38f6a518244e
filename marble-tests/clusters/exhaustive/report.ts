/** Searches a scenario, and throws unless the search is complete. */
import { scenarioNamed } from './catalog.js';
import { formatTest } from './diagram.js';
import { Reach } from './reach.js';
import type { SearchOptions } from './search.js';
import { search } from './search.js';

/** The error of a violation contains its shortest run as a test. */
export function verify(
  name: string,
  options: SearchOptions,
): { readonly states: number; readonly isReached: boolean } {
  const { prepare, alike, reaches } = scenarioNamed(name);
  const cluster = prepare();
  const reach = new Reach(cluster, reaches);
  const first = search(cluster, { ...options, alike, onState: reach.onState });
  if (first.outcome === 'complete') return { states: first.states, isReached: reach.isReached };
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
    `${rule}\nThis is ${which}. Paste it into marble-tests/clusters/exhaustive/found.test.ts:\n\n` +
      formatTest(name, rule, run),
  );
}
