/**
 * Runs the app's code on the leader within its time limit, and notes which names are slow.
 *
 * Work that may depose its leader runs in a "round" (attempts.ts): the leader first asks the
 * followers for patience, and logs a list of that work. It deletes the list when the work has run.
 * If the next leader finds the list, it counts a lost attempt for each work on it.
 */
import type { Reader } from '../../data/reader.js';
import { AppError, codes } from '../../wire/errors.js';
import type { RanTooLong } from '../../run/run-limit.js';
import type { Runtime } from '../../run/runtime.js';
import { endingOf } from '../../run/runtime.js';
import type { Ending } from '../../run/statistics.js';
import { runTimes } from '../../wire/time-limits.js';
import type { AttemptRounds, Work } from './attempts.js';
import type { Leader } from '../leader.js';

const maxLostAttempts = 2;
/** A name is no longer slow after this many quick runs in a row. */
const quickRuns = 100;
const maxStopped = 1000;

export class CodeRunner {
  /** The quick runs that each slow name still needs. */
  private readonly slowNames = new Map<string, number>();
  /** What the watchdog has stopped, by `stopKeyOf`. */
  private readonly stopped = new Map<string, RanTooLong>();
  private running: Work | null = null;

  constructor(
    private readonly runtime: Runtime,
    private readonly rounds: AttemptRounds,
    private readonly leader: Leader,
  ) {}

  /** Whether the work may depose its leader, because it is a repetition or its name was slow. */
  needsRound(work: Work): boolean {
    const { name, isRepeated } = work;
    return (
      (isRepeated || (this.slowNames.size > 0 && this.slowNames.has(name))) &&
      !this.stopped.has(this.stopKeyOf(work))
    );
  }

  /** Throws the exception of the code, or an AppError `aborted`. */
  run<T>(work: Work, code: () => T, reader: Reader): T {
    const { statistics, runLimit } = this.runtime;
    const tally = statistics.of(work.procedure ?? '');
    const stop = this.stopped.size > 0 && this.stopped.get(this.stopKeyOf(work));
    if (stop) {
      this.rounds.onSlowRun(runLimit.maxRunMs);
      throw stop;
    }
    if ((this.rounds.lostAttempts(work) ?? 0) >= maxLostAttempts) {
      const advice = 'check whether it ends its process, or whether their network has failed';
      const text = `two leaders were lost during ${work.name}: ${advice}`;
      const error = new AppError(codes.aborted, text);
      tally?.add('fault', 0, 0, error);
      throw error;
    }
    const begin = this.leader.scheduler.now();
    const { cost } = reader;
    let ending: Ending = 'result';
    let thrown: unknown;
    this.running = work;
    try {
      return runLimit.run(work.name, reader, this.leader.scheduler, code);
    } catch (error) {
      ending = endingOf(error);
      thrown = error;
      throw error;
    } finally {
      this.running = null;
      const ms = this.leader.scheduler.now() - begin;
      tally?.add(ending, ms, reader.cost - cost, thrown);
      this.onEnd(work, ms);
    }
  }

  /** The watchdog has stopped the current run. It fails when its job runs again. */
  onStopped(error: RanTooLong): void {
    const { running, stopped } = this;
    const { statistics, runLimit } = this.runtime;
    if (running === null) return;
    this.running = null;
    statistics.of(running.procedure ?? '')?.add('fault', runLimit.maxRunMs, 0, error);
    this.slowNames.set(running.name, quickRuns);
    const [oldest] = stopped.set(this.stopKeyOf(running), error).keys();
    if (stopped.size > maxStopped) stopped.delete(oldest as string);
  }

  /** A stop counts only in its term: a leader that was deposed meanwhile may have been frozen. */
  private stopKeyOf({ id }: Work): string {
    return `${this.leader.term() ?? 0} ${id}`;
  }

  private onEnd({ name }: Work, ms: number): void {
    const { slowNames, runtime } = this;
    if (ms >= runTimes.slowMs) {
      slowNames.set(name, quickRuns);
      this.rounds.onSlowRun(Math.min(ms, runtime.runLimit.maxRunMs));
      runtime.timed(name, ms);
    } else if (slowNames.size > 0) {
      const left = (slowNames.get(name) ?? 0) - 1;
      if (left > 0) slowNames.set(name, left);
      else slowNames.delete(name);
    }
  }
}
