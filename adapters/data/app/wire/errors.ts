/** The errors of commands and queries, as their callers get them. */
import type { Outcome } from '../../../errors.js';
import { errorMessage, RequestError } from '../../../errors.js';
import { parseJson, strictJson } from './json.js';

/** A bad field of an input. */
export interface InputIssue {
  /** Such as `['tags', 0]`. Empty: the input as a whole. */
  readonly path: readonly (string | number)[];
  readonly message: string;
}

export interface ErrorDetails {
  readonly issues?: readonly InputIssue[] | undefined;
  readonly data?: unknown;
}

/** Of `issues` or `data`, as JSON. The outcome of a command stores them. */
export const maxDetailLength = 16 << 10;

export interface ErrorFields extends ErrorDetails {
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
  /** The write would make the results of a trigger wrong. The message says what settles that. */
  trigger: 'rxraft/trigger',
} as const;

/** A command or query has no result. Only with the outcome `unknown` may it have had an effect. */
export class AppError extends RequestError {
  override readonly name: string = 'AppError';
  /** The fields that the schema of the input has refused, up to 100. */
  declare readonly issues?: readonly InputIssue[];
  /** What the `Refused` was given. */
  declare readonly data?: unknown;
  /** As JSON. Fields that a program sets on the error later stay on the server. */
  readonly #details: string;

  /** Throws a TypeError for details that are too long, or not JSON. */
  constructor(
    readonly code: string,
    message: string,
    readonly outcome: Outcome = 'notApplied',
    { issues, data }: ErrorDetails = {},
  ) {
    super(message);
    this.#details = `{${[...fieldOf('issues', issues), ...fieldOf('data', data)].join()}}`;
    Object.assign(this, parseJson(this.#details));
  }

  toJSON(): ErrorFields {
    return {
      // A program in JavaScript may use numbers as codes.
      code: Number.isFinite(this.code) ? this.code : errorMessage(this.code).slice(0, 1000),
      message: errorMessage(this).slice(0, 1000),
      outcome:
        this.outcome === 'notApplied' || this.outcome === 'failed' ? this.outcome : 'unknown',
      ...(parseJson(this.#details) as ErrorDetails),
    };
  }

  /** @internal */
  static override 'rxraft.brand'(): string {
    return 'AppError';
  }
}

function fieldOf(name: string, value: unknown): string[] {
  const json = strictJson(value, `the ${name} of an error`);
  if (json === undefined) return [];
  if (json.length <= maxDetailLength) return [`"${name}":${json}`];
  throw new TypeError(`the ${name} of an error may have at most ${maxDetailLength} characters`);
}

/** Throw it in a command or query. Nothing is written, and the caller gets its code and message. */
export class Refused extends AppError {
  override readonly name = 'Refused';

  /** `data` reaches the caller, too: JSON of up to 16,384 characters. Throws a TypeError. */
  constructor(code: string, message: string = code, data?: unknown) {
    super(code, message, 'notApplied', { data });
  }

  /** @internal */
  static override 'rxraft.brand'(): string {
    return 'app.Refused';
  }
}

/** A rule of a table refuses a write. The app has not decided that, so a timer fails with it. */
export class WriteRefused extends Refused {
  /** @internal */
  static override 'rxraft.brand'(): string {
    return 'WriteRefused';
  }
}

/** Whether the caller gets it as a `Refused`. */
export function isRefusal({ code, outcome }: ErrorFields): boolean {
  return outcome !== 'unknown' && !Object.values<string>(codes).includes(code);
}

export function errorOf(fields: ErrorFields): AppError {
  const { code, message, outcome, ...details } = fields;
  if (isRefusal(fields)) return new Refused(code, message, details.data);
  return new AppError(code, message, outcome, details);
}

export function isUnavailable(error: unknown): error is AppError {
  return error instanceof AppError && error.code === codes.unavailable;
}

/** What the caller may see of an exception. */
export function publicError(error: unknown): AppError {
  if (error instanceof AppError) return error;
  return new AppError(codes.internal, 'the server has failed: its log has the reason');
}
