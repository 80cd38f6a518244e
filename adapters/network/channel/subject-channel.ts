/** A channel on a Subject that sends what it is given, and emits what it receives. */
import type { SchedulerLike } from 'rxjs';
import { BehaviorSubject, defer, Observable, observeOn, retry, timer } from 'rxjs';
import type { NodeId } from '../../../lib/position.js';
import { endingWithDiagram, upkeepOf } from '../../clock/node-time.js';
import { ticks } from '../../clock/ticks.js';
import { backoffMs, checkNumbers } from '../network.js';
import { channelsWith } from './link.js';
import type { Channel, Listener, PeerChannel } from './options.js';
import type { FrameText } from './text-frames.js';
import { decodeText, encodeText, PieceReader, piecesOf, relaySender } from './text-frames.js';

/** The used part of a Subject or WebSocketSubject. */
export type TextSubject = Observable<unknown> & { next(text: string): void };

export interface SubjectChannelOptions {
  /** The only node at the other end. Frames of others are refused. Default: it reaches all. */
  readonly peer?: NodeId;
  /** Called with the cause before each reconnect. If it throws, the network errors. */
  readonly onLost?: (cause: string) => void;
  /** Reconnect if nothing arrives from others for this time, in milliseconds. Default 10,000. */
  readonly silenceMs?: number;
  /**
   * The delay before a reconnect, in milliseconds. It doubles with each failure in a row, from
   * `minimum` to `maximum`. Default 50 to 1,000.
   */
  readonly reconnectDelayMs?: { readonly minimum: number; readonly maximum: number };
  /** Returns a number from 0 to below 1, different on every node. Default `Math.random`. */
  readonly random?: () => number;
  /** Default `turnScheduler`, which follows a marble diagram. */
  readonly scheduler?: SchedulerLike;
}

/** One connection. It begins when `data$` is subscribed. */
export interface Socket {
  readonly data$: Observable<unknown>;
  /** Emits when the other end has accepted the connection. A plain Subject does not report that. */
  readonly opened$?: Observable<unknown>;
  send(text: string): void;
}

type Settings = Required<Omit<SubjectChannelOptions, 'peer' | 'onLost'>> & {
  readonly peer: NodeId | null;
};

/**
 * A channel for `channelNetwork`. It passes ASCII texts of at most 16 KiB to `subject.next`. The
 * subjects of the other nodes must emit them in order; they may lose some. When the subject ends or
 * stays silent, the channel subscribes again, which reconnects a WebSocketSubject. A function is
 * called for each connection. Throws a RangeError for an option out of range.
 *
 *     subject          --t-t-#  ---t--      t: a text of another node
 *     subjectChannel   --c---------c--      c: a channel, until the connection is lost
 *
 * So the subject needs no `retry`: set `reconnectDelayMs` and `onLost` instead. The result of a
 * WebSocketSubject's `pipe` never sends, and a second subscriber keeps a dead connection open. To
 * log the traffic, put `tap` on the receiving side only, and send through the socket itself.
 *
 * @example
 * ```ts
 * import { defer, tap } from 'rxjs';
 * import { webSocket } from 'rxjs/webSocket';
 * import { subjectChannel } from 'rxraft/network/channel';
 *
 * const socket$ = webSocket<string>('ws://127.0.0.1:8081/counter');
 * const received$ = defer(() => socket$).pipe(tap((text) => console.log(text)));
 * const logged$ = Object.assign(received$, { next: (text: string) => socket$.next(text) });
 *
 * export const channels = subjectChannel(logged$, { onLost: console.warn });
 * ```
 */
export function subjectChannel(
  subject: TextSubject | (() => TextSubject),
  options: SubjectChannelOptions = {},
): Observable<PeerChannel> {
  if (typeof subject !== 'function' && typeof subject?.next !== 'function') {
    throw new TypeError('subjectChannel takes a Subject: for a URL, use webSocketChannel');
  }
  const connect = (): Socket => {
    const data$ = typeof subject === 'function' ? subject() : subject;
    return { data$, send: (text) => data$.next(text) };
  };
  const $silenceCauses =
    'Check that they run with the same cluster, and that the subject reaches them. Give ' +
    "subjectChannel the socket itself: the result of a WebSocketSubject's pipe sends nothing, " +
    "and a socket with a second subscriber can't reconnect";
  return Object.assign(socketChannel(connect, options, true), { $silenceCauses });
}

/** `isConnected`: the state of the link until the first socket shows it. */
export function socketChannel(
  connect: () => Socket,
  options: SubjectChannelOptions,
  isConnected: boolean,
): Observable<PeerChannel> {
  const checked = {
    peer: options.peer ?? null,
    silenceMs: options.silenceMs ?? 10_000,
    reconnectDelayMs: options.reconnectDelayMs ?? { minimum: 50, maximum: 1000 },
    random: options.random ?? Math.random,
  };
  checkNumbers(checked, { reconnectDelayMs: checked.reconnectDelayMs });
  return channelsWith(() => {
    const isConnected$ = new BehaviorSubject(isConnected);
    const report = (value: boolean): void => {
      if (value !== isConnected$.value) isConnected$.next(value);
    };
    const settings: Settings = { ...checked, scheduler: upkeepOf(options) };
    const delay = (error: unknown, failures: number): Observable<unknown> => {
      // The other nodes may all have gone. The next connection shows whether the relay is there.
      if (!(error instanceof Silence)) report(false);
      options.onLost?.(causeOf(error));
      return timer(backoffMs(failures, settings), settings.scheduler);
    };
    const channel$ = defer(() => connection(connect(), settings, report)).pipe(
      retry({ delay, resetOnSuccess: true }),
      endingWithDiagram(options),
    );
    return { channel$, isConnected$ };
  });
}

