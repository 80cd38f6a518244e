import { useCallback, useState } from 'react';
import type { AppError } from '../../wire/errors.js';
import { userChanges } from '../user-changes.js';
import { Cell, useCell } from './cell.js';
import { useUserChanges } from './owner.js';

export interface CommandState<Args extends unknown[], Result> {
  /** Settles as the command does. An event handler need not catch: `error` has the failure. */
  readonly run: (...input: Args) => Promise<Result>;
  readonly isPending: boolean;
  /** Until the next `run`, or a change of the user. */
  readonly error: AppError | undefined;
}

interface Failure {
  readonly error: AppError;
  readonly userChanges: number;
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
  const [error] = useState(() => new Cell<Failure | undefined>(undefined));
  const run = useCallback(
    (...input: Args): Promise<Result> => {
      const result = command(...input);
      const onSettled = (): void => pending.set(pending.get() - 1);
      pending.set(pending.get() + 1);
      error.set(undefined);
      void result.then(onSettled, (failure: unknown) => {
        error.set({ error: failure as AppError, userChanges: userChanges.count });
        onSettled();
      });
      return result;
    },
    [command, pending, error],
  );
  const last = useCell(error);
  const isCurrent = useUserChanges() === last?.userChanges;
  return { run, isPending: useCell(pending) > 0, error: isCurrent ? last.error : undefined };
}
