/** Recognizes async schemas. Standard Schema has no flag for them. */
import type { StandardSchemaV1 } from '@standard-schema/spec';

interface ZodPart {
  readonly _zod?: {
    readonly def: {
      readonly fn?: unknown;
      readonly transform?: unknown;
      readonly checks?: readonly ZodPart[];
      readonly in?: ZodPart;
      readonly out?: ZodPart;
    };
  };
}

/** Whether no value can pass without a promise. False in doubt. */
export function isAlwaysAsync(schema: StandardSchemaV1): boolean {
  const standard = schema['~standard'];
  try {
    if (standard.vendor === 'valibot') return 'async' in schema && schema.async === true;
    // A trial proves nothing: zod also returns a promise when a refinement throws.
    if (standard.vendor === 'zod') return hasAsyncStep(schema as ZodPart);
    return [undefined, '', 0, {}, []].every((value) => {
      const result = standard.validate(value);
      Promise.resolve(result).catch(() => undefined);
      return isPromise(result);
    });
  } catch {
    return false;
  }
}

export function isPromise(value: unknown): value is Promise<unknown> {
  return typeof (value as Partial<Promise<unknown>> | null)?.then === 'function';
}

export function isAsyncFunction(value: unknown): boolean {
  return typeof value === 'function' && value.constructor.name === 'AsyncFunction';
}

/** Follows only the parts that each valid value passes. */
function hasAsyncStep(part: ZodPart | undefined): boolean {
  const def = part?._zod?.def;
  if (def === undefined) return false;
  const parts = [def.in, def.out, ...(def.checks ?? []), ...fieldsOf(def)];
  return isAsyncFunction(def.fn ?? def.transform) || parts.some(hasAsyncStep);
}

/** Runs no getter: zod would keep its result, and it may name a schema that is defined later. */
function fieldsOf(def: object): (ZodPart | undefined)[] {
  const shape: { get?: object & { raw?: object }; value?: object } | undefined =
    Object.getOwnPropertyDescriptor(def, 'shape');
  const fields = Object.getOwnPropertyDescriptors(shape?.value ?? shape?.get?.raw ?? {});
  return Object.values<{ value?: ZodPart }>(fields).map(({ value }) => value);
}
