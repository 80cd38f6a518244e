/**
 * Lets nodes run in marble diagrams. In a diagram, all time passes within one turn of the event
 * loop: no promise settles meanwhile, and the diagram ends only when no timer is pending.
 *
 * So the parts of a node pass on a `Receiver`, and only the public method returns a promise.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import { AsyncSubject, defer, observable, observeOn } from 'rxjs';
import { stackSafe } from './stack-safe.js';
import { isTurnScheduler } from './turn-scheduler.js';

/**
 * Gets the outcome of a request synchronously. Exactly one method is called, once. Call it on the
 * receiver, which may be an instance of a class.
 */
export interface Receiver<T> {
  resolve(value: T): void;
  reject(error: unknown): void;
}

/** A receiver that converts the value first. An error of `convert` rejects. */
export function converting<T, Next>(
  next: Receiver<Next>,
  convert: (value: T) => Next,
): Receiver<T> {
  return new Converting(next, convert);
}

class Converting<T, Next> implements Receiver<T> {
  constructor(
    private readonly next: Receiver<Next>,
    private readonly convert: (value: T) => Next,
  ) {}

  resolve(value: T): void {
    let converted: Next;
    try {
      converted = this.convert(value);
    } catch (error) {
      return this.next.reject(error);
    }
    this.next.resolve(converted);
  }

  reject(error: unknown): void {
    this.next.reject(error);
  }
}

/**
 * Calls `start` now, and returns a promise of the outcome. In virtual time, operators such as
 * `switchMap` take the promise as an Observable, which emits in the next turn of `scheduler`.
 * Wrapping the promise in an `async` function loses this.
 */
export function promiseOf<T>(
  start: (receiver: Receiver<T>) => void,
  scheduler: SchedulerLike | null = null,
): Promise<T> {
  // The time of the event loop is never virtual.
  if (isTurnScheduler(scheduler)) {
    return new Promise((resolve, reject) => start({ resolve, reject }));
  }
  const operand = new Operand<T>(scheduler);
  start(operand);
  const value$ = (): Observable<T> => operand.value$();
  return Object.assign(operand.promised.promise, { [observable]: value$, $isOperand: true });
}

/** A promise with an Observable of the same outcome, which is made only if an operator asks. */
class Operand<T> implements Receiver<T> {
  readonly promised = Promise.withResolvers<T>();
  private outcome: { readonly value: T } | { readonly error: unknown } | null = null;
  private settled$: AsyncSubject<T> | null = null;

  constructor(private readonly scheduler: SchedulerLike | null) {}

  resolve(value: T): void {
    this.outcome ??= { value };
    this.promised.resolve(value);
    this.emit();
  }

  reject(error: unknown): void {
    this.outcome ??= { error };
    this.promised.reject(error);
    this.emit();
  }

  value$(): Observable<T> {
    const { scheduler } = this;
    const settled$ = (this.settled$ ??= new AsyncSubject());
    this.emit();
    return defer(() => {
      // The subscriber gets the error.
      this.promised.promise.catch(() => undefined);
      return settled$.pipe(scheduler === null ? stackSafe() : observeOn(scheduler));
    });
  }

  private emit(): void {
    const { settled$, outcome } = this;
    if (settled$ === null || outcome === null) return;
    if ('error' in outcome) return settled$.error(outcome.error);
    settled$.next(outcome.value);
    settled$.complete();
  }
}

/** Whether the value is a promise that operators can't take as an Observable. */
export function isPlainPromise(value: unknown): boolean {
  return 'then' in Object(value) && !('$isOperand' in (value as object));
}

/** Like `promiseOf`, for an Observable that emits one value. */
export function observablePromise<T>(
  value$: Observable<T>,
  scheduler: SchedulerLike | null = null,
): Promise<T> {
  return promiseOf(
    (receiver) =>
      value$.subscribe({
        next: (value) => receiver.resolve(value),
        error: (error: unknown) => receiver.reject(error),
      }),
    scheduler,
  );
}
