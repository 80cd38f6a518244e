/** The subscription of a component. All hooks for queries use it. */
import { useEffect, useMemo, useState } from 'react';
import type { Observable, Subscription } from 'rxjs';
import { AppError, codes, Refused } from '../../wire/errors.js';
import { queryOf, targetOf } from '../api.js';
import { Cell, useCell } from './cell.js';
import { owned } from './owner.js';

export interface QueryState<Value> {
  /** Undefined while it loads or is skipped, and after an error. */
  readonly value: Value | undefined;
  /** A `Refused` lasts until the right arrives. Other errors end the subscription. */
  readonly error: AppError | undefined;
  readonly isLoading: boolean;
}

/** Pass it as the input, and the hook does not subscribe. */
export const skip: unique symbol = Symbol.for('rxraft.skip');

/** The arguments of a query, of which any may be `skip`. */
export type Skippable<Args extends unknown[]> =
  | Args
  | { [At in keyof Args]: Args[At] | typeof skip }
  | [typeof skip | ([] extends Args ? undefined : never)];

export type AnyQuery = (...input: never) => unknown;

export function stateOf<Value>(
  value?: Value,
  error?: unknown,
  isLoading = false,
): QueryState<Value> {
  return { value, error: error as AppError | undefined, isLoading };
}

export function stateAfter<Value>(emitted: Value | Refused): QueryState<Value> {
  return emitted instanceof Refused ? stateOf<Value>(undefined, emitted) : stateOf(emitted);
}

/** Calls the function. A query of an api emits its refusals, and so outlasts them. */
export function openQuery<Args extends unknown[], Value>(
  query: (...input: Args) => Observable<Value>,
  input: Args,
  mayBeOld = true,
): Observable<Value | Refused> {
  const target = targetOf(query);
  if (target?.kind !== 'query') return query(...input);
  const recovering = queryOf(target.calls, target.name, { recovers: true, mayBeOld });
  return recovering(input[0]) as Observable<Value | Refused>;
}

/** Equal for inputs that are equal as JSON. Empty for a skipped query. */
export function keyOf(input: readonly unknown[]): string {
  return input.includes(skip) ? '' : JSON.stringify(input, withAnyNumber);
}

/** JSON throws for a bigint, and writes NaN as null. The query itself reports both. */
function withAnyNumber(_: string, value: unknown): unknown {
  const isOdd = typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value));
  return isOdd ? `${typeof value} ${String(value)}` : value;
}

/** Changes within one render. React itself stops at 25. */
const maxChanges = 20;

const advice =
  'useQuery needs the same function and an equal input when it renders again: write ' +
  'useQuery(api.query.name, input)';

/**
 * A miss is a first value whose render has another input already, as with `Date.now()`. Fast typing
 * can miss too. So after these misses, the hook subscribes only when the input has rested.
 * After many, it has an error in place of `isLoading`, which lasts until a value is shown.
 */
const undelayedMisses = 3;
const delayMs = 100;
const missesUntilError = 15;

const neverLoads = (): QueryState<never> =>
  stateOf<never>(undefined, new AppError(codes.invalid, advice));

/** What a component keeps between its renders. */
interface Renders {
  code: object;
  changes: number;
  misses: number;
  failed?: QueryState<never>;
}

/**
 * Subscribes to `open()` for each `query` and `key`, and returns `initial()` until it emits. The
 * state stays when the effect runs again: in StrictMode, in an Activity, and at a hot reload.
 */
export function useSubscription<Value>(
  query: AnyQuery,
  key: string,
  open: () => Observable<Value | Refused>,
  initial = (): QueryState<Value> => stateOf<Value>(undefined, undefined, key !== ''),
): QueryState<Value> {
  // Only a hot reload computes this again.
  const code = useMemo(() => ({}), []);
  const [own] = useState<Renders>({ code, changes: 0, misses: 0 });
  const [last, setLast] = useState(() => ({ query, key, cell: new Cell(initial()) }));
  if (typeof query !== 'function' || own.changes > maxChanges) throw new TypeError(advice);
  let { cell } = last;
  if (last.query === query && last.key === key) {
    own.changes = 0;
    if (!cell.get().isLoading) own.misses = 0;
  } else {
    // Otherwise, a new function of the same name may belong to the client of another user.
    const isReloaded =
      own.code !== code && last.key === key && targetOf(last.query)?.name === targetOf(query)?.name;
    if (!isReloaded) cell = new Cell(initial());
    own.changes += 1;
    setLast({ query, key, cell });
  }
  useEffect(() => {
    own.code = code;
    if (key === '') return;
    let values = 0;
    let subscription: Subscription | undefined;
    const show = (state: QueryState<Value>): void => {
      if (values++ === 0 && ++own.misses === missesUntilError) console.warn(`rxraft: ${advice}`);
      cell.set(state);
    };
    const subscribe = (): void => {
      subscription = open().subscribe({
        next: (value) => show(stateAfter(value)),
        error: (error: unknown) => show(stateOf<Value>(undefined, error)),
      });
    };
    let timer: ReturnType<typeof setTimeout> | undefined;
    if (own.misses > undelayedMisses) timer = setTimeout(subscribe, delayMs);
    else subscribe();
    return () => {
      clearTimeout(timer);
      subscription?.unsubscribe();
    };
  }, [query, key, cell]);
  const state = useCell(cell);
  const hasFailed = state.isLoading && own.misses >= missesUntilError;
  return owned(hasFailed ? (own.failed ??= neverLoads()) : state, query);
}
