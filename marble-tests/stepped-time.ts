/**
 * Lets virtual time pass in steps, so that a test can await its promises. A wait fails after a
 * number of steps, however long they take on the machine.
 */
import { setImmediate } from 'node:timers/promises';
import type { VirtualTimeScheduler } from 'rxjs';
import { vi } from 'vitest';

interface Limit {
  readonly maxSteps?: number;
  readonly error?: () => Error;
}

export interface SteppedTime {
  readonly pass: (ms: number) => Promise<unknown>;
  readonly until: (isDone: () => boolean) => Promise<void>;
  /** Waits for the promise, and resolves or rejects as it does. */
  readonly settle: <T>(promise: Promise<T>) => Promise<T>;
}

function waits(step: () => Promise<unknown>, limit: Limit = {}): Omit<SteppedTime, 'pass'> {
  const { maxSteps = 6000, error = () => new Error(`not done after ${maxSteps} steps`) } = limit;
  async function until(isDone: () => boolean): Promise<void> {
    for (let steps = 0; !isDone(); steps += 1) {
      if (steps >= maxSteps) throw error();
      await step();
    }
  }
  async function settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await until(() => isSettled);
    return promise;
  }
  return { until, settle };
}

/** Runs the work that is due within `ms`. No promise settles meanwhile. */
export function advance(scheduler: VirtualTimeScheduler, ms: number): void {
  scheduler.maxFrames = scheduler.frame + ms;
  scheduler.flush();
  scheduler.frame = scheduler.maxFrames;
}

/** The time of an RxJS scheduler. Its `pass` rounds up to whole steps. */
export function schedulerTime(
  scheduler: VirtualTimeScheduler,
  stepMs: number,
  limit?: Limit,
): SteppedTime {
  function step(): Promise<void> {
    advance(scheduler, stepMs);
    return setImmediate();
  }
  function pass(ms: number): Promise<void> {
    const end = scheduler.frame + ms;
    return waits(step, { maxSteps: ms / stepMs + 1 }).until(() => scheduler.frame >= end);
  }
  return { pass, ...waits(step, limit) };
}

/** The time of `vi.useFakeTimers()`. */
export function fakeTime(stepMs: number): SteppedTime {
  const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);
  return { pass, ...waits(() => pass(stepMs)) };
}

export const { pass, settle } = fakeTime(5);

/** Like `settle`, but resolves with the error if the promise rejects. */
export function outcomeOf<T>(promise: Promise<T>): Promise<T | Error> {
  return settle(promise.catch((error: unknown) => error as Error));
}
