/**
 * Limits and removes the names in the state of a recipe.
 *
 * Commands that need the upgrade of the log have a name for which older reducers throw. Ours throw
 * the same until then. An older observer reloads the state at such a command.
 */
import type { SchedulerLike } from 'rxjs';
import { defer, retry, switchMap, timer } from 'rxjs';
import { observablePromise } from '../../clock/internal.js';
import { CommandFailed, NotApplied } from '../../errors.js';
import { claimFormat } from '../reducer/state/active-format.js';
import { logFormats } from '../replica/formats.js';

/**
 * The entry that protects against late commands for removed names. Names that begin with `rxraft:`
 * are reserved.
 */
export const removedName = 'rxraft:removed';

/** Copying this many takes about an election timeout. A lower limit would end working programs. */
const maxNames = 100_000;

const upgradeWait = { attempts: 8, delayMs: 250 };

/** Whether removals and batches may be applied: see `claimFormat`. */
export function claimUpgrade(): boolean {
  return claimFormat(logFormats.transactions);
}

/** Throws a RangeError if there is no room for one more name. */
export function requireRoom(names: readonly string[], remedy: string): void {
  if (names.length < maxNames) return;
  const { length } = names.filter((name) => !name.startsWith(removedName));
  if (length >= maxNames && claimUpgrade())
    throw new RangeError(`the recipe has reached its limit of ${maxNames} names: ${remedy}`);
}

export function entryOf<T>(state: Readonly<Record<string, T>>, name: string): T | undefined {
  return Object.hasOwn(state, name) ? state[name] : undefined;
}

export function without<T>(
  state: Readonly<Record<string, T>>,
  names: readonly string[],
): Record<string, T> {
  const rest = { ...state };
  for (const name of names) Reflect.deleteProperty(rest, name);
  return rest;
}

interface Dispatcher<Result> {
  readonly dispatch: (command: never) => Promise<Result>;
  readonly scheduler: SchedulerLike;
}

/** Dispatches `{ ...empty, ...fields }` once the reducer accepts `empty`, which has no effect. */
export function afterUpgrade<Result>(
  { dispatch, scheduler }: Dispatcher<Result>,
  empty: object,
  fields: object,
): Promise<Result> {
  const result$ = defer(() => dispatch(empty as never)).pipe(
    retry({
      delay: (cause: unknown, attempts) => {
        if (!(cause instanceof CommandFailed)) throw cause;
        if (attempts < upgradeWait.attempts) return timer(upgradeWait.delayMs, scheduler);
        throw new NotApplied(
          'names can be removed once all members have confirmed that they support it: ' +
            'upgrade, start or remove the others',
          { cause },
        );
      },
    }),
    switchMap(() => dispatch({ ...empty, ...fields } as never)),
  );
  return observablePromise(result$, scheduler);
}
