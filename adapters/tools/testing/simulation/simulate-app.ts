/** Runs an app and its users under seeded faults, in virtual time. */
import { ConfigError } from '../../../../lib/index.js';
import type { Api, AppState, Calls, LocalApp, Target, UserOf } from '../../../data/app/internal.js';
import { apiOf, isUnavailable, readOnce, targetOf } from '../../../data/app/internal.js';
import type { App, ReadOnlyDatabase } from '../../../data/app/index.js';
import { Refused } from '../../../data/app/index.js';
import { errorMessage } from '../../../errors.js';
import type { AppWorld } from './app-faults.js';
import { FaultyAppCluster } from './app-faults.js';
import { Random } from './faults.js';
import { NodeTime, VirtualTime } from './node-time.js';
import { seedGlobals } from './seeded-globals.js';

export interface AppSimulationOptions<A extends App> {
  /** An integer. It determines the run. */
  readonly seed: number;
  /** Each gets a page. Name a user twice for two pages. */
  readonly users: readonly UserOf<A>[];
  /** One action, which a user repeats. It may reject with a Refused or `rxraft/unavailable`. */
  readonly act: (page: Api<A>, random: Random, user: UserOf<A>) => PromiseLike<unknown>;
  /** Checks each committed state after `setup`. It throws or returns false if that is wrong. */
  readonly invariant?: (db: ReadOnlyDatabase<A['tables']>) => unknown;
  /** Runs before the users and the faults, for example to fill tables. */
  readonly setup?: (node: LocalApp<A>) => PromiseLike<unknown>;
  /** How long users act, in virtual time. Default 20,000. */
  readonly durationMs?: number;
  /** Whether the app may throw this, as a task whose mock fails on purpose does. Default: no. */
  readonly isExpected?: (error: unknown, source: string) => boolean;
}

export interface AppSimulationReport {
  /** The numbers of commands that have resolved and rejected. */
  readonly resolved: number;
  readonly rejected: number;
  /** The last 1,000 commands, outcomes and faults. */
  readonly events: readonly string[];
}

const epochMs = Date.UTC(2026);
/** Request ids must outlast all jumps of the clock. */
const maxSkippedMs = 3_000_000;
const patienceMs = 120_000;
const eventCounts = { kept: 1000, shown: 30 };
/** A longer chain of promises continues after the next event. */
const promiseTurns = 30;

let lastRun: Promise<unknown> = Promise.resolve();

/**
 * Runs an app on a cluster in virtual time. The `users` repeat `act` while messages are disturbed,
 * and nodes are cut off and crash. Rejects with the seed and the last events if the invariant
 * breaks, or if the app or `act` throws anything but a Refused or `rxraft/unavailable`. Rejects
 * with a ConfigError for invalid options.
 *
 * The seed determines the run, including `Date.now()` and random numbers. It does not determine
 * `new Date()`, so write `new Date(now)`. The clock jumps ahead to the timers of the app, by up to
 * 50 minutes in all. Real timers and I/O wait until the run ends, so give your tasks mocks.
 */
export async function simulateApp<A extends App>(
  app: A,
  options: AppSimulationOptions<A>,
): Promise<AppSimulationReport> {
  validate(options);
  // One at a time, because each replaces global functions.
  const run = lastRun.then(() => new AppRun(options).run(app));
  lastRun = run.catch(() => undefined);
  return run;
}

function validate<A extends App>(options: Partial<AppSimulationOptions<A>> = {}): void {
  const { seed, users, act, durationMs = 1 } = options;
  if (!Number.isSafeInteger(seed)) throw new ConfigError('seed', 'give an integer');
  if (!Array.isArray(users) || users.length === 0) {
    throw new ConfigError('users', 'give a list of at least one user');
  }
  if (typeof act !== 'function') throw new ConfigError('act', 'give a function of a page');
  if (!(durationMs > 0 && durationMs < Infinity)) {
    throw new ConfigError('durationMs', 'give a finite number above 0');
  }
}

class AppRun<A extends App> implements AppWorld {
  private readonly time = new VirtualTime();
  readonly scheduler = new NodeTime(this.time);
  readonly random: Random;
  private readonly report = { resolved: 0, rejected: 0, events: [] as string[] };
  private failure: Error | null = null;
  private skippedMs = 0;
  private checkedRevision = 0;
  /** Null during `setup`. */
  private endMs: number | null = null;

  constructor(private readonly options: AppSimulationOptions<A>) {
    this.random = Random.of(options.seed, 1);
  }

