/** Tells `onError` whose work has failed. */
import type { App } from '../model/define.js';
import { identityOf } from '../model/users.js';

/**
 * The third argument of `onError`. It never has an input or a whole user, which may be secret.
 * If a trigger throws in other work, such as a command, the context is that of the other work.
 *
 * @example
 * ```ts
 * import type { ErrorContext } from 'rxraft/app';
 *
 * // startApp(shop, { onError }) logs {"kind":"task","name":"charge","key":"order-7", …}.
 * export function onError(error: unknown, _source: string, context: ErrorContext): void {
 *   console.error(JSON.stringify({ ...context, error: String(error) }));
 * }
 * ```
 */
export interface ErrorContext {
  /**
   * - `timer`: a command that was scheduled.
   * - `cron`: a cron that could not fire. A firing that throws is a `timer` or a `task`.
   * - `trigger`: the pass of a trigger over the existing records.
   * - `edit`: an edit or an import of an operator.
   */
  readonly kind:
    | 'command'
    | 'query'
    | 'presence'
    | 'timer'
    | 'task'
    | 'cron'
    | 'trigger'
    | 'migration'
    | 'edit'
    | 'authenticate';
  /** The name in the app. An edit, `authenticate` and the expiry of a presence have none. */
  readonly name?: string | undefined;
  /**
   * The user who has called or scheduled the work: the result of the option `userId` of
   * `defineApp`, or else the user's field `id`, or else the user itself. It is undefined unless
   * that value is a string or a number.
   */
  readonly userId?: string | undefined;
  /** The key of a timer, task or cron: the one given to `schedule`, or else a generated one. */
  readonly key?: string | undefined;
  /** The attempt of a timer or task, from 1. */
  readonly attempt?: number | undefined;
}

/** Receives an exception of the app's code. `source`: such as `command hold`. */
export type OnError = (error: unknown, source: string, context: ErrorContext) => void;

/** The work that has failed, with its whole user. */
export interface FailedWork extends Omit<ErrorContext, 'userId'> {
  readonly user?: unknown;
}

/** The arguments of `Runtime.report`. */
export type Failure = readonly [error: unknown, source: string, work: FailedWork];

export function contextOf(app: App, { user, ...work }: FailedWork): ErrorContext {
  if (user === undefined || user === null) return work;
  try {
    const id = identityOf(app, user);
    const isPlain = typeof id === 'string' || typeof id === 'number' || typeof id === 'bigint';
    return isPlain ? { ...work, userId: String(id) } : work;
  } catch {
    // A timer may have the user of an earlier program, at which `userId` throws.
    return work;
  }
}
