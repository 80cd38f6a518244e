/**
 * The subscriptions of a page, across its connections. Equal ones are one on the wire. A new one is
 * sent when the earlier commands of the page have ended (outbox.ts). A further subscriber of an
 * open one waits for those commands and then for a `sync`. Only a hook does not wait offline.
 */
import type { SchedulerLike, Subscriber, Subscription } from 'rxjs';
import type { ErrorFields } from '../wire/errors.js';
import { AppError, errorOf, Refused } from '../wire/errors.js';
import type { ClientFrame, Pong, ServerFrame, SubscribeFrame } from '../wire/frames.js';
import { maxSubscribeBytes } from '../wire/frames.js';
import { writeJson } from '../wire/json.js';
import { applyPatch } from '../wire/patch.js';
import type { QueryOptions } from './api.js';
import type { Connection } from './connection.js';
import { lengthError, textOf } from './frame-text.js';
import { reuse } from './identity.js';
import type { CommandOrder, Held } from './outbox.js';
import { Outbox } from './outbox.js';
import type { Screen } from './screen.js';
import { waiting } from './screen.js';

interface Query {
  readonly id: number;
  readonly name: string;
  readonly text: string;
  /** Its frame without the id. */
  readonly key: string;
  readonly subscribers: Map<Subscriber<unknown>, QueryOptions>;
  /** JSON, a `Refused`, or `waiting`. */
  value: unknown;
  /** Its subscribers may still show a value or refusal, even while it is `waiting`. */
  wasAnswered?: true;
  /** Its frame has left the outbox, so each greeting repeats it. */
  isOpen: boolean;
  opening?: Held;
  /** The refusals for lack of room since its last value. */
  shortages: number;
  /** The nodes that may have crashed in it since its last value. */
  crashes: number;
  retry?: Subscription;
}

interface Joining {
  readonly query: Query;
  /** The id of the last command that it waits for. */
  readonly after: number;
}

/** Two minutes in all. A node drops a dead connection within one. */
const retries = { count: 32, minimumMs: 250, maximumMs: 4000 };

const syncId = '$sync';

export class Queries {
  private readonly byId = new Map<unknown, Query>();
  private readonly byKey = new Map<string, Query>();
  /** A first value has all that was committed before, so further subscribers wait for a `sync`. */
  private readonly joining = new Map<Subscriber<unknown>, Joining>();
  /** Those that the `sync` under way, or the greeting, is for. */
  private syncing: Subscriber<unknown>[] | null = [];
  private readonly outbox: Outbox;
  private isOffline = false;
  private greetings = 0;

  constructor(
    private readonly connection: Pick<Connection, 'send'>,
    private readonly scheduler: SchedulerLike,
    private readonly commands: CommandOrder,
    private readonly screen: Screen,
  ) {
    this.outbox = new Outbox(commands);
  }

  add(
    frame: SubscribeFrame & { id: number },
    subscriber: Subscriber<unknown>,
    options: QueryOptions,
  ): void {
    const { id, name } = frame;
    const text = textOf(frame);
    if (text instanceof AppError) return subscriber.error(text);
    const tooLong = lengthError(text, maxSubscribeBytes);
    if (tooLong !== null) return subscriber.error(tooLong);
    const key = text.slice(text.indexOf(','));
    const query: Query = this.byKey.get(key) ?? {
      id,
      name,
      text,
      key,
      subscribers: new Map(),
      isOpen: false,
      value: waiting,
      shortages: 0,
      crashes: 0,
    };
    query.subscribers.set(subscriber, options);
    if (query.id === id) {
      this.byId.set(id, query);
      this.byKey.set(key, query);
      this.open(query);
    } else {
      this.joining.set(subscriber, { query, after: this.commands.newestId });
      // The node does not renew the refusal of a presence's function, or of a query without room.
      if (query.value instanceof Refused) this.open(query);
      subscriber.add(
        this.scheduler.schedule(() => (this.isOffline ? this.showKnown() : this.sync())),
      );
    }
    subscriber.add(() => {
      this.joining.delete(subscriber);
      query.subscribers.delete(subscriber);
      if (query.subscribers.size === 0) this.remove(query);
    });
  }

  greeting(): string[] {
    this.greetings += 1;
    this.syncing = this.readyToJoin();
    const open = [...this.byId.values()].filter(({ isOpen }) => isOpen);
    return open.map(({ text, crashes, retry }) => {
      retry?.unsubscribe();
      return crashes === 0 ? text : `${text.slice(0, -1)},"crashes":${crashes}}`;
    });
  }

  onLost(): void {
    this.isOffline = true;
    this.showKnown();
  }

  onCommandEnded(): void {
    this.outbox.flush();
    this.sync();
  }

  onCrash(name: string): void {
    for (const query of this.byId.values()) if (query.name === name) query.crashes += 1;
  }

