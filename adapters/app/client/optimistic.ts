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
  /** `change` runs again for each new value. It returns a value, or changes its copy in place. */
  update<Args extends unknown[], Value>(
    query: Query<Args, Value>,
    input: NoInfer<Args>[0],
    change: (value: Value) => NoInfer<Value> | ReturnType<() => void>,
  ): void;
}

/**
 * Returns a function like the command. Its updates show at once. They end in the step whose values
 * have the command's own effect, or when it fails. Throws a TypeError.
 *
 *     node     a-----b------c     b: a change by another user. c: with the command
 *     call     ---x
 *     query    a--A--B------c
 *
 *     const add = optimistic(api.command.add, (view, text) =>
 *       view.update(api.query.all, undefined, (all) => [...all, text]));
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
