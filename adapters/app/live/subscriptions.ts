/** The live queries of one session, within the limits of its user. */
import { Subscription } from 'rxjs';
import { toKey } from '../../store/index.js';
import { failure } from '../answer.js';
import { AppError } from '../errors.js';
import type { FrameId, SubscribeFrame } from '../frames.js';
import { pageSizes } from '../frames.js';
import { procedureOf } from '../procedures.js';
import { queryTimes } from '../time-limits.js';
import type { Caller } from '../users.js';
import { limitError, plainValues, reachable } from '../users.js';
import type { Share } from './budgets.js';
import type { QueryResult } from './evaluation.js';
import { encodeInput } from './input.js';
import type { LiveQuery } from './results.js';
import type { Batch, QueryResults } from './round.js';
import type { Reply, Session, SessionHost, Usage } from './session.js';
import type { Value } from './updates.js';
import { updateOf } from './updates.js';

interface Subscribed extends LiveQuery {
  readonly id: FrameId;
  readonly open: Subscription;
  readonly isPresence: boolean;
  charged: QueryResult;
  sent: Value | null;
}

/** With these frames, the queries show this revision. 0: they have to run first. */
interface Values {
  readonly replies: Reply[];
  readonly revision: number;
}

type Limit = 'subscriptions' | 'recordsRead';

const firstPage = { size: pageSizes.usual };
const maxCrashes = 2;

export class Subscriptions implements Batch {
  readonly stale = new Set<Subscribed>();
  /** Those that wait for a table or after a stop, and since when. */
  readonly held = new Map<Subscribed, number>();
  /** Those that the first pong waits for. */
  readonly awaited = new Set<Subscribed>();
  /** The answers of presences. Each waits until the queries show its record. */
  readonly entered = new Map<FrameId, Reply>();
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
  add(
    { id, name, input, page = firstPage, crashes = 0 }: SubscribeFrame,
    isAwaited: boolean,
  ): Reply | null {
    const { caller, host, usage } = this;
    this.remove(id);
    if (crashes >= maxCrashes) {
      reachable(host.runtime.app, 'query', name, caller);
      throw host.queries.onCrashed(name);
    }
    if (!caller.isTrusted && usage.subscriptions.used >= host.runtime.limits.subscriptions) {
      return this.shortage(id, 'subscriptions', 0);
    }
    const procedure = procedureOf(host.runtime.app, name);
    const isPresence = procedure?.table !== undefined;
    if (isPresence) reachable(host.runtime.app, 'query', name, caller);
    const encoded = encodeInput(input);
    const onStale = (): void => {
      this.stale.add(query);
      this.session.wake();
    };
    const open = new Subscription();
    const startLater = (): void =>
      open.add(host.scheduler.schedule(onStale, queryTimes.afterCrashMs));
    open.add(host.gateway.confirm(crashes > 0 ? startLater : onStale));
    const query: Subscribed = {
      id,
      name,
      caller,
      onStale,
      page,
      open,
      isPresence,
      held: [],
      charged: [],
      tookMs: 0,
      sent: null,
      call: JSON.stringify([name, page, caller.isBelowAdmin]) + toKey(encoded),
      input: () => plainValues.decode(encoded),
    };
    this.all.set(id, query);
    if (isAwaited) this.awaited.add(query);
    const known = procedure ? name : '';
    usage.subscriptions.add(known, 1);
    open.add(() => usage.subscriptions.add(known, -1));
    open.add(host.runtime.statistics.addSubscriber(name));
    open.add(host.queries.equalValues.subscribe(query));
    if (isPresence) this.enter(query);
    return null;
  }

  remove(id: FrameId): void {
    const query = this.all.get(id);
    if (query === undefined) return;
    query.open.unsubscribe();
    this.all.delete(id);
    this.entered.delete(id);
    if (this.stale.delete(query)) this.session.wake();
    this.host.queries.forget(query, this);
    this.held.delete(query);
    if (this.awaited.delete(query)) this.session.wake();
    this.usage.recordsRead.release(query.name, query.charged);
  }

  close(): void {
    for (const id of this.all.keys()) this.remove(id);
  }

