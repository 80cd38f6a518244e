/**
 * The election timer. It draws each timeout at random, so that two nodes rarely ask for votes at
 * the same time (§5.2).
 *
 * The core resets the timer with every message of the leader, thousands of times a second. A reset
 * only moves the deadline: when the one pending timer fires, it checks whether the deadline has
 * passed, and if not, waits for the rest.
 */
import type { OperatorFunction, SchedulerLike, Subscriber, Subscription } from 'rxjs';
import { asyncScheduler, defer, Observable, pipe } from 'rxjs';
import type { ClockAction, Role } from '../../lib/action.js';
import { ConfigError } from '../../lib/config.js';
import type { ClockInput } from '../../lib/input.js';
import { inBackground, stopAfterDiagram } from './diagram-end.js';
import { patienceAdvice, warnOfPatience } from './patience-warning.js';
import { currentScheduler, isInDiagram, maxDelayMs, turnScheduler } from './turn-scheduler.js';
import { warnOfWaiting } from './waiting-warning.js';

export interface ClockOptions {
  /**
   * A follower or candidate gets `minimumElapsed` after `minimum`, and `timedOut` after up to
   * `jitter` more, chosen at random each time. Split votes are rare if the jitter is many times
   * what a message and a write to disk take. Milliseconds. Default 400 and 400. With one number
   * for both, the default heartbeat is 3/16 of that number. While that heartbeat is above the
   * minimum of the other nodes, as in a rolling change, they soon replace this node as the leader.
   */
  readonly electionTimeoutMs?: ElectionTimeout;
  /**
   * A leader gets `timedOut`, and sends heartbeats, after this time. It must be below the minimum
   * election timeout. A leader steps down after `maxHeartbeatsWithoutQuorum` heartbeats without an
   * answer of a quorum or of its disk, whatever the election timeout. Milliseconds. Default 75.
   */
  readonly heartbeatMs?: number;
  /** Returns a number from 0 to 1, different on every node. Default `Math.random`. */
  readonly random?: () => number;
  /** Its `now()` must be monotonic. Default `turnScheduler`, which follows a marble diagram. */
  readonly scheduler?: SchedulerLike;
  /**
   * Called when the timer fires, with the milliseconds by which it is late: how long the event loop
   * was blocked. If it throws, the stream errors.
   */
  readonly onLateness?: (latenessMs: number) => void;
}

export interface ElectionTimes {
  readonly minimum: number;
  readonly jitter: number;
}

/** The minimum and the jitter, or one number for both. */
export type ElectionTimeout = number | ElectionTimes;

export const defaultElectionTimeoutMs = 400;
export const defaultHeartbeatMs = 75;

/**
 * The election timer of a node. With a minimum of 4, a jitter of 4 and a heartbeat of 2, where `f`
 * sets a follower's timer, `l` a leader's, and `m` is `minimumElapsed`, `t` is `timedOut`:
 *
 *     actions             f-f---------l----|
 *     inputs              ------m--t----t--|
 *
 * Each `setElectionTimeout` replaces the one before. The clock waits two turns of the event loop
 * before it emits, so that a queued heartbeat can still reset the timer. Completes when its actions
 * complete. Warns once on the console when the node becomes patient, except in virtual time. Throws
 * a ConfigError for invalid durations.
 *
 * @example
 * ```ts
 * import { loop, raft, type Adapters } from 'rxraft';
 * import { clock } from 'rxraft/clock';
 *
 * declare const core: ReturnType<typeof raft>;
 * declare const others: Omit<Adapters, 'clock'>;
 *
 * // For a slow network: an election begins after 1 to 2 seconds without a leader.
 * const slow = clock({ electionTimeoutMs: 1000 });
 * loop(core, { ...others, clock: slow }).subscribe();
 * ```
 */
export function clock(options: ClockOptions = {}): OperatorFunction<ClockAction, ClockInput> {
  const settings = settingsOf(options);
  const scheduler = options.scheduler ?? turnScheduler;
  const warn = (text: string): void => {
    const isRealTime = scheduler === turnScheduler || scheduler === asyncScheduler;
    if (isRealTime && !isInDiagram()) console.warn(`rxraft: ${text}`);
  };
  const warning = pipe(
    warnOfPatience(() => warn(`a node ${patienceAdvice}`)),
    warnOfWaiting(warn),
  );
  if (scheduler !== turnScheduler) return pipe(warning, timeouts(settings));
  return (action$) =>
    defer(() => {
      if (!isInDiagram()) return action$.pipe(warning, timeouts(settings));
      // Timers in the background end with the diagram, so there is nothing else to stop.
      return action$.pipe(
        timeouts({ ...settings, scheduler: inBackground(asyncScheduler) }),
        stopAfterDiagram(asyncScheduler, () => undefined),
      );
    });
}

function timeouts(settings: Settings): OperatorFunction<ClockAction, ClockInput> {
  return (action$) =>
    new Observable((subscriber) => {
      const timer = new ElectionTimer(settings, subscriber);
      subscriber.add(() => timer.stop());
      subscriber.add(
        action$.subscribe({
          next: ({ role }) => timer.start(role),
          error: (error: unknown) => subscriber.error(error),
          complete: () => subscriber.complete(),
        }),
      );
    });
}

interface Settings {
  readonly minimumMs: number;
  readonly jitterMs: number;
  readonly heartbeatMs: number;
  readonly random: () => number;
  readonly scheduler: SchedulerLike;
  readonly onLateness: ((latenessMs: number) => void) | null;
}

