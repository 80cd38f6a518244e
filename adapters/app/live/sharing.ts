/** The guards of a `shared` query. All that they pass to the body becomes part of its key. */
import { toKey } from '../../store/index.js';
import type { Code } from '../guards.js';
import { passGuards } from '../guards.js';
import { plainValues } from '../users.js';

interface Context {
  readonly db: object;
  readonly user: unknown;
  readonly page: object;
}

export interface Passed {
  /** Equal for users whose bodies get equal arguments. Undefined: those can't be compared. */
  readonly key: string | undefined;
  readonly context: object;
}

const remedy = 'return primitives such as an id from the guard, or remove shared';

/** Throws the exception of a guard, or a TypeError for what the key can't hold. */
export function passSharedGuards(guards: readonly Code[], first: Context, input: unknown): Passed {
  const lockedDb = locked(first.db);
  const passed = passGuards(guards, { ...first, db: lockedDb }, input) as Context;
  if (passed.db !== lockedDb) refuseChange();
  const fields = Object.entries(passed).filter(([name]) => !Object.hasOwn(first, name));
  const texts = JSON.stringify(fields.map(([name, value]) => [name, textOf(name, value)]));
  const context = { ...Object.fromEntries(fields), db: first.db, page: passed.page };
  Object.defineProperty(context, 'user', { get: refuseUser });
  try {
    // A guard may have changed the input or the page in place.
    const changeable = guards.length === 0 ? null : [input, passed.page];
    return { key: texts + toKey(plainValues.encode(changeable)), context };
  } catch {
    return { key: undefined, context };
  }
}

function textOf(name: string, value: unknown): string {
  if (Object(value) === value || typeof value === 'symbol') {
    throw new TypeError(`the field ${name} of a shared query is no primitive value: ${remedy}`);
  }
  return `${typeof value} ${Object.is(value, -0) ? '-0' : String(value)}`;
}

/** Refuses changes to `db` and its tables: a guard that narrows them would do so for all users. */
function locked(target: object): object {
  return new Proxy(target, {
    get: (_, name): unknown => {
      const value: unknown = Reflect.get(target, name);
      if (typeof value === 'function') return value.bind(target);
      return typeof value === 'object' && value !== null ? locked(value) : value;
    },
    set: refuseChange,
    defineProperty: refuseChange,
    deleteProperty: refuseChange,
    setPrototypeOf: refuseChange,
  });
}

function refuseChange(): never {
  throw new TypeError(`the guard of a shared query can't change db: ${remedy}`);
}

function refuseUser(): never {
  throw new TypeError(`a shared query has no user: ${remedy}`);
}
