/** The session of a page on a WebSocket. */
import type { Duplex } from 'node:stream';
import { interval, Subject, Subscription, timer } from 'rxjs';
import * as v from 'valibot';
import type { WebSocket } from 'ws';
import { validateRequestId } from '../../../node/replica/internal.js';
import { AppError, codes } from '../wire/errors.js';
import type { ClientFrame } from '../wire/frames.js';
import { closeCodes, isPageSize, maxSubscribeBytes } from '../wire/frames.js';
import { pageTimes } from '../wire/time-limits.js';
import type { Caller } from '../model/users.js';
import { Hold } from './hold.js';
import { piecesOf } from './parts.js';
import { aliveText } from './session.js';
import type { Peer, Session } from './session.js';
import type { Opened, Sessions } from './sessions.js';

const id = v.union([v.pipe(v.number(), v.finite()), v.pipe(v.string(), v.maxLength(128))]);
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const named = { id, name: v.pipe(v.string(), v.maxLength(64)), input: v.optional(v.unknown()) };
const requestId = v.custom<string>((text) => validateRequestId(text) === null);
const page = v.object({
  size: v.pipe(v.number(), v.check(isPageSize)),
  after: v.optional(v.string()),
  until: v.nullish(v.string()),
});

const frameSchema = v.variant('type', [
  v.object({
    ...named,
    type: v.literal('command'),
    requestId: v.optional(requestId),
    sequence: v.optional(count),
    oldest: v.optional(id),
    withinMs: v.optional(count),
    seen: v.optional(count),
    again: v.optional(v.boolean()),
  }),
  v.object({
    ...named,
    type: v.literal('subscribe'),
    crashes: v.optional(count),
    page: v.optional(page),
    recovers: v.optional(v.boolean()),
  }),
  v.object({ id, type: v.literal('track'), requestId, sequence: count }),
  v.object({ id, type: v.literal('sync') }),
  v.object({ id, type: v.literal('unsubscribe') }),
  v.object({ id, type: v.literal('ping') }),
  v.object({
    id,
    type: v.literal('hello'),
    page: v.pipe(v.string(), v.maxLength(64)),
    attempt: count,
    patches: v.optional(v.boolean()),
  }),
]);

/**
 * A ping follows this much text, and as much again may follow before its pong. The buffers of the
 * system alone would queue megabytes of old values.
 */
const windowLength = 32 << 10;

/** Refusals are sent to a busy page, too. */
const maxUnreadRefusals = 20_000;

/** Until `authenticate` returns, the socket stops reading after this many bytes. */
const maxAnonymousBytes = 1024;

interface Received {
  readonly bytes: number;
  readonly handle: (session: Session) => void;
}

export class SocketPeer implements Peer {
  /** Emits at each command, and at each query that the page opens after its greeting. */
  readonly used$ = new Subject<void>();
  private readonly open = new Subscription();
  /** A paused socket still delivers the rest of its last chunk. */
  private readonly waiting: Received[] = [];
  private opened: Opened | null = null;
  /** Lengths of text. A ping carries `sent`, and its pong returns it. */
  private readonly lengths = { sent: 0, pinged: 0, read: 0 };
  private isSilent = false;
  private reassuring = Subscription.EMPTY;
  private signalsOfHold = Subscription.EMPTY;
  private nextTurn = Subscription.EMPTY;
  private received = 0;
  private unreadRefusals = 0;
  private held: Hold | null = null;
  private hasGreeted = false;

  constructor(
    private readonly socket: WebSocket,
    private readonly stream: Duplex,
    private readonly sessions: Sessions,
  ) {
    socket.on('error', () => this.close(closeCodes.tryAgain, 'the connection has failed'));
    socket.on('close', () => this.open.unsubscribe());
    let bytes = 0;
    stream.on('data', ({ length }: Buffer) => {
      bytes += length;
      this.isSilent = false;
      if (this.opened !== null) this.opened.session.onProgress();
      else if (bytes > maxAnonymousBytes && !this.open.closed) socket.pause();
    });
    stream.on('drain', () => this.opened?.session.wake());
    // `ws` answers a ping by itself. That counts like a refusal.
    const onControl = (data: Buffer): void => this.enqueue(data, () => this.send([]));
    socket.on('ping', onControl);
    socket.on('pong', (data) => {
      const { lengths } = this;
      const read = Math.min(Math.floor(Number(String(data))) || Infinity, lengths.pinged);
      if (read <= lengths.read) return onControl(data);
      lengths.read = read;
      this.opened?.session.wake();
    });
    socket.on('message', (data: Buffer) =>
      this.enqueue(data, (session) =>
        receive(session, data, (frame) => this.onFrame(session, frame)),
      ),
    );
    socket.once('message', (data: Buffer) => {
      if (this.opened === null && data.includes('"type":"hello","page"')) {
        this.reassure(() => socket.send(aliveText()));
      }
    });
  }

  get isBusy(): boolean {
    const { sent, read } = this.lengths;
    const unsent = this.held?.textLength ?? 0;
    return sent + unsent - read > 2 * windowLength || this.stream.writableNeedDrain;
  }

