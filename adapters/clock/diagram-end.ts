/**
 * Ends the nodes of a marble diagram. A TestScheduler runs until no timer is pending, and a node
 * always has one. So the nodes stop well after the last marble and the last timer of the test. If
 * the test goes on without them, it fails. Outside of a diagram, nothing here has an effect.
 */
import type { MonoTypeOperatorFunction, SchedulerLike } from 'rxjs';
import { asyncScheduler, identity, noop, Subscription, tap, VirtualTimeScheduler } from 'rxjs';
import { withoutContext } from './start-context.js';
import { isTurnScheduler, schedulerOf } from './turn-scheduler.js';

/** Counted in timeouts of the nodes. With the default clock, 1,000 take 75 seconds. */
const timeouts = { perCheck: 100, afterLastEvent: 1000, limit: 200_000 };

/** Shorter timers may be messages or writes under way, which never end. */
const shortTimerMs = 2000;

const remedy =
  "End each subscription, and say how long the test lasts: expectObservable(stream$, '^ 10m !').";

/**
 * An operator for the inputs from a node's clock. Calls `stop` when the diagram is over, at least
 * `reactionMs` after its last event.
 */
export function stopAfterDiagram<T>(
  scheduler: SchedulerLike,
  stop: () => void,
  reactionMs = 0,
): MonoTypeOperatorFunction<T> {
  const diagram = diagramOf(scheduler);
  if (diagram === null) return identity;
  return tap({
    subscribe: () => {
      diagram.stops.add(stop);
      diagram.reactionMs = Math.max(diagram.reactionMs, reactionMs);
    },
    next: () => diagram.onTimeout(),
    finalize: () => {
      diagram.stops.delete(stop);
      diagram.postponeEnd();
    },
  });
}

/** An operator for what a test does to its nodes. A value postpones the end, or fails after it. */
export function extendDiagram<T>(scheduler: SchedulerLike): MonoTypeOperatorFunction<T> {
  const diagram = diagramOf(scheduler);
  return tap(() => diagram?.onTestEvent());
}

/** For a stream that may emit at a deadline of the state. Infinity: there is none. */
export function extendDiagramTo<T>(
  deadline: () => number,
  scheduler: SchedulerLike,
): MonoTypeOperatorFunction<T> {
  const diagram = isTurnScheduler(scheduler) ? null : diagramOf(scheduler);
  if (diagram === null) return identity;
  const { deadlines } = diagram;
  return tap({
    subscribe: () => deadlines.push(deadline),
    finalize: () => deadlines.splice(deadlines.indexOf(deadline), 1),
  });
}

/** Drops a node's messages in transit at the end, so that the remaining timers are the test's. */
export function dropAfterDiagram(messages: Subscription): void {
  const diagram = diagramOf(asyncScheduler);
  diagram?.messages.add(messages);
  messages.add(() => diagram?.messages.delete(messages));
}

/**
 * For timers that repeat as long as a node runs: a diagram does not wait for them. They may need
 * `reactionMs` to respond to the test's last event, so the nodes run at least that long after it.
 */
export function inBackground(scheduler: SchedulerLike, reactionMs = 0): SchedulerLike {
  const diagram = isTurnScheduler(scheduler) ? null : diagramOf(scheduler);
  if (diagram === null) return scheduler;
  diagram.reactionMs = Math.max(diagram.reactionMs, reactionMs);
  return schedulerOf(
    () => scheduler.now(),
    (task, delay) => {
      const action = scheduler.schedule(() => {
        if (diagram.endedAt === Infinity) task();
      }, delay);
      diagram.ignoreNewestTimer();
      return () => action.unsubscribe();
    },
  );
}

type Marbles = readonly { readonly frame?: number }[];

interface Timer {
  readonly index: number;
  readonly closed: boolean;
  /** The frame in which it is due. */
  readonly delay: number;
}

/** What this file uses of a TestScheduler of RxJS 7. A VirtualTimeScheduler has a part of it. */
interface VirtualTime extends SchedulerLike {
  readonly maxFrames: number;
  readonly index: number;
  readonly actions: readonly Timer[];
  readonly flushTests?: { actual?: Marbles; expected?: Marbles }[];
  readonly hotObservables?: { setup(): void }[];
}

class Diagram {
  readonly stops = new Set<() => void>();
  readonly deadlines: (() => number)[] = [];
  readonly messages = new Set<Subscription>();
  /** The fewest pending timers between two checks. It falls when a series of short timers ends. */
  private fewestTimers = { current: Infinity, previous: 0 };
  reactionMs = 0;
  endedAt = Infinity;
  private readonly ignored = new WeakSet<Timer>();
  private count = 0;
  private checkedAt = 0;
  /** The last frame that the test is known to need, and the count when it had passed. */
  private last = { frame: 0, count: 0 };
  /** The same for what the test had planned at the first check. */
  private planned: { readonly frame: number; count: number } | null = null;

  constructor(private readonly time: VirtualTime) {}

