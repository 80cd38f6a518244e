/** Tells code which work has started it, also after an `await` or a timer. */
import { Observable, Subject, takeUntil } from 'rxjs';

/** The pieces of work that enclose the running code, innermost first. */
export type Context = readonly object[];

/** Not imported: a bundler for browsers would fail to resolve the module. */
const hooks = globalThis.process?.getBuiltinModule?.('node:async_hooks');
const storage = hooks === undefined ? null : new hooks.AsyncLocalStorage<Context>();

/** False in browsers: there a context reaches only synchronous calls. */
export const hasAsyncContext: boolean = storage !== null;

let synchronous: Context = [];

export function currentContext(): Context {
  return storage?.getStore() ?? synchronous;
}

export function runInContext<T>(context: Context, run: () => T): T {
  const before = currentContext();
  // The first `run` slows down all promises on Node 20 and 22, so programs without locks avoid it.
  if (context === before) return run();
  if (storage !== null) return storage.run(context, run);
  synchronous = context;
  try {
    return run();
  } finally {
    synchronous = before;
  }
}

/** Notifies each subscriber in the context of its subscription, not in that of the cause. */
export function keepContext<T>(source$: Observable<T>): Observable<T> {
  return new Observable((subscriber) => {
    const context = currentContext();
    // Also stops a synchronous source, whose subscription is not returned yet.
    const closed$ = new Subject<void>();
    subscriber.add(() => closed$.next());
    source$.pipe(takeUntil(closed$)).subscribe({
      next: (value) => runInContext(context, () => subscriber.next(value)),
      error: (error: unknown) => runInContext(context, () => subscriber.error(error)),
      complete: () => runInContext(context, () => subscriber.complete()),
    });
  });
}