  /** Ignores the frames of commands. */
  onFrame(frame: Exclude<ServerFrame, Pong>): void {
    if (frame.id === syncId) return this.onSynced();
    const query = this.byId.get(frame.id);
    if (query === undefined) return;
    if (frame.type === 'error') return this.onError(query, frame.error, frame.retry);
    const last = query.value instanceof Refused ? waiting : query.value;
    query.shortages = query.crashes = 0;
    query.wasAnswered = true;
    query.value = frame.patch
      ? applyPatch(last, frame.patch)
      : reuse(last, frame.waits ? waiting : frame.value);
    this.emit(query);
  }

  onSynced(): void {
    this.isOffline = false;
    for (const subscriber of this.syncing ?? []) {
      const query = this.joining.get(subscriber)?.query;
      this.joining.delete(subscriber);
      // A refused query was opened again for this subscriber, so a newer answer follows.
      if (query && !(query.value instanceof Refused)) subscriber.next(query.value);
    }
    this.syncing = null;
    this.sync();
  }

  /** Fails the queries whose values the first frames for another user do not replace. */
  failUnanswered(frames: readonly ServerFrame[], error: AppError): void {
    const answered = new Set(frames.filter(replacesValue).map(({ id }) => id));
    for (const query of [...this.byId.values()]) {
      if (!query.wasAnswered || answered.has(query.id)) continue;
      this.remove(query);
      for (const each of query.subscribers.keys()) each.error(error);
    }
  }

  /** Without an error, the subscribers complete. */
  end(error: AppError | null): void {
    for (const { subscribers } of this.byId.values()) {
      subscribers.forEach((_, each) => (error ? each.error(error) : each.complete()));
    }
  }

  private onError(query: Query, fields: ErrorFields, isShortage = false): void {
    const error = errorOf(fields);
    const isRefusal = error instanceof Refused;
    const isRetried = isShortage && (isRefusal || query.shortages < retries.count);
    if (isRetried) this.retryLater(query);
    if (!isShortage) query.shortages = 0;
    if (isRefusal) query.crashes = 0;
    if (isRefusal) query.wasAnswered = true;
    if (!isSameRefusal(query.value, error)) query.value = isRefusal ? error : waiting;
    if (isRetried && !isRefusal) return this.emit(query);
    const joined = [...query.subscribers].filter(([each]) => !this.joining.has(each));
    const failed = joined.filter(([, { recovers }]) => !(isRefusal && recovers));
    // The error may be older than those that are joining.
    if (joined.length < query.subscribers.size) this.open(query);
    else if (failed.length === joined.length) this.remove(query);
    for (const [each] of failed) each.error(errorOf(fields));
    this.emit(query);
  }

  private emit({ subscribers, value }: Query): void {
    for (const each of subscribers.keys()) if (!this.joining.has(each)) each.next(value);
  }

  private retryLater(query: Query): void {
    query.retry?.unsubscribe();
    query.retry = this.scheduler.schedule(
      () => this.connection.send(query.text),
      Math.min(retries.minimumMs * 2 ** query.shortages++, retries.maximumMs),
    );
  }

  /** Gives the joining hooks what the page has, because no node can confirm it. */
  private showKnown(): void {
    this.screen.step(() => {
      for (const [subscriber, { query }] of this.joining) {
        const { mayBeOld, recovers } = query.subscribers.get(subscriber) ?? {};
        const { value } = query;
        if (!mayBeOld || value === waiting || (value instanceof Refused && !recovers)) continue;
        this.joining.delete(subscriber);
        subscriber.next(value);
      }
    });
  }

  private sync(): void {
    if (this.syncing !== null || this.joining.size === 0) return;
    const ready = this.readyToJoin();
    if (ready.length === 0) return;
    this.syncing = ready;
    this.send({ id: syncId, type: 'sync' });
  }

  private readyToJoin(): Subscriber<unknown>[] {
    const ready: Subscriber<unknown>[] = [];
    for (const [subscriber, { after }] of this.joining) {
      if (!this.commands.haveEnded(after)) break;
      ready.push(subscriber);
    }
    return ready;
  }

  private open(query: Query): void {
    const { outbox, greetings } = this;
    outbox.takeBack(query.opening);
    query.opening = outbox.add(() => {
      // A page does not replay the inputs that it has left while it was offline.
      if (greetings < this.greetings && !this.byId.has(query.id)) return;
      query.isOpen = true;
      this.connection.send(query.text);
    });
  }

  /**
   * The end waits in the outbox, too. Otherwise, a presence whose input changes faster than
   * commands end would lose its record.
   */
  private remove(query: Query): void {
    const { id, key, retry, opening } = query;
    if (!this.byId.delete(id)) return;
    this.byKey.delete(key);
    retry?.unsubscribe();
    if (this.outbox.takeBack(opening) && !query.isOpen) return;
    this.outbox.add(() => {
      if (query.isOpen) this.send({ id, type: 'unsubscribe' });
    });
  }

  private send(frame: ClientFrame): void {
    this.connection.send(JSON.stringify(frame));
  }
}

function replacesValue(frame: ServerFrame): boolean {
  return frame.type === 'error'
    ? errorOf(frame.error) instanceof Refused
    : frame.type === 'next' && !frame.waits;
}

function isSameRefusal(value: unknown, error: AppError): boolean {
  return value instanceof Refused && writeJson(value) === writeJson(error);
}
