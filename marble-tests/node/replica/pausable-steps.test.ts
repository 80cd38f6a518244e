/** Long work that makes way for more urgent work. */
import { asyncScheduler } from 'rxjs';
import { expect, it } from 'vitest';
import { pausableSteps } from '../../../adapters/node/replica/operators/pausable-steps.js';
import { marbles } from '../../marbles.js';

/** Each step takes one frame. The first frame after a start or a pause only gets the iterator. */
const slowScheduler = {
  now: () => asyncScheduler.now(),
  schedule: (work: (this: unknown) => void) =>
    asyncScheduler.schedule(function () {
      work.call({ schedule: () => this.schedule(null, 1), unsubscribe: () => this.unsubscribe() });
    }, 1),
};

it.each([
  ['run to their end', 'f', '^', '--abcd|'],
  ['go on where they paused', 'f---t--f', '^', '--ab-----cd|'],
  ['begin after a pause', 't--f', '^', '-----abcd|'],
  ['are closed during a pause', 'f---t', '^-----!', '--ab'],
])('steps %s', (_, pauses, subscription, expected) => {
  let isClosed = false;
  function* steps() {
    try {
      yield* 'abcd';
    } finally {
      isClosed = true;
    }
  }
  marbles((m) => {
    const isPaused$ = m.cold(pauses, { f: false, t: true });
    const step$ = pausableSteps(steps(), isPaused$, slowScheduler as never);
    m.expect(step$, subscription).toBeObservable(expected);
  })();
  expect(isClosed).toBe(true);
});
