/** A channel through a relay: a WebSocket server that passes each frame on to its other clients. */
import type { Observable } from 'rxjs';
import { defer, finalize, of, Subject, switchMap } from 'rxjs';
import type { WebSocketSubject, WebSocketSubjectConfig } from 'rxjs/webSocket';
import { webSocket } from 'rxjs/webSocket';
import type { PeerChannel } from './options.js';
import type { Socket, SubjectChannelOptions } from './subject-channel.js';
import { socketChannel } from './subject-channel.js';

export interface WebSocketChannelOptions extends Omit<SubjectChannelOptions, 'peer'> {
  /** Default: the global `WebSocket`. */
  readonly webSocket?: new (url: string) => object;
}

type SocketClass = NonNullable<WebSocketSubjectConfig<unknown>['WebSocketCtor']>;
type RelayUrl = string | URL;

/**
 * A channel for `channelNetwork` to all nodes at a relay. Each subscription keeps a connection,
 * and reconnects as `subjectChannel` does. The relay and each of its clients can read all data and
 * pose as any node. Throws a TypeError if the URL is invalid.
 *
 * A function for the URL is called for each connection, so it can fetch a new ticket. If it fails
 * or gives an invalid URL, `onLost` gets the cause, and the channel calls it again. The call and
 * the handshake together may take `silenceMs`.
 *
 * @example
 * ```ts
 * import { webSocketChannel } from 'rxraft/network/channel';
 *
 * declare function ticket(): Promise<string>;
 *
 * export const local = webSocketChannel('ws://127.0.0.1:8081/game-7');
 * export const remote = webSocketChannel(async () => `wss://example.com/relay?${await ticket()}`);
 * ```
 */
export function webSocketChannel(
  url: RelayUrl | (() => RelayUrl | PromiseLike<RelayUrl>),
  options: WebSocketChannelOptions = {},
): Observable<PeerChannel> {
  const url$ = typeof url === 'function' ? defer(async () => url()) : of(checked(url));
  const Socket = options.webSocket ?? WebSocket;
  const channel$ = socketChannel(() => connect(url$, Socket as SocketClass), options, false);
  const $silenceCauses = 'Check that they and the relay run, with the same URL and cluster';
  return Object.assign(channel$, { $silenceCauses });
}

function checked(url: RelayUrl): string {
  if (/^wss?:\/\/[^#]+$/i.test(String(url)) && URL.canParse(String(url))) return String(url);
  // The URL may have a token, so the message does not repeat it.
  throw new TypeError('the URL of the relay is invalid: use ws://host:port or wss://host/path');
}

function connect(url$: Observable<RelayUrl>, WebSocketCtor: SocketClass): Socket {
  const opened$ = new Subject<Event | undefined>();
  let socket$: WebSocketSubject<unknown> | undefined;
  let isOpen = false;
  let socket: (EventTarget & { terminate?(): void }) | null | undefined;
  opened$.subscribe((event) => {
    isOpen = true;
    // A class of the user may pass no target, or no event.
    socket = event?.target;
  });
  const open = (url: RelayUrl): WebSocketSubject<unknown> =>
    (socket$ = webSocket<unknown>({
      url: checked(url),
      WebSocketCtor,
      binaryType: 'arraybuffer',
      // The default would end the connection at a frame that is not JSON.
      deserializer: ({ data }): unknown => data,
      openObserver: { next: (event) => opened$.next(event) },
    }));
  return {
    opened$,
    data$: url$.pipe(
      switchMap(open),
      // `ws` would wait 30 seconds for a frozen relay to answer the close frame.
      finalize(() => socket?.terminate?.()),
    ),
    send: (text) => {
      if (isOpen) socket$?.next(text);
    },
  };
}
