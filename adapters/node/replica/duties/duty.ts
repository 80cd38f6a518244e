import type { MonoTypeOperatorFunction, Observable } from 'rxjs';
import { filter, merge, takeUntil } from 'rxjs';
import type { Action, Input } from '../../../../lib/index.js';
import type { NodeView } from '../node-view.js';
import type { Batch } from '../operators/unloading.js';

/**
 * Background work of a node. It is subscribed before the first action, and unsubscribed when the
 * loop ends. Its error ends the node; its completion does not. Its timers use `node.scheduler`.
 */
export type Duty<S = unknown> = (node: NodeView<S>) => Observable<never>;

/**
 * Runs the duties as long as the source. Their order must not matter, and tests shuffle it. Work
 * that needs an order is an operator in `../node.ts` instead.
 */
export function alongside<T, View>(
  node: View,
  duties: readonly ((node: View) => Observable<never>)[],
): MonoTypeOperatorFunction<T> {
  return takeUntil(merge(...duties.map((duty) => duty(node))));
}

/** Calls `handle` for each value, and emits nothing. It is one step, since each write has many. */
export function onEach<T>(source$: Observable<T>, handle: (value: T) => void): Observable<never> {
  return source$.pipe(
    filter((value): value is never => {
      handle(value);
      return false;
    }),
  );
}

/** The duty of showing all actions and inputs to an observer. */
export function observedBy<S>(observer: {
  onAction(action: Action<Batch, S>): void;
  onInput(input: Input<Batch, S>): void;
}): Duty<S> {
  return ({ action$, input$ }) =>
    merge(
      onEach(action$, (action) => observer.onAction(action)),
      onEach(input$, (input) => observer.onInput(input)),
    );
}