  async run(app: A): Promise<AppSimulationReport> {
    const { seed, users, setup, durationMs = 20_000 } = this.options;
    const restore = seedGlobals(Random.of(seed, 2), this.now, () => this.time.now);
    try {
      // The nodes need no stop: they end with their time.
      const cluster = new FaultyAppCluster(app, this);
      await this.during('setup', 0, async () => setup?.(cluster.node('a')));
      this.endMs = this.time.now + durationMs;
      await this.during('act', durationMs, async () => {
        const acting = users.map((user, at) => this.act(cluster, user, at));
        await Promise.all([this.injectFaults(cluster), ...acting]);
        await this.delay(2000);
      });
      return this.report;
    } finally {
      restore();
    }
  }

  readonly now = (): number => epochMs + Math.floor(this.time.now) + this.skippedMs;

  readonly skipTo = (time: number): void => {
    const ms = Math.ceil(time - this.now());
    if (ms <= 0 || this.skippedMs + ms > maxSkippedMs) return;
    this.skippedMs += ms;
    this.note(`the clock jumps by ${ms} ms, to the next timer`);
  };

  readonly note = (text: string): void => {
    const { events } = this.report;
    events.push(`${this.time.now.toFixed(0).padStart(6)} ms  ${text.slice(0, 300)}`);
    if (events.length > eventCounts.kept) events.shift();
  };

  readonly onError = (error: unknown, source: string): void => {
    const text = errorMessage(error);
    const isNoBug = isOrdinary(error) || /^(its leader was|two leaders were) lost/.test(text);
    if (isNoBug || this.options.isExpected?.(error, source)) this.note(`${source}: ${text}`);
    else this.fail(error, source);
  };

  readonly onApplied = (state: AppState): void => {
    const { invariant } = this.options;
    if (state.store.revision <= this.checkedRevision) return;
    this.checkedRevision = state.store.revision;
    if (invariant === undefined || this.endMs === null) return;
    try {
      const result = readOnce(state, invariant);
      if (result === false) throw new Error('it returned false');
    } catch (error) {
      if (!isUnavailable(error)) this.fail(error, 'the invariant');
    }
  };

  private get isActive(): boolean {
    return this.time.now < (this.endMs ?? 0);
  }

  private async injectFaults(cluster: FaultyAppCluster<A>): Promise<void> {
    while (this.isActive) {
      await this.delay(this.random.between(100, 2500));
      const end = cluster.injectFault();
      await this.delay(this.random.between(10, this.random.oneOf(500, 3000)));
      end();
    }
  }

  private async act(cluster: FaultyAppCluster<A>, user: UserOf<A>, place: number): Promise<void> {
    const random = Random.of(this.options.seed, 3, place);
    const first = place % cluster.ids.length;
    const ids = [...cluster.ids.slice(first), ...cluster.ids.slice(0, first)];
    const page = this.noting(cluster.connect(user, ids), textOf(user));
    while (this.isActive) {
      try {
        await this.options.act(page, random, user);
      } catch (error) {
        if (!isOrdinary(error)) this.onError(error, 'act');
      }
      await this.delay(random.between(1, random.oneOf(10, 300)));
    }
  }

  private noting(page: Api<A>, user: string): Api<A> {
    const { calls } = targetOf(page.query) as Target;
    const command: Calls['command'] = (name, input, onShown) => {
      const text = `${user} ${name}(${textOf(input)})`;
      const onEnd = (how: 'resolved' | 'rejected', outcome: unknown): void => {
        this.report[how] += 1;
        this.note(`${text} ${how} ${textOf(outcome)}`);
      };
      this.note(text);
      const result = calls.command(name, input, onShown);
      result.then(
        (value) => onEnd('resolved', value),
        (error: unknown) => onEnd('rejected', error),
      );
      return result;
    };
    return apiOf({ ...calls, command });
  }

  private delay(ms: number): Promise<void> {
    return new Promise((resolve) => this.time.after(ms, resolve));
  }

  /** Lets time pass until the work has ended. Throws the first failure. */
  private async during(source: string, ms: number, work: () => Promise<unknown>): Promise<void> {
    const late = 'it does not end. It may wait for the app, but not for real timers or I/O';
    const limit = this.time.after(ms + patienceMs, () => this.fail(new Error(late), source));
    work().then(
      () => (limit.work = null),
      (error: unknown) => this.fail(error, source),
    );
    while (this.failure === null && limit.work !== null) {
      this.time.step();
      for (let turn = 0; turn < promiseTurns; turn += 1) await Promise.resolve();
    }
    if (this.failure !== null) throw this.failure;
  }

  private fail(cause: unknown, source: string): void {
    const head = `seed ${this.options.seed}: ${source} has failed: ${errorMessage(cause)}`;
    const lines = [head, ...this.report.events.slice(-eventCounts.shown)];
    this.failure ??= new Error(lines.join('\n'), { cause });
  }
}

function isOrdinary(error: unknown): boolean {
  return error instanceof Refused || isUnavailable(error);
}

function textOf(value: unknown): string {
  if (value === undefined) return '';
  return JSON.stringify(value, (_, part: unknown) => (typeof part === 'bigint' ? `${part}` : part));
}
