/** Finds the defaults of a schema that are values, and so are equal in each read on each node. */
import type { Schema } from './schema.js';

/** The public properties of the schemas of zod and valibot. Each type has some of them. */
interface Parts extends Schema {
  readonly shape?: Readonly<Record<string, Parts>>;
  readonly entries?: Readonly<Record<string, Parts>>;
  readonly def?: { readonly type: string; readonly innerType?: Parts; defaultValue?: unknown };
  readonly type?: string;
  readonly default?: unknown;
}

/** Lists the top-level fields that have such a default. Other libraries have none. */
export function constantDefaults(schema: Parts): [field: string, value: unknown, schema: Schema][] {
  const isZod = schema['~standard'].vendor === 'zod';
  const isValibot = schema['~standard'].vendor === 'valibot';
  const fields = (isZod && schema.shape) || (isValibot && schema.entries) || {};
  return Object.entries(fields).flatMap(([field, part]) => {
    const value = isZod ? ofZod(part) : ofValibot(part);
    return value === undefined ? [] : [[field, value, part]];
  });
}

function ofValibot({ type = '', default: value }: Parts): unknown {
  return /optional|nullish/.test(type) && typeof value !== 'function' ? value : undefined;
}

/**
 * `defaultValue` is a getter both for a value and for a function, and equal results don't show that
 * it is a value: a function may return today's date. So this declares one default of each kind, and
 * compares the getters. If a version of zod has the same for both kinds, no default counts.
 */
function ofZod(field: Parts): unknown {
  const { def, default: withDefault } = field;
  if (def?.innerType && /^(optional|nullable|readonly)$/.test(def.type))
    return ofZod(def.innerType);
  if (def?.type !== 'default' || typeof withDefault !== 'function') return undefined;
  const [ofValue, ofFunction] = [0, () => 0].map((given) =>
    getterText(withDefault.call(field, given) as Parts),
  );
  return ofValue !== ofFunction && getterText(field) === ofValue ? def.defaultValue : undefined;
}

function getterText({ def }: Parts): string | undefined {
  return Object.getOwnPropertyDescriptor(def, 'defaultValue')?.get?.toString();
}
