/**
 * Answers requests on the leader, and forwards them to the leader on all other nodes.
 *
 * In the paper, a follower redirects the client (§8). This node forwards the request instead, over
 * one hop at most: a node that does not lead refuses forwarded requests.
 */
import type { Observable, SchedulerLike, Subscription } from 'rxjs';
import {
  AsyncSubject,
  BehaviorSubject,
  defaultIfEmpty,
  delayWhen,
  filter,
  from,
  map,
  of,
  race,
  take,
  timer,
} from 'rxjs';
import type { NodeId } from '../../../lib/index.js';
import { currentScheduler } from '../../clock/internal.js';
import type { Receiver } from '../../clock/internal.js';
import { isPromise } from '../../codec/internal.js';
import {
  CommandFailed,
  CommandTooLarge,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  Refused,
  RequestError,
} from '../../state-machine/state-machine.js';
import { errorMessage, StateFull } from '../../errors.js';
import { Unrepeatable } from '../../state-machine/internal.js';
import type { Identity } from './identity.js';
import type { Connection } from './connection.js';
import type { Failure, Protocol, Typed } from './protocol.js';
import { overloadIn } from './protocol.js';
import { finalAnswer, lostOutcome } from './retry.js';
import { WriteOrder } from './write-order.js';

export interface ForwardingOptions<Request, Answer extends Typed> {
  readonly id: NodeId;
  readonly protocol: Pick<Protocol<Request, Answer>, 'isRead' | 'isRepeatable'>;
  /** Whether the request must not overtake earlier ones of this kind. */
  readonly isOrdered: (request: Request) => boolean;
  /**
   * Answers the requests that every node can answer. Null: only the leader can. Never rejects.
   */
  readonly answerLocally: (request: Request) => Answer | Failure | Promise<Answer | Failure> | null;
  /** Answers a request on the leader. Passes errors of the state machine to `receiver.reject`. */
  readonly answerAsLeader: (request: Request, receiver: Receiver<Answer>) => void;
  /** The leader that this node knows. Must replay the latest value. */
  readonly leader$: Observable<NodeId | null>;
  /** Connects to another node. */
  readonly connect: (id: NodeId) => Promise<Connection<Request, Answer>>;
  /** How long to wait for a leader and retry. Does not end a running attempt. Default 3,000. */
  readonly timeoutMs?: number;
  /** Delay between two tries with the same leader. Default 20. */
  readonly retryDelayMs?: number;
  /** Default `turnScheduler`. */
  readonly scheduler?: SchedulerLike | undefined;
}

/** `connect` rejects with it if a further try would fail too. The message says why. */
export class CannotForward extends Error {}

/** Called once, as soon as the answer is known. */
export type OnAnswer<Answer> = (answer: Answer | Failure) => void;

export interface Forwarding<Request, Answer extends Typed> {
  /**
   * `forwarded`: the request comes from another node, not from a client. `who`: the client, which
   * the leader checks as well. `timeoutMs`: replaces that option. With 0, the caller repeats its
   * requests, and keeps their order.
   */
  answer(
    request: Request,
    forwarded: boolean,
    onAnswer: OnAnswer<Answer>,
    who?: Identity,
    timeoutMs?: number,
  ): void;
  close(): void;
}

/** `retry`: certainly not done, and a later try may succeed. */
type Attempt<Answer> = Answer | Failure | 'retry';

interface LeaderConnection<Request, Answer extends Typed> {
  readonly leaderId: NodeId;
  readonly opened$: Observable<Connection<Request, Answer>>;
  /** Like `opened$`, but errors if `disconnect` is called before the connection is open. */
  readonly connection$: AsyncSubject<Connection<Request, Answer>>;
  /** Null until the connection is open. */
  open: Connection<Request, Answer> | null;
}

/** A request for the leader. It receives the outcome of each attempt. */
class WaitingRequest<Request, Answer extends Typed> implements Receiver<Answer> {
  /** Set if an earlier attempt may have applied the command. */
  unknownOutcome: Failure | null = null;
  /** Set once it has waited. */
  wait: Subscription | undefined;

  constructor(
    private readonly forwarder: Forwarder<Request, Answer>,
    readonly request: Request,
    readonly forwarded: boolean,
    readonly onAnswer: OnAnswer<Answer>,
    readonly who: Identity | undefined,
    readonly deadline: number,
    /** Its place among the ordered requests, from 1 on. 0: it is not one of them. */
    public number: number,
  ) {}

  /** `concernsAll`: the cause is the leader or the connection, and not this request. */
  resolve(attempt: Attempt<Answer>, concernsAll = attempt === 'retry'): void {
    this.forwarder.onAttemptEnded(this, attempt, concernsAll);
  }

  reject(error: unknown): void {
    this.resolve(attemptFailure(error), error instanceof NotLeader || error instanceof Refused);
  }
}

/** One attempt on the connection to a leader. */
class Forwarded<Request, Answer extends Typed> implements Receiver<Answer | Failure> {
  constructor(
    private readonly leader: NodeId,
    private readonly waiting: WaitingRequest<Request, Answer>,
  ) {}

