/** An rxjs scheduler for turns of the event loop, on monotonic time. */
import type { SchedulerAction, SchedulerLike } from 'rxjs';
import { asyncScheduler, Subscription } from 'rxjs';
import { shared } from '../shared.js';
import { withoutContext } from './start-context.js';

/**
 * Work without a delay runs in the next turn of the event loop, after the waiting input has been
 * read: by `setImmediate` on Node, by a `MessageChannel` in a browser, which throttles timers, and
 * by a timer where both are missing. Work with a delay runs after at least that many milliseconds.
 * A delay of 2^31 or more throws a RangeError, because a timer would fire at once. `now()` is
 * `performance.now()`, because the wall clock can jump. In a marble diagram, its time is virtual.
 * In a hidden tab of Chromium, work with a delay is up to a second late, instead of a minute.
 *
 * A microtask would run too early to batch inputs: Node runs microtasks after each socket that it
 * reads. Scheduled work keeps a Node process alive until it has run or is unsubscribed.
 */
export const turnScheduler: SchedulerLike = {
  now: () => (isInDiagram() ? asyncScheduler : globalScheduler).now(),
  schedule: <T>(work: Work<T>, delay?: number, state?: T): Subscription =>
    (isInDiagram() ? asyncScheduler : globalScheduler).schedule(work, delay, state),
};

/** Within `TestScheduler.run`, `asyncScheduler` counts from 0. Otherwise it has `Date.now()`. */
export function isInDiagram(): boolean {
  return Date.now() / 2 > Math.abs(asyncScheduler.now());
}

/** Pages compile without the types of Node, which alone has the two functions for immediates. */
interface Timers extends Pick<typeof globalThis, 'setTimeout' | 'clearTimeout'> {
  readonly setImmediate: (task: () => void) => unknown;
  readonly clearImmediate: (immediate: unknown) => void;
  readonly performance: { now(): number };
}

const realTimers: Timers = {
  setTimeout,
  clearTimeout,
  setImmediate: (globalThis as unknown as Timers).setImmediate,
  clearImmediate: (globalThis as unknown as Timers).clearImmediate,
  performance: { now: performance.now.bind(performance) },
};

const realScheduler = schedulerOn(realTimers);

/** Follows the fake timers of a test runner. */
const globalScheduler = schedulerOn(globalThis as unknown as Timers);

/** A recipe gets the scheduler of its replica, which may be of another copy of the package. */
const turnSchedulers = shared('turnSchedulers', new WeakSet<SchedulerLike>());
turnSchedulers.add(turnScheduler).add(realScheduler).add(globalScheduler);

/**
 * The event loop for a node or client that starts now. If it starts on real timers, it keeps
 * them: a test runner discards the work on its fake timers when it restores the real ones.
 */
export function currentScheduler(): SchedulerLike {
  return setTimeout === realTimers.setTimeout ? realScheduler : globalScheduler;
}

/**
 * The default of the option `scheduler`, which is virtual in a marble diagram. Clients on real
 * sockets use `currentScheduler`: in virtual time, they would reconnect without end.
 */
export function defaultScheduler(): SchedulerLike {
  return isInDiagram() ? asyncScheduler : currentScheduler();
}

/** Whether the scheduler runs on the event loop, and so never in a marble diagram. */
export function isTurnScheduler(scheduler: SchedulerLike | null): boolean {
  const base = scheduler && withoutContext(scheduler);
  if (base === realScheduler || base === globalScheduler) return true;
  return base !== null && turnSchedulers.has(base) && !isInDiagram();
}

/** The time of day, for deadlines that outlive a process. In virtual time, that time. */
export function wallClockOf(scheduler: SchedulerLike): () => number {
  return isTurnScheduler(scheduler) ? () => Date.now() : () => Math.floor(scheduler.now());
}

/** Not `document.hidden`, which is true in jsdom. */
export function isPageHidden(): boolean {
  const { document } = globalThis as { readonly document?: { readonly visibilityState: string } };
  return document?.visibilityState === 'hidden';
}

function schedulerOn(timers: Timers): SchedulerLike {
  return schedulerOf(
    () => timers.performance.now(),
    (task, delay) => later(timers, task, delay),
  );
}

