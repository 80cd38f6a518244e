/** Keeps a client connected to one of the nodes, and leaves a node that is silent. */
import type { SchedulerLike } from 'rxjs';
import { Subscription } from 'rxjs';
import { ticks } from '../../../clock/internal.js';
import type { AliveFrame, ServerFrame } from '../wire/frames.js';
import { closeCodes, randomId } from '../wire/frames.js';
import { parseJson } from '../wire/json.js';

export interface SocketEvents {
  onOpen(): void;
  onText(text: string): void;
  onClose(code: number, reason: string): void;
}

export interface Socket {
  send(text: string): void;
  close(): void;
  /** What it waits for, if that is not the server. */
  awaited?(): string | undefined;
}

/** `attempt` counts from 0, to choose the node. No event may come before it returns. */
export type Dial = (attempt: number, events: SocketEvents) => Socket;

export interface ConnectionEvents {
  /** The frames to begin with. */
  greeting(): readonly string[];
  /** Frames that belong together. The first ones of a socket end with a pong. */
  onStep(frames: readonly ServerFrame[]): void;
  /** The connection has closed while its node ran a query of this name. */
  onCrash(name: string): void;
  onLost(reason: string, isFinal: boolean): void;
}

const ping = '{"id":0,"type":"ping"}';
/** The client leaves a silent node after 4 to 6 s, and with `maxPatience` after 34 to 36 s. */
const checkMs = 2000;
const maxPatience = 16;
const longText = 8192;
const delayMs = { minimum: 50, maximum: 3000 };

export class Connection {
  private readonly page = randomId();
  private open: Socket | null = null;
  private current = Subscription.EMPTY;
  private attempts = 0;
  private failures = 0;
  /** The checks that may find nothing new. It grows, because a slow link looks silent. */
  private patience = 1;
  /** A proxy that buffers is silent during an upload. */
  private mayUpload = false;

  constructor(
    private readonly dial: Dial,
    private readonly events: ConnectionEvents,
    private readonly scheduler: SchedulerLike,
    private readonly random: () => number,
  ) {
    this.connect();
  }

  /** Does nothing without an open socket. */
  send(text: string): void {
    this.mayUpload ||= text.length > longText;
    this.open?.send(text);
  }

  close(): void {
    this.open = null;
    this.current.unsubscribe();
  }

  /** Leaves this node. */
  reconnect(reason: string, code = closeCodes.tryAgain): void {
    const isFinal = code === closeCodes.unauthenticated;
    const longestMs = Math.min(delayMs.minimum * 2 ** this.failures++, delayMs.maximum);
    this.close();
    if (!isFinal) {
      this.current = this.scheduler.schedule(
        () => this.connect(),
        (longestMs * (1 + this.random())) / 2,
      );
    }
    this.events.onLost(reason, isFinal);
  }

  private connect(): void {
    const own = (this.current = new Subscription());
    const step: ServerFrame[] = [];
    let isLive = false;
    let silentChecks = 0;
    let askedAt: number | null = null;
    let roundTripMs = 0;
    let parts = '';
    let running: string | undefined;
    const attempt = this.attempts++;
    const socket = this.dial(attempt, {
      onOpen: () => {
        if (own.closed) return;
        this.open = socket;
        silentChecks = -1;
        askedAt = this.scheduler.now();
        socket.send(
          JSON.stringify({ id: 0, type: 'hello', page: this.page, attempt, patches: true }),
        );
        for (const text of [...this.events.greeting(), ping]) socket.send(text);
      },
      onText: (text) => {
        if (own.closed) return;
        silentChecks = Math.min(silentChecks, -1);
        if (askedAt !== null) roundTripMs = this.scheduler.now() - askedAt;
        askedAt = null;
        if (text[0] === '+') return void (parts += text.slice(1));
        const frame = parseFrame(text[0] === '=' ? parts + text.slice(1) : text);
        parts = '';
        if (frame === null) return this.reconnect('the server is no app of rxraft: check the path');
        if (frame.type === 'alive') {
          running = frame.running;
          silentChecks = Math.min(silentChecks, -1 - Math.ceil((frame.busyMs ?? 0) / checkMs));
          return;
        }
        // An answer ends the time that the node has asked for.
        silentChecks = -1;
        if (frame.type === 'pong') this.mayUpload = false;
        step.push(frame);
        isLive ||= frame.type === 'pong';
        if (isLive && frame.more !== true) this.events.onStep(step.splice(0));
      },
      onClose: (code, reason) => {
        if (own.closed) return;
        if (running !== undefined) this.events.onCrash(running);
        this.reconnect(reason || 'no connection to the server', code);
      },
    });
    const check = (): void => {
      silentChecks += 1;
      if (silentChecks === 0 && isLive) {
        const needed = Math.min(1 + Math.floor((2 * roundTripMs) / checkMs), maxPatience);
        this.patience = this.mayUpload ? Math.max(this.patience, needed) : needed;
        this.failures = 0;
      }
      if (silentChecks === 1) {
        askedAt ??= this.scheduler.now();
        this.send(ping);
      }
      if (silentChecks <= this.patience) return;
      this.patience = Math.min(2 * this.patience, maxPatience);
      this.reconnect(`${socket.awaited?.() ?? 'the server'} does not answer`);
    };
    own.add(() => socket.close());
    own.add(ticks(checkMs, this.scheduler).subscribe(check));
  }
}

function parseFrame(text: string): ServerFrame | AliveFrame | null {
  try {
    const frame = parseJson(text) as ServerFrame;
    return typeof frame.revision === 'number' ? frame : null;
  } catch {
    return null;
  }
}
