/** Reads a query once, for a page that the server renders. */
import type { Observable } from 'rxjs';
import { firstValueFrom, throwIfEmpty } from 'rxjs';
import { targetOf } from './api.js';
import { typedCopy } from './inputs.js';
import type { PagedOptions } from './paged.js';
import { firstPage } from './paged.js';

/** The first live value of a page is never older than this one. */
export interface Preloaded<Value> {
  readonly name: string;
  readonly input: unknown;
  readonly value: Value;
}

const advice = 'preload needs a query of a running node, such as node.as(user).query.name';

/**
 * Rejects as the query does. `options`: for the first page of a list.
 *
 *     const cards = await preload(node.as(user).query.cards.list, { board });
 */
export async function preload<Args extends unknown[], Value>(
  query: (...input: Args) => Observable<Value>,
  ...[input, options = {}]: NoInfer<Args> | [input: NoInfer<Args>[0], options?: PagedOptions]
): Promise<Preloaded<Value>> {
  const target = targetOf(query);
  if (target?.kind !== 'query') throw new TypeError(advice);
  const { name, calls } = target;
  const atCall = typedCopy(input);
  const value$ = calls.query(name, atCall, firstPage(options as PagedOptions));
  const value = await firstValueFrom(value$.pipe(throwIfEmpty(() => new TypeError(advice))));
  return { name, input: atCall, value: value as Value };
}