  sendOn(connection: Connection<Request, Answer>): void {
    const { request, who } = this.waiting;
    try {
      if (connection.send) return connection.send(request, this, who);
      from(connection.ask(request, who)).subscribe({
        next: (answer) => this.resolve(answer),
        error: (error: unknown) => this.reject(error),
      });
    } catch (error) {
      this.reject(error);
    }
  }

  resolve(answer: Answer | Failure): void {
    this.waiting.resolve(answer, answer.type === 'refused' && overloadIn(answer) === null);
  }

  reject(error: unknown): void {
    const text = `lost the connection to the leader ${this.leader}: ${errorMessage(error)}`;
    this.waiting.resolve(lostOutcome(error, text), true);
  }
}

export function forwarding<Request, Answer extends Typed>(
  options: ForwardingOptions<Request, Answer>,
): Forwarding<Request, Answer> {
  return new Forwarder(options);
}

/** How long a deposed leader may still answer old requests. */
const lastAnswersMs = 200;

class Forwarder<Request, Answer extends Typed> implements Forwarding<Request, Answer> {
  private leader: NodeId | null = null;
  /** The connection to the last leader that was not this node. */
  private current: LeaderConnection<Request, Answer> | null = null;
  private readonly order: WriteOrder<WaitingRequest<Request, Answer>>;
  private readonly closed$ = new BehaviorSubject(false);
  private readonly leaderSubscription;
  private readonly timeoutMs: number;
  private readonly retryDelayMs: number;
  private readonly scheduler: SchedulerLike;

  constructor(private readonly options: ForwardingOptions<Request, Answer>) {
    this.timeoutMs = options.timeoutMs ?? 3000;
    this.retryDelayMs = options.retryDelayMs ?? 20;
    this.scheduler = options.scheduler ?? currentScheduler();
    this.order = new WriteOrder(this.scheduler);
    this.leaderSubscription = options.leader$.subscribe((leader) => {
      this.leader = leader;
      if (leader !== null && this.current !== null && leader !== this.current.leaderId)
        this.disconnect(lastAnswersMs);
    });
  }

  answer(
    request: Request,
    forwarded: boolean,
    onAnswer: OnAnswer<Answer>,
    who?: Identity,
    timeoutMs: number = this.timeoutMs,
  ): void {
    let answer: Answer | Failure | Promise<Answer | Failure> | null;
    try {
      answer = this.options.answerLocally(request);
    } catch (error) {
      answer = { type: 'refused', reason: 'failed', text: errorMessage(error) };
    }
    if (answer === null) {
      const deadline = this.scheduler.now() + timeoutMs;
      const number = timeoutMs > 0 && this.options.isOrdered(request) ? this.order.nextNumber() : 0;
      const waiting = new WaitingRequest(this, request, forwarded, onAnswer, who, deadline, number);
      if (this.order.isBehind(this.leader) && this.keepsOrder(waiting)) this.attemptLater(waiting);
      else this.attempt(waiting);
    } else if (isPromise(answer)) void answer.then(onAnswer);
    else onAnswer(answer);
  }

  /** Answers the request, or repeats it. */
  onAttemptEnded(
    waiting: WaitingRequest<Request, Answer>,
    attempt: Attempt<Answer>,
    concernsAll: boolean,
  ): void {
    const answer =
      attempt === 'retry' ? null : finalAnswer(this.options.protocol, waiting, attempt);
    if (answer !== null) return this.end(waiting, answer);
    if (waiting.number > 0) this.order.onAttemptEnded(null);
    // It may fail until its deadline, and would hold back the commands of all callers.
    if (!concernsAll && this.leader === this.order.target) waiting.number = 0;
    this.attemptLater(waiting);
  }

  close(): void {
    this.closed$.next(true);
    this.leaderSubscription.unsubscribe();
    this.disconnect();
  }

  /** Ends an attempt with the last answer. */
  private end(waiting: WaitingRequest<Request, Answer>, answer: Answer | Failure): void {
    if (waiting.number > 0) this.order.onAttemptEnded(overloadIn(answer));
    waiting.onAnswer(answer);
  }

  /** A forwarded request that this node must refuse is ordered by its sender. */
  private keepsOrder({ number, forwarded }: WaitingRequest<Request, Answer>): boolean {
    return number > 0 && (!forwarded || this.leader === this.options.id);
  }

  private attemptLater(waiting: WaitingRequest<Request, Answer>): void {
    const { order } = this;
    if (waiting.number > 0) order.hold(waiting);
    waiting.wait = this.nextAttempt$(waiting.deadline).subscribe((isDue) => {
      if (!isDue || !this.keepsOrder(waiting)) {
        order.drop(waiting);
        if (isDue) this.attempt(waiting);
        else waiting.onAnswer(waiting.unknownOutcome ?? noLeader(this.options.id));
      } else if (order.awaitsAnswers || this.leader === null) this.attemptLater(waiting);
      else {
        order.release((held, mustWait) => {
          held.wait?.unsubscribe();
          if (mustWait) this.attemptLater(held);
          else this.attempt(held);
        });
      }
    });
  }

