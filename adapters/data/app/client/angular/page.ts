/** The client of an Angular application in a browser. */
import type { InjectionToken, Provider } from '@angular/core';
import { ApplicationRef, DestroyRef, inject, NgZone } from '@angular/core';
import type { Observable } from 'rxjs';
import { defer, filter, startWith, tap, throwIfEmpty } from 'rxjs';
import type { App } from '../../model/define.js';
import { AppError, codes, Refused } from '../../wire/errors.js';
import { isEqual } from '../../wire/patch.js';
import type { PageCalls } from '../api.js';
import { apiOf, targetOf } from '../api.js';
import type { AppClient } from '../client.js';
import { callKey, Rendered } from './rendered.js';
import { bridged } from './zone.js';

const noValue = 'the client is closed, or it runs on a server without provideServerClient';

/**
 * Provides the client that `open` returns, and closes the client when its injector is destroyed.
 * `open` runs at the first `inject(token)`. It may call `inject` itself, for example to get a
 * service that renews a login token. In a test, it can return `cluster.connect(user)` of an
 * `AppCluster`.
 *
 * The client's timers run outside of Angular's zone, so the application becomes stable even while
 * it is offline. Until then, queries begin with the values that the server has rendered.
 *
 * A part that hydrates later, as with `@defer`, loads its queries again.
 *
 * @example
 * ```ts
 * import { InjectionToken } from '@angular/core';
 * import { provideClient } from 'rxraft/angular';
 * import type { App } from 'rxraft/app';
 * import { connect, type AppClient } from 'rxraft/app/client';
 *
 * declare const seats: App; // in your page: import type { seats } from './seats';
 *
 * export const SEATS = new InjectionToken<AppClient<typeof seats>>('seats');
 * export const appConfig = { providers: [provideClient(SEATS, () => connect('/live'))] };
 * ```
 */
export function provideClient<A extends App>(
  token: InjectionToken<AppClient<A>>,
  open: () => AppClient<NoInfer<A>>,
): Provider {
  if (typeof open !== 'function') throw openError();
  return { provide: token, useFactory: () => pageClient(new Rendered(token), open) };
}

function pageClient<A extends App>(rendered: Rendered, open: () => AppClient<A>): AppClient<A> {
  const zone = inject(NgZone);
  const client = zone.runOutsideAngular(open);
  const own = targetOf(client?.query)?.calls as PageCalls | undefined;
  if (!own?.screen) throw openError();
  inject(DestroyRef).onDestroy(client.close);
  void rendered.clearAfter(inject(ApplicationRef).whenStable());
  const show = (key: string, live$: Observable<unknown>): Observable<unknown> =>
    bridged(
      zone,
      defer(() => afterRendered(rendered, key, live$)),
    ).pipe(throwIfEmpty(() => new AppError(codes.unavailable, noValue)));
  const calls: PageCalls = {
    screen: own.screen,
    command: (...call) => rendered.clearAfter(zone.runOutsideAngular(() => own.command(...call))),
    watch: (...call) => own.watch(...call),
    query: (name, input, page, options) =>
      show(callKey('query', name, input, page), own.query(name, input, page, options)),
    list: (state$, name, input, first) => show(callKey('list', name, input, first), state$),
  };
  return { ...apiOf<A, true>(calls), status$: bridged(zone, client.status$), close: client.close };
}

function afterRendered(
  rendered: Rendered,
  key: string,
  live$: Observable<unknown>,
): Observable<unknown> {
  const first = rendered.get(key);
  if (first === undefined) return live$;
  return live$.pipe(
    // A later subscriber must not begin with an older value than this one has.
    tap({
      next: (value) => {
        if (value instanceof Refused) rendered.delete(key);
        else if (rendered.get(key)) rendered.set(key, value);
      },
      error: () => rendered.delete(key),
    }),
    filter((value, at) => at > 0 || !isEqual(value, first.value)),
    startWith(first.value),
  );
}

function openError(): TypeError {
  return new TypeError("provideClient needs a function such as () => connect('/live')");
}
