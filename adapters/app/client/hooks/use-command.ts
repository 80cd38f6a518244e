import { useCallback, useState } from 'react';
import type { AppError } from '../../errors.js';

export interface CommandState<Args extends unknown[], Result> {
  /** Settles as the command does. An event handler need not catch: `error` has the failure. */
  readonly run: (...input: Args) => Promise<Result>;
  readonly isPending: boolean;
  /** Until the next `run`. */
  readonly error: AppError | undefined;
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
