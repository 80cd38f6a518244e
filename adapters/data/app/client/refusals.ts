/** Keeps a query open while it is refused. */
import type { Observable } from 'rxjs';
import type { Refused } from '../wire/errors.js';
import { queryOf, targetOf } from './api.js';

const known = new WeakMap<object, unknown>();

/**
 * Wraps a query of `connect` or of `node.as(user)`, so that its Observable emits a `Refused`
 * instead of failing with it. The value follows when the user gets the right. An error whose code
 * begins with `rxraft/` still ends the Observable. Throws a TypeError for another function.
 *
 *     the right       ----+-----x---+     +: granted, x: revoked
 *     query           #
 *     withRefusals    R---a--b--R---b
 *
 * The refused subscription, and the records that it has read, count towards the user's limits.
 *
 * @example
 * ```ts
 * import type { Observable } from 'rxjs';
 * import { Refused, withRefusals } from 'rxraft/app/client';
 *
 * declare const api: { query: { cards(board: string): Observable<string[]> } }; // from connect
 *
 * withRefusals(api.query.cards)('launch').subscribe((cards) =>
 *   console.log(cards instanceof Refused ? 'No access' : cards),
 * );
 * ```
 */
export function withRefusals<Args extends unknown[], Value>(
  query: (...input: Args) => Observable<Value>,
): (...input: Args) => Observable<Value | Refused> {
  const target = targetOf(query);
  if (target?.kind !== 'query') {
    throw new TypeError('withRefusals needs a query itself, such as api.query.name');
  }
  // A template may call this at each render.
  if (!known.has(query)) known.set(query, queryOf(target.calls, target.name, { recovers: true }));
  return known.get(query) as typeof query;
}