  /**
   * The values that are ready. Without any, it asks for a run of the stale queries. `isAwaited`:
   * another answer waits for them.
   */
  take(isAwaited: boolean): Values {
    const values = this.takeResults(isAwaited);
    for (const [id, reply] of this.entered) {
      if (reply.revision > values.revision) continue;
      values.replies.push({ ...reply, revision: values.revision });
      this.entered.delete(id);
      if (reply.answer.type === 'error') this.remove(id);
    }
    return values;
  }

  /** Only its page can tell that a query ends the process of one node after the other. */
  onRun(query: LiveQuery | null): void {
    const isSuspect = !!this.session.hello?.attempt && this.awaited.has(query as Subscribed);
    const name = isSuspect ? query?.name : undefined;
    if (name !== this.running) this.session.sendAlive(undefined, (this.running = name));
    const mayBlock = query && (query.held.length === 0 || query.tookMs >= queryTimes.blockingMs);
    if (mayBlock) this.session.announceRun(name);
  }

  onDone(results: QueryResults, revision: number): void {
    this.done = { results, revision };
    this.session.wake();
  }

  private takeResults(isAwaited: boolean): Values {
    const { done, host, stale } = this;
    this.done = null;
    const isBehind = stale.size > 0;
    if (done === null) {
      if (isBehind) {
        host.queries.request(
          this,
          isAwaited || [...stale].some(({ sent, isPresence }) => !sent && !isPresence),
        );
      }
      return { replies: [], revision: isBehind ? 0 : host.gateway.revision };
    }
    const { results } = done;
    const revision = isBehind ? done.revision : host.gateway.revision;
    if (isBehind) this.session.wake();
    const ran = ([...results.keys()] as Subscribed[]).filter(
      (query) => this.all.get(query.id) === query,
    );
    for (const query of ran) {
      this.usage.recordsRead.release(query.name, query.charged);
      query.charged = [];
    }
    const replies = ran.flatMap((query) => this.replyTo(query, results.get(query), revision) ?? []);
    return { replies, revision };
  }

  private replyTo(
    query: Subscribed,
    result: QueryResult | null | undefined,
    revision: number,
  ): Reply | null {
    const { host, usage, held } = this;
    const { id, name, isPresence } = query;
    const room = host.runtime.limits.recordsRead - usage.recordsRead.used;
    const last = result?.at(-1);
    const answer = last?.answer;
    if (answer?.type === 'error') {
      this.remove(id);
      return { id, answer, revision };
    }
    if (!result || !last || (!this.caller.isTrusted && usage.recordsRead.growthBy(result) > room)) {
      this.remove(id);
      return this.shortage(id, 'recordsRead', revision, [name, last?.cost ?? 0]);
    }
    usage.recordsRead.take(name, (query.charged = result));
    this.awaited.delete(query);
    const takesPatches = this.session.hello?.patches === true;
    if (answer === undefined) {
      if (held.has(query)) return null;
      held.set(query, host.scheduler.now());
      if (!takesPatches || isPresence || query.page === firstPage) return null;
      query.sent = null;
      return { id, answer: { type: 'waits' }, revision };
    }
    held.delete(query);
    const { sent } = query;
    query.sent = answer;
    if (isPresence) return null;
    const begin = host.scheduler.now();
    const update = updateOf(sent, answer, takesPatches);
    const ms = host.scheduler.now() - begin;
    // Only the first page pays for the comparison. The others would add the noise of the clock.
    if (ms > 1) last.tookMs += ms;
    return update && { id, answer: update, revision };
  }

  /** The leader runs the guards for each write. Here they run only to notice a lost right. */
  private enter(query: Subscribed): void {
    const { id, open } = query;
    const outcome$ = this.host.presence.enter(this, query, this.usage.subscriptions);
    const entered = outcome$.subscribe((outcome) => {
      this.entered.set(id, { id, ...outcome });
      this.session.wake();
    });
    open.add(entered);
  }

  /** `own`: what the refused query would take. */
  private shortage(id: FrameId, limit: Limit, revision: number, own?: Share): Reply {
    const { usage, host } = this;
    const { code, message } = limitError(host.runtime.limits, limit);
    const most = usage[limit].largest(own);
    const cause = most ? `, and the query ${most[0]} takes ${most[1]}` : '';
    const text = `${message} by the pages of one user${cause}: subscribe to less, or raise it`;
    host.warn(limit, () => text);
    return { id, answer: failure(new AppError(code, text)), revision, isShortage: true };
  }
}
