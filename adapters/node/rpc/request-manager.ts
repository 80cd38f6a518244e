/** The pending requests of one connection: gathers them into frames, and matches the answers. */
import type { SchedulerLike } from 'rxjs';
import { Observable } from 'rxjs';
import { turnScheduler } from '../../clock/index.js';
import type { Receiver } from '../../clock/internal.js';
import { ConnectionLost } from '../../errors.js';
import { PendingMap } from '../../pending-map.js';
import type { HistoryCheck } from './followed-history.js';
import type { Failure, Protocol, Typed } from './protocol.js';
import {
  batchesOf,
  decodeAnswers,
  encodeBatch,
  encodeRequest,
  historyReportId,
  isFailure,
} from './protocol.js';

export interface RequestManagerOptions {
  readonly address: string;
  /** The requests come from clients of a node, which forwards them. Default false. */
  readonly forwarded?: boolean;
  readonly history?: HistoryCheck | undefined;
  readonly send: (frames: readonly Uint8Array[]) => void;
  /** Requests of one turn of this scheduler share a frame. Default `turnScheduler`. */
  readonly scheduler?: SchedulerLike | undefined;
}

export type Listener<Answer> = (answer: Answer | Failure | ConnectionLost, id: number) => void;

/**
 * Sends the requests of one turn as a batch in one frame: the commands that a node reads in one
 * turn become one entry of its log.
 */
export class RequestManager<Request, Answer extends Typed> {
  isOpen = true;
  /** While the socket opens, requests stay unsent. */
  isHeld = false;
  /** Bytes of the requests that wait for the end of the turn. */
  pendingBytes = 0;
  private readonly listeners = new PendingMap<number, Listener<Answer>>();
  private unsent = new Map<number, Uint8Array>();
  private lastId = 0;

  constructor(
    private readonly protocol: Protocol<Request, Answer>,
    private readonly options: RequestManagerOptions,
  ) {}

  get isIdle(): boolean {
    return this.listeners.size === 0;
  }

  /**
   * For requests with one answer. Rejects with ConnectionLost. `client`: the encoded identity of
   * the client for which this node forwards the request.
   */
  ask(request: Request, client?: string): Promise<Answer | Failure> {
    return new Promise((resolve, reject) => this.send(request, { resolve, reject }, client));
  }

  /** `ask` without a promise. */
  send(request: Request, receiver: Receiver<Answer | Failure>, client?: string): void {
    const listener: Listener<Answer> = (answer, id) => {
      this.cancel(id);
      if (answer instanceof ConnectionLost) receiver.reject(answer);
      else receiver.resolve(answer);
    };
    this.enqueue(request, listener, client);
  }

  /**
   * For requests with many answers. Errors with ConnectionLost; never completes. Unsubscribing in
   * the same turn cancels the request.
   */
  answers(request: Request): Observable<Answer | Failure> {
    return new Observable((subscriber) => {
      const id = this.enqueue(request, (answer) => {
        if (answer instanceof ConnectionLost) subscriber.error(answer);
        else subscriber.next(answer);
      });
      return () => this.cancel(id);
    });
  }

  onFrame(frame: Uint8Array): void {
    for (const { id, answer } of decodeAnswers(this.protocol, frame)) {
      if (id === historyReportId && isFailure(answer))
        this.options.history?.onReported(answer.text);
      else this.listeners.get(id)?.(answer, id);
    }
  }

  /** Pending requests fail with a ConnectionLost of this cause. */
  end(cause: string): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    const { address } = this.options;
    const listeners = this.listeners.takeAll();
    const unsentIds = new Set(this.unsent.keys());
    this.clear();
    for (const [id, listener] of listeners) {
      listener(new ConnectionLost(address, cause, !unsentIds.has(id)), id);
    }
  }

  /** Returns the id. `listener` gets all answers until `cancel`, and the loss of the connection. */
  enqueue(request: Request, listener: Listener<Answer>, client?: string): number {
    const id = (this.lastId += 1);
    if (!this.isOpen) {
      listener(new ConnectionLost(this.options.address, 'closed', false), id);
      return id;
    }
    const { forwarded = false, scheduler = turnScheduler } = this.options;
    const bytes = encodeRequest(this.protocol, { id, forwarded, request, client });
    if (this.unsent.size === 0) scheduler.schedule(() => this.flush());
    this.unsent.set(id, bytes);
    this.pendingBytes += bytes.length;
    this.listeners.set(id, listener);
    return id;
  }

  /** Returns whether the request was sent. */
  cancel(id: number): boolean {
    this.listeners.delete(id);
    this.pendingBytes -= this.unsent.get(id)?.length ?? 0;
    return !this.unsent.delete(id);
  }

  flush(): void {
    if (this.isHeld) return;
    const batches = batchesOf([...this.unsent.values()], this.protocol.maxFrameBytes);
    this.clear();
    if (batches.length > 0) this.options.send(batches.map(encodeBatch));
  }

  private clear(): void {
    this.unsent = new Map();
    this.pendingBytes = 0;
  }
}
