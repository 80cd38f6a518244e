/** The guards of a `shared` query. All that they pass to the body becomes part of its key. */
import { toKey } from '../../store/internal.js';
import type { Fields } from '../data/rows.js';
import type { Code } from '../model/guards.js';
import { passGuards } from '../model/guards.js';
import { isEqual } from '../wire/patch.js';
import { plainValues } from '../model/users.js';

interface Context {
  readonly db: object;
  readonly user: unknown;
  readonly page: object;
}

export interface Passed {
  /** Equal for users whose bodies get equal arguments. Undefined: those can't be compared. */
  readonly key: string | undefined;
  /** Makes the context of the body, which runs only for the first of those users. */
  readonly context: () => object;
}

const remedy = 'return primitives such as an id from the guard, or remove shared';

/** Throws the exception of a guard, or a TypeError for what the key can't hold. */
export function passSharedGuards(guards: readonly Code[], first: Context, input: unknown): Passed {
  const { db, user, page: asked } = first;
  const lockedDb = new Proxy(db, locking);
  const passed = passGuards(guards, { db: lockedDb, user, page: { ...asked } }, input) as Fields;
  if (passed['db'] !== lockedDb) refuseChange();
  const fields: Fields = { db, page: passed['page'] };
  let key = '';
  for (const name of Object.keys(passed)) {
    if (Object.hasOwn(first, name)) continue;
    key += JSON.stringify([name, textOf(name, (fields[name] = passed[name]))]);
  }
  const context = (): object => Object.defineProperty(fields, 'user', { get: refuseUser });
  // A guard may have changed the page, or an input that is an object.
  const isPageKept = isEqual(asked, fields['page']) && !hasHiddenFields(fields['page']);
  const isKept = guards.length === 0 || (Object(input) !== input && isPageKept);
  const rest = isKept ? '' : keyOfData([input, fields['page']]);
  return { key: rest === undefined ? undefined : `${key}/${rest}`, context };
}

/** Undefined: the value is more than plain data. */
function keyOfData(value: unknown): string | undefined {
  try {
    const encoded = plainValues.encode(value);
    return hasHiddenFields(value) ? undefined : toKey(encoded);
  } catch {
    return undefined;
  }
}

/** Whether it has properties that an encoding leaves out, such as symbols. */
function hasHiddenFields(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const parts: unknown[] = Array.isArray(value)
    ? [value.length, ...(value as unknown[])]
    : Object.values(value);
  return Reflect.ownKeys(value).length !== parts.length || parts.some(hasHiddenFields);
}

function textOf(name: string, value: unknown): string {
  if (Object(value) === value || typeof value === 'symbol') {
    throw new TypeError(`the field ${name} of a shared query is no primitive value: ${remedy}`);
  }
  return `${typeof value} ${Object.is(value, -0) ? '-0' : String(value)}`;
}

/** Refuses changes to `db` and its tables: a guard that narrows them would do so for all users. */
const locking: ProxyHandler<object> = {
  get: (target, name): unknown => {
    const value: unknown = Reflect.get(target, name);
    if (typeof value === 'function') return value.bind(target);
    return typeof value === 'object' && value !== null ? new Proxy(value, locking) : value;
  },
  set: refuseChange,
  defineProperty: refuseChange,
  deleteProperty: refuseChange,
  setPrototypeOf: refuseChange,
};

function refuseChange(): never {
  throw new TypeError(`the guard of a shared query can't change db: ${remedy}`);
}

function refuseUser(): never {
  throw new TypeError(`a shared query has no user: ${remedy}`);
}
