/** Data of the first release's recipes in a program with today's. */
import { describe, expect, it, vi } from 'vitest';
import { jobs as oldJobs } from '../../adapters/compat/paths/recipes/jobs.js';
import { locks as oldLocks } from '../../adapters/compat/paths/recipes/locks.js';
import { rates as oldRates } from '../../adapters/compat/paths/recipes/rate-lease.js';
import { jobs } from '../../adapters/recipes/jobs.js';
import { locks } from '../../adapters/recipes/locks.js';
import { rates } from '../../adapters/recipes/rates.js';
import { slices } from '../../adapters/recipes/slices.js';
import { codecsOf } from '../../adapters/reducer/codecs.js';
import { ReducerMachine } from '../../adapters/reducer/machine.js';

const previous = slices({ jobs: oldJobs, locks: oldLocks, rates: oldRates });
const today = slices({ jobs, locks, rates });
const at = { index: 1, term: 1, offset: 0 };
const advice = 'rxraft/adapters/recipes';

describe.each([
  ['jobs', 0, { job: 'j', firing: 1 }],
  ['locks', 1, { type: 'acquire', name: 'l', owner: 'a', now: 1, forMs: 5 }],
  ['rates', 1, { key: 'r', window: 1, want: 2, limit: 7 }],
])('old %s', (slice, warnings, command) => {
  const bytes = codecsOf().commands.encode({ slice, command });

  it('are refused in a snapshot, and by a new version that does not convert them', async () => {
    const both = new ReducerMachine({ ...today, version: 2, previous }, codecsOf());
    both.apply(bytes, at);
    const restored = new ReducerMachine(today, codecsOf()).restore(both.snapshot(), 1);
    await expect(restored).rejects.toThrow(advice);
    expect(() => both.versions.switchTo(2)).toThrow(advice);
  });

  it('cause one warning if their log entries mean something else today', async () => {
    const warn = vi.fn();
    const application = new ReducerMachine(today, codecsOf(), warn);
    await Promise.allSettled([bytes, bytes].map(async (each) => application.apply(each, at)));
    expect(warn.mock.calls).toEqual(Array(warnings).fill([expect.stringContaining(advice)]));
  });
});
