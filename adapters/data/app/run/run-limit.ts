/**
 * The one time limit for the app's code. Past `maxRunMs`, `db` throws, so the code unwinds as after
 * any exception. Only code that still runs a little later is stopped by force.
 */
import type { TimestampProvider } from 'rxjs';
import { ConfigError } from '../../../../lib/index.js';
import { captureContext, maxDelayMs } from '../../../clock/internal.js';
import type { Reader } from '../data/reader.js';
import { AppError, codes } from '../wire/errors.js';
import { patienceTimes, runTimes } from '../wire/time-limits.js';

export interface Watchdog {
  /** Runs the work. False: it was stopped at the limit, and no `finally` in it has run. */
  (work: () => void, limitMs: number): boolean;
  /** Runs code whose `enterWith` ends with it, in a way that this watchdog can stop. */
  readonly isolate?: <T>(code: () => T) => T;
}

export class RanTooLong extends AppError {
  /** `name`: such as `command hold`. */
  constructor(name: string, limitMs: number) {
    const advice = 'look for an endless loop, split the work, or raise maxRunMs';
    super(codes.aborted, `${name} ran for more than ${limitMs} ms: ${advice}`);
  }
}

export class RunLimit {
  /** How long followers and pages wait for a node that has announced a long run. */
  readonly patienceMs: number;
  /** For the status, from the first forced stop on. It follows the id of the node. */
  notice: string | undefined;
  /** The trigger that runs within the current run. */
  trigger: string | undefined;
  private running: string | undefined;

  /** Throws a ConfigError. Without a watchdog, code is never stopped by force. */
  constructor(
    private readonly warn: (text: string) => void,
    private readonly watchdog: Watchdog | undefined,
    readonly maxRunMs: number = runTimes.defaultLimitMs,
  ) {
    if (typeof maxRunMs !== 'number' || !(maxRunMs >= 1)) {
      throw new ConfigError('maxRunMs', 'give milliseconds from 1, or Infinity for no limit');
    }
    this.patienceMs = Math.min(maxRunMs, patienceTimes.longestMs) + patienceTimes.beyondLimitMs;
  }

  /**
   * Throws a RanTooLong past the limit, whatever the code has returned, thrown or caught. The next
   * run sees nothing that this one has put into an `AsyncLocalStorage`.
   */
  run<T>(name: string, reader: Reader, clock: TimestampProvider, code: () => T): T {
    const deadline = clock.now() + this.maxRunMs;
    let late: RanTooLong | undefined;
    const requireTime = (): void => {
      if (clock.now() <= deadline || isDebugged()) return;
      throw (late ??= new RanTooLong(this.withTrigger(name), this.maxRunMs));
    };
    reader.onAccess = requireTime;
    this.running = name;
    try {
      return (this.watchdog?.isolate ?? captureContext())(code);
    } finally {
      reader.onAccess = undefined;
      this.running = undefined;
      requireTime();
    }
  }

  /**
   * Runs up to one time slice of such runs, since each call starts a watchdog's thread. Returns
   * the error of a forced stop, or null. `name`: for code outside of `run`.
   */
  watch(name: string, slice: () => void): RanTooLong | null {
    const limitMs = this.maxRunMs + runTimes.unwindMs;
    const watchdog = limitMs > maxDelayMs || isDebugged() ? undefined : this.watchdog;
    // An `enterWith` ends with the slice. A stop within an async scope would end the process.
    if (captureContext()(() => (watchdog ?? runToEnd)(slice, limitMs))) return null;
    const stopped = this.withTrigger(this.running ?? name);
    this.trigger = undefined;
    this.running = undefined;
    this.notice =
      `has stopped ${stopped} by force, which may have left objects of its program half ` +
      'changed';
    this.warn(`this node ${this.notice}: restart it`);
    return new RanTooLong(stopped, this.maxRunMs);
  }

  private withTrigger(name: string): string {
    const { trigger } = this;
    const isNamed = trigger === undefined || name === `trigger ${trigger}`;
    return isNamed ? name : `${name} with its trigger ${trigger}`;
  }
}

function runToEnd(work: () => void): boolean {
  work();
  return true;
}

/** Whether a debugger can pause this process. Asking opens no session. */
function isDebugged(): boolean {
  if (!globalThis.process?.features?.inspector) return false;
  return process.getBuiltinModule('node:inspector').url() !== undefined;
}