/** A scheduler whose actions wait by calling `wait`. */
export function schedulerOf(now: () => number, wait: Wait): SchedulerLike {
  return {
    now,
    schedule: <T>(work: Work<T>, delay?: number, state?: T): Subscription =>
      new TurnAction(work, wait).schedule(state, delay),
  };
}

type Wait = (task: () => void, delay: number) => Cancel;
type Work<T> = (this: SchedulerAction<T>, state?: T) => void;
type Cancel = () => void;

/** A longer timer would fire at once. */
export const maxDelayMs = 2 ** 31 - 1;

/** Like the actions of rxjs, it unsubscribes after it has run, unless it schedules itself again. */
class TurnAction<T> extends Subscription implements SchedulerAction<T> {
  private cancel: Cancel | null = null;

  constructor(
    private readonly work: Work<T>,
    private readonly wait: Wait,
  ) {
    super();
  }

  override unsubscribe(): void {
    this.cancel?.();
    this.cancel = null;
    super.unsubscribe();
  }

  schedule(state?: T, delay = 0): Subscription {
    if (this.closed) return this;
    this.cancel?.();
    this.cancel = this.wait(() => this.run(state), delay);
    return this;
  }

  private run(state?: T): void {
    this.cancel = null;
    try {
      this.work(state);
    } finally {
      if (this.cancel === null) this.unsubscribe();
    }
  }
}

function later(timers: Timers, task: () => void, delay: number): Cancel {
  if (!(delay > 0)) {
    if (typeof timers.setImmediate === 'function') return immediateTurn(task, timers);
    if (typeof MessageChannel === 'function') return (messageTurn ??= messageTurns())(task);
  }
  if (delay > maxDelayMs) throw new RangeError(`a delay of ${delay} ms is too long for a timer`);
  // Browsers refuse to run them as methods of another object.
  const { setTimeout, clearTimeout } = timers;
  if (delay > 0 && isPageHidden()) return unchainedTimer(timers, task, delay);
  const timer = setTimeout(task, delay);
  return () => clearTimeout(timer);
}

/**
 * In a hidden tab, Chromium delays a timer by up to a minute if a chain of timers has set it. So
 * this sets the timer again in the next turn, which belongs to no chain. The first timer is for
 * fake timers, which do not wait for that turn.
 */
function unchainedTimer(timers: Timers, task: () => void, delay: number): Cancel {
  const { setTimeout, clearTimeout } = timers;
  let isPending = true;
  let timer = setTimeout(() => {
    isPending = false;
    task();
  }, delay);
  // The promise keeps the caller's zone of Angular.
  void new Promise<void>((resolve) => later(timers, resolve, 0)).then(() => {
    clearTimeout(timer);
    if (isPending) timer = setTimeout(task, delay);
  });
  return () => {
    isPending = false;
    clearTimeout(timer);
  };
}

/** Opened at its first use, so that an import opens nothing. */
let messageTurn: ((task: () => void) => Cancel) | undefined;

function immediateTurn(task: () => void, { setImmediate, clearImmediate }: Timers): Cancel {
  const immediate = setImmediate(task);
  return () => clearImmediate(immediate);
}

/** The used part of MessageChannel. Only Node's ports keep a process alive, and have `unref`. */
interface Channel {
  readonly port1: {
    onmessage: ((event: { readonly data: unknown }) => void) | null;
    ref?(): void;
    unref?(): void;
  };
  readonly port2: { postMessage(data: unknown): void };
}

/** The browser delivers each message in a turn of its own, in order. */
function messageTurns(): (task: () => void) => Cancel {
  const page = globalThis as unknown as { readonly MessageChannel: new () => Channel };
  const { port1, port2 } = new page.MessageChannel();
  const tasks = new Map<unknown, () => void>();
  let last = 0;
  port1.onmessage = ({ data }) => {
    const task = tasks.get(data);
    tasks.delete(data);
    if (data === last) port1.unref?.();
    task?.();
  };
  return (task) => {
    const turn = (last += 1);
    tasks.set(turn, task);
    port1.ref?.();
    port2.postMessage(turn);
    return () => tasks.delete(turn);
  };
}
