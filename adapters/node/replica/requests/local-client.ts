/** The requests of the program in which a node runs: with limits, and with errors for failures. */
import {
  BehaviorSubject,
  endWith,
  filter,
  map,
  merge,
  race,
  ReplaySubject,
  take,
  timer,
} from 'rxjs';
import type { LogIndex } from '../../../../lib/index.js';
import { converting, isTurnScheduler, promiseOf } from '../../../clock/internal.js';
import type { Receiver } from '../../../clock/internal.js';
import type { RequestError } from '../../../errors.js';
import { ChangeRefused, errorMessage, NotApplied, OutcomeUnknown } from '../../../errors.js';
import type { Failure } from '../../rpc/protocol.js';
import { failureError, isFailure, overloadIn } from '../../rpc/protocol.js';
import type { QueuedRequest } from '../../rpc/request-queue.js';
import { RequestQueue } from '../../rpc/request-queue.js';
import { unreachable } from '../../rpc/retry.js';
import { Bursts } from './bursts.js';
import { sizeOfItem } from './command-log.js';
import type { NodeRequests } from './node-requests.js';
import type { NodeOptions } from '../options.js';
import type { NodeAnswer, NodeRequest } from '../protocol.js';
import type { AdministrationRequest } from '../duties/administration.js';
import { notMemberNotice } from '../duties/membership-check.js';
import type { OwnWritesOptions } from './own-writes.js';
import { OwnWrites } from './own-writes.js';
import type { Admission } from '../../rpc/admission.js';
import type { Measure } from './local-request.js';
import { LocalRequest } from './local-request.js';
import type { Purpose } from './purpose.js';
import { releaseTimeoutMs } from './purpose.js';
import { WriteWindow } from './write-window.js';

type Bytes = Uint8Array;

interface LocalNode extends Omit<OwnWritesOptions, 'askIndex'> {
  readonly options: Pick<NodeOptions, 'id' | 'onRequest'>;
  readonly admission: Admission;
  readonly requests: Pick<NodeRequests, 'answer' | 'answerAll'>;
  readonly appliedIndex: () => LogIndex;
}

export class LocalClient {
  /** Emits when the program stops the node, while it can still send releases. */
  readonly closing$ = new ReplaySubject<void>(1);
  private readonly pendingReleases$ = new BehaviorSubject(0);
  private readonly ownWrites: OwnWrites;
  private readonly queue: RequestQueue;
  private readonly window: WriteWindow;
  private readonly bursts: Bursts;

  constructor(private readonly node: LocalNode) {
    const { admission, timeoutMs, scheduler, tracker } = node;
    this.queue = new RequestQueue({ ...admission.limits, timeoutMs, scheduler });
    this.window = new WriteWindow(scheduler);
    tracker.phase$
      .pipe(filter((phase) => phase !== 'open'))
      .subscribe(() => this.queue.refuseAll(unreachable(this.endedError().message)));
    this.ownWrites = new OwnWrites({
      ...node,
      askIndex: (onIndex) =>
        node.requests.answer({ type: 'readIndex' }, false, (answer) =>
          onIndex(answer.type === 'readIndex' ? answer.index : null),
        ),
    });
    this.bursts = new Bursts({
      node,
      queue: this.queue,
      window: this.window,
      ownWrites: this.ownWrites,
      ask: ({ request, receiver }) => this.askOne(request, receiver),
      requestOf: ({ request, receiver }, since, measure) =>
        this.requestOf(request, 'write', receiver, measure, since),
      errorOf: (failure) => this.errorOf(failure),
    });
  }

  /** Applies a command on all nodes. Rejects with a RequestError. */
  dispatch(
    command: Bytes,
    requestId: string | null,
    receiver: Receiver<Bytes>,
    purpose?: Purpose,
  ): void {
    const result = converting(receiver, (answer: NodeAnswer) => {
      if (answer.type === 'result') return answer.result;
      throw new OutcomeUnknown('unexpected answer: run the same version on all nodes');
    });
    this.ask({ type: 'dispatch', requestId, command }, result, purpose);
  }

