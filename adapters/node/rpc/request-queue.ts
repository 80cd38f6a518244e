/**
 * The requests of one client that wait for room: at its own limits, and after a node has refused
 * them as overloaded. They start in the order of their calls.
 */
import type { SchedulerLike } from 'rxjs';
import { Subscription } from 'rxjs';
import { maxDelayMs } from '../../clock/internal.js';
import type { Failure } from './protocol.js';

/** What a request takes of the limits. */
export interface Room {
  /** A `write` is never applied after a later one. A `renewal` ignores the limits. */
  readonly kind: 'read' | 'write' | 'renewal';
  readonly bytes: number;
  /** The number of writes that it stands for. Default 1. */
  readonly count?: number;
}

export interface QueuedRequest extends Room {
  /** The start of its timeout. */
  readonly since: number;
  /** Makes one attempt, and calls `onEnd` once: with the refusal if overloaded, otherwise null. */
  start(onEnd: (overload: Failure | null) => void): void;
  /** Ends the request while it waits. */
  refuse(failure: Failure): void;
}

export interface QueueOptions {
  /** The limits of the requests under way. A single request may have more bytes. */
  readonly maxPending: number;
  readonly maxPendingBytes: number;
  readonly timeoutMs: number;
  readonly scheduler: SchedulerLike;
}

/** Beyond this, a request is refused at once. */
export const maxWaiting = { requests: 131_072, bytes: 256 << 20 } as const;

/** The pause after a refusal. */
const pauseMs = 20;

/** A refusal halves the number of requests under way. It doubles again in this time. */
const doublingMs = 250;

/** After this part of its timeout, a request would probably end with an unknown outcome. */
const latestStart = 0.9;

interface Place {
  readonly request: QueuedRequest;
  readonly number: number;
  next: Place | null;
}

export class RequestQueue {
  private readonly line = new Line();
  /** They return to the front of the line after the pause. */
  private refused: Place[] = [];
  private readonly running = { requests: 0, writes: 0, bytes: 0 };
  private lastNumber = 0;
  /** The latest write that may have been applied. */
  private lastWritten = 0;
  /** Null if no refusal slows the queue down. */
  private slowdown: { readonly cause: Failure; readonly requests: number; since: number } | null =
    null;
  private pause = Subscription.EMPTY;
  private turn = Subscription.EMPTY;
  private expiry = Subscription.EMPTY;

  constructor(private readonly options: QueueOptions) {}

  /** Starts the request synchronously if there is room. */
  add(request: QueuedRequest): void {
    const place: Place = { request, number: (this.lastNumber += 1), next: null };
    const isNext = this.line.first === null && this.hasRoom(request.bytes);
    if (isNext || request.kind === 'renewal') return this.start(place);
    if (this.line.length >= maxWaiting.requests) {
      return request.refuse(overloaded(`${maxWaiting.requests} requests wait for room`));
    }
    if (this.line.bytes + request.bytes > maxWaiting.bytes) {
      return request.refuse(overloaded(`${maxWaiting.bytes} bytes of requests wait for room`));
    }
    this.line.append(place);
    if (this.expiry.closed) this.watchTimeout();
  }

  get hasWrites(): boolean {
    return this.running.writes > 0;
  }

  /** Whether these writes may start now, together. */
  isOpenFor({ count = 1, bytes }: Room): boolean {
    const { running, options } = this;
    const fits = running.requests + count <= options.maxPending;
    const isFree = fits && running.bytes + bytes <= options.maxPendingBytes;
    return isFree && this.line.first === null && this.hasRoom(0) && this.slowdown === null;
  }

  /** Counts such writes until `end` or `onOverload`, and returns the number of the first. */
  begin(room: Room): number {
    const first = this.lastNumber + 1;
    this.lastNumber += room.count ?? 1;
    this.count(room, 1);
    return first;
  }

  /** `number`: that of the last request that has its answer. */
  end(room: Room, number: number): void {
    this.count(room, -1);
    if (room.kind === 'write') this.lastWritten = Math.max(this.lastWritten, number);
    if (this.line.first === null || !this.turn.closed) return;
    // The answers of one turn make room for one batch.
    this.turn = this.options.scheduler.schedule(() => this.advance());
  }

  /** The request waits, and is tried again. */
  onOverload(request: QueuedRequest, number: number, cause: Failure): void {
    this.count(request, -1);
    if (this.refused.push({ request, number, next: null }) > 1) return;
    const requests = Math.ceil((this.running.requests + 1) / 2);
    this.slowdown = { cause, requests, since: this.options.scheduler.now() };
    this.resumeLater();
  }

