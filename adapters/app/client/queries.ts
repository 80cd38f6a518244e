/** The subscriptions of a page, across its connections. Equal ones are one on the wire. */
import type { SchedulerLike, Subscriber, Subscription } from 'rxjs';
import { AppError, codes, errorOf } from '../errors.js';
import type { ClientFrame, Pong, ServerFrame, SubscribeFrame } from '../frames.js';
import { maxSubscribeBytes } from '../frames.js';
import { applyPatch } from '../patch.js';
import type { Connection } from './connection.js';
import { lengthError, textOf } from './frame-text.js';
import { reuse } from './identity.js';
import { waiting } from './screen.js';

interface Query {
  readonly id: number;
  readonly name: string;
  readonly text: string;
  /** Its frame without the id. */
  readonly key: string;
  readonly subscribers: Set<Subscriber<unknown>>;
  value: unknown;
  /** The refusals for lack of room since its last value. */
  shortages: number;
  /** The nodes that may have crashed in it since its last value. */
  crashes: number;
  retry?: Subscription;
}

/** Two minutes in all. A node drops a dead connection within one. */
const retries = { count: 32, minimumMs: 250, maximumMs: 4000 };

const syncId = '$sync';

export class Queries {
  private readonly byId = new Map<unknown, Query>();
  private readonly byKey = new Map<string, Query>();
  private readonly warned = new Set<string>();
  /** A first value has all that was committed before, so further subscribers wait for a `sync`. */
  private readonly joining = new Map<Subscriber<unknown>, Query>();
  /** Those that the `sync` under way, or the greeting, is for. */
  private syncing: Subscriber<unknown>[] | null = [];

  constructor(
    private readonly connection: Pick<Connection, 'send'>,
    private readonly scheduler: SchedulerLike,
  ) {}

  add(frame: SubscribeFrame & { id: number }, subscriber: Subscriber<unknown>): void {
    const { id, name } = frame;
    const text = textOf(frame, this.warned);
    if (text instanceof AppError) return subscriber.error(text);
    const tooLong = lengthError(text, maxSubscribeBytes);
    if (tooLong !== null) return subscriber.error(tooLong);
    const key = text.slice(text.indexOf(','));
    const query: Query = this.byKey.get(key) ?? {
      id,
      name,
      text,
      key,
      subscribers: new Set(),
      value: waiting,
      shortages: 0,
      crashes: 0,
    };
    query.subscribers.add(subscriber);
    if (query.id === id) {
      this.byId.set(id, query);
      this.byKey.set(key, query);
      this.connection.send(text);
    } else {
      this.joining.set(subscriber, query);
      subscriber.add(this.scheduler.schedule(() => this.sync()));
    }
    subscriber.add(() => {
      this.joining.delete(subscriber);
      query.subscribers.delete(subscriber);
      if (query.subscribers.size === 0) this.remove(query);
    });
  }

  greeting(): string[] {
    this.syncing = [...this.joining.keys()];
    return Array.from(this.byId.values(), ({ text, crashes, retry }) => {
      retry?.unsubscribe();
      return crashes === 0 ? text : `${text.slice(0, -1)},"crashes":${crashes}}`;
    });
  }

  onCrash(name: string): void {
    for (const query of this.byId.values()) if (query.name === name) query.crashes += 1;
  }

  /** Ignores the frames of commands. */
  onFrame(frame: Exclude<ServerFrame, Pong>): void {
    if (frame.id === syncId) {
      if (frame.type !== 'error' || frame.error.code !== codes.invalid) return this.onSynced();
      // A node without `sync` refuses an unknown query at the same moment.
      return this.send({ id: syncId, type: 'subscribe', name: syncId });
    }
    const query = this.byId.get(frame.id);
    if (query === undefined) return;
    if (frame.type !== 'error') {
      query.shortages = query.crashes = 0;
      query.value = frame.patch
        ? applyPatch(query.value, frame.patch)
        : reuse(query.value, frame.waits ? waiting : frame.value);
    } else if (frame.retry && query.shortages < retries.count) {
      query.value = waiting;
      query.retry?.unsubscribe();
      query.retry = this.scheduler.schedule(
        () => this.connection.send(query.text),
        Math.min(retries.minimumMs * 2 ** query.shortages++, retries.maximumMs),
      );
    } else {
      const failed = [...query.subscribers].filter((each) => !this.joining.has(each));
      query.value = waiting;
      // The error may be older than those that are joining.
      if (failed.length < query.subscribers.size) this.connection.send(query.text);
      else this.remove(query);
      return failed.forEach((each) => each.error(errorOf(frame.error)));
    }
    for (const each of query.subscribers) if (!this.joining.has(each)) each.next(query.value);
  }

  onSynced(): void {
    for (const subscriber of this.syncing ?? []) {
      subscriber.next(this.joining.get(subscriber)?.value);
      this.joining.delete(subscriber);
    }
    this.syncing = null;
    this.sync();
  }

  /** Without an error, the subscribers complete. */
  end(error: AppError | null): void {
    for (const { subscribers } of this.byId.values()) {
      subscribers.forEach((each) => (error ? each.error(error) : each.complete()));
    }
  }

  private sync(): void {
    if (this.syncing !== null || this.joining.size === 0) return;
    this.syncing = [...this.joining.keys()];
    this.send({ id: syncId, type: 'sync' });
  }

  private remove({ id, key, retry }: Query): void {
    if (!this.byId.delete(id)) return;
    this.byKey.delete(key);
    retry?.unsubscribe();
    this.send({ id, type: 'unsubscribe' });
  }

  private send(frame: ClientFrame): void {
    this.connection.send(JSON.stringify(frame));
  }
}
