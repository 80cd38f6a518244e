/** Turns the scheduler that a user gives to an entry point into the schedulers of its parts. */
import type { OperatorFunction, SchedulerLike } from 'rxjs';
import { asyncScheduler, pipe } from 'rxjs';
import type { ClockAction } from '../../lib/action.js';
import type { ClockInput } from '../../lib/input.js';
import { clock } from './clock.js';
import { inBackground, stopAfterDiagram } from './diagram-end.js';
import { currentScheduler } from './turn-scheduler.js';

export interface NodeTime {
  readonly clock: OperatorFunction<ClockAction, ClockInput>;
  /** For the timers that go on as long as the node runs: checks, retries, pings. */
  readonly upkeep: SchedulerLike;
}

interface TimeOptions {
  readonly scheduler?: SchedulerLike | null | undefined;
  readonly clock?: NodeTime['clock'] | undefined;
  readonly timeoutMs?: number | undefined;
}

/** The time of a node on any scheduler. Virtual time ends, and then calls `halt`. */
export function nodeTime(options: TimeOptions, halt: () => void): NodeTime {
  const { scheduler: turns = currentScheduler(), timeoutMs = 5000 } = options;
  const scheduler = turns ?? asyncScheduler;
  const elections = options.clock ?? clock({ scheduler });
  return {
    clock: pipe(elections, stopAfterDiagram(scheduler, halt, timeoutMs)),
    upkeep: inBackground(scheduler),
  };
}

/**
 * The `upkeep` for a recipe or a channel, which shares its scheduler with the user's own timers.
 * `leaseMs`: the lease that its timers renew or wait for.
 */
export function upkeepOf(
  { scheduler }: { readonly scheduler?: SchedulerLike | undefined },
  leaseMs = 0,
): SchedulerLike {
  // The lease must run out before another node can react, so a diagram waits for two.
  return inBackground(scheduler ?? currentScheduler(), 2 * leaseMs);
}
