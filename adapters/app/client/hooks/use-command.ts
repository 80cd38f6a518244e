import { useCallback, useState } from 'react';
import type { AppError } from '../../wire/errors.js';
import { Cell, useCell } from './cell.js';

export interface CommandState<Args extends unknown[], Result> {
  /** Settles as the command does. An event handler need not catch: `error` has the failure. */
  readonly run: (...input: Args) => Promise<Result>;
  readonly isPending: boolean;
  /** Until the next `run`. */
  readonly error: AppError | undefined;
}

/**
 * Returns a function that runs the command, with its progress and its last error. The progress and
 * optimistic updates also show within a form action, `useActionState` and `startTransition`, so you
 * don't need `useOptimistic`. An action that awaits `run` must catch its failure.
 *
 * @example
 * ```tsx
 * import { useCommand } from 'rxraft/react';
 *
 * declare const api: { command: { hold(id: string): Promise<void> } }; // from connect
 *
 * export function Hold({ id }: { id: string }) {
 *   const { run, isPending, error } = useCommand(api.command.hold);
 *   return <button disabled={isPending} onClick={() => run(id)}>{error?.message ?? id}</button>;
 * }
 * ```
 */
export function useCommand<Args extends unknown[], Result>(
  command: (...input: Args) => Promise<Result>,
): CommandState<Args, Result> {
  const [pending] = useState(() => new Cell(0));
  const [error] = useState(() => new Cell<AppError | undefined>(undefined));
  const run = useCallback(
    (...input: Args): Promise<Result> => {
      const result = command(...input);
      const onSettled = (): void => pending.set(pending.get() - 1);
      pending.set(pending.get() + 1);
      error.set(undefined);
      void result.then(onSettled, (failure: unknown) => {
        error.set(failure as AppError);
        onSettled();
      });
      return result;
    },
    [command, pending, error],
  );
  return { run, isPending: useCell(pending) > 0, error: useCell(error) };
}