  ignoreNewestTimer(): void {
    const newest = this.time.actions.find(({ index }) => index === this.time.index);
    if (newest !== undefined) this.ignored.add(newest);
  }

  postponeEnd(): void {
    this.last.frame = Math.max(this.last.frame, this.time.now());
    this.last.count = this.count;
  }

  onTestEvent(): void {
    if (this.time.now() > this.endedAt) this.time.schedule(() => this.fail());
    else this.postponeEnd();
  }

  onTimeout(): void {
    this.fewestTimers.current = Math.min(this.fewestTimers.current, this.timers.length);
    this.count += 1;
    if (this.count % timeouts.perCheck !== 0 || this.time.maxFrames < Infinity) return;
    // An error in an action of the scheduler fails the test; here it would only end the node.
    this.time.schedule(() => this.check());
  }

  private get timers(): readonly Timer[] {
    return this.time.actions.filter((timer) => !timer.closed && !this.ignored.has(timer));
  }

  private check(): void {
    const { time, last, count } = this;
    const now = time.now();
    const shortMs = Math.max(shortTimerMs, now - this.checkedAt);
    this.checkedAt = now;
    const due = this.timers.at(-1)?.delay ?? 0;
    const marbles = (time.flushTests ?? []).map(({ expected }) => expected?.at(-1)?.frame ?? 0);
    last.frame = Math.max(last.frame, due > now + shortMs ? due : 0, ...marbles);
    const planned = (this.planned ??= { frame: last.frame, count });
    const deadlines = this.deadlines.map((each) => each()).filter(Number.isFinite);
    if (deadlines.some((deadline) => deadline > now))
      last.frame = Math.max(last.frame, now + shortMs);
    if (now <= last.frame) last.count = count;
    if (now <= planned.frame) planned.count = count;
    if (count - planned.count > timeouts.limit) {
      throw new RangeError(
        `the diagram still sets timers after ${now} ms of virtual time, beyond the limit ` +
          `of ${timeouts.limit} heartbeats after its last marble. ${remedy}`,
      );
    }
    const quietMs = 2 * shortMs + this.reactionMs;
    const isQuiet = count - last.count >= timeouts.afterLastEvent && now > last.frame + quietMs;
    const { current, previous } = this.fewestTimers;
    this.fewestTimers = { current: Infinity, previous: current };
    if (isQuiet && current >= previous) this.end(shortMs);
  }

  private end(shortMs: number): void {
    const { time } = this;
    const now = time.now();
    // What streams emit because the nodes stop is no part of the diagram.
    for (const test of time.flushTests ?? []) {
      test.actual &&= [...test.actual];
      test.expected &&= [...test.expected];
    }
    this.endedAt = now;
    // The timers of another kind of network can't be told from those of the test.
    const pending = this.messages.size >= this.stops.size ? this.timers : [];
    for (const stop of [...this.stops]) stop();
    for (const messages of [...this.messages]) messages.unsubscribe();
    for (const timer of pending.filter(({ closed, delay }) => !closed && delay > now)) {
      const assertCancelled = (): void => {
        if (!timer.closed) this.fail();
      };
      time.schedule(assertCancelled, Math.max(0, timer.delay - now - 1));
    }
    diagrams.delete(time);
    const assertOver = (): void => {
      if (this.timers.length > 0 && !diagrams.get(time)?.stops.size) this.fail();
    };
    time.schedule(assertOver, shortMs);
    // The next `flush()` begins with this.
    time.hotObservables?.push({ setup: assertOver });
  }

  private fail(): never {
    throw new RangeError(
      `the diagram goes on, but its nodes stopped at ${this.endedAt} ms of virtual time: the ` +
        `limit is ${timeouts.afterLastEvent} heartbeats after its last marble or flush(). ` +
        remedy,
    );
  }
}

const diagrams = new WeakMap<SchedulerLike, Diagram>();

function diagramOf(scheduler: SchedulerLike): Diagram | null {
  const base = withoutContext(scheduler);
  const time = base instanceof VirtualTimeScheduler ? base : runningTestScheduler();
  if (time === null) return null;
  const diagram = diagrams.get(time) ?? new Diagram(time as VirtualTime);
  diagrams.set(time, diagram);
  return diagram;
}

/**
 * Within `TestScheduler.run`, `asyncScheduler` counts from 0 and passes its work to the
 * TestScheduler. RxJS does not export which one that is, so this intercepts one call.
 */
export function runningTestScheduler(): SchedulerLike | null {
  if (Date.now() > 0 && asyncScheduler.now() > Date.now() / 2) return null;
  const found: SchedulerLike[] = [];
  const prototype: Partial<SchedulerLike> = VirtualTimeScheduler.prototype;
  prototype.schedule = function (this: SchedulerLike): Subscription {
    found.push(this);
    return Subscription.EMPTY;
  };
  try {
    asyncScheduler.schedule(noop).unsubscribe();
  } finally {
    // The method is inherited.
    delete prototype.schedule;
  }
  return found[0] ?? null;
}
