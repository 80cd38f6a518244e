/** The input of a call is what it was at the call, although the page uses it again later. */
import type { Observable } from 'rxjs';
import { defer, tap, throwError } from 'rxjs';
import { stackSafe } from '../../../clock/internal.js';
import { changedArguments } from '../../../errors.js';
import { AppError } from '../wire/errors.js';
import { textOf } from './frame-text.js';
import type { Screen } from './screen.js';

type Query = (input: unknown) => Observable<unknown>;

/** For each client, the queries whose input has caused a warning. */
const warned = new WeakMap<object, Set<string>>();

function warnedOf(client: object): Set<string> {
  const names = warned.get(client) ?? new Set<string>();
  warned.set(client, names);
  return names;
}

/** A copy as the node will get it, or the reason why it can't be sent. */
export function sentInput(name: string, input: unknown): { input?: unknown } | AppError {
  const text = textOf({ id: 0, type: 'subscribe', name, input });
  return text instanceof AppError ? text : (JSON.parse(text) as { input?: unknown });
}

/** For a subscription. `sent`: what `sentInput` has returned for this input at the call. */
export function warnIfChanged(client: object, name: string, input: unknown, sent: object): void {
  const [names, mark] = [warnedOf(client), `${name} has changed`];
  if (names.has(mark) || JSON.stringify(sentInput(name, input)) === JSON.stringify(sent)) {
    return;
  }
  names.add(mark);
  console.warn(`rxraft: ${changedArguments(name)}`);
}

/** An error makes a template render, and so call its query again. This pause ends that loop. */
const retryPauseMs = 250;

/** A template may pass a new object at each render. */
const maxKeptInputs = 16;

/** The calls of a query with one input. */
interface EqualCalls {
  /** The objects of the first calls, and that of the last one. */
  readonly inputs: unknown[];
  /** Its Observable replaces one that has failed, and has had no value yet. */
  isRetry: boolean;
  /** From then on, a call gets a new Observable. */
  retryAt: number;
}

/**
 * Equal inputs give the same cold Observable while the program holds it: a template calls its query
 * at each render, and would subscribe again to another Observable. After an error, the next call
 * gets a new one, as a button "Try again" needs it. If that fails too, it stays for a short pause.
 */
export function stableQuery(client: { screen: Screen }, name: string, query: Query): Query {
  const known = new Map<string, WeakRef<Observable<unknown>>>();
  const callsOf = new WeakMap<object, EqualCalls>();
  let sweepAt = 0;
  const open = (sent: { input?: unknown }, calls: EqualCalls): Observable<unknown> => {
    const value$ = query(sent.input).pipe(
      tap({
        next: () => Object.assign(calls, { isRetry: false, retryAt: Infinity }),
        error: () => (calls.retryAt = client.screen.now() + (calls.isRetry ? retryPauseMs : 0)),
      }),
    );
    return defer(() => {
      for (const input of calls.inputs) warnIfChanged(client, name, input, sent);
      return value$;
    });
  };
  return (input) => {
    const sent = sentInput(name, input);
    const key = JSON.stringify(sent);
    const held$ = known.get(key)?.deref();
    const earlier = held$ && callsOf.get(held$);
    if (earlier && client.screen.now() < earlier.retryAt) {
      const { inputs } = earlier;
      if (!inputs.includes(input)) inputs[Math.min(inputs.length, maxKeptInputs - 1)] = input;
      return held$;
    }
    if (known.size >= sweepAt) {
      for (const [each, reference] of known) if (!reference.deref()) known.delete(each);
      sweepAt = 2 * known.size;
    }
    const calls: EqualCalls = {
      inputs: [input],
      isRetry: earlier !== undefined,
      retryAt: Infinity,
    };
    const value$ =
      sent instanceof AppError ? throwError(() => sent).pipe(stackSafe()) : open(sent, calls);
    known.set(key, new WeakRef(value$));
    callsOf.set(value$, calls);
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