  /** Resolves when the state has everything that was acknowledged before the call. */
  read(receiver: Receiver<null>): void {
    this.ask({ type: 'readIndex' }, this.reaching(receiver));
  }

  /** Like `read`, but does not wait for room: a stream must tell a busy node from a silent one. */
  confirm(receiver: Receiver<null>): void {
    if (this.node.tracker.phase !== 'open') return receiver.reject(this.endedError());
    const read = this.requestOf({ type: 'readIndex' }, 'read', this.reaching(receiver));
    read.start((overload) => {
      if (overload !== null) read.refuse(overload);
    });
  }

  /** Resolves when the state has the data of the store. */
  readStale(receiver: Receiver<null>): void {
    const { tracker, timeoutMs, scheduler, options } = this.node;
    if (tracker.isLoaded) return receiver.resolve(null);
    const wait = (pending: Receiver<null>): void => {
      race(tracker.loaded$, timer(timeoutMs, scheduler)).subscribe(() => {
        if (tracker.isLoaded) return pending.resolve(null);
        const text = `${options.id} has not loaded its state yet: await started, or try later`;
        pending.reject(tracker.phase === 'ended' ? this.endedError() : new NotApplied(text));
      });
    };
    this.queue.add(new LocalRequest(this.node, 'read', 0, receiver, wait));
  }

  async change(change: AdministrationRequest): Promise<void> {
    const answer = await promiseOf<NodeAnswer>((receiver) => this.ask(change, receiver));
    if (answer.type === 'changeRefused') throw new ChangeRefused(answer.reason, answer.text);
  }

  /** Waits for room. Rejects with a RequestError. */
  ask(request: NodeRequest, receiver: Receiver<NodeAnswer>, purpose?: Purpose): void {
    const isPlain = request.type === 'dispatch' && request.requestId === null && !purpose;
    if (isPlain && isTurnScheduler(this.node.scheduler)) {
      return this.bursts.add({ request, receiver });
    }
    this.bursts.flush();
    this.askOne(request, receiver, purpose);
  }

  private askOne(request: NodeRequest, receiver: Receiver<NodeAnswer>, purpose?: Purpose): void {
    if (this.node.tracker.phase !== 'open') return receiver.reject(this.endedError());
    const kind = purpose === 'renewal' ? purpose : request.type === 'dispatch' ? 'write' : 'read';
    const isRelease = purpose === 'release';
    const queued = this.requestOf(request, kind, isRelease ? this.releasing(receiver) : receiver);
    queued.isRelease = isRelease;
    this.queue.add(queued);
  }

  /** Ends the requests that wait. Calls `onClosed` after the releases, at once without any. */
  close(onClosed: () => void): void {
    this.bursts.flush();
    this.queue.refuseAll(
      unreachable(this.endedError().message),
      (request) => request instanceof LocalRequest && request.isRelease,
    );
    this.closing$.next();
    if (this.pendingReleases$.value === 0) return onClosed();
    const { scheduler } = this.node;
    const released$ = this.pendingReleases$.pipe(filter((count) => count === 0));
    race(released$, timer(releaseTimeoutMs, scheduler))
      .pipe(take(1))
      // The last answer arrives while the node applies an entry.
      .subscribe(() => scheduler.schedule(onClosed));
  }

  private releasing<T>(receiver: Receiver<T>): Receiver<T> {
    const count = (change: number): void =>
      this.pendingReleases$.next(this.pendingReleases$.value + change);
    count(1);
    return {
      resolve: (value) => {
        count(-1);
        receiver.resolve(value);
      },
      reject: (error) => {
        count(-1);
        receiver.reject(error);
      },
    };
  }

  private reaching(receiver: Receiver<null>): Receiver<NodeAnswer> {
    const resolve = (answer: NodeAnswer): void => {
      if (answer.type === 'readIndex') this.reach(answer.index, receiver);
      else receiver.resolve(null);
    };
    return { resolve, reject: (error) => receiver.reject(error) };
  }

