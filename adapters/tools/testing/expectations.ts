/** Makes sure that each expectation of a diagram is compared, and with what was really emitted. */
import { Observable } from 'rxjs';
import type { RunHelpers } from 'rxjs/testing';
import { isRecord } from '../../codec/internal.js';

type Assertions = Record<string, (...expected: never[]) => void>;

/** The TestScheduler of RxJS skips an expectation without `toBe`, and one that comes too late. */
export class Expectations {
  /** Each error has the stack of the call that it reports. */
  private readonly unasserted = new Set<Error>();
  private isOver = false;

  watch(helpers: RunHelpers): RunHelpers {
    return {
      ...helpers,
      expectObservable: (stream$, subscription) =>
        this.add('expectObservable', () => {
          const rest = helpers.expectObservable(asEmitted(stream$), subscription);
          return { ...rest, toEqual: (other$: typeof stream$) => rest.toEqual(asEmitted(other$)) };
        }),
      expectSubscriptions: (logs) =>
        this.add('expectSubscriptions', () => helpers.expectSubscriptions(logs)),
    };
  }

  end(): void {
    this.isOver = true;
  }

  requireAsserted(): void {
    for (const error of this.unasserted) throw error;
  }

  private add<T extends Assertions>(name: string, expect: () => T): T {
    if (this.isOver) throw new TypeError(`${name} was called after the end of its diagram`);
    const missing = new TypeError(`${name}(…) has no toBe. Add one, or subscribe instead`);
    this.unasserted.add(missing);
    const once = Object.entries(expect()).map(([method, assert]) => [
      method,
      (...expected: never[]): void => {
        if (!this.unasserted.delete(missing)) {
          throw new TypeError(`${name}(…) takes only one toBe. Call ${name} for each`);
        }
        assert(...expected);
      },
    ]);
    return Object.fromEntries(once) as T;
  }
}

/** Emits copies, because a value is compared later, and the program may change it until then. */
export function asEmitted<T>(stream$: Observable<T>): Observable<T> {
  return new Observable<T>((subscriber) =>
    stream$.subscribe({
      next: (value) => subscriber.next(copyOf(value, new Map()) as T),
      error: (error: unknown) => subscriber.error(error),
      complete: () => subscriber.complete(),
    }),
  );
}

/** Deeper values stay as they are, so that the stack does not overflow. */
const maxDepth = 500;

/** Copies plain data, Maps and Sets. Instances and getters stay as they are. */
function copyOf(value: unknown, copies: Map<object, object>, depth = 0): unknown {
  if (typeof value !== 'object' || value === null || depth > maxDepth) return value;
  if (copies.has(value)) return copies.get(value);
  const inner = (part: unknown): unknown => copyOf(part, copies, depth + 1);
  const noted = <T extends object>(copy: T): T => (copies.set(value, copy), copy);
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (value instanceof Uint8Array) return Uint8Array.prototype.slice.call(value);
  if (prototype === Date.prototype) return new Date(value as Date);
  if (prototype === Array.prototype) {
    const copy = noted<unknown[]>([]);
    for (const item of value as unknown[]) copy.push(inner(item));
    return copy;
  }
  if (prototype === Set.prototype) {
    const copy = noted(new Set());
    for (const item of value as Set<unknown>) copy.add(inner(item));
    return copy;
  }
  if (prototype === Map.prototype) {
    const copy = noted(new Map());
    for (const [key, item] of value as Map<unknown, unknown>) copy.set(inner(key), inner(item));
    return copy;
  }
  if (!isRecord(value)) return value;
  const copy = noted(Object.create(prototype) as object);
  for (const key of Reflect.ownKeys(value)) {
    const field = Object.getOwnPropertyDescriptor(value, key) ?? {};
    Object.defineProperty(
      copy,
      key,
      'value' in field ? { ...field, value: inner(field.value) } : field,
    );
  }
  return copy;
}
