/** Hooks for the commands and queries of `connect`. */
import { useCallback, useEffect, useState } from 'react';
import type { Observable } from 'rxjs';
import type { AppError } from '../errors.js';

export { AppError, Refused } from '../errors.js';

export interface QueryState<Value> {
  /** Undefined while it loads, and after an error. */
  readonly value: Value | undefined;
  readonly error: AppError | undefined;
  readonly isLoading: boolean;
}

export interface CommandState<Args extends unknown[], Result> {
  /** Settles as the command does. An event handler need not catch: `error` has the failure. */
  readonly run: (...input: Args) => Promise<Result>;
  readonly isPending: boolean;
  /** Until the next `run`. */
  readonly error: AppError | undefined;
}

function loading<Value>(): QueryState<Value> {
  return { value: undefined, error: undefined, isLoading: true };
}

/** JSON throws for a bigint, and writes NaN as null. The query itself refuses both. */
function withAnyNumber(_: string, value: unknown): unknown {
  const isOdd = typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value));
  return isOdd ? `${typeof value} ${String(value)}` : value;
}

/** Of the query or its input, without a subscription between them. React itself stops at 25. */
const maxChanges = 20;

/**
 * Subscribes while the component is mounted, and again when the input is another one as JSON.
 * Queries that change together are rendered together. Pass the query itself, not a new function.
 *
 *     const { value: seats = [] } = useQuery(api.query.row, 'A');
 */
export function useQuery<Args extends unknown[], Value>(
  query: (...input: Args) => Observable<Value>,
  ...input: NoInfer<Args>
): QueryState<Value> {
  const key = JSON.stringify(input, withAnyNumber);
  const [last, setLast] = useState({ query, key, state: loading<Value>(), changes: 0 });
  if (typeof query !== 'function' || last.changes > maxChanges) {
    throw new TypeError(
      'useQuery needs the same function and an equal input when it renders again: write ' +
        'useQuery(api.query.name, input)',
    );
  }
  useEffect(() => {
    const show = (state: QueryState<Value>): void => setLast({ query, key, state, changes: 0 });
    show(loading());
    const subscription = query(...input).subscribe({
      next: (value) => show({ value, error: undefined, isLoading: false }),
      error: (error: unknown) =>
        show({ value: undefined, error: error as AppError, isLoading: false }),
    });
    return () => subscription.unsubscribe();
  }, [query, key]);
  if (last.query === query && last.key === key) return last.state;
  setLast({ query, key, state: loading<Value>(), changes: last.changes + 1 });
  return loading();
}

/**
 * A command with its progress.
 *
 *     const { run, isPending, error } = useCommand(api.command.hold);
 */
export function useCommand<Args extends unknown[], Result>(
  command: (...input: Args) => Promise<Result>,
): CommandState<Args, Result> {
  const [pending, setPending] = useState(0);
  const [error, setError] = useState<AppError>();
  const run = useCallback(
    (...input: Args): Promise<Result> => {
      const result = command(...input);
      setPending((count) => count + 1);
      setError(undefined);
      void result
        .catch((failure: unknown) => setError(failure as AppError))
        .then(() => setPending((count) => count - 1));
      return result;
    },
    [command],
  );
  return { run, isPending: pending > 0, error };
}
