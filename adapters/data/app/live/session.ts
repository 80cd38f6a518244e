/**
 * The commands and queries of one client on a node. It answers in steps: each step runs all stale
 * queries at one revision, and then has the results of the commands up to that revision.
 */
import type { SchedulerLike, Subscription } from 'rxjs';
import { textCodec } from '../../../codec/index.js';
import type { ReplicaNode } from '../../../node/replica/internal.js';
import { digestOf } from '../../../node/replica/internal.js';
import type { Answer } from '../wire/answer.js';
import { encodeAnswer, failure } from '../wire/answer.js';
import { AppError, codes, publicError } from '../wire/errors.js';
import type {
  ClientFrame,
  CommandFrame,
  FrameId,
  HelloFrame,
  Pong,
  SubscribeFrame,
} from '../wire/frames.js';
import { closeCodes } from '../wire/frames.js';
import type { CallOutcome } from '../leader/commands/calls.js';
import type { Runtime } from '../run/runtime.js';
import type { Slices } from '../../store/internal.js';
import { pageTimes } from '../wire/time-limits.js';
import type { Caller } from '../model/users.js';
import { limitError } from '../model/users.js';
import type { Budget, ReadBudget } from './budgets.js';
import { afterRefusal, unstored } from './command-stream.js';
import type { Gateway } from './gateway.js';
import { Marks } from './marks.js';
import type { Moves } from './moves.js';
import { partsOf } from './parts.js';
import type { Presence } from './presence.js';
import type { Queries } from './queries.js';
import { Subscriptions } from './subscriptions.js';
import type { Update } from './updates.js';
import type { RareWarning } from './warnings.js';

/** The other end of a session. */
export interface Peer {
  /** It has not read what was sent. The session waits for `wake`, and skips the values between. */
  readonly isBusy: boolean;
  send(frames: readonly string[]): void;
  close(code: number, reason: string): void;
}

export interface Usage {
  readonly subscriptions: Budget;
  readonly recordsRead: ReadBudget;
  pendingCommands: number;
  readonly sessions: Set<Session>;
}

export interface SessionHost {
  readonly runtime: Runtime;
  readonly gateway: Pick<Gateway, 'afterCommands' | 'call' | 'confirm' | 'revision'>;
  readonly scheduler: SchedulerLike;
  readonly queries: Queries;
  readonly presence: Presence;
  readonly node: Pick<ReplicaNode, 'tracker'>;
  readonly moves: Pick<Moves, 'take'>;
  readonly warn: RareWarning;
  readonly slices: Slices;
  /** The sessions to wake when more is applied. */
  readonly behind: Set<Session>;
}

export interface Reply {
  readonly id: FrameId | null;
  readonly answer: Answer | Update | { readonly type: 'waits' } | Omit<Pong, 'id' | 'revision'>;
  readonly revision: number;
  readonly isShortage?: true;
}

export function aliveText(busyMs?: number, running?: string): string {
  return JSON.stringify({ id: null, type: 'alive', busyMs, running, revision: 0 });
}

