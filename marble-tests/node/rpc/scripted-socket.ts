/** A standard WebSocket to a node that a test plays. */
import type { WebSocketLike } from '../../../adapters/node/rpc/connection.js';
import type { Failure, Protocol, Typed } from '../../../adapters/node/rpc/protocol.js';
import { decodeRequests, encodeAnswer } from '../../../adapters/node/rpc/protocol.js';

/** The answers to each request; `lost` ends the connection. `down`: an error, but no `close`. */
export type Script<Request, Answer> =
  'down' | ((request: Request) => readonly (Answer | Failure | 'lost')[]);

export function scriptedSocket<Request, Answer extends Typed>(
  protocol: Protocol<Request, Answer>,
  script: Script<Request, Answer>,
  close: () => void = () => undefined,
): WebSocketLike {
  const answer = (frame: Uint8Array): void => {
    for (const { asked } of decodeRequests(protocol, frame)) {
      for (const each of script === 'down' ? [] : script(asked.request)) {
        if (each === 'lost') return socket.onclose?.({ code: 1006, reason: 'lost' } as never);
        socket.onmessage?.({ data: encodeAnswer(protocol, asked.id, each) } as never);
      }
    }
  };
  const socket: WebSocketLike = {
    binaryType: '',
    readyState: 1,
    bufferedAmount: 0,
    close,
    onopen: null,
    onerror: null,
    onmessage: null,
    onclose: null,
    send: (frame) => queueMicrotask(() => answer(frame)),
  };
  queueMicrotask(() => socket[script === 'down' ? 'onerror' : 'onopen']?.({} as never));
  return socket;
}