  /** Ends the requests that wait, except those to `keep`. */
  refuseAll(failure: Failure, keep?: (request: QueuedRequest) => boolean): void {
    const places = this.refused.splice(0);
    while (this.line.first !== null) places.push(this.line.shift(this.line.first));
    this.pause.unsubscribe();
    for (const place of places) {
      if (keep?.(place.request)) this.line.append(place);
      else place.request.refuse(failure);
    }
    this.advance();
  }

  private hasRoom(bytes: number): boolean {
    const { running, slowdown } = this;
    const { maxPending, maxPendingBytes, scheduler } = this.options;
    if (this.refused.length > 0) return false;
    if (slowdown !== null) {
      const limit = slowdown.requests * 2 ** ((scheduler.now() - slowdown.since) / doublingMs);
      if (running.requests >= Math.floor(limit)) return false;
      if (limit > maxPending) this.slowdown = null;
    }
    if (running.requests >= maxPending) return false;
    return running.requests === 0 || running.bytes + bytes <= maxPendingBytes;
  }

  private start({ request, number }: Place): void {
    this.count(request, 1);
    request.start((overload) =>
      overload === null ? this.end(request, number) : this.onOverload(request, number, overload),
    );
  }

  private count({ kind, bytes, count = 1 }: Room, sign: 1 | -1): void {
    this.running.requests += sign * count;
    this.running.bytes += sign * bytes;
    if (kind === 'write') this.running.writes += sign * count;
  }

  private resumeLater(): void {
    this.pause.unsubscribe();
    this.pause = this.options.scheduler.schedule(() => this.resume(), pauseMs);
  }

  private resume(): void {
    const failure = this.failure();
    const renewals: Place[] = [];
    const ended: Place[] = [];
    for (const place of this.refused.splice(0).sort((a, b) => b.number - a.number)) {
      const { request, number } = place;
      const isOvertaken = request.kind === 'write' && number < this.lastWritten;
      if (isOvertaken || this.hasWaited(request, latestStart)) ended.push(place);
      else if (request.kind === 'renewal') renewals.push(place);
      // Only the answers to the writes under way tell whether one has overtaken it.
      else if (this.running.writes > 0) this.refused.push(place);
      else this.line.prepend(place);
    }
    if (this.slowdown !== null) this.slowdown.since = this.options.scheduler.now();
    if (this.refused.length > 0) this.resumeLater();
    for (const place of renewals.reverse()) this.start(place);
    for (const { request } of ended.reverse()) request.refuse(failure);
    this.advance();
  }

  private advance(): void {
    const { line } = this;
    this.turn.unsubscribe();
    for (let place = line.first; place !== null; place = line.first) {
      const hasRoom = this.hasRoom(place.request.bytes);
      const isLate = this.hasWaited(place.request, hasRoom ? latestStart : 1);
      if (!hasRoom && !isLate) break;
      line.shift(place);
      if (isLate) place.request.refuse(this.failure());
      else this.start(place);
    }
    this.watchTimeout();
  }

  private watchTimeout(): void {
    const { scheduler, timeoutMs } = this.options;
    const { first } = this.line;
    this.expiry.unsubscribe();
    if (first === null) return;
    const leftMs = Math.max(1, first.request.since + timeoutMs - scheduler.now());
    this.expiry = scheduler.schedule(() => this.advance(), Math.min(leftMs, maxDelayMs));
  }

  private hasWaited({ since }: QueuedRequest, part: number): boolean {
    return this.options.scheduler.now() - since >= part * this.options.timeoutMs;
  }

  private failure(): Failure {
    const { maxPending, maxPendingBytes, timeoutMs } = this.options;
    const limits = `${maxPending} pending requests or ${maxPendingBytes} bytes`;
    return this.slowdown?.cause ?? overloaded(`${limits}, and no room within ${timeoutMs} ms`);
  }
}

function overloaded(limit: string): Failure {
  const text = `limit reached: ${limit}. Send fewer at once, and check that the cluster answers`;
  return { type: 'refused', reason: 'overloaded', text };
}

/** A linked list: `shift` of a long array copies it. */
class Line {
  first: Place | null = null;
  length = 0;
  bytes = 0;
  private last: Place | null = null;

  append(place: Place): void {
    if (this.last === null) this.first = place;
    else this.last.next = place;
    this.last = place;
    this.count(place, 1);
  }

  prepend(place: Place): void {
    place.next = this.first;
    this.first = place;
    this.last ??= place;
    this.count(place, 1);
  }

  shift(first: Place): Place {
    this.first = first.next;
    if (this.first === null) this.last = null;
    first.next = null;
    this.count(first, -1);
    return first;
  }

  private count({ request }: Place, sign: 1 | -1): void {
    this.length += sign;
    this.bytes += sign * request.bytes;
  }
}
