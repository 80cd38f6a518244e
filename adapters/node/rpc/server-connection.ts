/** The node's side of one client connection: answers requests within limits. */
import { currentScheduler } from '../../clock/internal.js';
import { errorMessage } from '../../errors.js';
import {
  clientOf,
  closeCode,
  closeReason,
  isAnonymous,
  pulse,
} from '../../network/websocket/internal.js';
import type { FairLimit } from '../../network/internal.js';
import type { Admission } from './admission.js';
import { ownProgram } from './admission.js';
import type { Identity } from './identity.js';
import { decodeIdentity } from './identity.js';
import type { ClientQuery, RpcRequest, Failure, Received, Typed } from './protocol.js';
import {
  answerDropped,
  batchesOf,
  decodeRequests,
  encodeAnswer,
  encodeBatch,
  historyReportId,
  overloadIn,
  parseClientQuery,
} from './protocol.js';
import type { RefusalOrder } from './refusal-order.js';
import type { RpcServerLimits, RpcServerOptions } from './server-options.js';
import type { IncomingMessage } from 'node:http';
import { filter, firstValueFrom, fromEvent, interval, map, race, takeUntil, timer } from 'rxjs';
import type { WebSocket } from 'ws';

/** Memory that each buffered answer needs in addition to its bytes: a bit more than measured. */
const answerOverheadBytes = 640;

/** Long answers gain nothing from sharing a frame, and would be copied again. */
const maxAnswerBatchBytes = 64 << 10;

/** Memory that the notice for a dropped answer needs until it is sent. */
const noticeBytes = 1024;

/**
 * After a refusal, the next requests are read after this pause. Most clients ask again at once,
 * and then refusing them would cost more than serving them.
 */
const readDelayMs = 100;

/** A request waits this long for room in its client's share. Less than the ping interval. */
const maxHoldMs = 5000;
const holdCheckMs = 50;

/** What all clients of a node use together. */
export interface Usage {
  readonly admission: Admission;
  readonly order: RefusalOrder;
  readonly answerBytes: FairLimit;
  readonly watches: FairLimit;
}

export class ServerConnection<Request, Answer extends Typed> {
  /** The encoded answers of this turn. */
  private unsent: Uint8Array[] = [];
  /** Requests that wait for room, in order. The socket is paused meanwhile, which limits them. */
  private held: Received<Request>[] = [];
  /** Bytes of buffered answers, with their overhead. */
  private unreadBytes = 0;
  /** Bytes of answers that were dropped since the buffer was last empty. */
  private droppedBytes = 0;
  private readonly disconnected = new AbortController();
  private readonly scheduler = currentScheduler();
  private readonly client: string;
  private readonly query: ClientQuery;
  private history: string | null = null;

  constructor(
    private readonly socket: WebSocket,
    private readonly request: IncomingMessage,
    private readonly options: RpcServerOptions<Request, Answer>,
    private readonly limits: RpcServerLimits,
    private readonly usage: Usage,
    private readonly who: Identity,
  ) {
    this.client = clientOf(who, request.socket);
    this.query = parseClientQuery(request.url);
    const { pingMs = 10_000 } = options;
    const heartbeat = pulse(socket, request.socket, {
      pingMs,
      scheduler: this.scheduler,
    }).subscribe({
      error: () => socket.terminate(),
    });
    const reports = options.history$?.subscribe((history) => this.onHistory(history));
    socket.on('error', () => undefined);
    socket.on('close', () => {
      heartbeat.unsubscribe();
      reports?.unsubscribe();
      this.disconnected.abort();
    });
    socket.on('message', (data, isBinary) => this.onFrame(data as Buffer, isBinary));
  }

  private onHistory(history: string | null): void {
    this.history = history;
    if (history === null || this.query.history === null) return;
    this.send(historyReportId, { type: 'unknown', text: history });
  }

  private onFrame(frame: Uint8Array, isBinary: boolean): void {
    this.receive(maxHoldMs, () => {
      if (!isBinary) throw new Error('text instead of bytes');
      return decodeRequests(this.options.protocol, frame);
    });
  }

  private receive(holdMs: number, read: () => readonly Received<Request>[]): void {
    if (this.socket.readyState !== this.socket.OPEN) return;
    const { protocol } = this.options;
    try {
      for (const received of read()) {
        if (this.held.length > 0) this.held.push(received);
        else if (holdMs > 0 && this.shouldHold(received)) this.hold(received, holdMs);
        else this.onRequest(received);
      }
    } catch (error) {
      // The client uses another protocol: further frames would fail as well.
      this.socket.close(
        closeCode.unreadable,
        closeReason(`not ${protocol.name}: ${errorMessage(error)}`),
      );
    }
  }

