/** Shows the effect of a command before its outcome. */
import type { Observable } from 'rxjs';
import { pageTargetOf } from './api.js';
import { typedCopy } from './inputs.js';
import type { Update } from './overlay.js';
import { keyOf, Overlay } from './overlay.js';

type Query<Args extends unknown[], Value> = (...input: Args) => Observable<Value>;

/** The value of a list of `paged` is one page with all its loaded items. */
export interface OptimisticView {
  /** What the page shows now. Undefined: the query has no subscriber with a value. */
  get<Args extends unknown[], Value>(
    query: Query<Args, Value>,
    ...input: NoInfer<Args>
  ): Value | undefined;
  /**
   * Changes what the page shows for this query and input. For a query without input, pass
   * `undefined`. `change` runs again on a copy of each new value. It returns a value, or changes
   * the copy in place. If it throws, the error is logged, and the update is left out.
   */
  update<Args extends unknown[], Value>(
    query: Query<Args, Value>,
    input: NoInfer<Args>[0],
    change: (value: Value) => NoInfer<Value> | ReturnType<() => void>,
  ): void;
}

/**
 * Wraps a command, so that the page shows its expected effect at once. `predict` describes that
 * effect. The prediction ends when the queries show the command's real effect, or when the command
 * fails. Throws a TypeError unless `command` is a command of `connect`.
 *
 *     node     a-----b------c     b: a change by another user. c: with the command
 *     call     ---x
 *     query    a--A--B------c
 *
 * An update shows from the first live value on, so it does not change a preloaded value.
 *
 * `predict` gets a copy of the input, but instances of classes in it are not copied. The updates of
 * each pending command run again for each new value. So to change many rows, send one command
 * instead of one for each row.
 *
 * Let the page choose the key of a new record, so that its row keeps that key when the real value
 * arrives. The new row may subscribe to queries at once, because a subscription waits for the
 * page's earlier commands.
 *
 * @example
 * ```ts
 * import type { Observable } from 'rxjs';
 * import { optimistic } from 'rxraft/app/client';
 *
 * declare const api: {
 *   command: { hold(id: string): Promise<void> };
 *   query: { mine(): Observable<string[]> };
 * }; // from connect
 *
 * const hold = optimistic(api.command.hold, (view, id) =>
 *   view.update(api.query.mine, undefined, (mine) => [...mine, id]),
 * );
 * await hold('A1');
 * ```
 */
export function optimistic<Args extends unknown[], Result>(
  command: (...input: Args) => Promise<Result>,
  predict: (view: OptimisticView, input: NoInfer<Args>[0]) => void,
): (...input: Args) => Promise<Result> {
  const { name, calls } = pageTargetOf(command, 'command', 'optimistic');
  const { screen } = calls;
  const overlay = (screen.overlay ??= new Overlay(screen));
  const keyAt = (query: unknown, input: unknown): string =>
    keyOf({ name: pageTargetOf(query, 'query', 'an optimistic update').name, input });
  return (...[given]) => {
    // The updates run again for each new value.
    const input = typedCopy(given);
    const updates: Update[] = [];
    const view: OptimisticView = {
      get: (query, ...[of]) => overlay.current(keyAt(query, of)) as never,
      update: (query, of, change) => void updates.push({ key: keyAt(query, of), change }),
    };
    let result: unknown;
    screen.predict(() => {
      predict(view, input);
      // In one step, so that a command of a subscriber comes after this one.
      overlay.step(() => {
        overlay.add(updates);
        result = calls.command(name, input, () => screen.step(() => overlay.remove(updates)));
      });
    });
    return result as Promise<Result>;
  };
}
