/** The commands and queries of a page, across its connections. */
import type { SchedulerLike, Subscriber, Subscription } from 'rxjs';
import { BehaviorSubject, Observable } from 'rxjs';
import { promiseOf } from '../../clock/virtual-time.js';
import type { App } from '../define.js';
import { AppError, codes, errorOf } from '../errors.js';
import type { Pong, ServerFrame } from '../frames.js';
import { maxSubscribeBytes } from '../frames.js';
import type { Api, Calls } from './api.js';
import { Commands } from './commands.js';
import type { ConnectionEvents, Dial } from './connection.js';
import { Connection } from './connection.js';
import { lengthError, textOf } from './frame-text.js';

export type ConnectionStatus =
  /** `isRestored`: the data was replaced since the last connection, so it may lack writes. */
  | { readonly type: 'connecting' | 'live' | 'closed'; readonly isRestored?: true }
  /** `reconnecting`: queries keep their last values. `refused` is final: log in, and connect. */
  | { readonly type: 'reconnecting' | 'refused'; readonly reason: string };

export interface AppClient<A extends App> extends Api<A> {
  /** Begins with the current status. */
  readonly status$: Observable<ConnectionStatus>;
  /** Completes the queries, and rejects the pending commands. */
  readonly close: () => void;
}

export interface ClientSettings {
  readonly dial: Dial;
  readonly scheduler: SchedulerLike;
  /** A clock that goes on while the device sleeps. */
  readonly now: () => number;
  readonly random: () => number;
  readonly timeoutMs: number;
}

interface Query {
  readonly name: string;
  readonly text: string;
  readonly subscriber: Subscriber<unknown>;
  last: { readonly value: unknown } | null;
  /** The refusals for lack of room since its last value. */
  shortages: number;
  /** The nodes that may have crashed in it since its last value. */
  crashes: number;
  retry?: Subscription;
}

/** Two minutes in all. A node drops a dead connection within one. */
const retries = { count: 32, minimumMs: 250, maximumMs: 4000 };

export class Client implements Calls, ConnectionEvents {
  readonly status$ = new BehaviorSubject<ConnectionStatus>({ type: 'connecting' });
  private readonly queries = new Map<unknown, Query>();
  private readonly commands: Commands;
  private readonly connection: Connection;
  private lastId = 0;
  /** From the first pong of the last connection. */
  private server: Pong | null = null;
  private history: string | undefined;
  private ended: AppError | null = null;

  constructor(private readonly settings: ClientSettings) {
    this.connection = new Connection(settings.dial, this, settings.scheduler, settings.random);
    this.commands = new Commands(settings, this.connection);
  }

  command(name: string, input: unknown): Promise<unknown> {
    return promiseOf((receiver) => {
      if (this.ended !== null) return receiver.reject(this.ended);
      this.commands.add((this.lastId += 1), name, input, receiver);
    }, this.settings.scheduler);
  }

  query(name: string, input: unknown): Observable<unknown> {
    return new Observable((subscriber) => {
      const id = (this.lastId += 1);
      const text = this.ended ?? textOf({ id, type: 'subscribe', name, input });
      if (text instanceof AppError) return subscriber.error(text);
      const tooLong = lengthError(text, maxSubscribeBytes);
      if (tooLong !== null) return subscriber.error(tooLong);
      this.queries.set(id, { name, text, subscriber, last: null, shortages: 0, crashes: 0 });
      this.connection.send(text);
      subscriber.add(() => {
        this.queries.delete(id);
        this.connection.send(JSON.stringify({ id, type: 'unsubscribe' }));
      });
    });
  }

  close(): void {
    this.connection.close();
    this.end({ type: 'closed' }, new AppError(codes.unavailable, 'the client is closed'));
  }

  greeting(): string[] {
    for (const { retry } of this.queries.values()) retry?.unsubscribe();
    return Array.from(this.queries.values(), ({ text, crashes }) =>
      crashes === 0 ? text : `${text.slice(0, -1)},"crashes":${crashes}}`,
    );
  }

  onCrash(name: string): void {
    for (const query of this.queries.values()) if (query.name === name) query.crashes += 1;
  }

  onStep(frames: readonly ServerFrame[]): void {
    const isFirst = this.status$.value.type !== 'live';
    // The first frames may be of several steps, of which only the last has all queries.
    const newest = isFirst ? new Map(frames.map((frame) => [frame.id, frame])).values() : frames;
    for (const frame of newest) {
      if (frame.revision > 0) this.commands.seen = frame.revision;
      if (this.queries.has(frame.id)) this.onValue(frame, isFirst);
      else if (frame.type !== 'pong') this.commands.onAnswer(frame);
      else if (isFirst && this.ended === null) this.onLive(frame);
      else this.onHistory(frame);
    }
  }

  onLost(reason: string, isFinal: boolean): void {
    this.commands.onLost(reason);
    if (isFinal) this.end({ type: 'refused', reason }, new AppError(codes.unauthenticated, reason));
    else this.status$.next({ type: 'reconnecting', reason });
  }

  private onLive(server: Pong): void {
    const isOtherUser = this.server !== null && this.server.user !== server.user;
    this.server = server;
    if (isOtherUser)
      this.commands.failAll(new AppError(codes.unauthenticated, 'the user has changed'));
    const isRestored = this.isRestored(server);
    // Their outcomes may be lost, while their effects outside of the data are not.
    if (isRestored) {
      this.commands.failAll(new AppError(codes.unavailable, 'the data was restored'), true);
    }
    this.history = server.history ?? this.history;
    this.commands.onLive(server);
    this.status$.next({ type: 'live', ...(isRestored && { isRestored }) });
  }

  /** A new cluster may name its history after the first pong. */
  private onHistory(server: Pong): void {
    if (!this.isRestored(server)) this.history ??= server.history;
    else if (this.ended === null) this.connection.reconnect('the data was replaced');
  }

  private isRestored({ history = this.history }: Pong): boolean {
    return history !== (this.history ?? history);
  }

  private onValue(frame: ServerFrame, mayRepeat: boolean): void {
    const query = this.queries.get(frame.id) as Query;
    const { shortages } = query;
    if (frame.type === 'error' && frame.retry && shortages < retries.count) {
      query.retry?.unsubscribe();
      query.retry = this.settings.scheduler.schedule(
        () => this.connection.send(query.text),
        Math.min(retries.minimumMs * 2 ** query.shortages++, retries.maximumMs),
      );
      return query.subscriber.add(query.retry);
    }
    query.shortages = query.crashes = 0;
    if (frame.type === 'error') return query.subscriber.error(errorOf(frame.error));
    if (frame.type !== 'next') return;
    const last = { value: frame.value };
    if ((mayRepeat || shortages > 0) && JSON.stringify(query.last) === JSON.stringify(last)) return;
    query.last = last;
    query.subscriber.next(frame.value);
  }

  private end(status: ConnectionStatus, error: AppError): void {
    if (this.ended !== null) return;
    this.ended = error;
    this.status$.next(status);
    this.commands.failAll(error);
    for (const { subscriber } of this.queries.values()) {
      if (status.type === 'closed') subscriber.complete();
      else subscriber.error(error);
    }
  }
}
