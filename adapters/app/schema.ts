/** Checks values with any Standard Schema, and turns results into JSON. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { inThisRealm } from '../codec/realms.js';
import { validateValue } from '../codec/values.js';
import { AppError, codes } from './errors.js';

export type Schema<Input = unknown, Output = Input> = StandardSchemaV1<Input, Output>;
export type InputOf<S extends Schema> = StandardSchemaV1.InferInput<S>;
export type OutputOf<S extends Schema> = StandardSchemaV1.InferOutput<S>;

type Json = string | number | boolean | null | readonly Json[] | { readonly [field: string]: Json };

/** A value after its way through JSON. */
export type AsJson<T> = T extends Date
  ? string
  : T extends Json
    ? T
    : T extends object
      ? { [Field in keyof T]: AsJson<T[Field]> }
      : T;

export function isSchema(value: unknown): value is Schema {
  return typeof (value as Partial<Schema> | null)?.['~standard']?.validate === 'function';
}

/** Returns the output of the schema. Throws what `toError` makes of its first issue. */
export function parse(schema: Schema, value: unknown, toError: (issue: string) => Error): unknown {
  const result = synchronous(schema['~standard'].validate(value), 'a schema');
  if (result.issues === undefined) return result.value;
  const { path = [], message = '' } = result.issues[0] ?? {};
  const fields = Array.from(path, (each) => String(typeof each === 'object' ? each.key : each));
  throw toError(fields.length === 0 ? message : `${fields.join('.')}: ${message}`);
}

export function parseInput(schema: Schema | null, input: unknown): unknown {
  return schema === null ? undefined : parse(schema, input, invalidInput);
}

export function invalidInput(issue: string): AppError {
  return new AppError(codes.invalid, `the input is invalid: ${issue}`);
}

/** Throws a TypeError for a promise. */
export function synchronous<T>(result: T | Promise<T>, name: string): T {
  if (typeof (result as Partial<Promise<T>> | null)?.then !== 'function') return result as T;
  Promise.resolve(result).catch(() => undefined);
  throw asyncError(name);
}

export function asyncError(name: string): TypeError {
  return new TypeError(
    `${name} must not be async: it runs within one transaction, and may run again. Schedule a ` +
      'task for the async work',
  );
}

/** Undefined: there is no value. Throws a TypeError where JSON would lose data. */
export function jsonOf(value: unknown): string | undefined {
  if (value === undefined) return undefined;
  const fault = validateValue(value, 64) && validateValue(inThisRealm(value, 64), 64);
  if (fault === null) return JSON.stringify(value);
  throw new TypeError(
    `the result is not JSON: ${fault}. Spread a Map or Set; read a selection with entries()`,
  );
}

export function valueField(value: unknown): string {
  return value === undefined ? '' : `"value":${jsonOf(value)},`;
}
