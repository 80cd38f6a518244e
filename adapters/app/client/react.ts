/** Hooks for the commands and queries of `connect`. */
import { useCallback, useEffect, useState } from 'react';
import type { Observable } from 'rxjs';
import type { AppError } from '../errors.js';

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

const loading: QueryState<never> = { value: undefined, error: undefined, isLoading: true };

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
  if (typeof query !== 'function') throw new TypeError('write useQuery(api.query.name, input)');
  const key = JSON.stringify(input);
  const [last, setLast] = useState({ query, key, state: loading as QueryState<Value> });
  useEffect(() => {
    const show = (value?: Value, error?: AppError): void =>
      setLast({ query, key, state: { value, error, isLoading: false } });
    const subscription = query(...input).subscribe({
      next: (value) => show(value),
      error: (error: unknown) => show(undefined, error as AppError),
    });
    return () => subscription.unsubscribe();
  }, [query, key]);
  return last.query === query && last.key === key ? last.state : loading;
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
