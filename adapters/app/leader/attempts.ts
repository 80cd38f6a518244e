/** Times the runs of the app's code on the leader, and decides which work must be announced. */
import type { SchedulerLike } from 'rxjs';
import type { Reader } from '../data/reader.js';
import { AppError, codes } from '../errors.js';
import type { Runtime } from '../runtime.js';
import { endingOf, maxRunMs, slowMs, tooLongError } from '../runtime.js';
import type { Ending } from '../statistics.js';
import type { Announcements, Work } from './announcements.js';

const maxLostAttempts = 2;
/** A name is no longer slow after this many quick runs in a row. */
const quickRuns = 100;
const maxStopped = 1000;

export class Attempts {
  /** The quick runs that each slow name still needs. */
  private readonly slowNames = new Map<string, number>();
  /** The ids of the work that the watchdog has stopped. */
  private readonly stopped = new Set<string>();
  private running: Work | null = null;

  constructor(
    private readonly runtime: Runtime,
    private readonly announcements: Announcements,
    private readonly scheduler: SchedulerLike,
  ) {}

  isSuspect({ id, name, isRepeated }: Work): boolean {
    return (
      (isRepeated || (this.slowNames.size > 0 && this.slowNames.has(name))) && !this.stopped.has(id)
    );
  }

  /** Throws the exception of the code, or an AppError `aborted`. */
  run<T>(work: Work, code: () => T, reader: Reader | null): T {
    const tally = this.runtime.statistics.of(work.procedure ?? '');
    if (this.stopped.size > 0 && this.stopped.has(work.id)) {
      this.announcements.onSlowRun(maxRunMs);
      throw tooLongError(work.name);
    }
    if ((this.announcements.lostAttempts(work) ?? 0) >= maxLostAttempts) {
      const advice = 'check whether it ends its process, or runs out of memory';
      tally?.add('fault', 0);
      throw new AppError(codes.aborted, `two leaders were lost during ${work.name}: ${advice}`);
    }
    const begin = this.scheduler.now();
    const cost = reader?.cost ?? 0;
    let ending: Ending = 'result';
    this.running = work;
    try {
      return code();
    } catch (error) {
      ending = endingOf(error);
      throw error;
    } finally {
      this.running = null;
      const ms = this.scheduler.now() - begin;
      tally?.add(ms > maxRunMs ? 'fault' : ending, ms, (reader?.cost ?? 0) - cost);
      this.onEnd(work, ms);
    }
  }

  /** The watchdog has stopped the current run. It fails when its job runs again. */
  onStopped(): void {
    const { running, stopped } = this;
    if (running === null) return;
    this.running = null;
    this.runtime.statistics.of(running.procedure ?? '')?.add('fault', maxRunMs);
    this.slowNames.set(running.name, quickRuns);
    const [oldest] = stopped.add(running.id);
    if (stopped.size > maxStopped) stopped.delete(oldest as string);
  }

  /** Throws beyond the limit, so that a node without a watchdog has the same rule. */
  private onEnd({ name }: Work, ms: number): void {
    const { slowNames } = this;
    if (ms >= slowMs) {
      slowNames.set(name, quickRuns);
      this.announcements.onSlowRun(Math.min(ms, maxRunMs));
      if (ms > maxRunMs) throw tooLongError(name);
      this.runtime.timed(name, ms);
    } else if (slowNames.size > 0) {
      const left = (slowNames.get(name) ?? 0) - 1;
      if (left > 0) slowNames.set(name, left);
      else slowNames.delete(name);
    }
  }
}
