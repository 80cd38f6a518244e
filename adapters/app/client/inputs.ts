/** The input of a call is what it was at the call, although the page uses it again later. */
import type { Observable } from 'rxjs';
import { throwError } from 'rxjs';
import { AppError } from '../errors.js';
import { textOf } from './frame-text.js';

type Query = (input: unknown) => Observable<unknown>;

/** For each client, the queries whose input has caused a warning. */
const warned = new WeakMap<object, Set<string>>();

/** A copy as the node will get it, or the reason why it can't be sent. */
export function sentInput(
  client: object,
  name: string,
  input: unknown,
): { input?: unknown } | AppError {
  const names = warned.get(client) ?? new Set<string>();
  warned.set(client, names);
  const text = textOf({ id: 0, type: 'subscribe', name, input }, names);
  return text instanceof AppError ? text : (JSON.parse(text) as { input?: unknown });
}

/**
 * Equal inputs give the same cold Observable while the program holds it, also after an error. A
 * template calls its query at each render, and would subscribe again to another Observable.
 */
export function stableQuery(client: object, name: string, query: Query): Query {
  const known = new Map<string, WeakRef<Observable<unknown>>>();
  let sweepAt = 0;
  return (input) => {
    const sent = sentInput(client, name, input);
    const key = JSON.stringify(sent);
    const held$ = known.get(key)?.deref();
    if (held$) return held$;
    if (known.size >= sweepAt) {
      for (const [each, reference] of known) if (!reference.deref()) known.delete(each);
      sweepAt = 2 * known.size;
    }
    const value$ = sent instanceof AppError ? throwError(() => sent) : query(sent.input);
    known.set(key, new WeakRef(value$));
    return value$;
  };
}

/** Copies plain objects, arrays and dates. Instances stay, as they may have private fields. */
export function typedCopy<Input>(input: Input): Input {
  const copy = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map(copy);
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Date.prototype) return new Date(value as Date);
    if (prototype !== Object.prototype && prototype !== null) return value;
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, copy(item)]));
  };
  try {
    return copy(input) as Input;
  } catch {
    // The command reports an input that is circular, or whose getter throws.
    return input;
  }
}
