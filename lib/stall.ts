/**
 * Notices that the disk of a follower hangs. Such a node applies nothing, but it still has a
 * leader. Each call restarts its timer, so it gets no input that tells the time. Therefore a write
 * that outlasts several calls makes the node leave its timer running, and count the minimums.
 */
import { startWait } from './patience.js';
import type { State } from './state.js';

/** Plain data, because a `Recorder` writes it as JSON. */
export interface Stall {
  /** The leader's calls, and the minimum election timeouts, since a write has last ended. */
  calls: number;
  minimums: number;
  /** A call has arrived without restarting the timer. */
  isTimerKept: boolean;
}

const callsBeforeTiming = 10;

/** With the default clock, this is two seconds. */
const hungMinimums = 5;

/** Called for each call of the leader. True if the call must not restart the timer. */
export function keepsTimer<C, S>({ stall, writes, patience, timerDue }: State<C, S>): boolean {
  if (writes.length === 0) return false;
  stall.calls += 1;
  // The timer of a patient follower runs on anyway.
  const isBeforeMinimum = patience.factor === 1 && patience.restarts === 0 && !timerDue;
  return (stall.isTimerKept = stall.calls > callsBeforeTiming && isBeforeMinimum);
}

/** Called at each minimum. True if it has only timed the write, and the leader is not silent. */
export function isTimingWrite<C, S>(state: State<C, S>): boolean {
  const { stall } = state;
  if (state.writes.length > 0) stall.minimums += 1;
  if (!stall.isTimerKept) return false;
  stall.isTimerKept = false;
  startWait(state);
  return true;
}

/** A write has ended. */
export function endStall<C, S>(state: State<C, S>): void {
  const { stall } = state;
  // The new timer is an action, with which `selectStatus` shows the change.
  if (stall.isTimerKept && state.role === 'follower') startWait(state);
  stall.calls = stall.minimums = 0;
  stall.isTimerKept = false;
}

export function isDiskHung<C, S>({ stall, patience }: State<C, S>): boolean {
  return stall.minimums >= hungMinimums * patience.factor;
}
