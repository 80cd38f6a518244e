/** Reads a query once, for a page that the server renders. */
import type { Observable } from 'rxjs';
import { firstValueFrom, NEVER, raceWith, throwIfEmpty } from 'rxjs';
import { isPlain, writeJson } from '../wire/json.js';
import { targetOf } from './api.js';
import { typedCopy } from './inputs.js';
import type { PagedOptions } from './paged.js';
import { firstPage } from './paged.js';

/** The first live value of a page is never older than this one. */
export interface Preloaded<Value> {
  readonly name: string;
  readonly input: unknown;
  readonly value: Value;
  /** Only if the value has NaN, Infinity or -0: a text that keeps them on the way to the page. */
  readonly exact?: string;
}

const advice = 'preload needs a query of a running node, such as node.as(user).query.name';

/**
 * Reads a query once on the server, for a route or for `usePreloadedQuery`. For a list, pass
 * `{ size }` as `options`, and give the result to `usePagedQuery` as its option `preloaded`.
 *
 * Rejects as the query does. If `startApp` was given a `timeoutMs`, a query of that node rejects
 * with `rxraft/unavailable` after waiting that long, as for a majority or a migration.
 *
 * @example
 * ```ts
 * import type { Observable } from 'rxjs';
 * import { preload } from 'rxraft/app/client';
 *
 * declare const ann: { query: { taken(row: string): Observable<string[]> } }; // node.as(user)
 *
 * const taken = await preload(ann.query.taken, 'A');
 * ```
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
  const value = await firstValueFrom(
    value$.pipe(
      throwIfEmpty(() => new TypeError(advice)),
      raceWith(calls.late$ ?? NEVER),
    ),
  );
  const exact = isPlain(value, Infinity) ? undefined : writeJson(value);
  return { name, input: atCall, value: value as Value, ...(exact && { exact }) };
}
