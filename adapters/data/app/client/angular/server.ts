/** The client of an Angular application while a server renders it for one request. */
import type { InjectionToken, Provider } from '@angular/core';
import { DestroyRef, inject, NgZone, PendingTasks } from '@angular/core';
import type { Observable } from 'rxjs';
import { defer, EMPTY, finalize, map, of, take, throwError, throwIfEmpty, timeout } from 'rxjs';
import type { App } from '../../model/define.js';
import { AppError, codes, errorOf } from '../../wire/errors.js';
import type { Api, Calls, PageCalls } from '../api.js';
import { apiOf, targetOf } from '../api.js';
import type { AppClient } from '../client.js';
import { firstState } from '../paged.js';
import { Screen } from '../screen.js';
import { callKey, Rendered } from './rendered.js';
import { bridged } from './zone.js';

export interface ServerClientOptions {
  /** A query without a value then fails with `rxraft/unavailable`. Up to 60,000. Default 3,000. */
  readonly timeoutMs?: number;
}

const maxTimeoutMs = 60_000;

/**
 * Replaces `provideClient` on the server. `open` runs for each request, and may call `inject`. It
 * returns a new client, `node.as(user)`, or null without a user. The render waits for one value of
 * each subscribed query, and puts it into the HTML. Throws a TypeError.
 *
 * Each query emits one value and completes. `paged` gives its first page, and `status$` is
 * `connecting`. Give `retry` a `count`, because the render waits for all attempts.
 *
 *     provideServerClient(SEATS, () => node.as(userOf(inject(REQUEST))));
 */
export function provideServerClient<A extends App>(
  token: InjectionToken<AppClient<A>>,
  open: () => AppClient<NoInfer<A>> | Api<NoInfer<A>, boolean> | null,
  { timeoutMs = 3000 }: ServerClientOptions = {},
): Provider {
  if (typeof open !== 'function') throw openError();
  if (!(timeoutMs > 0 && timeoutMs <= maxTimeoutMs)) {
    throw new TypeError(`timeoutMs must be from 1 to ${maxTimeoutMs}`);
  }
  const useFactory = (): AppClient<A> => {
    const api = inject(NgZone).runOutsideAngular(open) as Partial<AppClient<A>> | null;
    const own = api === null ? withoutUser : targetOf(api?.query)?.calls;
    if (own === undefined) throw openError();
    const close = (): void => api?.close?.();
    inject(DestroyRef).onDestroy(close);
    const calls = renderingCalls(own, new Rendered(token), timeoutMs);
    // The page begins with this status, too.
    return { ...apiOf<A, true>(calls), status$: of({ type: 'connecting' }), close };
  };
  return { provide: token, useFactory };
}

function renderingCalls(own: Calls, rendered: Rendered, timeoutMs: number): PageCalls {
  const zone = inject(NgZone);
  const tasks = inject(PendingTasks);
  const once = (key: string, name: string, live$: Observable<unknown>): Observable<unknown> => {
    const error = (why: string): AppError => new AppError(codes.unavailable, `${name} ${why}`);
    const late$ = throwError(() => error(`has no value within ${timeoutMs} ms`));
    const first$ = live$.pipe(
      take(1),
      timeout({ first: timeoutMs, with: () => late$ }),
      throwIfEmpty(() => error('has no value: a server needs a running node, and its whole URL')),
      map((value) => {
        // The page asks again. `node.as` may come from a bundle with its own class `Refused`.
        if (value instanceof Error)
          return errorOf((value as Error & Pick<AppError, 'toJSON'>).toJSON());
        // Equal calls render the same value, because the page gets only one.
        if (!rendered.get(key)) rendered.set(key, value);
        return rendered.get(key)?.value;
      }),
    );
    return defer(() => {
      const known = rendered.get(key);
      return known ? of(known.value) : bridged(zone, first$).pipe(finalize(tasks.add()));
    });
  };
  return {
    screen: new Screen(),
    watch: () => EMPTY,
    command: (name, input) =>
      rendered.clearAfter(zone.runOutsideAngular(() => own.command(name, input))),
    query: (name, input, page, options) =>
      once(callKey('query', name, input, page), name, own.query(name, input, page, options)),
    list: (_, name, input, first, options) => {
      const state$ = own
        .query(name, input, first, options)
        .pipe(map((page) => (page instanceof Error ? page : firstState(page))));
      return once(callKey('list', name, input, first), name, state$);
    },
  };
}

const withoutUser: Calls = {
  command: () => Promise.reject(userError()),
  query: () => throwError(userError),
};

function userError(): AppError {
  return new AppError(codes.unauthenticated, 'log in first');
}

function openError(): TypeError {
  return new TypeError(
    'provideServerClient needs a function that returns connect(url), node.as(user) or null',
  );
}
