import { NEVER, VirtualTimeScheduler } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { Commits } from '../../adapters/replica/file/commits.js';
import type { Machine, StateFile } from '../../adapters/replica/index.js';
import { ReplicatedState } from '../../adapters/replica/state/replicated-state.js';
import { stateOf, Store } from '../../adapters/store/index.js';
import { schedulerTime } from '../stepped-time.js';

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
