/** The commands and queries of a page, across its connections. */
import type { SchedulerLike } from 'rxjs';
import { BehaviorSubject, Observable } from 'rxjs';
import { promiseOf } from '../../../clock/internal.js';
import type { App } from '../model/define.js';
import { AppError, codes } from '../wire/errors.js';
import type { Pong, ServerFrame } from '../wire/frames.js';
import type { PageRequest } from '../wire/page.js';
import type { Api, PageCalls, QueryOptions } from './api.js';
import { Commands } from './commands.js';
import type { ConnectionEvents, Dial } from './connection.js';
import { Connection } from './connection.js';
import { Queries } from './queries.js';
import { Screen } from './screen.js';
import { countUserChange } from './user-changes.js';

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

export class Client implements PageCalls, ConnectionEvents {
  readonly status$ = new BehaviorSubject<ConnectionStatus>({ type: 'connecting' });
  readonly screen = new Screen(() => this.settings.scheduler.now());
  private readonly queries: Queries;
  private readonly commands: Commands;
  private readonly connection: Connection;
  private lastId = 0;
  /** From the first pong of the last connection. */
  private server: Pong | null = null;
  private history: string | undefined;
  private ended: AppError | null = null;

  constructor(private readonly settings: ClientSettings) {
    this.connection = new Connection(settings.dial, this, settings.scheduler, settings.random);
    this.commands = new Commands(settings, this.connection, this.screen, () =>
      this.queries.onCommandEnded(),
    );
    this.queries = new Queries(this.connection, settings.scheduler, this.commands, this.screen);
  }

  command(name: string, input: unknown, onShown?: () => void): Promise<unknown> {
    return promiseOf((receiver) => {
      const error =
        this.ended ?? this.commands.add((this.lastId += 1), name, input, { receiver, onShown });
      if (error === null) return;
      onShown?.();
      receiver.reject(error);
    }, this.settings.scheduler);
  }

  query(
    name: string,
    input: unknown,
    page?: PageRequest,
    options?: QueryOptions,
  ): Observable<unknown> {
    return this.screen.show(name, input, this.watch(name, input, page, options));
  }

  watch(
    name: string,
    input: unknown,
    page?: PageRequest,
    options: QueryOptions = {},
  ): Observable<unknown> {
    return new Observable((subscriber) =>
      this.screen.afterPrediction(() => {
        if (this.ended !== null) return subscriber.error(this.ended);
        // The frame always recovers, so that subscribers of both kinds can share it.
        this.queries.add(
          { id: (this.lastId += 1), type: 'subscribe', name, input, page, recovers: true },
          subscriber,
          options,
        );
      }),
    );
  }

  close(): void {
    this.connection.close();
    this.end({ type: 'closed' }, new AppError(codes.unavailable, 'the client is closed'));
  }

  greeting(): string[] {
    return [...this.commands.greeting(), ...this.queries.greeting()];
  }

  onCrash(name: string): void {
    this.queries.onCrash(name);
  }

  /** The first frames may be of several steps, of which only the last has all queries. */
  onStep(frames: readonly ServerFrame[]): void {
    const isFirst = this.status$.value.type !== 'live';
    const pong = frames.findLast((frame) => frame.type === 'pong');
    this.screen.step(() => {
      if (pong && isFirst) this.followUser(pong, frames);
      for (const frame of frames) {
        if (frame.revision > 0) this.commands.seen = frame.revision;
        if (frame.type !== 'pong') {
          this.queries.onFrame(frame);
          this.commands.onAnswer(frame);
        }
      }
      if (isFirst) this.queries.onSynced();
    });
    if (pong && isFirst && this.ended === null) this.onLive(pong);
    else if (pong) this.onHistory(pong);
  }

  onLost(reason: string, isFinal: boolean): void {
    this.commands.onLost(reason);
    if (isFinal) this.end({ type: 'refused', reason }, new AppError(codes.unauthenticated, reason));
    else this.status$.next({ type: 'reconnecting', reason });
    this.queries.onLost();
  }

  /** Runs before the values of a new connection, so that no step mixes the data of two users. */
  private followUser(server: Pong, frames: readonly ServerFrame[]): void {
    const error = this.server && userChangeError(this.server, server);
    this.server = server;
    if (error === null) return;
    countUserChange();
    this.commands.failAll(error);
    this.queries.failUnanswered(frames, error);
  }

  private onLive(server: Pong): void {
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

  private end(status: ConnectionStatus, error: AppError): void {
    if (this.ended !== null) return;
    this.ended = error;
    if (this.server !== null) countUserChange(status.type === 'closed');
    this.status$.next(status);
    this.commands.failAll(error);
    this.queries.end(status.type === 'closed' ? null : error);
  }
}

function userChangeError(last: Pong, next: Pong): AppError | null {
  if (last.user !== next.user) return new AppError(codes.unauthenticated, 'the user has changed');
  if (last.fields === undefined || next.fields === undefined || last.fields === next.fields) {
    return null;
  }
  const cause = 'the user has changed, or has other fields with the same id';
  return new AppError(codes.unauthenticated, `${cause}: give defineApp the option userId`);
}