  private requestOf(
    request: NodeRequest,
    kind: QueuedRequest['kind'],
    receiver: Receiver<NodeAnswer>,
    measure: Measure | undefined = this.node.options.onRequest?.(request),
    since?: number,
  ): LocalRequest<NodeAnswer> {
    const bytes = request.type === 'dispatch' ? sizeOfItem(request) : 0;
    const attempt = (pending: LocalRequest<NodeAnswer>): void =>
      kind === 'write'
        ? this.window.add(pending, () => this.attempt(request, pending))
        : this.attempt(request, pending);
    const queued = new LocalRequest(this.node, kind, bytes, receiver, attempt, since);
    queued.onAnswer = measure;
    return queued;
  }

  private attempt(request: NodeRequest, pending: LocalRequest<NodeAnswer>): void {
    const { tracker } = this.node;
    const { role, term } = tracker.current;
    // Forwarded, a request to step down would depose the next leader.
    const staysHere = request.type === 'transfer' && request.to === null;
    this.node.requests.answer(request, staysHere, (answer, givenId) => {
      // A write keeps its room until it is applied here: a renewal waits for that, too.
      if (pending.kind === 'write')
        pending.onAttemptEnd = () => this.window.onAnswer(pending, answer);
      const overload = overloadIn(answer);
      if (overload !== null && tracker.phase === 'open') return pending.endAttempt(overload);
      pending.onAnswer?.(answer);
      if (isFailure(answer)) return pending.reject(this.errorOf(answer));
      const requestId = request.type === 'dispatch' ? (givenId ?? request.requestId) : null;
      const isOwnAnswer = role === 'leader' && term === tracker.current.term;
      if (requestId === null || isOwnAnswer) pending.resolve(answer);
      else
        this.ownWrites.wait(
          [requestId],
          converting(pending, () => answer),
        );
    });
  }

  private errorOf(failure: Failure): RequestError {
    // The error that ended the node says more than the lack of a leader.
    const hasNoLeader = failure.type === 'refused' && failure.reason === 'noLeader';
    const { fault, phase, leader$, isOutside$, current } = this.node.tracker;
    if (hasNoLeader && fault !== null) return this.endedError();
    const error = failureError(failure, leader$.value);
    if (hasNoLeader && isOutside$.value) error.message = `${current.id} ${notMemberNotice}`;
    const isStopped = phase !== 'open' && fault === null;
    if (isStopped && (hasNoLeader || failure.type === 'unknown')) {
      error.message = `${current.id} has stopped before the answer came`;
    }
    // Forwarding repeats a request that a former leader refuses, so this is its own refusal.
    if (failure.type === 'refused' && failure.reason === 'notLeader') error.message = failure.text;
    return error;
  }

  private endedError(): NotApplied {
    const { fault } = this.node.tracker;
    if (fault === null) return new NotApplied('the node has stopped');
    return new NotApplied(`the node has ended: ${errorMessage(fault)}`, { cause: fault });
  }

  /** Resolves when the state has everything up to `index`. */
  private reach(index: LogIndex, receiver: Receiver<null>): void {
    if (this.node.appliedIndex() >= index) return receiver.resolve(null);
    const reached$ = this.node.tracker.applied$.pipe(filter((applied) => applied >= index));
    const late$ = timer(this.node.timeoutMs, this.node.scheduler).pipe(map(() => null));
    // `applied$` completes with the node.
    const outcome$ = merge(reached$.pipe(endWith(null)), late$).pipe(take(1));
    outcome$.subscribe((reached) => {
      if (reached !== null) return receiver.resolve(null);
      const progress = `${this.node.options.id} has applied entry ${this.node.appliedIndex()}`;
      receiver.reject(new NotApplied(`${progress}, but the read needs entry ${index}: try again`));
    });
  }
}