  private shouldHold({ asked, bytes }: Received<Request>): boolean {
    if (asked.forwarded || !this.usage.admission.exceedsByteShare(this.client, bytes)) return false;
    return canPause(this.socket) && this.options.isImmediate?.(asked.request) !== true;
  }

  private hold(first: Received<Request>, holdMs: number): void {
    const { socket } = this;
    this.held = [first];
    socket.pause();
    // The pings of the client are not read now.
    socket.pong();
    this.scheduler.schedule(() => {
      const requests = this.held.splice(0);
      this.receive(holdMs - holdCheckMs, () => requests);
      this.resume();
    }, holdCheckMs);
  }

  private resume(): void {
    if (this.held.length === 0) this.socket.resume();
  }

  private onRequest({ asked, bytes }: Received<Request>): void {
    const { id, request } = asked;
    const fault = this.options.protocol.validate(request);
    if (fault !== null) return this.send(id, { type: 'refused', reason: 'tooLarge', text: fault });
    const expected = this.query.history;
    if (expected && expected !== this.history) return this.send(id, otherHistory(this.history));
    const who = this.senderOf(asked);
    const isRead = this.options.protocol.isRead(request);
    // A client can't know how long the answers to a burst of reads will be.
    const isExcused = isRead && this.droppedBytes === 0;
    const reply = (answer: Answer | Failure | null): void => {
      if (answer === null) return;
      const isRefused = isRead && this.isOverAnswerLimit();
      this.send(id, isRefused ? this.overloaded('unread answers') : answer, isExcused);
    };
    try {
      const stream = this.options.watch?.(request, this.disconnected.signal, who);
      if (!stream) this.answer(asked, bytes, who, reply);
      else this.sendAll(id, stream).then(reply, (error: unknown) => reply(failed(error)));
    } catch (error) {
      reply(failed(error));
    }
  }

  /** Only a node with a certificate may name another sender. Throws a DecodeError. */
  private senderOf({ client }: RpcRequest<Request>): Identity {
    if (client === undefined || this.who.role !== 'node' || isAnonymous(this.who)) return this.who;
    return decodeIdentity(client);
  }

  private refuse(id: number, who: Identity, limit: string): void {
    const { socket } = this;
    this.send(id, this.overloaded(limit));
    // The connection of a forwarding node also has the requests of other clients.
    if (!canPause(socket) || socket.isPaused || who !== this.who) return;
    socket.pause();
    timer(readDelayMs, this.scheduler)
      .pipe(takeUntil(fromEvent(socket, 'close')))
      .subscribe(() => this.resume());
  }

  private answer(
    asked: RpcRequest<Request>,
    bytes: number,
    who: Identity,
    reply: (answer: Answer | Failure) => void,
  ): void {
    const { id, request } = asked;
    const { answer, isImmediate, protocol } = this.options;
    const { admission, order } = this.usage;
    const isForwarded = asked.forwarded && this.who.role === 'node';
    if (isImmediate?.(request) === true) return answer(request, isForwarded, reply, who);
    const sender = who === this.who ? this.client : clientOf(who, this.request.socket);
    const client = isForwarded && asked.client === undefined ? ownProgram : sender;
    const sequence = order.isEmpty ? null : protocol.sequenceOf?.(request);
    const limit =
      sequence && !order.allows(client, sequence)
        ? 'no room for an earlier command of this client'
        : admission.take(client, bytes);
    if (limit !== null) {
      this.keepOrderAfter(request, client);
      return this.refuse(id, who, limit);
    }
    const onAnswer = (outcome: Answer | Failure): void => {
      admission.release(client, bytes);
      if (overloadIn(outcome) !== null) this.keepOrderAfter(request, client);
      reply(outcome);
    };
    try {
      answer(request, isForwarded, onAnswer, who);
    } catch (error) {
      onAnswer(failed(error));
    }
  }

  private keepOrderAfter(refused: Request, client: string): void {
    const sequence = this.options.protocol.sequenceOf?.(refused);
    if (sequence) this.usage.order.onRefused(client, sequence);
  }

