/**
 * The commands and queries of one client on a node. It answers in steps: each step runs all stale
 * queries at one revision, and then has the results of the commands up to that revision.
 */
import type { SchedulerLike } from 'rxjs';
import { textCodec } from '../../codec/values.js';
import { toKey } from '../../key-value/engine/keys.js';
import { digestOf } from '../../replica/state/sessions.js';
import type { Answer } from '../answer.js';
import { encodeAnswer, failure } from '../answer.js';
import { AppError, codes, publicError } from '../errors.js';
import type { ClientFrame, CommandFrame, FrameId, Pong, SubscribeFrame } from '../frames.js';
import { closeCodes } from '../frames.js';
import type { CallOutcome } from '../leader/calls.js';
import type { Runtime } from '../runtime.js';
import type { Slices } from '../slices.js';
import type { Caller, UserLimits } from '../users.js';
import { limitError, plainValues } from '../users.js';
import { afterRefusal, unstored } from './command-stream.js';
import type { Gateway } from './gateway.js';
import { encodeInput, stallMs } from './gateway.js';
import type { LiveQuery, Queries } from './queries.js';

/** The other end of a session. */
export interface Peer {
  /** It has not read what was sent. The session waits for `wake`, and skips the values between. */
  readonly isBusy: boolean;
  send(frames: readonly string[]): void;
  close(code: number, reason: string): void;
}

export type Usage = Record<'subscriptions' | 'pendingCommands' | 'recordsRead', number>;

export interface SessionHost {
  readonly runtime: Runtime;
  readonly gateway: Pick<Gateway<unknown>, 'call' | 'confirm' | 'revision'>;
  readonly scheduler: SchedulerLike;
  readonly queries: Queries;
  readonly slices: Slices;
  /** The sessions to wake when more is applied. */
  readonly behind: Set<Session>;
}

interface Subscribed extends LiveQuery {
  readonly id: FrameId;
  readonly cancel: () => void;
  cost: number;
  sent: string | undefined | null;
}

interface Reply {
  readonly id: FrameId | null;
  readonly answer: Answer | Omit<Pong, 'id' | 'revision'>;
  readonly revision: number;
}

const recheckMs = 500;

export class Session {
  private readonly subscriptions = new Map<FrameId, Subscribed>();
  private readonly stale = new Set<Subscribed>();
  /** Each counts as a pending command until it is sent. */
  private results: (Reply & { readonly since: number })[] = [];
  private pong: Reply | null = null;
  private greeting: 'none' | 'done' | (() => void) = 'none';
  private blockedSince: number | null = null;
  private isRecheckDue = false;
  /** A command has got an answer that is not stored, and so may come again. */
  private isInterrupted = false;
  private isClosed = false;

  /** `usage`: shared by all sessions of the user. */
  constructor(
    private readonly host: SessionHost,
    private readonly caller: Caller,
    readonly peer: Peer,
    private readonly usage: Usage,
  ) {}

  receive(frame: ClientFrame): void {
    if (this.isClosed) return;
    try {
      if (frame.type === 'command') this.command(frame);
      else if (frame.type === 'subscribe') this.subscribe(frame);
      else if (frame.type === 'unsubscribe') this.unsubscribe(frame.id);
      else this.ping(frame.id);
    } catch (error) {
      this.refuse(frame.id, publicError(error));
    }
  }

  refuse(id: FrameId | null, error: AppError): void {
    this.send([{ id, answer: failure(error), revision: 0 }]);
  }

  wake(): void {
    this.host.slices.runLater(this.step);
  }

  close(): void {
    this.isClosed = true;
    if (typeof this.greeting === 'function') this.greeting();
    for (const id of this.subscriptions.keys()) this.unsubscribe(id);
    this.usage.pendingCommands -= this.results.splice(0).length;
    this.host.behind.delete(this);
  }

  private command(frame: CommandFrame): void {
    const { gateway, scheduler, runtime } = this.host;
    const { limits } = runtime;
    const { id, oldest = id } = frame;
    const onOutcome = ({ answer, revision }: CallOutcome): void => {
      if (this.isClosed) return void (this.usage.pendingCommands -= 1);
      if (revision === 0) this.isInterrupted = true;
      this.results.push({ id, answer, revision, since: scheduler.now() });
      this.wake();
    };
    const isFull = !this.caller.isTrusted && this.usage.pendingCommands >= limits.pendingCommands;
    if (oldest === id) this.isInterrupted = false;
    let shortage: AppError | null;
    if (this.isInterrupted) shortage = afterRefusal;
    else if (isFull) shortage = limitError(limits, 'pendingCommands');
    else shortage = gateway.call(this, this.caller, frame, onOutcome);
    if (shortage === null) return void (this.usage.pendingCommands += 1);
    this.isInterrupted = true;
    const code = frame.oldest === undefined ? shortage.code : codes.unavailable;
    this.send([{ id, ...unstored(frame, failure(new AppError(code, shortage.message))) }]);
  }

