/** The live queries of one session, within the limits of its user. */
import { Subscription } from 'rxjs';
import { toKey } from '../../store/index.js';
import type { Answer } from '../answer.js';
import { failure } from '../answer.js';
import type { FrameId, SubscribeFrame } from '../frames.js';
import type { Caller } from '../users.js';
import { limitError, plainValues, reachable } from '../users.js';
import type { QueryResult } from './evaluation.js';
import { encodeInput } from './input.js';
import type { Batch, LiveQuery, QueryResults } from './queries.js';
import type { Reply, Session, SessionHost, Usage } from './session.js';

interface Subscribed extends LiveQuery {
  readonly id: FrameId;
  readonly cancel: () => void;
  cost: number;
  sent: Exclude<Answer, { type: 'error' }> | null;
}

/** With these frames, the queries show this revision. 0: they have to run first. */
interface Values {
  readonly replies: Reply[];
  readonly revision: number;
}

const maxCrashes = 2;

/** Other work may have ended the process, and is repeated at the same moment as the query. */
const suspectDelayMs = 1000;

export class Subscriptions implements Batch {
  readonly stale = new Set<Subscribed>();
  /** Those that wait for a table, and since when. */
  readonly held = new Map<Subscribed, number>();
  /** Those that the first pong waits for. */
  readonly awaited = new Set<Subscribed>();
  private readonly all = new Map<FrameId, Subscribed>();
  private running: string | undefined;
  private done: { readonly results: QueryResults; readonly revision: number } | null = null;

  constructor(
    private readonly host: SessionHost,
    private readonly session: Session,
    private readonly caller: Caller,
    private readonly usage: Usage,
  ) {}

  /** Returns the refusal at the limit. Throws an AppError. */
  add({ id, name, input, crashes = 0 }: SubscribeFrame, isAwaited: boolean): Reply | null {
    const { caller, host, usage } = this;
    this.remove(id);
    if (crashes >= maxCrashes) {
      reachable(host.runtime.app, 'query', name, caller);
      throw host.queries.onCrashed(name);
    }
    if (!caller.isTrusted && usage.subscriptions >= host.runtime.limits.subscriptions) {
      return this.shortage(id, 'subscriptions', 0);
    }
    const encoded = encodeInput(input);
    const onStale = (): void => {
      this.stale.add(query);
      this.session.wake();
    };
    const start = new Subscription();
    const startLater = (): void => start.add(host.scheduler.schedule(onStale, suspectDelayMs));
    start.add(host.gateway.confirm(crashes > 0 ? startLater : onStale));
    const query: Subscribed = {
      id,
      name,
      caller,
      onStale,
      cost: 0,
      tookMs: 0,
      sent: null,
      call: caller.isTrusted ? '' : JSON.stringify(name) + toKey(encoded),
      input: () => plainValues.decode(encoded),
      cancel: () => start.unsubscribe(),
    };
    this.all.set(id, query);
    if (isAwaited) this.awaited.add(query);
    usage.subscriptions += 1;
    return null;
  }

  remove(id: FrameId): void {
    const query = this.all.get(id);
    if (query === undefined) return;
    query.cancel();
    this.host.queries.forget(query);
    this.all.delete(id);
    this.stale.delete(query);
    this.held.delete(query);
    if (this.awaited.delete(query)) this.session.wake();
    this.usage.subscriptions -= 1;
    this.usage.recordsRead -= query.cost;
  }

  close(): void {
    for (const id of this.all.keys()) this.remove(id);
  }

  /** The values that are ready. Without any, it asks for a run of the stale queries. */
  take(): Values {
    const { done, host, stale } = this;
    this.done = null;
    if (done === null) {
      if (stale.size > 0 && host.runtime.state.store.loaded !== null) host.queries.request(this);
      return { replies: [], revision: stale.size > 0 ? 0 : host.gateway.revision };
    }
    const { results } = done;
    const revision = stale.size > 0 ? done.revision : host.gateway.revision;
    if (stale.size > 0) this.session.wake();
    const ran = ([...results.keys()] as Subscribed[]).filter(
      (query) => this.all.get(query.id) === query,
    );
    for (const query of ran) {
      this.usage.recordsRead -= query.cost;
      query.cost = 0;
    }
    const replies = ran.flatMap((query) => this.replyTo(query, results.get(query), revision) ?? []);
    return { replies, revision };
  }

  /** Only its page can tell that a query ends the process of one node after the other. */
  onRun(query: LiveQuery | null): void {
    const isSuspect = !!this.session.hello?.attempt && this.awaited.has(query as Subscribed);
    const name = isSuspect ? query?.name : undefined;
    if (name !== this.running) this.session.sendAlive(undefined, (this.running = name));
  }

  onSlow(ms: number): void {
    this.session.sendAlive(ms);
  }

  onDone(results: QueryResults, revision: number): void {
    this.done = { results, revision };
    this.session.wake();
  }

  private replyTo(
    query: Subscribed,
    result: QueryResult | null | undefined,
    revision: number,
  ): Reply | null {
    const { host, usage, held } = this;
    const { id } = query;
    const room = host.runtime.limits.recordsRead - (this.caller.isTrusted ? 0 : usage.recordsRead);
    if (!result || (result.reads && result.cost > room)) {
      this.remove(id);
      return this.shortage(id, 'recordsRead', revision);
    }
    const { answer, cost } = result;
    usage.recordsRead += query.cost = cost;
    this.awaited.delete(query);
    if (answer === null) {
      if (!held.has(query)) held.set(query, host.scheduler.now());
      return null;
    }
    held.delete(query);
    if (answer.type === 'error') this.remove(id);
    else if (query.sent !== null && query.sent.json === answer.json) return null;
    else query.sent = answer;
    return { id, answer, revision };
  }

  private shortage(id: FrameId, limit: 'subscriptions' | 'recordsRead', revision: number): Reply {
    const error = limitError(this.host.runtime.limits, limit);
    this.host.warn(limit, () => {
      const shares = new Map<string, number>();
      for (const { subscriptions } of this.usage.sessions) {
        for (const { name, cost, sent } of subscriptions.all.values()) {
          if (sent)
            shares.set(name, (shares.get(name) ?? 0) + (limit === 'recordsRead' ? cost : 1));
        }
      }
      const [most] = [...shares].sort((a, b) => b[1] - a[1]);
      const cause = most ? `, and the query ${most[0]} takes ${most[1]}` : '';
      return `${error.message} by the pages of one user${cause}: subscribe to less, or raise it`;
    });
    return { id, answer: failure(error), revision, isShortage: true };
  }
}