/**
 * Turns of the event loop between the timer and the timeout. After a blocked event loop, timers run
 * first: the heartbeats in the sockets are read one turn later, and a core that batches its inputs
 * handles them in the next.
 */
const turnsBeforeTimeout = 2;

type Stage = 'idle' | 'minimum' | 'timeout';

class ElectionTimer {
  private stage: Stage = 'idle';
  private startedAt = 0;
  /** When the next input is due. */
  private deadline = Infinity;
  private timer: Subscription | null = null;
  /** When the timer fires or has fired. Infinity without one. */
  private firesAt = Infinity;
  private deliveredAt = Infinity;

  constructor(
    private readonly settings: Settings,
    private readonly subscriber: Subscriber<ClockInput>,
  ) {}

  start(role: Role): void {
    const { heartbeatMs, minimumMs, scheduler } = this.settings;
    this.stage = role === 'leader' ? 'timeout' : 'minimum';
    this.startedAt = scheduler.now();
    this.deadline = this.startedAt + (role === 'leader' ? heartbeatMs : minimumMs);
    if (this.deadline < this.firesAt) this.arm(this.startedAt);
  }

  stop(): void {
    this.stage = 'idle';
    this.deadline = Infinity;
    this.timer?.unsubscribe();
    this.timer = null;
  }

  private arm(now: number): void {
    this.timer?.unsubscribe();
    this.firesAt = this.deadline;
    // Node truncates the fraction, and would fire early.
    const delay = Math.max(0, Math.ceil(this.deadline - now));
    this.timer = this.settings.scheduler.schedule(() => this.guarded(() => this.onFired()), delay);
  }

  private onFired(): void {
    const now = this.settings.scheduler.now();
    this.settings.onLateness?.(Math.max(0, now - this.firesAt));
    this.yieldTurns(turnsBeforeTimeout);
  }

  private yieldTurns(turns: number): void {
    const now = this.settings.scheduler.now();
    // A hidden tab delays a timer by a minute if another timer has set it, so wait one turn.
    const isThrottled = turns === turnsBeforeTimeout && globalThis.document?.hidden;
    if (now < this.deadline && !isThrottled) {
      this.rearm(now);
    } else if (turns > 0) {
      this.timer = this.settings.scheduler.schedule(() =>
        this.guarded(() => this.yieldTurns(turns - 1)),
      );
    } else {
      this.deliver(now);
    }
  }

  private rearm(now: number): void {
    this.timer = null;
    this.firesAt = Infinity;
    if (this.deadline < Infinity) this.arm(now);
  }

  /** Changes the state before it emits: the node may set the next timeout synchronously. */
  private deliver(now: number): void {
    const minimums = Math.max(Math.floor((now - this.deliveredAt) / this.settings.minimumMs), 1);
    this.deliveredAt = now;
    if (this.stage === 'minimum') {
      this.stage = 'timeout';
      this.deadline = this.startedAt + this.settings.minimumMs + this.randomJitterMs();
      this.rearm(now);
      const input = { type: 'minimumElapsed' } as const;
      // See `ClockGap`.
      Object.defineProperty(input, 'minimums', { value: minimums });
      this.subscriber.next(input);
    } else {
      this.stage = 'idle';
      this.deadline = Infinity;
      this.rearm(now);
      this.subscriber.next({ type: 'timedOut' });
    }
  }

  private randomJitterMs(): number {
    const random = this.settings.random();
    if (!(random >= 0 && random <= 1))
      throw new ConfigError('random', `${random} is not between 0 and 1`);
    return random * this.settings.jitterMs;
  }

  /** An error in a timer would be uncaught, so this passes it to the subscriber. */
  private guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.subscriber.error(error);
    }
  }
}

/** Throws a ConfigError. */
export function electionTimesOf(given?: ElectionTimeout): ElectionTimes {
  const value = given ?? defaultElectionTimeoutMs;
  if (typeof value === 'object') {
    const { minimum, jitter } = value;
    checkDuration('electionTimeoutMs.minimum', minimum);
    checkDuration('electionTimeoutMs.jitter', jitter);
    checkDuration('electionTimeoutMs.minimum + jitter', minimum + jitter);
    return value;
  }
  if (typeof value === 'number' && value > 0 && 2 * value <= maxDelayMs) {
    return { minimum: value, jitter: value };
  }
  const shown = typeof value === 'string' ? `the text "${String(value)}"` : value;
  const text = `must be milliseconds above 0 and below 2^30, such as 2000, not ${shown}`;
  throw new ConfigError('electionTimeoutMs', text);
}

function checkDuration(field: string, ms: number): void {
  if (typeof ms === 'number' && ms > 0 && ms <= maxDelayMs) return;
  throw new ConfigError(field, `must be milliseconds above 0 and below 2^31, not ${ms}`);
}

function settingsOf(options: ClockOptions): Settings {
  const { minimum, jitter } = electionTimesOf(options.electionTimeoutMs);
  const scale =
    typeof options.electionTimeoutMs === 'number' ? minimum / defaultElectionTimeoutMs : 1;
  const { heartbeatMs = defaultHeartbeatMs * scale } = options;
  const { random = Math.random, scheduler = currentScheduler() } = options;
  checkDuration('heartbeatMs', heartbeatMs);
  if (heartbeatMs >= minimum) {
    throw new ConfigError(
      'heartbeatMs',
      `${heartbeatMs} is not below the minimum election timeout of ${minimum}: followers would ` +
        'time out between two heartbeats',
    );
  }
  const { onLateness = null } = options;
  return {
    minimumMs: minimum,
    jitterMs: jitter,
    heartbeatMs,
    random,
    scheduler: inBackground(scheduler),
    onLateness,
  };
}
