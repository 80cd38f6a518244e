/** Keeps a query open while it is refused. */
import type { Observable } from 'rxjs';
import type { Refused } from '../wire/errors.js';
import { queryOf, targetOf } from './api.js';

const known = new WeakMap<object, unknown>();

/**
 * Returns a function like the query, whose Observable emits a `Refused` instead of failing with it.
 * The value follows when the data allows it. Other errors still end it. Throws a TypeError.
 *
 *     the right       ----+-----x---+     +: granted, x: revoked
 *     query           #
 *     withRefusals    R---a--b--R---b
 *
 *     withRefusals(api.query.cards)(board).subscribe((cards) =>
 *       cards instanceof Refused ? showLock(cards.code) : render(cards));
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