  private subscribe({ id, name, input }: SubscribeFrame): void {
    const { caller } = this;
    this.unsubscribe(id);
    this.requireRoom('subscriptions');
    const encoded = encodeInput(input);
    const onStale = (): void => {
      this.stale.add(query);
      this.wake();
    };
    const query: Subscribed = {
      ...{ id, name, caller, onStale, cost: 0, sent: null },
      call: caller.isTrusted ? '' : JSON.stringify(name) + toKey(encoded),
      input: () => plainValues.decode(encoded),
      cancel: this.host.gateway.confirm(onStale),
    };
    this.subscriptions.set(id, query);
    this.usage.subscriptions += 1;
  }

  private unsubscribe(id: FrameId): void {
    const query = this.subscriptions.get(id);
    if (query === undefined) return;
    query.cancel();
    this.host.queries.forget(query);
    this.subscriptions.delete(id);
    this.stale.delete(query);
    this.usage.subscriptions -= 1;
    this.usage.recordsRead -= query.cost;
  }

  private ping(id: FrameId): void {
    const { gateway, runtime } = this.host;
    const answer = (): void => {
      const user = digestOf(textCodec.encode(this.caller.id));
      const frameBytes = Math.min(runtime.limits.frameBytes, 2 ** 30);
      const pendingCommands = Math.min(runtime.limits.pendingCommands, 2 ** 30);
      this.greeting = 'done';
      this.pong = {
        id,
        answer: { type: 'pong', user, frameBytes, pendingCommands },
        revision: gateway.revision,
      };
      this.wake();
    };
    if (this.greeting === 'done') answer();
    else if (this.greeting === 'none') this.greeting = gateway.confirm(answer);
  }

  private requireRoom(name: keyof Usage & keyof UserLimits): void {
    const { limits } = this.host.runtime;
    if (!this.caller.isTrusted && this.usage[name] >= limits[name]) throw limitError(limits, name);
  }

  private readonly step = (): void => {
    if (this.isClosed || this.peer.isBusy) return;
    const { gateway, scheduler, behind } = this.host;
    const now = scheduler.now();
    const values = this.runQueries();
    this.blockedSince = values === null ? (this.blockedSince ?? now) : null;
    const revision = values === null ? 0 : gateway.revision;
    // The server can't move to another node, so it gets a result without its queries.
    const isDue = (each: (typeof this.results)[number]): boolean =>
      each.revision <= revision || (this.caller.isTrusted && now - each.since >= stallMs);
    const due = this.results.filter(isDue);
    this.results = this.results.filter((each) => !isDue(each));
    this.usage.pendingCommands -= due.length;
    const answers: Reply[] = [...(values ?? []), ...due];
    if (values !== null && this.pong !== null) {
      answers.push(this.pong);
      this.pong = null;
    }
    if (answers.length > 0) this.send(answers);
    const waitingSince = this.blockedSince ?? this.results[0]?.since;
    if (waitingSince === undefined) return void behind.delete(this);
    if (now - waitingSince >= stallMs && !this.caller.isTrusted) {
      return this.peer.close(closeCodes.tryAgain, 'this node is behind, or migrates its data');
    }
    behind.add(this);
    this.recheckLater();
  };

  private recheckLater(): void {
    if (this.isRecheckDue) return;
    this.isRecheckDue = true;
    this.host.scheduler.schedule(() => {
      this.isRecheckDue = false;
      this.wake();
    }, recheckMs);
  }

  /** Null: one of them can't run now, so all stay stale. */
  private runQueries(): Reply[] | null {
    const { usage, stale, host } = this;
    const { state, limits } = host.runtime;
    if (stale.size > 0 && state.loaded === null) return null;
    const ran = [];
    for (const query of stale) {
      usage.recordsRead -= query.cost;
      query.cost = 0;
    }
    // Queries that fail get the limit once more, which bounds the work of a step.
    let spare = limits.recordsRead;
    for (const query of stale) {
      const used = this.caller.isTrusted ? 0 : usage.recordsRead - Math.min(spare, 0);
      const room = Math.max(limits.recordsRead - used, 0);
      const result = host.queries.run(query, room);
      if (result === null) return null;
      if (result.reads === null) spare -= Math.min(result.cost, room);
      else usage.recordsRead += query.cost = result.cost;
      ran.push({ query, result });
    }
    stale.clear();
    return ran.flatMap(({ query, result: { answer } }) => {
      if (answer.type === 'error') this.unsubscribe(query.id);
      else if (answer.json === query.sent) return [];
      else query.sent = answer.json;
      return { id: query.id, answer, revision: host.gateway.revision };
    });
  }

  private send(answers: readonly Reply[]): void {
    const frames = answers.map(({ id, answer, revision }, at) => {
      const fields =
        answer.type === 'pong' ? `${JSON.stringify(answer).slice(1, -1)},` : encodeAnswer(answer);
      const more = at < answers.length - 1 ? ',"more":true' : '';
      return `{"id":${JSON.stringify(id)},${fields}"revision":${revision}${more}}`;
    });
    this.peer.send(frames);
  }
}
