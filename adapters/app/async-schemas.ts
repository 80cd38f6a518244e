/** Recognizes async schemas. Standard Schema has no flag for them. */
import type { StandardSchemaV1 } from '@standard-schema/spec';

interface ZodPart {
  readonly _zod?: {
    readonly check?: (payload: object) => unknown;
    readonly def: {
      readonly check?: string;
      readonly fn?: unknown;
      readonly transform?: unknown;
      readonly checks?: readonly ZodPart[];
      readonly in?: ZodPart;
      readonly out?: ZodPart;
    };
  };
}

interface Zod3Part {
  readonly _def?: {
    readonly schema?: Zod3Part;
    readonly in?: Zod3Part;
    readonly out?: Zod3Part;
    readonly shape?: () => object;
    readonly effect?: {
      readonly transform?: unknown;
      readonly refinement?: (value: unknown, context: object) => unknown;
    };
  };
}

const trials = [undefined, '', 0, {}, []];

/** Whether no value can pass without a promise. False in doubt. */
export function isAlwaysAsync(schema: StandardSchemaV1): boolean {
  const standard = schema['~standard'];
  try {
    if (standard.vendor === 'valibot') return 'async' in schema && schema.async === true;
    // A trial proves nothing: zod also returns a promise when a refinement throws.
    if (standard.vendor === 'zod') {
      return '_zod' in schema
        ? hasAsyncStep(schema as ZodPart)
        : hasAsyncEffect(schema as Zod3Part);
    }
    return returnsPromises((value) => standard.validate(value), trials);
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
  const check = def.check === 'custom' && def.fn === undefined ? part?._zod?.check : undefined;
  if (check && wrapsAsync((value) => check({ value, issues: [] }))) return true;
  const parts = [def.in, def.out, ...(def.checks ?? []), ...fieldsOf(def)];
  return isAsyncFunction(def.fn ?? def.transform) || parts.some(hasAsyncStep);
}

function hasAsyncEffect(part: Zod3Part | undefined): boolean {
  const def = part?._def;
  if (def === undefined) return false;
  const { transform, refinement } = def.effect ?? {};
  if (refinement && wrapsAsync((value) => refinement(value, {}))) return true;
  const parts = [def.schema, def.in, def.out, ...valuesOf<Zod3Part>(def.shape?.())];
  return isAsyncFunction(transform) || parts.some(hasAsyncEffect);
}

/** zod hides some refinements in a closure. A synchronous one ends where it uses the dummy. */
function wrapsAsync(refine: (value: unknown) => unknown): boolean {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  return returnsPromises(refine, [proxy, ...trials]);
}

function returnsPromises(run: (value: unknown) => unknown, values: readonly unknown[]): boolean {
  try {
    return values.every((value) => {
      const result = run(value);
      Promise.resolve(result).catch(() => undefined);
      return isPromise(result);
    });
  } catch {
    return false;
  }
}

/** Runs no getter: zod would keep its result, and it may name a schema that is defined later. */
function fieldsOf(def: object): (ZodPart | undefined)[] {
  const shape: { get?: object & { raw?: object }; value?: object } | undefined =
    Object.getOwnPropertyDescriptor(def, 'shape');
  return valuesOf(shape?.value ?? shape?.get?.raw);
}

function valuesOf<Part>(shape: object = {}): (Part | undefined)[] {
  const fields = Object.getOwnPropertyDescriptors(shape);
  return Object.values<{ value?: Part }>(fields).map(({ value }) => value);
}