export class Session {
  readonly subscriptions: Subscriptions;
  hello: HelloFrame | null = null;
  /** Each counts as a pending command until it is sent. */
  private results: (Reply & { readonly since: number })[] = [];
  private readonly marks: Marks;
  private pong: Reply | null = null;
  private greeting: 'none' | 'done' | (() => void) = 'none';
  private unansweredSince: number | null = null;
  private announcedAt = -Infinity;
  private awaitingRoom: Subscription | null = null;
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
  ) {
    this.subscriptions = new Subscriptions(host, this, caller, usage);
    this.marks = new Marks(host, caller.id);
  }

  receive(frame: ClientFrame): void {
    if (frame.type === 'hello' && !this.isClosed) this.onHello(frame);
    if (this.awaitingRoom !== null) this.requireRoom();
    if (this.isClosed) return;
    try {
      if (frame.type === 'command') this.command(frame);
      else if (frame.type === 'subscribe') this.subscribe(frame);
      else if (frame.type === 'unsubscribe') this.subscriptions.remove(frame.id);
      else if (frame.type === 'ping') this.ping(frame.id);
      else if (frame.type === 'sync') this.marks.sync(frame.id, () => this.wake());
      else if (frame.type === 'track') this.marks.track(frame);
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

  /** Bytes of the page have arrived, or wait for their rate. Its ping may be behind them. */
  onProgress(): void {
    const now = this.host.scheduler.now();
    this.unansweredSince ??= now;
    if (now - this.unansweredSince >= pageTimes.aliveMs && !this.peer.isBusy) this.sendAlive();
  }

  sendAlive(busyMs?: number, running?: string): void {
    this.unansweredSince = null;
    if (this.hello !== null && !this.isClosed) this.peer.send([aliveText(busyMs, running)]);
  }

  /** Asks the page to wait for its next answer, so that it carries no slow query elsewhere. */
  announceRun(running: string | undefined): void {
    const { scheduler, runtime } = this.host;
    if (scheduler.now() - this.announcedAt < pageTimes.aliveMs) return;
    this.announcedAt = scheduler.now();
    this.sendAlive(runtime.runLimit.patienceMs, running);
  }

  onHistory(): void {
    if (this.hello !== null && this.greeting === 'done') this.ping(this.hello.id);
  }

  /** For a connection beyond the limit. Its first frame must replace another one. */
  awaitRoom(): void {
    this.awaitingRoom = this.host.scheduler.schedule(() => this.requireRoom(), pageTimes.helloMs);
  }

  close(): void {
    this.isClosed = true;
    if (typeof this.greeting === 'function') this.greeting();
    this.awaitingRoom?.unsubscribe();
    this.subscriptions.close();
    this.marks.close();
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

  private subscribe(frame: SubscribeFrame): void {
    const refusal = this.subscriptions.add(frame, this.greeting === 'none');
    if (refusal !== null) this.send([refusal]);
  }

  private onHello(hello: HelloFrame): void {
    if (this.hello !== null) return;
    for (const other of this.usage.sessions) {
      if (other.hello?.page !== hello.page) continue;
      const older = other.hello.attempt < hello.attempt ? other : this;
      older.peer.close(closeCodes.tryAgain, 'the page has a newer connection');
    }
    this.hello = hello;
    this.sendAlive();
  }

  private ping(id: FrameId): void {
    const { gateway, runtime, node } = this.host;
    const answer = (): void => {
      const user = digestOf(textCodec.encode(this.caller.id));
      const frameBytes = Math.min(runtime.limits.frameBytes, 2 ** 30);
      const pendingCommands = Math.min(runtime.limits.pendingCommands, 2 ** 30);
      const { fields } = this.caller;
      const history = node.tracker.history$.value;
      this.greeting = 'done';
      this.pong = {
        id,
        answer: {
          type: 'pong',
          user,
          fields,
          frameBytes,
          pendingCommands,
          ...(history && { history }),
        },
        revision: gateway.revision,
      };
      this.wake();
    };
    if (this.greeting === 'done' && this.subscriptions.awaited.size > 0) this.sendAlive();
    if (this.greeting === 'done') answer();
    else if (this.greeting === 'none') this.greeting = gateway.confirm(answer);
  }

  private requireRoom(): void {
    const { limits } = this.host.runtime;
    this.awaitingRoom?.unsubscribe();
    this.awaitingRoom = null;
    const admitted = [...this.usage.sessions].filter((each) => each.awaitingRoom === null);
    if (admitted.length <= limits.connections) return;
    this.peer.close(closeCodes.tryAgain, limitError(limits, 'connections').message);
  }

  private readonly step = (): void => {
    if (this.isClosed || this.peer.isBusy) return;
    const now = this.host.scheduler.now();
    const isAwaited = this.results.length > 0 || this.marks.synced !== null;
    const { replies, revision } = this.subscriptions.take(isAwaited);
    const applied = this.host.queries.revision;
    // The server can't move to another node, so it gets a result without its queries.
    const isDue = (each: (typeof this.results)[number]): boolean =>
      each.revision <= revision ||
      (this.caller.isTrusted && each.revision > applied && now - each.since >= pageTimes.stallMs);
    const due = this.results.filter(isDue);
    this.results = this.results.filter((each) => !isDue(each));
    this.usage.pendingCommands -= due.length;
    const answers: Reply[] = [...replies, ...this.marks.take(revision, replies.length > 0), ...due];
    // A failed read of the marks closes the session of a page.
    if (this.isClosed) return;
    if (this.pong !== null && this.subscriptions.awaited.size === 0) {
      answers.push(this.pong);
      this.pong = null;
    }
    if (answers.length > 0) this.send(answers);
    if (!this.isClosed) this.waitOrMove(now);
  };

  /** Sends a page to another node if that may serve it sooner. */
  private waitOrMove(now: number): void {
    const { gateway, behind, moves, queries } = this.host;
    const { isTrusted, id } = this.caller;
    const { held, entered } = this.subscriptions;
    const [heldSince] = isTrusted ? [] : held.values();
    const ahead = this.results.find(({ revision }) => revision > gateway.revision);
    if (
      ahead &&
      !isTrusted &&
      now - Math.max(ahead.since, queries.blockedUntil) >= pageTimes.stallMs
    ) {
      return this.peer.close(closeCodes.tryAgain, 'this node is behind');
    }
    if (heldSince !== undefined && moves.take(id + (this.hello?.page ?? ''), now - heldSince)) {
      return this.peer.close(closeCodes.tryAgain, 'this node has other migrations than the data');
    }
    const isBehind = this.results.length + entered.size > 0;
    if (isBehind) behind.add(this);
    else behind.delete(this);
    if (isBehind || heldSince !== undefined) this.recheckLater();
  }

  private recheckLater(): void {
    if (this.isRecheckDue) return;
    this.isRecheckDue = true;
    this.host.scheduler.schedule(() => {
      this.isRecheckDue = false;
      this.wake();
    }, pageTimes.recheckMs);
  }

  private send(answers: readonly Reply[]): void {
    const frames = answers.map(({ id, answer, revision, isShortage }, at) => {
      const fields = fieldsOf(answer);
      const retry = isShortage ? ',"retry":true' : '';
      const more = at < answers.length - 1 ? ',"more":true' : '';
      return `{"id":${JSON.stringify(id)},${fields}"revision":${revision}${retry}${more}}`;
    });
    this.unansweredSince = null;
    this.announcedAt = -Infinity;
    this.peer.send(this.hello === null ? frames : frames.flatMap(partsOf));
  }
}

function fieldsOf(answer: Reply['answer']): string {
  if (answer.type === 'waits') return '"type":"next","waits":true,';
  if (answer.type === 'patch') return `"type":"next","patch":${answer.json},`;
  return answer.type === 'pong' ? `${JSON.stringify(answer).slice(1, -1)},` : encodeAnswer(answer);
}
