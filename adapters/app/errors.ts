/** The errors of commands and queries, as their callers get them. */
import type { Outcome } from '../errors.js';
import { RequestError } from '../errors.js';

export interface ErrorFields {
  readonly code: string;
  readonly message: string;
  readonly outcome: Outcome;
}

/** The codes of rxraft itself. All others are those of a `Refused`. */
export const codes = {
  /** The frame or the input is invalid. */
  invalid: 'rxraft/invalid',
  /** There is no such public command or query. */
  notFound: 'rxraft/not-found',
  /** The code has thrown. The server has the details. */
  internal: 'rxraft/internal',
  limit: 'rxraft/limit',
  full: 'rxraft/full',
  /** The code ran beyond its time limit, or its leader was lost twice while it ran. */
  aborted: 'rxraft/aborted',
  /** There is no leader or no connection, or a table is being migrated. Try again. */
  unavailable: 'rxraft/unavailable',
  unauthenticated: 'rxraft/unauthenticated',
} as const;

/** A command or query has no result. Only with the outcome `unknown` may it have had an effect. */
export class AppError extends RequestError {
  override readonly name: string = 'AppError';

  constructor(
    readonly code: string,
    message: string,
    readonly outcome: Outcome = 'notApplied',
  ) {
    super(message);
  }

  toJSON(): ErrorFields {
    return { code: this.code, message: this.message.slice(0, 1000), outcome: this.outcome };
  }
}

/** Throw it in a command or query. Nothing is written, and the caller gets its code and message. */
export class Refused extends AppError {
  override readonly name = 'Refused';

  constructor(code: string, message: string = code) {
    super(code, message);
  }
}

export function errorOf({ code, message, outcome }: ErrorFields): AppError {
  const isOwn = Object.values<string>(codes).includes(code);
  if (isOwn || outcome === 'unknown') return new AppError(code, message, outcome);
  return new Refused(code, message);
}

export function isUnavailable(error: unknown): error is AppError {
  return error instanceof AppError && error.code === codes.unavailable;
}

/** What the caller may see of an exception. */
export function publicError(error: unknown): AppError {
  if (error instanceof AppError) return error;
  return new AppError(codes.internal, 'the server has failed: its log has the reason');
}

/** Receives an exception of the app's code. `source`: such as `command hold`. */
export type OnError = (error: unknown, source: string) => void;
