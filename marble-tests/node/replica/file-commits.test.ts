import { NEVER, of, VirtualTimeScheduler } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Commits } from '../../../adapters/node/replica/file/commits.js';
import { Pace } from '../../../adapters/node/replica/file/pace.js';
import type { Machine, StateFile } from '../../../adapters/node/replica/internal.js';
import { ReplicatedState } from '../../../adapters/node/replica/state/replicated-state.js';
import { stateOf, Store } from '../../../adapters/data/store/internal.js';
import { schedulerTime } from '../../stepped-time.js';

it('pauses for a second for each MiB of the last commit, from 1 to 10 seconds', async () => {
  const scheduler = new VirtualTimeScheduler(undefined, 0);
  const sizesMiB = [0.1, 3, 15, 0.1];
  const seconds: number[] = [];
  const file: Partial<StateFile> = {
    get changedBytes() {
      return (sizesMiB[seconds.length] ?? 0) * 2 ** 20;
    },
    commit: () => Promise.resolve(void seconds.push(Math.round(scheduler.now() / 1000))),
  };
  const state = new ReplicatedState(stateOf(new Store()) as Machine);
  const commits = new Commits(file as StateFile, state, () => ({ term: 1, index: 1 }));
  const duty = commits.duty(NEVER, scheduler).subscribe();
  onTestFinished(() => duty.unsubscribe());
  await schedulerTime(scheduler, 20).pass(15_500);
  expect(seconds).toEqual([0, 1, 4, 14, 15]);
});

it.each([
  [0, 1],
  [20, 5],
  [1000, 8],
])('after %i ms of other work, fills an index for %i ms', async (otherMs, expected) => {
  let now = 0;
  const slices = [0];
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now);
  const pause = vi.spyOn(Pace.prototype, 'pause').mockImplementation(async () => {
    now += otherMs;
    slices.unshift(0);
  });
  const file: Partial<StateFile> = {
    commit: () => Promise.resolve(),
    work: () => {
      now += 1;
      slices[0] = (slices[0] ?? 0) + 1;
      return slices.length < 4;
    },
  };
  const state = new ReplicatedState(stateOf(new Store()) as Machine);
  const commits = new Commits(file as StateFile, state, () => ({ term: 1, index: 1 }));
  const duty = commits.duty(of(0), new VirtualTimeScheduler()).subscribe();
  await new Promise(setImmediate);
  duty.unsubscribe();
  for (const spy of [clock, pause]) spy.mockRestore();
  expect(slices.slice(1)).toEqual([expected, expected, 1]);
});
