/**
 * The commands and queries of one client on a node. It answers in steps: each step runs all stale
 * queries at one revision, and then has the results of the commands up to that revision.
 */
import type { SchedulerLike } from 'rxjs';
import { textCodec } from '../../codec/values.js';
import { toKey } from '../../key-value/engine/keys.js';
import { digestOf } from '../../replica/state/sessions.js';
import type { AppError } from '../errors.js';
import { publicError } from '../errors.js';
import type { ClientFrame, CommandFrame, FrameId, SubscribeFrame } from '../frames.js';
import { closeCodes } from '../frames.js';
import type { CallOutcome } from '../leader/calls.js';
import { errorFields } from '../leader/calls.js';
import type { Runtime } from '../runtime.js';
import type { Slices } from '../slices.js';
import type { Caller, UserLimits } from '../users.js';
import { limitError, plainValues } from '../users.js';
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
  sent: string | null;
}

interface Answer extends CallOutcome {
  readonly id: FrameId | null;
}

const recheckMs = 500;

export class Session {
  private readonly subscriptions = new Map<FrameId, Subscribed>();
  private readonly stale = new Set<Subscribed>();
  /** Each counts as a pending command until it is sent. */
  private results: (Answer & { readonly since: number })[] = [];
  private pong: Answer | null = null;
  private greeting: 'none' | 'done' | (() => void) = 'none';
  private blockedSince: number | null = null;
  private isRecheckDue = false;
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
    this.send([{ id, fields: errorFields(error), revision: 0 }]);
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
    const { gateway, scheduler } = this.host;
    this.requireRoom('pendingCommands');
    gateway.call(this.caller, frame, ({ fields, revision }) => {
      if (this.isClosed) return void (this.usage.pendingCommands -= 1);
      this.results.push({ id: frame.id, fields, revision, since: scheduler.now() });
      this.wake();
    });
    this.usage.pendingCommands += 1;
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
      const fields = `"type":"pong","user":${user},"frameBytes":${frameBytes},`;
      this.greeting = 'done';
      this.pong = { id, fields, revision: gateway.revision };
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
    const answers: Answer[] = [...(values ?? []), ...due];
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
  private runQueries(): Answer[] | null {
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
    return ran.flatMap(({ query, result: { fields, reads } }) => {
      if (reads === null) this.unsubscribe(query.id);
      if (fields === query.sent) return [];
      return { id: query.id, fields: (query.sent = fields), revision: host.gateway.revision };
    });
  }

  private send(answers: readonly Answer[]): void {
    const frames = answers.map(({ id, fields, revision }, at) => {
      const more = at < answers.length - 1 ? ',"more":true' : '';
      return `{"id":${JSON.stringify(id)},${fields}"revision":${revision}${more}}`;
    });
    this.peer.send(frames);
  }
}
