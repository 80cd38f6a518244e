/** A channel to all nodes at a relay. Each reconnection emits a new one. */
import { asyncScheduler, interval, Observable, retry, type SchedulerLike, timer } from 'rxjs';
import type { NodeId } from '../../../lib/position.js';
import { errorMessage } from '../../errors.js';
import type { Channel, Listener, PeerChannel } from '../../network/channel/options.js';
import { valueCodec } from '../../codec/values.js';
import { backoffMs } from '../../network/network.js';
import { encodeGreeting, faultOfWelcome } from '../relay/handshake.js';

export interface RelayedChannelOptions {
  readonly url: string;
  readonly cluster: string;
  readonly id: NodeId;
  readonly token?: string;
  readonly onLost?: (cause: string) => void;
  readonly maxBufferedBytes?: number;
  readonly silenceMs?: number;
  readonly reconnectMs?: { readonly minimum: number; readonly maximum: number };
  readonly random?: () => number;
  readonly scheduler?: SchedulerLike;
  readonly WebSocket?: new (url: string) => WebSocket;
}

const values = valueCodec<unknown>();

/** @deprecated Run nodes on servers, and `rxraft/client` in pages. */
export function relayedChannel(options: RelayedChannelOptions): Observable<PeerChannel> {
  const { reconnectMs = { minimum: 50, maximum: 2000 }, random = Math.random } = options;
  const { scheduler = asyncScheduler } = options;
  const afterLoss = (error: unknown, failures: number): Observable<unknown> => {
    options.onLost?.(errorMessage(error));
    return timer(backoffMs(failures, { reconnectDelayMs: reconnectMs, random }), scheduler);
  };
  return connection(options).pipe(retry({ delay: afterLoss, resetOnSuccess: true }));
}

function connection(options: RelayedChannelOptions): Observable<PeerChannel> {
  const { url, cluster, id, token = '', scheduler = asyncScheduler } = options;
  const {
    maxBufferedBytes = 32 << 20,
    silenceMs = 10_000,
    WebSocket: Socket = WebSocket,
  } = options;
  return new Observable((subscriber) => {
    const listeners = new Set<Listener>();
    let isWelcome = false;
    let isHeard = true;
    const lose = (cause: string): void => subscriber.error(new Error(cause));
    const socket = new Socket(url);
    socket.binaryType = 'arraybuffer';
    const channel: Channel = {
      postMessage: (data) => {
        if (socket.readyState !== socket.OPEN) throw new Error('not connected');
        if (socket.bufferedAmount > maxBufferedBytes) throw new Error('the connection is too slow');
        socket.send(values.encode(data) as Uint8Array<ArrayBuffer>);
      },
      addEventListener: (type, listener) => {
        if (type === 'message') listeners.add(listener);
      },
      removeEventListener: (_, listener) => void listeners.delete(listener),
    };
    const onWelcome = (data: unknown): void => {
      const fault = faultOfWelcome(wordsIn(data));
      if (fault !== null) return lose(`refused: ${fault}`);
      isWelcome = true;
      subscriber.next({ channel, peer: null });
    };
    socket.onopen = () => socket.send(encodeGreeting({ cluster, id, token }));
    socket.onerror = () => lose('it can not be reached');
    socket.onclose = ({ code, reason }) => lose(`closed with ${code} ${reason}`.trimEnd());
    socket.onmessage = ({ data }) => {
      isHeard = true;
      if (!isWelcome) return onWelcome(data);
      if (!(data instanceof ArrayBuffer)) return;
      const value = valueIn(data);
      for (const listener of listeners) listener({ data: value });
    };
    const silence = interval(silenceMs, scheduler).subscribe(() => {
      if (!isHeard) lose('silent');
      isHeard = false;
    });
    return () => {
      silence.unsubscribe();
      socket.onopen = socket.onclose = socket.onmessage = null;
      socket.onerror = () => undefined;
      socket.close();
    };
  });
}

function wordsIn(data: unknown): unknown {
  try {
    return typeof data === 'string' ? JSON.parse(data) : undefined;
  } catch {
    return undefined;
  }
}

function valueIn(data: ArrayBuffer): unknown {
  try {
    return values.decode(new Uint8Array(data));
  } catch {
    return undefined;
  }
}
