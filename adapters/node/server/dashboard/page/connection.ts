/** WebSocket connections of the page, which reconnect: to a node, and to `rxraft start`. */
import type { NodeId } from '../../../../../lib/index.js';
import type { ControlFrame, ControlRequest, DashboardFrame } from '../protocol.js';
import { controlPath, dashboardPath, dashboardProtocol } from '../protocol.js';
import type { DashboardRequest } from '../requests.js';
import { webSocket } from 'rxjs/webSocket';
import type { Observable } from 'rxjs';
import {
  EMPTY,
  Subject,
  catchError,
  concat,
  defer,
  endWith,
  finalize,
  ignoreElements,
  map,
  merge,
  of,
  repeat,
  share,
  takeUntil,
  tap,
  timeout,
  timer,
} from 'rxjs';

export type ConnectionEvent =
  | { readonly type: 'up'; readonly id: NodeId; readonly send: Send }
  | { readonly type: 'frame'; readonly id: NodeId; readonly frame: DashboardFrame }
  | { readonly type: 'down'; readonly id: NodeId };

/** Valid between `up` and `down`. Later, `webSocket` would queue the request and send it late. */
export type Send = (request: DashboardRequest) => void;

export interface ConnectionOptions {
  /**
   * The host of a page that was loaded over HTTPS: it passes the frames of all nodes on. Null: the
   * page connects to each node.
   */
  readonly secureHost: string | null;
  /** Default: the global `WebSocket`. */
  readonly WebSocketCtor?: new (url: string, protocols?: string | string[]) => WebSocket;
}

/** Nodes send a status three times a second, so a connection without frames is broken. */
const idleTimeoutMs = 10_000;

/** Random, so that pages do not reconnect all at once. */
const retryDelayMs = (): number => 400 + 400 * Math.random();

/**
 * The frames of a node. Reconnects until unsubscribed.
 *
 *     u up, f frame, d down    -uff--f-d----uf--
 */
export function connectToNode(
  id: NodeId,
  address: string,
  dial: ConnectionOptions,
): Observable<ConnectionEvent> {
  const { secureHost: host, ...config } = dial;
  const url = host === null ? `ws://${address}` : `wss://${host}`;
  const query = host === null ? '' : `?node=${encodeURIComponent(id)}`;
  const down$ = of<ConnectionEvent>({ type: 'down', id });
  return concat(
    defer(() => {
      const up$ = new Subject<ConnectionEvent>();
      const socket$ = webSocket<unknown>({
        ...config,
        url: `${url}${dashboardPath}${query}`,
        protocol: dashboardProtocol,
        openObserver: {
          next: () => up$.next({ type: 'up', id, send: (request) => socket$.next(request) }),
        },
      });
      const frame$ = socket$.pipe(
        timeout({ each: idleTimeoutMs }),
        map((frame): ConnectionEvent => ({ type: 'frame', id, frame: frame as DashboardFrame })),
        catchError(() => of()),
        finalize(() => up$.complete()),
      );
      return merge(up$, frame$);
    }),
    down$,
  ).pipe(repeat({ delay: () => timer(retryDelayMs()) }));
}

/** Kills and starts nodes, by way of `rxraft start`. */
export interface Control {
  /** The state of the processes; null when the connection is lost. */
  readonly frame$: Observable<ControlFrame | null>;
  readonly send: (request: ControlRequest) => void;
}

/**
 * Connects to `rxraft start`, if the address of the page ends with the secret that it has printed.
 * Emits nothing otherwise.
 */
export function control(): Control {
  const token = location.hash.slice(1);
  const request$ = new Subject<ControlRequest>();
  if (!/^[\w-]{16,}$/.test(token)) return { frame$: EMPTY, send: () => undefined };
  const scheme = location.protocol === 'https:' ? 'wss' : 'ws';
  const frame$ = defer(() => {
    const socket$ = webSocket<unknown>(`${scheme}://${location.host}${controlPath}?token=${token}`);
    const received$ = (socket$ as Observable<ControlFrame>).pipe(share());
    const sending$ = request$.pipe(
      tap((request) => socket$.next(request)),
      ignoreElements(),
    );
    const closed$ = received$.pipe(ignoreElements(), endWith(undefined));
    return merge(received$, sending$.pipe(takeUntil(closed$)));
  }).pipe(
    catchError(() => EMPTY),
    endWith(null),
    repeat({ delay: () => timer(1000) }),
  );
  return { frame$, send: (request) => request$.next(request) };
}