  /** Resolves with null when all answers were sent. */
  private async sendAll(id: number, stream: AsyncIterable<Answer>): Promise<Failure | null> {
    const { socket, client, usage } = this;
    if (this.isOverAnswerLimit()) return this.overloaded('unread answers');
    if (!usage.watches.take(client)) return this.overloaded('watches');
    try {
      for await (const answer of stream) {
        this.send(id, answer);
        if (this.isBehind() && !(await this.waitUntilRead())) {
          socket.close(closeCode.tooSlow, 'the client reads changes too slowly');
        }
        if (socket.readyState !== socket.OPEN) return null;
      }
      return null;
    } finally {
      usage.watches.add(client, -1);
    }
  }

  private overloaded(what: string): Failure {
    this.options.onRefused?.('overloaded');
    const text = `limit reached: ${what} at this node; try again later`;
    return { type: 'refused', reason: 'overloaded', text };
  }

  /** Whether this client has its share of the unread answers of all clients. */
  private isOverAnswerLimit(): boolean {
    return !this.usage.answerBytes.allows(this.client, 0);
  }

  /** A stream pauses until its client has read enough. */
  private isBehind(): boolean {
    return this.unreadBytes > (this.isOverAnswerLimit() ? 0 : this.limits.watchBytes);
  }

  /** Resolves with false if the client does not read enough within `watchMs`. */
  private waitUntilRead(): Promise<boolean> {
    const { socket, limits } = this;
    const isOver = (): boolean => !this.isBehind() || socket.readyState !== socket.OPEN;
    const read$ = interval(20, this.scheduler).pipe(
      filter(isOver),
      map(() => true),
    );
    const timeout$ = timer(limits.watchMs, this.scheduler).pipe(map(() => false));
    return firstValueFrom(race(read$, timeout$));
  }

  private send(id: number, answer: Answer | Failure, isExcused = false): void {
    const { socket, limits } = this;
    if (socket.readyState !== socket.OPEN) return;
    let frame = this.frameOf(id, answer);
    if (this.unreadBytes === 0) {
      this.droppedBytes = 0;
    } else if (this.unreadBytes + frame.length > limits.unreadBytes) {
      // Drop the answer, not the connection: other requests, maybe of other clients, share it.
      this.droppedBytes += (isExcused ? 0 : frame.length) + noticeBytes;
      if (this.droppedBytes > 4 * limits.unreadBytes) return socket.terminate();
      frame = this.frameOf(id, answerDropped(frame.length));
    }
    if (this.unsent.length === 0) process.nextTick(() => this.flush());
    this.unsent.push(frame);
    this.addUnread(frame.length + answerOverheadBytes);
  }

  /** Sends all answers of one turn in one write. */
  private flush(): void {
    const batches = batchesOf(this.unsent, Math.min(maxAnswerBatchBytes, this.maxAnswerBytes));
    this.unsent = [];
    this.request.socket.cork();
    for (const batch of batches) {
      const bytes = batch.reduce((sum, { length }) => sum + length + answerOverheadBytes, 0);
      this.socket.send(encodeBatch(batch), () => this.addUnread(-bytes));
    }
    this.request.socket.uncork();
  }

  private addUnread(bytes: number): void {
    this.unreadBytes += bytes;
    this.usage.answerBytes.add(this.client, bytes);
  }

  private get maxAnswerBytes(): number {
    const { protocol } = this.options;
    return protocol.maxAnswerBytes ?? protocol.maxFrameBytes;
  }

  /** If the answer can't be encoded, the outcome is unknown: the request may have been done. */
  private frameOf(id: number, answer: Answer | Failure): Uint8Array {
    const { protocol } = this.options;
    try {
      const frame = encodeAnswer(protocol, id, answer);
      const limit = this.maxAnswerBytes;
      if (frame.length <= limit) return frame;
      const text = `the answer has ${frame.length} bytes, and the limit is ${limit}`;
      return encodeAnswer(protocol, id, { type: 'unknown', text });
    } catch (error) {
      return encodeAnswer(protocol, id, { type: 'unknown', text: errorMessage(error) });
    }
  }
}

/** False on Bun. */
function canPause(socket: Partial<WebSocket>): boolean {
  return socket.pause !== undefined;
}

/** Uses `noLeader`, because clients then try the next node. */
function otherHistory(own: string | null): Failure {
  const text =
    own === null
      ? 'the node has not loaded the data of its cluster yet: ask another node, or try later'
      : 'the node has another history: its cluster was founded again, restored or recovered. If ' +
        'this lasts, restart the client with the addresses of one cluster';
  return { type: 'refused', reason: 'noLeader', text };
}

function failed(error: unknown): Failure {
  return { type: 'refused', reason: 'failed', text: errorMessage(error) };
}
