/** What the guards have given a user, and which other users would get the same from a body. */
import { hasFields } from '../data/rows.js';
import type { Fields } from '../data/rows.js';

/** `:role` is a field of the context, and `.team` one of its user. */
export type Path = string;

const maxDepth = 64;

export class Admission {
  /** Null: the guards must run again before a body does. */
  fields: Fields | null;
  /** Null: only this user may get a value that depends on it. */
  private readonly prints = new Map<Path, string | null>();
  /** Null: it has no fields, or a guard has replaced it. */
  private readonly user: Fields | null;

  /** `input`: its print if a guard has changed it in place, else empty. */
  constructor(fields: Fields, user: unknown, input: string | null) {
    const { prints } = this;
    this.user = fields['user'] === user && hasFields(user) ? user : null;
    prints.set('', input === null ? null : JSON.stringify(Object.keys(fields)) + input);
    for (const [name, value] of Object.entries(fields)) {
      const isSplit = name === 'user' && this.user !== null;
      prints.set(
        `:${name}`,
        isSplit ? `user${JSON.stringify(Object.keys(value as Fields))}` : printOf(value),
      );
    }
    // A function or a selection may use the `db` of its run.
    this.fields = input === '' && ![...prints.values()].includes(null) ? fields : null;
  }

  /** Equal for all users who have the same values at these paths. */
  keyOf(paths: readonly Path[]): string | null {
    let key = '';
    for (const path of ['', ...paths]) {
      if (!this.prints.has(path)) this.prints.set(path, printOf(this.user?.[path.slice(1)]));
      const print = this.prints.get(path);
      if (typeof print !== 'string') return null;
      key += `\n${path}\n${print}`;
    }
    return key;
  }

  /** Runs a body, and returns the paths that it has read. */
  track(fields: Fields, db: object, body: (context: object) => void): Path[] {
    const read = new Set<Path>();
    const watched = (target: object, source: Fields, mark: string): object => {
      for (const name of Object.keys(source)) {
        const get = (): unknown => read.add(mark + name) && source[name];
        const set = (value: unknown): void => void (source[name] = value);
        Object.defineProperty(target, name, { get, set, enumerable: true });
      }
      return target;
    };
    const user = this.user ? Object.freeze(watched({}, this.user, '.')) : fields['user'];
    const kept = this.fields;
    // The body may change a field in place, and may be stopped.
    this.fields = null;
    body(watched({ db }, { ...fields, user }, ':'));
    const isIntact = ([name, value]: [string, unknown]): boolean =>
      !read.has(`:${name}`) ||
      value === this.user ||
      printOf(value) === this.prints.get(`:${name}`);
    if (Object.entries(fields).every(isIntact)) this.fields = kept;
    return [...read].sort();
  }
}

/** The same text for equal data. Null: it has a function, a getter, a proxy or an instance. */
export function printOf(value: unknown): string | null {
  try {
    const print = printed(value, maxDepth);
    // Only this notices a proxy, such as `db`.
    if (typeof value === 'object') structuredClone(value);
    return print;
  } catch {
    return null;
  }
}

function printed(value: unknown, depth: number): string {
  const type = typeof value;
  if (type === 'string') return JSON.stringify(value);
  if (type === 'function' || type === 'symbol' || depth === 0) throw new TypeError('no data');
  if (type !== 'object' || value === null) return `${type} ${String(value)}`;
  const { constructor } = value as object;
  if (constructor === Date) return `Date ${Number(value)}`;
  if ([Array, Set, Map, Uint8Array].some((each) => each === constructor)) {
    const items = Array.from(value as Iterable<unknown>, (item) => printed(item, depth - 1));
    return `${constructor.name}[${items.join()}]`;
  }
  if (!hasFields(value)) throw new TypeError('no data');
  const fields = Reflect.ownKeys(value).map((key) => {
    const field: { get?: unknown; value?: unknown } = {
      ...Object.getOwnPropertyDescriptor(value, key),
    };
    return `${printed(key, 1)}:${printed(field.get ?? field.value, depth - 1)}`;
  });
  return `{${fields.join()}}`;
}
