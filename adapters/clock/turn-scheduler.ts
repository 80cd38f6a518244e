/** An rxjs scheduler for turns of the event loop, on monotonic time. */
import type { SchedulerAction, SchedulerLike } from 'rxjs';
import { Subscription } from 'rxjs';

/**
 * Work without a delay runs in the next turn of the event loop, after the waiting input has been
 * read: by `setImmediate` on Node, by a `MessageChannel` in a browser, which throttles timers. Work
 * with a delay runs after at least that many milliseconds. A delay of 2^31 or more throws a
 * RangeError, because a timer would fire at once. `now()` is `performance.now()`, because the wall
 * clock can jump.
 *
 * A microtask would run too early to batch inputs: Node runs microtasks after each socket that it
 * reads. Scheduled work keeps a Node process alive until it has run or is unsubscribed.
 */
export const turnScheduler: SchedulerLike = {
  now: () => performance.now(),
  schedule: <T>(work: Work<T>, delay?: number, state?: T): Subscription =>
    new TurnAction(work).schedule(state, delay),
};

type Work<T> = (this: SchedulerAction<T>, state?: T) => void;
type Cancel = () => void;

/** A longer timer would fire at once. */
export const maxDelayMs = 2 ** 31 - 1;

/** Like the actions of rxjs, it unsubscribes after it has run, unless it schedules itself again. */
class TurnAction<T> extends Subscription implements SchedulerAction<T> {
  private cancel: Cancel | null = null;

  constructor(private readonly work: Work<T>) {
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
    this.cancel = later(() => this.run(state), delay);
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

function later(task: () => void, delay: number): Cancel {
  if (!(delay > 0)) return nextTurn(task);
  if (delay > maxDelayMs) throw new RangeError(`a delay of ${delay} ms is too long for a timer`);
  const timer = setTimeout(task, delay);
  return () => clearTimeout(timer);
}

const nextTurn: (task: () => void) => Cancel =
  typeof setImmediate === 'function' ? immediateTurn : messageTurns();

function immediateTurn(task: () => void): Cancel {
  const immediate = setImmediate(task);
  return () => clearImmediate(immediate);
}

/** The part of MessageChannel that Node's types and the browser's have in common. */
interface Channel {
  readonly port1: { onmessage: ((event: { readonly data: unknown }) => void) | null };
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
    task?.();
  };
  return (task) => {
    const turn = (last += 1);
    tasks.set(turn, task);
    port2.postMessage(turn);
    return () => tasks.delete(turn);
  };
}
