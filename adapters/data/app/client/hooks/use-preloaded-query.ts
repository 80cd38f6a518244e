import { useEffect, useMemo, useSyncExternalStore } from 'react';
import type { Observable } from 'rxjs';
import type { Refused } from '../../wire/errors.js';
import { parseJson } from '../../wire/json.js';
import { targetOf } from '../api.js';
import type { Preloaded } from '../preload.js';
import type { Owner } from './owner.js';
import { isSameOwner, owned, useOwner } from './owner.js';
import type { AnyQuery, QueryState, Skippable } from './subscription.js';
import { keyOf, openQuery, stateOf, useSubscription } from './subscription.js';

interface Successor {
  readonly query: AnyQuery;
  readonly state: QueryState<unknown>;
}

/** What has replaced each preloaded value on the screen. On a server, it stays empty. */
const successors = new WeakMap<object, Successor>();

/** For whom each preloaded value was shown first. On a server, it stays empty. */
const owners = new WeakMap<object, Owner>();

/**
 * Like `useQuery`, but has the result of `preload` until the first live value arrives. It ignores
 * that of another query or input.
 *
 *     const { value: seats } = usePreloadedQuery(loaderData.seats, api.query.row, 'A');
 */
export function usePreloadedQuery<Args extends unknown[], Value>(
  preloaded: Preloaded<NoInfer<Value>> | undefined,
  query: (...input: Args) => Observable<Value>,
  ...input: Skippable<NoInfer<Args>>
): QueryState<Value> {
  return usePreloaded(preloaded, query, input[0], keyOf(input), (mayBeOld) =>
    openQuery(query, input as Args, mayBeOld),
  );
}

/**
 * Like `useSubscription`, but has the preloaded value while it loads. A component that mounts again
 * gets the last value shown. What an offline page has may be older, so it does not count.
 */
export function usePreloaded<Value>(
  preloaded: Preloaded<Value> | undefined,
  query: AnyQuery,
  input: unknown,
  key: string,
  open: (mayBeOld: boolean) => Observable<Value | Refused>,
): QueryState<Value> {
  const isOwn =
    preloaded !== undefined &&
    preloaded.name === targetOf(query)?.name &&
    sortedKeyOf(preloaded.input) === sortedKeyOf(input);
  const live = useSubscription(query, key, () => open(!isOwn || successors.has(preloaded)));
  const isNeeded = isOwn && live.isLoading;
  // A part of the page that hydrates late must first render what the server has rendered.
  const successor = useSyncExternalStore(
    ignoreChanges,
    () => (isNeeded ? successors.get(preloaded) : undefined),
    () => undefined,
  );
  const owner = useOwner(live);
  const value = useMemo(() => preloaded && exactValueOf(preloaded), [preloaded]);
  useEffect(() => {
    if (isOwn && !owners.has(preloaded)) owners.set(preloaded, owner);
    if (isOwn && !live.isLoading) successors.set(preloaded, { query, state: live });
  }, [isOwn, preloaded, query, live]);
  if (!isNeeded || !isSameOwner(owners.get(preloaded) ?? owner, owner)) return live;
  if (successor === undefined) return owned(stateOf(value), query);
  const isUsable = successor.query === query && successor.state.error === undefined;
  return isUsable ? (successor.state as QueryState<Value>) : live;
}

/** A framework may have passed the value as plain JSON. One that the program has edited stays. */
function exactValueOf<Value>({ value, exact }: Preloaded<Value>): Value {
  const own = exact === undefined ? value : (parseJson(exact) as Value);
  return own === value || JSON.stringify(own) === JSON.stringify(value) ? own : value;
}

function ignoreChanges(): () => void {
  return () => undefined;
}

/** A loader and a component may write the fields of an input in different orders. */
function sortedKeyOf(input: unknown): string {
  const fields: string[] = [];
  const plain: unknown = JSON.parse(keyOf([input]) || 'null', (field, value: unknown) => {
    fields.push(field);
    return value;
  });
  return JSON.stringify(plain, fields.sort());
}
