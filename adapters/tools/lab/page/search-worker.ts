/** Searches for harm away from the page, so that it stays fluent. */
import type { Plan } from '../run/plan.js';
import { harmOf } from '../search.js';

export interface SearchReport {
  readonly runs: number;
  readonly found: Plan | null;
}

/** How many seeds to try between two reports. */
const seedsPerReport = 50;

addEventListener('message', ({ data }: MessageEvent<Plan>) => {
  let seed = 0;
  const search = (): void => {
    for (const end = seed + seedsPerReport; seed < end;) {
      const found = harmOf(data, (seed += 1));
      if (found === null) continue;
      postMessage({ runs: seed, found } satisfies SearchReport);
      return;
    }
    postMessage({ runs: seed, found: null } satisfies SearchReport);
    setTimeout(search);
  };
  search();
});
