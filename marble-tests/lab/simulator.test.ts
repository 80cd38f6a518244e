/** The page gets a preview at once, and the whole run later. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Simulator } from '../../adapters/lab/page/simulator.js';
import type { Plan } from '../../adapters/lab/run/plan.js';
import { run, runInParts } from '../../adapters/lab/run/run.js';

const steps = [{ at: 5000, type: 'kill', on: 'n1', key: '', value: '' }] as const;
const plan: Plan = { seed: 1, nodes: 5, until: 20_000, broken: [], steps };
const [early, late] = [
  { from: 2000, to: 2200 },
  { from: 15_000, to: 15_200 },
];

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it('a run in parts equals the run', () => {
  const nextPart = runInParts(plan);
  expect(nextPart()).toBeNull();
  let whole = nextPart();
  while (whole === null) whole = nextPart();
  expect(JSON.stringify(whole)).toBe(JSON.stringify(run(plan)));
});

it('returns previews until the whole run is finished', () => {
  const simulator = new Simulator();
  expect(simulator.run(plan, early).detailedPeriod).toBe(early);
  vi.advanceTimersToNextTimer();
  expect(simulator.run(plan, late).detailedPeriod).toBe(late);
  vi.runAllTimers();
  const whole = simulator.run(plan, early);
  expect(whole.detailedPeriod).toBeUndefined();
  expect(whole.messages).toHaveLength(run(plan).messages.length);
  expect(simulator.run(plan, late)).toBe(whole);
});

it.each([1, 100])('returns the run of the last edit, %i timers after an earlier one', (timers) => {
  const simulator = new Simulator();
  const next = { ...plan, seed: 2 };
  simulator.run(plan, early);
  for (let left = timers; left > 0; left -= 1) vi.advanceTimersToNextTimer();
  simulator.run(next, early);
  expect(simulator.run(next, late).plan).toBe(next);
  vi.runAllTimers();
  expect(simulator.run(next, late).plan).toBe(next);
});

it('ends the warm-up at the first edit', () => {
  const [simulator, redraw] = [new Simulator(), vi.fn()];
  simulator.warmUp(plan, early, redraw);
  vi.advanceTimersToNextTimer();
  simulator.run(plan, early);
  vi.runAllTimers();
  expect(redraw).toHaveBeenCalledOnce();
});
