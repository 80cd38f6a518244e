/** Checks values with any Standard Schema, and turns results into JSON. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { isPromise } from '../../../codec/internal.js';
import { errorMessage } from '../../../errors.js';
import type { InputIssue } from '../wire/errors.js';
import { AppError, codes, maxDetailLength } from '../wire/errors.js';
import { textOfPath } from '../wire/json.js';

/** Any Standard Schema, such as one of zod, valibot or ArkType. */
export type Schema<Input = unknown, Output = Input> = StandardSchemaV1<Input, Output>;
export type InputOf<S extends Schema> = StandardSchemaV1.InferInput<S>;
export type OutputOf<S extends Schema> = StandardSchemaV1.InferOutput<S>;

type Json = string | number | boolean | null | readonly Json[] | { readonly [field: string]: Json };

/** A value after its way through JSON. */
export type AsJson<T> = T extends Date
  ? string
  : T extends Json
    ? T
    : T extends { toJSON(): infer Converted }
      ? Converted
      : T extends readonly unknown[]
        ? { [At in keyof T]: AsItem<T[At]> }
        : T extends object
          ? { [Field in keyof T]: AsJson<T[Field]> }
          : T;

type AsItem<T> = T extends undefined ? null : AsJson<T>;

export const maxIssues = 100;

export function isSchema(value: unknown): value is Schema {
  return typeof (value as Partial<Schema> | null)?.['~standard']?.validate === 'function';
}

/** Returns the schema's output. Throws its exception, or what `toError` makes of its issues. */
export function parse(
  schema: Schema,
  value: unknown,
  toError: (text: string, issues: readonly InputIssue[]) => Error,
): unknown {
  const result = schema['~standard'].validate(value);
  if (isPromise(result)) throw causeOfPromise(schema, value, result);
  if (result.issues === undefined) return result.value;
  throw toError(...summaryOf(result.issues));
}

export function summaryOf(
  all: readonly StandardSchemaV1.Issue[],
): [text: string, issues: InputIssue[]] {
  const issues = firstIssues(all);
  const texts = issues.map(({ path, message }) =>
    path.length === 0 ? message : `${textOfPath(path)}: ${message}`,
  );
  if (all.length > issues.length) texts.push(`and ${all.length - issues.length} more`);
  return [texts.join('; '), issues];
}

export function firstIssues(all: readonly StandardSchemaV1.Issue[]): InputIssue[] {
  const issues: InputIssue[] = [];
  let length = 1;
  for (const { path = [], message } of all) {
    const keys = Array.from(path, (each) => {
      const key = typeof each === 'object' ? each?.key : each;
      return Number.isFinite(key) ? Number(key) : errorMessage(key).slice(0, 1000);
    });
    const issue = { path: keys, message: errorMessage(message).slice(0, 1000) };
    length += JSON.stringify(issue).length + 1;
    if (length > maxDetailLength || issues.push(issue) === maxIssues) break;
  }
  return issues;
}

/** zod turns an exception of a refinement into a rejected promise. Its `parse` throws it. */
function causeOfPromise(
  schema: Schema & { parse?(value: unknown): unknown },
  value: unknown,
  promise: Promise<unknown>,
): unknown {
  const error = asyncError('a schema');
  Promise.resolve(promise).catch((cause: unknown) => {
    error.cause = cause;
    error.stack = `${error.stack ?? ''}\nCaused by: ${errorMessage(cause)}`;
  });
  try {
    if (schema['~standard'].vendor === 'zod') schema.parse?.(value);
  } catch (cause) {
    if (!errorMessage(cause).includes('during synchronous parse')) return cause;
  }
  return error;
}

export function parseInput(schema: Schema | null, input: unknown): unknown {
  return schema === null ? undefined : parse(schema, input, invalidInput);
}

export function invalidInput(text: string, issues?: readonly InputIssue[]): AppError {
  return new AppError(codes.invalid, `the input is invalid: ${text}`, 'notApplied', { issues });
}

/** Throws a TypeError for a promise. */
export function synchronous<T>(result: T | Promise<T>, name: string): T {
  if (!isPromise(result)) return result;
  Promise.resolve(result).catch(() => undefined);
  throw asyncError(name);
}

export function asyncError(name: string): TypeError {
  return new TypeError(
    `${name} must not be async: it runs within one transaction, and may run again. Schedule a ` +
      'task for the async work',
  );
}
