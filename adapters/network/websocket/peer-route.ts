/** The path `/peer` of a server, which all `acceptPeers` on that server share. */
import type { IncomingMessage, Server } from 'node:http';
import type { Observable } from 'rxjs';
import { defer, filter, finalize, share, switchMap, throwError, timer } from 'rxjs';
import { currentScheduler } from '../../clock/turn-scheduler.js';
import { shared } from '../../shared.js';
import { peerPath } from './connection.js';
import type { PeerSocket } from './options.js';
import { acceptSockets } from './upgrade.js';

interface Guard {
  readonly isPeer: (request: IncomingMessage) => boolean;
  readonly admitted: WeakSet<IncomingMessage>;
}

interface Route {
  readonly maxPayload: number;
  readonly guards: Set<Guard>;
  readonly socket$: Observable<PeerSocket>;
}

const routes = shared('peerRoutes', new WeakMap<Server, Route>());

/**
 * The connections that `isPeer` admits. Errors if the route has another `maxPayload`, because `ws`
 * needs that limit before the hello names the group.
 */
export function peerSockets(
  server: Server,
  maxPayload: number,
  isPeer: Guard['isPeer'],
): Observable<PeerSocket> {
  const joinOr = (otherwise: (taken: number) => Observable<PeerSocket>): Observable<PeerSocket> =>
    defer(() => {
      const route = routes.get(server) ?? addRoute(server, maxPayload);
      if (!Object.is(route.maxPayload, maxPayload)) return otherwise(route.maxPayload);
      const guard = { isPeer, admitted: new WeakSet<IncomingMessage>() };
      route.guards.add(guard);
      return route.socket$.pipe(
        filter(({ request }) => guard.admitted.has(request)),
        finalize(() => route.guards.delete(guard)),
      );
    });
  const refuse = (taken: number): Observable<never> => {
    const fault = `${maxPayload} differs from the ${taken} of another acceptPeers on this server`;
    return throwError(() => new RangeError(`maxPayload: ${fault}. Give all the same value`));
  };
  // A restart may subscribe with the new limit before it unsubscribes the old one.
  return joinOr(() => timer(0, currentScheduler()).pipe(switchMap(() => joinOr(refuse))));
}

function addRoute(server: Server, maxPayload: number): Route {
  const guards = new Set<Guard>();
  const refuse = (request: IncomingMessage): string | null => {
    if (request.headers.origin !== undefined) return '403 Forbidden: web pages can not be peers';
    const admitting = [...guards].filter(({ isPeer }) => isPeer(request));
    for (const { admitted } of admitting) admitted.add(request);
    return admitting.length > 0 ? null : '401 Unauthorized: a peer needs the certificate of a node';
  };
  const socket$ = acceptSockets(server, { path: peerPath, maxPayload, refuse }).pipe(
    finalize(() => routes.delete(server)),
    share(),
  );
  const route = { maxPayload, guards, socket$ };
  routes.set(server, route);
  return route;
}