class Silence extends Error {}

/**
 * Silence is counted in ticks, so a pause of this process counts only once. A tick is at most a
 * second, so that a room notices a lost relay before it gives up on its members.
 */
const ticksIn = (silenceMs: number): number => Math.max(10, Math.ceil(silenceMs / 1000));

/** After two ticks of silence, a ping is sent. A relay that answers pings gets one more for it. */
const ticksUntilAnswer = 3;

/** For a connection that only receives. On a slow link, a pong waits behind long frames. */
const maxSilencesWithoutPong = 6;

/**
 * Emits the channel when a node or the relay has answered, and errors when the connection is lost.
 * Until then it sends only pings, because a WebSocketSubject buffers without a limit while it
 * connects. Afterwards the windows of `ChannelSender` limit what is unread.
 */
function connection(
  socket: Socket,
  settings: Settings,
  report: (isConnected: boolean) => void,
): Observable<PeerChannel> {
  const { peer, random, scheduler, silenceMs } = settings;
  const ticksPerSilence = ticksIn(silenceMs);
  const maxTicksWithoutPong = maxSilencesWithoutPong * ticksPerSilence;
  return new Observable((subscriber) => {
    const sender = Math.floor(random() * 2 ** 52).toString(36);
    const lose = (cause: unknown): void => subscriber.error(cause);
    const send = (kind: FrameText['kind'], fields: readonly string[] = []): boolean => {
      try {
        if (!subscriber.closed) socket.send(encodeText({ sender, kind, fields }));
      } catch (error) {
        lose(error);
      }
      return !subscriber.closed;
    };
    const channel = new PieceChannel((fields) => send('piece', fields));
    let isOpen = false;
    let isOpening = socket.opened$ !== undefined;
    let doesRelayAnswer = false;
    let silentTicks = 0;
    let ticksWithoutPong = 0;
    let silence = 'no other node answers';
    const onData = (data: unknown): void => {
      report(true);
      const text = decodeText(data);
      if (text === null) {
        if (!isOpen) silence = 'only unreadable data arrives: pass on each text unchanged';
        return channel.emit(null);
      }
      // Some relays also return each text to its sender.
      if (text.sender === sender) return;
      doesRelayAnswer ||= text.sender === relaySender;
      silentTicks = 0;
      if (!isOpen) {
        isOpen = true;
        subscriber.next({ channel, peer, isRemote: true });
      }
      if (text.kind === 'piece') channel.read(text);
      else if (text.kind === 'ping') send('pong', [text.sender]);
      else if (text.fields[0] === sender) ticksWithoutPong = 0;
    };
    const onTick = (periods: number): void => {
      // A late tick of a hidden tab must not use up the time for an answer before the ping is sent.
      silentTicks += silentTicks > 1 ? periods : 1;
      ticksWithoutPong += Math.min(periods, ticksPerSilence);
      if (silentTicks >= ticksUntilAnswer) report(!isOpening && !doesRelayAnswer);
      if (silentTicks >= ticksPerSilence + 1 || ticksWithoutPong > maxTicksWithoutPong) {
        lose(new Silence(isOpening ? 'no connection' : silence));
      } else if (!isOpen || silentTicks > 1 || ticksWithoutPong > ticksPerSilence) send('ping');
    };
    const onOpened = (): void => {
      isOpening = false;
      report(true);
      send('ping');
    };
    subscriber.add(socket.opened$?.subscribe(onOpened));
    // A plain Subject would deliver an answer while its question is still being sent.
    const data$ = defer(() => socket.data$).pipe(observeOn(scheduler));
    subscriber.add(data$.subscribe({ next: onData, error: lose, complete: () => lose('closed') }));
    subscriber.add(ticks(silenceMs / ticksPerSilence, scheduler).subscribe(onTick));
    send('ping');
  });
}

class PieceChannel implements Channel {
  private readonly listeners = new Set<Listener>();
  private readonly reader = new PieceReader();

  /** `send` returns false if the connection is lost. */
  constructor(private readonly send: (fields: readonly string[]) => boolean) {}

  postMessage(frame: unknown): void {
    for (const fields of piecesOf(frame)) {
      if (!this.send(fields)) throw new Error('not connected');
    }
  }

  addEventListener(type: string, listener: Listener): void {
    if (type === 'message') this.listeners.add(listener);
  }

  removeEventListener(_: string, listener: Listener): void {
    this.listeners.delete(listener);
  }

  read(piece: FrameText): void {
    let frame: unknown;
    try {
      frame = this.reader.read(piece);
    } catch {
      frame = null;
    }
    if (frame !== undefined) this.emit(frame);
  }

  /** The network reports null as a malformed frame. */
  emit(data: unknown): void {
    for (const listener of this.listeners) listener({ data });
  }
}

/** A WebSocketSubject errors with an event, which has no message in a browser. */
function causeOf(error: unknown): string {
  if (typeof error === 'string') return error;
  const { message, code } = Object(error) as { readonly message?: string; readonly code?: number };
  return message || (code === undefined ? 'no connection' : `closed with code ${code}`);
}
