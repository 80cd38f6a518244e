/** Opens the WebSockets of a page. A URL may have a token, so no message repeats one. */
import { closeCodes } from '../wire/frames.js';
import type { Dial, Socket } from './connection.js';

/**
 * `wasRefused`: the node has refused the last URL, so a cached token needs renewing.
 *
 * If the function throws, it runs again within 3 seconds. Log its error yourself: the client omits
 * it, because it may contain a token. A call that takes more than 4 seconds is repeated with more
 * time.
 */
export type UrlFunction = (last: {
  readonly wasRefused: boolean;
}) => string | readonly string[] | PromiseLike<string | readonly string[]>;

type SocketClass = new (url: string) => unknown;

/** Throws a TypeError. */
export function socketUrls(url: string | readonly string[]): string[] {
  const urls = [url].flat().map(socketUrl);
  if (urls.length === 0) throw new TypeError('connect needs at least one URL');
  return urls;
}

export function dialUrls(urls: readonly string[], webSocket: SocketClass): Dial {
  return (attempt, events) => {
    const socket = new webSocket(urls[attempt % urls.length] as string) as WebSocket;
    socket.onopen = () => events.onOpen();
    socket.onmessage = ({ data }) => events.onText(String(data));
    socket.onclose = ({ code, reason }) => events.onClose(code, reason);
    // On some runtimes, no `close` follows.
    socket.onerror = () => events.onClose(1006, '');
    return socket;
  };
}

/** Asks for the URL of each connection. Only the second refusal in a row is final. */
export function dialFunction(urlOf: UrlFunction, webSocket: SocketClass): Dial {
  let wasRefused = false;
  return (attempt, events) => {
    let socket: Socket | undefined;
    let isClosed = false;
    const onText = (text: string): void => {
      if (!isClosed) wasRefused = false;
      events.onText(text);
    };
    const onClose = (code: number, reason: string): void => {
      const mayRenew = !isClosed && !wasRefused && code === closeCodes.unauthenticated;
      wasRefused ||= mayRenew;
      events.onClose(mayRenew ? closeCodes.tryAgain : code, reason);
    };
    const open = (url: string | readonly string[]): void => {
      if (isClosed) return;
      try {
        // In a page, `undefined` would count as a relative path.
        const dial = dialUrls(socketUrls(url || []), webSocket);
        socket = dial(attempt, { onOpen: () => events.onOpen(), onText, onClose });
      } catch {
        events.onClose(closeCodes.unauthenticated, urlError('the result of the function').message);
      }
    };
    Promise.resolve()
      .then(() => (isClosed ? [] : urlOf({ wasRefused })))
      .then(open, () => events.onClose(closeCodes.tryAgain, 'the function for the URL has failed'));
    return {
      awaited: () => (socket ? undefined : 'the function for the URL'),
      send: (text) => socket?.send(text),
      close: () => {
        isClosed = true;
        socket?.close();
      },
    };
  };
}

export function urlError(what: string): TypeError {
  return new TypeError(`${what} is no URL: write it as in ws://localhost:3000/live`);
}

function socketUrl(given: unknown): string {
  const text = String(given);
  try {
    const url = new URL(text, globalThis.location?.href).href.replace(/^http/, 'ws');
    if (/^wss?:/.test(url)) return url;
  } catch {
    // The same advice applies.
  }
  throw urlError(JSON.stringify(text.replace(/[?#][^]*|[^/?#]*@/g, '')));
}
