/**
 * Keeps a node in the async context of its start. A timer or socket inherits the
 * `AsyncLocalStorage` of the request that creates it, but a turn of the node serves all users.
 */
import type { SchedulerAction, SchedulerLike, Subscription } from 'rxjs';

type RunInContext = <T>(work: () => T) => T;

/** The used part of Node's `process`. Pages compile without the types of Node. */
interface NodeGlobals {
  readonly process?: {
    getBuiltinModule?(name: 'node:async_hooks'): {
      readonly AsyncLocalStorage: { snapshot(): RunInContext };
    };
  };
}

/** Not imported: a bundler for browsers would fail to resolve the module. */
const hooks = (globalThis as NodeGlobals).process?.getBuiltinModule?.('node:async_hooks');

/** Returns a function that runs work in the current async context. Browsers have none. */
export function captureContext(): RunInContext {
  return hooks?.AsyncLocalStorage.snapshot() ?? ((work) => work());
}

/** Has the time of `base`, and runs all work in the async context of its own creation. */
export class ContextScheduler implements SchedulerLike {
  private readonly runInContext = captureContext();

  constructor(readonly base: SchedulerLike) {}

  now(): number {
    return this.base.now();
  }

  schedule<T>(
    work: (this: SchedulerAction<T>, state?: T) => void,
    delay?: number,
    state?: T,
  ): Subscription {
    const { runInContext } = this;
    function run(this: SchedulerAction<T>, current?: T): void {
      runInContext(() => work.call(this, current));
    }
    return this.base.schedule(run, delay, state);
  }
}

export function withoutContext(scheduler: SchedulerLike): SchedulerLike {
  return scheduler instanceof ContextScheduler ? scheduler.base : scheduler;
}
