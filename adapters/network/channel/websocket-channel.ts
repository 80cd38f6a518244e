/** A channel through a relay: a WebSocket server that passes each frame on to its other clients. */
import type { Observable } from 'rxjs';
import { defer, finalize } from 'rxjs';
import type { WebSocketSubjectConfig } from 'rxjs/webSocket';
import { webSocket } from 'rxjs/webSocket';
import type { PeerChannel } from './options.js';
import type { SubjectChannelOptions, TextSubject } from './subject-channel.js';
import { subjectChannel } from './subject-channel.js';

export interface WebSocketChannelOptions extends Omit<SubjectChannelOptions, 'peer'> {
  /** Default: the global `WebSocket`. On Node 20, pass that of the package ws. */
  readonly webSocket?: new (url: string) => object;
}

type SocketClass = NonNullable<WebSocketSubjectConfig<unknown>['WebSocketCtor']>;

/**
 * A channel for `channelNetwork` to all nodes at a relay. Each subscription keeps a connection,
 * and reconnects as `subjectChannel` does. The relay and each of its clients can read all data and
 * pose as any node. Throws a TypeError if the URL is invalid or there is no WebSocket.
 */
export function webSocketChannel(
  url: string | URL,
  options: WebSocketChannelOptions = {},
): Observable<PeerChannel> {
  if (!/^wss?:\/\/[^#]+$/i.test(String(url)) || !URL.canParse(String(url))) {
    // The URL may have a token, so the message does not repeat it.
    throw new TypeError('the URL of the relay is invalid: use ws://host:port or wss://host/path');
  }
  const Socket = options.webSocket ?? (globalThis as { readonly WebSocket?: unknown }).WebSocket;
  if (Socket === undefined) {
    throw new TypeError(
      'there is no global WebSocket: pass the one of the package ws as the option webSocket',
    );
  }
  const config: WebSocketSubjectConfig<unknown> = {
    url: String(url),
    WebSocketCtor: Socket as SocketClass,
    binaryType: 'arraybuffer',
    // The default would end the connection at a frame that is not JSON.
    deserializer: ({ data }): unknown => data,
  };
  return subjectChannel(() => connect(config), options);
}

function connect(config: WebSocketSubjectConfig<unknown>): TextSubject {
  let socket: (EventTarget & { terminate?(): void }) | null = null;
  const socket$ = webSocket({
    ...config,
    openObserver: { next: ({ target }) => (socket = target) },
  });
  // `ws` would wait 30 seconds for a frozen relay to answer the close frame.
  const data$ = defer(() => socket$).pipe(finalize(() => socket?.terminate?.()));
  return Object.assign(data$, { next: (text: string) => socket$.next(text) });
}
