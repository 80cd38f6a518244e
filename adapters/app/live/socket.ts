/** The session of a page on a WebSocket. */
import type { Duplex } from 'node:stream';
import { interval, Subscription, timer } from 'rxjs';
import * as v from 'valibot';
import type { WebSocket } from 'ws';
import { validateRequestId } from '../../replica/requests/command-log.js';
import { AppError, codes } from '../errors.js';
import { closeCodes, maxSubscribeBytes } from '../frames.js';
import type { Caller } from '../users.js';
import type { Peer, Session } from './session.js';
import type { Opened, Sessions } from './sessions.js';
import { burstMs } from './sessions.js';

const id = v.union([v.pipe(v.number(), v.finite()), v.pipe(v.string(), v.maxLength(128))]);
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const named = { id, name: v.pipe(v.string(), v.maxLength(64)), input: v.optional(v.unknown()) };

const frameSchema = v.variant('type', [
  v.object({
    ...{ ...named, type: v.literal('command') },
    requestId: v.optional(v.custom<string>((text) => validateRequestId(text) === null)),
    sequence: v.optional(count),
    oldest: v.optional(id),
    seen: v.optional(count),
    again: v.optional(v.boolean()),
  }),
  v.object({ ...named, type: v.literal('subscribe') }),
  v.object({ id, type: v.literal('unsubscribe') }),
  v.object({ id, type: v.literal('ping') }),
]);

/**
 * A ping follows this much text, and as much again may follow before its pong. The buffers of the
 * system alone would queue megabytes of old values.
 */
const windowLength = 32 << 10;

/** Refusals are sent to a busy page, too. */
const maxUnreadRefusals = 20_000;

/** A page that answers no ping within one to two times this is gone. */
const pingMs = 30_000;
const closeTimeoutMs = 1000;

interface Received {
  readonly bytes: number;
  readonly handle: () => void;
}

export class SocketPeer<S> implements Peer {
  private readonly open = new Subscription();
  /** A paused socket still delivers the rest of its last chunk. */
  private readonly waiting: Received[] = [];
  private lengthSincePing = 0;
  private awaitsPong = false;
  private unreadRefusals = 0;

  constructor(
    private readonly socket: WebSocket,
    private readonly stream: Duplex,
    private readonly sessions: Sessions<S>,
  ) {
    socket.on('error', () => this.close(closeCodes.tryAgain, 'the connection has failed'));
    socket.on('close', () => this.open.unsubscribe());
  }

  get isBusy(): boolean {
    return this.lengthSincePing > windowLength || this.stream.writableNeedDrain;
  }

  serve(caller: Caller): void {
    const { socket, sessions, open } = this;
    const opened = sessions.open(caller, this);
    if (opened === null) return;
    let wasAwaited = false;
    const check = (): void => {
      if (wasAwaited) return socket.terminate();
      wasAwaited = true;
      this.ping();
    };
    open.add(opened.close);
    open.add(interval(pingMs, sessions.scheduler).subscribe(check));
    this.stream.on('drain', () => opened.session.wake());
    const enqueue = ({ length: bytes }: Buffer, handle: () => void): void => {
      if (!open.closed && this.waiting.push({ bytes, handle }) === 1) this.pace(opened);
    };
    // `ws` answers a ping by itself. That counts like a refusal.
    const onControl = (data: Buffer): void => enqueue(data, () => this.send([]));
    socket.on('ping', onControl);
    socket.on('pong', (data) => {
      if (!this.awaitsPong) return onControl(data);
      wasAwaited = this.awaitsPong = false;
      if (this.lengthSincePing > windowLength) this.ping();
      opened.session.wake();
    });
    socket.on('message', (data: Buffer) => enqueue(data, () => receive(opened.session, data)));
  }

  send(frames: readonly string[]): void {
    this.unreadRefusals = this.isBusy ? this.unreadRefusals + 1 : 0;
    if (this.unreadRefusals > maxUnreadRefusals)
      return this.close(closeCodes.tryAgain, 'too many unread answers');
    this.stream.cork();
    for (const frame of frames) {
      this.socket.send(frame);
      this.lengthSincePing += frame.length;
    }
    if (this.lengthSincePing > windowLength) this.ping();
    this.stream.uncork();
  }

  /** Ends the session at once: a page may ignore the closing frame. */
  close(code: number, reason: string): void {
    this.open.unsubscribe();
    this.socket.close(code, reason);
    this.socket.resume();
    setTimeout(() => this.socket.terminate(), closeTimeoutMs).unref();
  }

  private ping(): void {
    if (this.awaitsPong) return;
    this.awaitsPong = true;
    this.lengthSincePing = 0;
    this.socket.ping();
  }

  /** Stops reading while the user is more than a second ahead of the rate. */
  private pace(opened: Opened): void {
    const { waiting, socket, open } = this;
    const { scheduler, runtime } = this.sessions;
    const { user } = opened;
    while (waiting[0] !== undefined && !open.closed) {
      const now = scheduler.now();
      const turn = Math.max(user.framesUntil, now - burstMs);
      const frames = 1 + (waiting[0].bytes >> 12);
      user.framesUntil = turn + (1000 * frames) / runtime.limits.framesPerSecond;
      if (turn > now) {
        const onTurn = (): void => {
          waiting.shift()?.handle();
          this.pace(opened);
        };
        socket.pause();
        return open.add(timer(turn - now, scheduler).subscribe(onTurn));
      }
      waiting.shift()?.handle();
    }
    if (socket.isPaused) socket.resume();
  }
}

function receive(session: Session, data: Buffer): void {
  let json: { readonly id?: unknown } | null;
  try {
    json = JSON.parse(data.toString()) as typeof json;
  } catch {
    return session.refuse(null, new AppError(codes.invalid, 'a frame must be JSON'));
  }
  const frame = v.safeParse(frameSchema, json, { abortEarly: true });
  if (!frame.success) {
    const field = v.getDotPath(frame.issues[0]) ?? 'type';
    const text = `the ${field} is invalid: send { id, type: 'subscribe', name } or a command`;
    return session.refuse(v.is(id, json?.id) ? json.id : null, new AppError(codes.invalid, text));
  }
  if (frame.output.type !== 'subscribe' || data.length <= maxSubscribeBytes)
    return session.receive(frame.output);
  const text = `the input is too long: its frame may have ${maxSubscribeBytes} bytes`;
  session.refuse(frame.output.id, new AppError(codes.limit, text));
}
