/**
 * The live queries of one session, within the limits of its user.
 *
 * A subscription begins with a linearizable read (`Gateway.confirm`), so its value never goes
 * backwards when the page moves to another node.
 */
import { Subscription } from 'rxjs';
import { toKey } from '../../store/internal.js';
import type { Answer } from '../wire/answer.js';
import { encodeAnswer, failure } from '../wire/answer.js';
import { AppError } from '../wire/errors.js';
import type { FrameId, SubscribeFrame } from '../wire/frames.js';
import { pageSizes } from '../wire/frames.js';
import type { CallOutcome } from '../leader/commands/calls.js';
import { procedureOf } from '../model/procedures.js';
import { queryTimes } from '../wire/time-limits.js';
import type { Caller } from '../model/users.js';
import { limitError, plainValues, reachable } from '../model/users.js';
import type { Share } from './budgets.js';
import type { QueryResult } from './evaluation.js';
import { encodeInput } from './input.js';
import type { LiveQuery } from './results.js';
import { isEndedBy } from './results.js';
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
  /** The text of its last answer, if that was a refusal. */
  refusal: string | null;
  /** Keeps the record of a presence. It is closed while the presence is refused. */
  visit: Subscription;
  /** The revision at which the guards of a presence have last passed on this node. */
  passedAt: number;
  /** Waits to answer a repeated `subscribe`. */
  repeat?: Subscription;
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
  readonly entered = new Map<Subscribed, CallOutcome>();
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
    { id, name, input, page = firstPage, crashes = 0, recovers = false, onChange }: SubscribeFrame,
    isAwaited: boolean,
  ): Reply | null {
    const { caller, host, usage } = this;
    const target = JSON.stringify([name, page, caller.isBelowAdmin]);
    const old = this.all.get(id);
    if (old?.sent && old.recovers === recovers && old.call === target + toKey(encodeInput(input))) {
      this.answerAgain(old);
      return null;
    }
    this.remove(id);
    if (crashes >= maxCrashes) {
      reachable(host.runtime.app, 'query', name, caller);
      throw host.queries.onCrashed(name, caller);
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
      if (query.held.at(-1)?.answer) onChange?.();
    };
    const open = new Subscription();
    const startLater = (): void =>
      open.add(host.scheduler.schedule(onStale, queryTimes.afterCrashMs));
    const start = (): void => {
      open.add(host.gateway.confirm(crashes > 0 ? startLater : onStale));
      if (isPresence) this.enter(query);
    };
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
      recovers,
      refusal: null,
      visit: Subscription.EMPTY,
      passedAt: 0,
      call: target + toKey(encoded),
      input: () => plainValues.decode(encoded),
    };
    this.all.set(id, query);
    if (isAwaited) this.awaited.add(query);
    const known = procedure ? name : '';
    usage.subscriptions.add(known, 1);
    open.add(() => usage.subscriptions.add(known, -1));
    open.add(host.runtime.statistics.addSubscriber(name));
    open.add(host.queries.equalValues.subscribe(query));
    open.add(host.gateway.afterCommands(caller, start));
    return null;
  }

  remove(id: FrameId): void {
    const query = this.all.get(id);
    if (query === undefined) return;
    query.open.unsubscribe();
    this.all.delete(id);
    this.entered.delete(query);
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
    for (const [query, outcome] of this.entered) {
      if (outcome.revision > values.revision) continue;
      this.entered.delete(query);
      const reply = this.onEntered(query, outcome, values.revision);
      if (reply !== null) values.replies.push(reply);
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

  /** The page shows its value, so the query must go on in step with the others. */
  private answerAgain(query: Subscribed): void {
    query.repeat?.unsubscribe();
    query.repeat = new Subscription(
      this.host.gateway.confirm(() => {
        query.sent = null;
        query.onStale();
      }),
    );
    query.open.add(query.repeat);
  }

  private takeResults(isAwaited: boolean): Values {
    const { done, host, stale } = this;
    this.done = null;
    const isBehind = stale.size > 0;
    if (done === null) {
      if (isBehind) {
        host.queries.request(
          this,
          isAwaited ||
            [...stale].some(({ sent, refusal, isPresence }) => !sent && !refusal && !isPresence),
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
    if (answer && isEndedBy(query, answer)) {
      this.remove(id);
      return { id, answer, revision };
    }
    if (!result || !last || (!this.caller.isTrusted && usage.recordsRead.growthBy(result) > room)) {
      this.remove(id);
      // The page must not go on showing a value that it has no right to.
      if (answer?.type === 'error') return { id, answer, revision, isShortage: true };
      return this.shortage(id, 'recordsRead', revision, [name, last?.cost ?? 0]);
    }
    usage.recordsRead.take(name, (query.charged = result));
    this.awaited.delete(query);
    const takesPatches = this.session.hello?.patches === true;
    if (answer === undefined) {
      if (held.has(query)) return null;
      held.set(query, host.scheduler.now());
      if (!takesPatches || isPresence || query.page === firstPage) return null;
      query.sent = query.refusal = null;
      return { id, answer: { type: 'waits' }, revision };
    }
    held.delete(query);
    if (answer.type === 'error') return this.refuse(query, answer, revision);
    if (isPresence) {
      query.passedAt = revision;
      if (query.visit.closed) this.enter(query);
      return null;
    }
    const { sent } = query;
    query.sent = answer;
    query.refusal = null;
    const begin = host.scheduler.now();
    const update = updateOf(sent, answer, takesPatches);
    const ms = host.scheduler.now() - begin;
    // Only the first page pays for the comparison. The others would add the noise of the clock.
    if (ms > 1) last.tookMs += ms;
    return update && { id, answer: update, revision };
  }

  /** For a query that stays open. Null: the client has this refusal already. */
  private refuse(query: Subscribed, answer: Answer, revision: number): Reply | null {
    const { id, refusal } = query;
    query.sent = null;
    query.refusal = encodeAnswer(answer);
    query.visit.unsubscribe();
    this.entered.delete(query);
    return query.refusal === refusal ? null : { id, answer, revision };
  }

  /** The leader runs the guards for each write. Here they run only to notice a changed right. */
  private enter(query: Subscribed): void {
    const outcome$ = this.host.presence.enter(this, query, this.usage.subscriptions);
    query.visit = outcome$.subscribe((outcome) => {
      this.entered.set(query, outcome);
      this.session.wake();
    });
    query.open.add(query.visit);
  }

  private onEntered(query: Subscribed, outcome: CallOutcome, revision: number): Reply | null {
    const { answer } = outcome;
    if (answer.type !== 'error') query.refusal = null;
    else if (isEndedBy(query, answer)) this.remove(query.id);
    else {
      const reply = this.refuse(query, answer, revision);
      // The right may have arrived after the leader's refusal, and no further run would show it.
      if (query.passedAt >= outcome.revision && query.passedAt > 0) this.enter(query);
      query.passedAt = 0;
      return reply;
    }
    return { id: query.id, answer, revision };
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