  /** A check of the login begins. Frames in both directions wait for `pass` or `serve`. */
  hold(): void {
    if (this.held === null) this.signalsOfHold = this.signalLife();
    this.held ??= new Hold(this.opened ? this.received : 0);
    this.held.beginCheck(this.received);
  }

  /** Lets the frames from before the last `hold` through. */
  pass(caller: Caller): void {
    const answers = this.held?.pass() ?? [];
    if (this.held === null) this.hold();
    this.proceed(caller, answers);
  }

  serve(caller: Caller): void {
    const answers = this.held?.end() ?? [];
    this.held = null;
    this.signalsOfHold.unsubscribe();
    this.proceed(caller, answers);
  }

  send(frames: readonly string[]): void {
    this.unreadRefusals = this.isBusy ? this.unreadRefusals + 1 : 0;
    if (this.unreadRefusals > maxUnreadRefusals)
      return this.close(closeCodes.tryAgain, 'too many unread answers');
    if (this.held === null) this.write(frames);
    else for (const frame of frames) this.held.add(frame);
  }

  /** Ends the session at once: a page may ignore the closing frame. */
  close(code: number, reason: string): void {
    this.open.unsubscribe();
    this.socket.close(code, reason);
    this.socket.resume();
    setTimeout(() => this.socket.terminate(), pageTimes.closeMs).unref();
  }

  private proceed(caller: Caller, answers: readonly string[]): void {
    const { socket, sessions, open } = this;
    if (this.opened !== null) {
      this.write(answers);
      this.opened.session.wake();
      if (this.nextTurn.closed) this.pace(this.opened);
      return;
    }
    const opened = (this.opened = open.closed ? null : sessions.open(caller, this));
    if (opened === null) return;
    const check = (): void => {
      if (this.isSilent) return socket.terminate();
      this.isSilent = !socket.isPaused;
      this.ping();
    };
    open.add(opened.close);
    open.add(interval(pageTimes.pingMs, sessions.scheduler).subscribe(check));
    this.pace(opened);
  }

  private write(frames: readonly string[]): void {
    this.stream.cork();
    const { lengths } = this;
    for (const frame of frames) {
      // The pongs between the fragments of a long frame show that its page is still there.
      piecesOf(frame, windowLength).forEach((piece, at, { length }) => {
        this.socket.send(piece, { fin: at === length - 1 });
        lengths.sent += piece.length;
        if (lengths.sent - lengths.pinged >= windowLength) this.ping();
      });
    }
    this.stream.uncork();
  }

  private ping(): void {
    this.lengths.pinged = this.lengths.sent;
    this.socket.ping(String(this.lengths.sent));
  }

  private enqueue({ length: bytes }: Buffer, handle: Received['handle']): void {
    if (this.open.closed) return;
    this.received += 1;
    if (this.waiting.push({ bytes, handle }) === 1 && this.opened !== null) this.pace(this.opened);
  }

  private onFrame(session: Session, frame: ClientFrame): void {
    const { type } = frame;
    this.hasGreeted ||= type === 'ping' || (type !== 'hello' && session.hello === null);
    if (type === 'command' || (type === 'subscribe' && this.hasGreeted)) this.used$.next();
    session.receive(frame);
  }

  private signalLife(): Subscription {
    const signals = interval(pageTimes.aliveMs, this.sessions.scheduler).subscribe(() => {
      if (this.opened?.session.hello) this.socket.send(aliveText());
    });
    this.open.add(signals);
    return signals;
  }

  /** Repeats `signal` until no frame waits. */
  private reassure(signal: () => void): void {
    if (!this.reassuring.closed) return;
    this.reassuring = timer(0, pageTimes.aliveMs, this.sessions.scheduler).subscribe(signal);
    this.open.add(this.reassuring);
  }

  /** Stops reading while the user is more than a second ahead of the rate. */
  private pace(opened: Opened): void {
    const { waiting, socket, open } = this;
    const { scheduler, runtime } = this.sessions;
    const { user, session } = opened;
    while (waiting[0] !== undefined && !open.closed) {
      if (this.held !== null && this.received - waiting.length >= this.held.passed)
        return socket.pause();
      const now = scheduler.now();
      const turn = Math.max(user.framesUntil, now - pageTimes.burstMs);
      const frames = 1 + (waiting[0].bytes >> 12);
      user.framesUntil = turn + (1000 * frames) / runtime.limits.framesPerSecond;
      if (turn > now) {
        const onTurn = (): void => {
          waiting.shift()?.handle(session);
          this.pace(opened);
        };
        socket.pause();
        this.reassure(() => session.onProgress());
        this.nextTurn = timer(turn - now, scheduler).subscribe(onTurn);
        return open.add(this.nextTurn);
      }
      waiting.shift()?.handle(session);
    }
    this.reassuring.unsubscribe();
    if (socket.isPaused) socket.resume();
  }
}

function receive(session: Session, data: Buffer, onFrame: (frame: ClientFrame) => void): void {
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
    return onFrame(frame.output);
  const text = `the input is too long: its frame may have ${maxSubscribeBytes} bytes`;
  session.refuse(frame.output.id, new AppError(codes.limit, text));
}