  private attempt(waiting: WaitingRequest<Request, Answer>): void {
    const { id, answerAsLeader } = this.options;
    if (waiting.number > 0) {
      const overload = this.order.overloadFor(waiting);
      if (overload !== null && waiting.unknownOutcome === null) return waiting.onAnswer(overload);
      this.order.onAttempt();
      if (this.keepsOrder(waiting)) this.order.target = this.leader;
    }
    if (this.leader === id) {
      try {
        answerAsLeader(waiting.request, waiting);
      } catch (error) {
        // A later attempt runs in a timer, where an error would end the process.
        waiting.reject(error);
      }
    } else if (waiting.forwarded) {
      const text = `${id} is not the leader`;
      this.end(waiting, waiting.unknownOutcome ?? { type: 'refused', reason: 'notLeader', text });
    } else if (this.leader === null) {
      waiting.resolve('retry');
    } else {
      this.forward(this.leader, waiting);
    }
  }

  private forward(leader: NodeId, waiting: WaitingRequest<Request, Answer>): void {
    const open = this.current?.leaderId === leader ? this.current.open : null;
    if (open?.isOpen === true) return new Forwarded(leader, waiting).sendOn(open);
    const ask = (connection: Connection<Request, Answer>): void =>
      new Forwarded(leader, waiting).sendOn(connection);
    const onUnopened = (error: unknown): void => {
      if (!(error instanceof CannotForward) || waiting.unknownOutcome !== null) {
        return waiting.resolve('retry');
      }
      const text =
        `${this.options.id} can't forward requests to the leader ${leader}: ${error.message}, ` +
        `or send the request to ${leader}`;
      this.end(waiting, { type: 'refused', reason: 'notLeader', text });
    };
    this.connectionTo(leader).subscribe({ next: ask, error: onUnopened });
  }

  private connectionTo(leader: NodeId): Observable<Connection<Request, Answer>> {
    if (this.current?.leaderId === leader && this.current.open?.isOpen !== false)
      return this.current.connection$;
    this.disconnect();
    const opened$ = from(this.options.connect(leader));
    const connection$ = new AsyncSubject<Connection<Request, Answer>>();
    const current: LeaderConnection<Request, Answer> = {
      leaderId: leader,
      opened$,
      connection$,
      open: null,
    };
    this.current = current;
    connection$.subscribe({
      next: (open) => (current.open = open),
      error: () => {
        if (this.current === current) this.current = null;
      },
    });
    opened$.subscribe(connection$);
    return connection$;
  }

  /** Closes the connection after this time: a deposed leader may hang and never answer. */
  private disconnect(afterMs = 0): void {
    const current = this.current;
    this.current = null;
    // `opened$` may stay pending: a leader that hangs does not accept the connection.
    current?.connection$.error(new Error('another node leads'));
    const closed$ = this.closed$.pipe(filter(Boolean));
    const delay$ = afterMs === 0 ? of(0) : race(timer(afterMs, this.scheduler), closed$);
    current?.opened$.pipe(delayWhen(() => delay$)).subscribe({
      next: (open) => open.close('another node leads'),
      error: () => undefined,
    });
  }

  /**
   * Emits true when the next attempt is due: at a new leader, after `retryDelayMs` if a leader is
   * known, or at the deadline. Emits false if the deadline has passed, or the node has ended.
   */
  private nextAttempt$(deadline: number): Observable<boolean> {
    const remainingMs = deadline - this.scheduler.now();
    if (remainingMs <= 0 || this.closed$.value) return of(false);
    const known = this.leader;
    const nextLeader$ = this.options.leader$.pipe(filter((id) => id !== null && id !== known));
    const closed$ = this.closed$.pipe(filter(Boolean));
    const delayMs = known === null ? remainingMs : Math.min(remainingMs, this.retryDelayMs);
    const due$ = race<unknown[]>(nextLeader$, closed$, timer(delayMs, this.scheduler));
    return due$.pipe(
      take(1),
      map(() => true),
      // The node has ended.
      defaultIfEmpty(false),
    );
  }
}

function attemptFailure(error: unknown): Failure | 'retry' {
  if (error instanceof OutcomeUnknown) return { type: 'unknown', text: error.message };
  if (error instanceof Overloaded) {
    return { type: 'refused', reason: 'overloaded', text: error.message };
  }
  if (error instanceof StateFull) {
    return { type: 'refused', reason: 'full', text: error.message };
  }
  if (error instanceof CommandTooLarge) {
    return { type: 'refused', reason: 'tooLarge', text: error.message };
  }
  if (error instanceof CommandFailed) {
    if (error.cause instanceof OutcomeUnknown) {
      return { type: 'unknown', text: error.cause.message };
    }
    return { type: 'refused', reason: 'failed', text: errorMessage(error.cause) };
  }
  if (error instanceof Unrepeatable) {
    return { type: 'refused', reason: 'forbidden', text: error.message };
  }
  if (error instanceof RequestError) return 'retry';
  return { type: 'unknown', text: errorMessage(error) };
}

function noLeader(id: NodeId): Failure {
  const text = `${id} reaches no leader: a majority of the nodes must run and reach each other`;
  return { type: 'refused', reason: 'noLeader', text };
}
