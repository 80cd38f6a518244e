/** The commands and queries of a page, across its connections. */
import type { SchedulerLike, Subscriber, Subscription } from 'rxjs';
import { BehaviorSubject, Observable } from 'rxjs';
import type { Receiver } from '../../clock/virtual-time.js';
import { promiseOf } from '../../clock/virtual-time.js';
import { errorMessage } from '../../errors.js';
import type { App } from '../define.js';
import { AppError, codes, errorOf } from '../errors.js';
import type { ClientFrame, Lane, ServerFrame } from '../frames.js';
import { Lanes, maxSubscribeBytes } from '../frames.js';
import type { Api, Calls } from './api.js';
import type { ConnectionEvents, Dial } from './connection.js';
import { Connection } from './connection.js';

export type ConnectionStatus =
  | { readonly type: 'connecting' | 'live' | 'closed' }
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
  readonly text: string;
  readonly subscriber: Subscriber<unknown>;
  last: { readonly value: unknown } | null;
}

interface Command {
  readonly text: string;
  readonly lane: Lane;
  readonly receiver: Receiver<unknown>;
  readonly timer: Subscription;
  readonly deadline: number;
  /** The sendings that may have been applied. */
  unanswered: number;
}

const maxPendingCommands = 10_000;

export class Client implements Calls, ConnectionEvents {
  readonly status$ = new BehaviorSubject<ConnectionStatus>({ type: 'connecting' });
  private readonly queries = new Map<unknown, Query>();
  private readonly commands = new Map<unknown, Command>();
  private readonly lanes = new Lanes();
  private readonly connection: Connection;
  private lastId = 0;
  /** From the first pong of the last connection. */
  private server: Extract<ServerFrame, { type: 'pong' }> | null = null;
  private ended: AppError | null = null;

  constructor(private readonly settings: ClientSettings) {
    this.connection = new Connection(settings.dial, this, settings.scheduler, settings.random);
  }

  command(name: string, input: unknown): Promise<unknown> {
    const { scheduler, timeoutMs, now } = this.settings;
    return promiseOf((receiver) => {
      if (this.ended !== null) return receiver.reject(this.ended);
      if (this.commands.size >= maxPendingCommands) {
        return receiver.reject(
          new AppError(codes.limit, `${maxPendingCommands} commands are pending`),
        );
      }
      const [id, lane] = [(this.lastId += 1), this.lanes.take()];
      const text = textOf({ id, type: 'command', name, input, ...lane });
      if (text instanceof AppError) return receiver.reject(text);
      const timer = scheduler.schedule(() => this.fail(id, this.timeoutError()), timeoutMs);
      const command = { text, lane, receiver, timer, deadline: now() + timeoutMs, unanswered: 0 };
      this.commands.set(id, command);
      if (this.status$.value.type === 'live') this.send(id, command);
    }, scheduler);
  }

  query(name: string, input: unknown): Observable<unknown> {
    return new Observable((subscriber) => {
      const id = (this.lastId += 1);
      const text = this.ended ?? textOf({ id, type: 'subscribe', name, input });
      if (text instanceof AppError) return subscriber.error(text);
      const tooLong = lengthError(text, maxSubscribeBytes);
      if (tooLong !== null) return subscriber.error(tooLong);
      this.queries.set(id, { text, subscriber, last: null });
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
    return Array.from(this.queries.values(), ({ text }) => text);
  }

  onStep(frames: readonly ServerFrame[]): void {
    const isFirst = this.status$.value.type !== 'live';
    // The first frames may be of several steps, of which only the last has all queries.
    const newest = isFirst ? new Map(frames.map((frame) => [frame.id, frame])).values() : frames;
    for (const frame of newest) {
      if (this.queries.has(frame.id)) this.onValue(frame, isFirst);
      else if (frame.type !== 'pong') this.onOutcome(frame);
      else if (isFirst && this.ended === null) this.onLive(frame);
    }
  }

  onLost(reason: string, isFinal: boolean): void {
    if (isFinal) this.end({ type: 'refused', reason }, new AppError(codes.unauthenticated, reason));
    else this.status$.next({ type: 'reconnecting', reason });
  }

  private onLive(server: Extract<ServerFrame, { type: 'pong' }>): void {
    const isOtherUser = this.server !== null && this.server.user !== server.user;
    this.server = server;
    for (const [id, command] of this.commands) {
      if (isOtherUser) this.fail(id, new AppError(codes.unauthenticated, 'the user has changed'));
      else if (this.settings.now() > command.deadline) this.fail(id, this.timeoutError());
      else this.send(id, command);
    }
    this.status$.next({ type: 'live' });
  }

  private onValue(frame: ServerFrame, mayRepeat: boolean): void {
    const query = this.queries.get(frame.id) as Query;
    if (frame.type === 'error') return query.subscriber.error(errorOf(frame.error));
    if (frame.type !== 'next') return;
    const last = { value: frame.value };
    if (mayRepeat && JSON.stringify(query.last) === JSON.stringify(last)) return;
    query.last = last;
    query.subscriber.next(frame.value);
  }

  private onOutcome(frame: Exclude<ServerFrame, { type: 'pong' }>): void {
    const command = this.commands.get(frame.id);
    if (command === undefined) return;
    if (frame.type !== 'error') return this.take(frame.id)?.receiver.resolve(frame.value);
    // An error with a revision is from the leader, and so covers all sendings.
    if (frame.revision > 0) return this.take(frame.id)?.receiver.reject(errorOf(frame.error));
    if (frame.error.outcome !== 'unknown') command.unanswered -= 1;
    if (frame.error.code !== codes.unavailable) this.fail(frame.id, errorOf(frame.error));
    else if (this.status$.value.type === 'live') this.connection.reconnect(frame.error.message);
  }

  private send(id: unknown, command: Command): void {
    const tooLong = lengthError(command.text, this.server?.frameBytes ?? Infinity);
    if (tooLong !== null) return this.fail(id, tooLong);
    command.unanswered += 1;
    this.connection.send(command.text);
  }

  private take(id: unknown): Command | undefined {
    const command = this.commands.get(id);
    if (command === undefined) return undefined;
    this.commands.delete(id);
    command.timer.unsubscribe();
    this.lanes.release(command.lane);
    return command;
  }

  private fail(id: unknown, { code, message }: AppError): void {
    const command = this.take(id);
    command?.receiver.reject(
      new AppError(code, message, command.unanswered > 0 ? 'unknown' : 'notApplied'),
    );
  }

  private timeoutError(): AppError {
    const status = this.status$.value;
    const cause = 'reason' in status ? `: ${status.reason}` : '';
    return new AppError(
      codes.unavailable,
      `no answer within ${this.settings.timeoutMs} ms${cause}`,
    );
  }

  private end(status: ConnectionStatus, error: AppError): void {
    if (this.ended !== null) return;
    this.ended = error;
    this.status$.next(status);
    for (const id of this.commands.keys()) this.fail(id, error);
    for (const { subscriber } of this.queries.values()) {
      if (status.type === 'closed') subscriber.complete();
      else subscriber.error(error);
    }
  }
}

function textOf(frame: ClientFrame): string | AppError {
  try {
    return JSON.stringify(frame);
  } catch (error) {
    return new AppError(codes.invalid, `the input is not JSON: ${errorMessage(error)}`);
  }
}

function lengthError(text: string, maxBytes: number): AppError | null {
  if (3 * text.length <= maxBytes || new TextEncoder().encode(text).length <= maxBytes) return null;
  return new AppError(codes.limit, `the input is too long: its frame may have ${maxBytes} bytes`);
}
