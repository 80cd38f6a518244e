/** The requests of the program in which a node runs: with limits, and with errors for failures. */
import { endWith, filter, map, merge, race, take, timer } from 'rxjs';
import type { LogIndex } from '../../../lib/position.js';
import type { Receiver } from '../../clock/virtual-time.js';
import { converting, promiseOf } from '../../clock/virtual-time.js';
import type { RequestError } from '../../errors.js';
import {
  ChangeRefused,
  errorMessage,
  NotApplied,
  OutcomeUnknown,
  Overloaded,
} from '../../errors.js';
import type { Failure } from '../../rpc/protocol.js';
import { failureError, isFailure } from '../../rpc/protocol.js';
import { PendingRequest } from '../../state-machine/pending.js';
import { sizeOfItem } from './command-log.js';
import type { NodeRequests } from './node-requests.js';
import type { NodeOptions } from '../options.js';
import type { MembershipChange, NodeAnswer, NodeRequest } from '../protocol.js';
import { notMemberNotice } from '../duties/membership-check.js';
import type { OwnWritesOptions } from './own-writes.js';
import { OwnWrites } from './own-writes.js';
import type { Admission } from '../../rpc/admission.js';
import { ownProgram } from '../../rpc/admission.js';

type Bytes = Uint8Array;

interface LocalNode extends Omit<OwnWritesOptions, 'askIndex'> {
  readonly options: Pick<NodeOptions, 'id' | 'onRequest'>;
  readonly admission: Admission;
  readonly requests: Pick<NodeRequests<unknown>, 'answer'>;
  readonly appliedIndex: () => LogIndex;
}

export class LocalClient {
  private readonly ownWrites: OwnWrites;
  private readonly share = {
    release: (bytes: number): void => this.node.admission.release(ownProgram, bytes),
  };

  constructor(private readonly node: LocalNode) {
    this.ownWrites = new OwnWrites({
      ...node,
      askIndex: (onIndex) =>
        node.requests.answer({ type: 'readIndex' }, false, (answer) =>
          onIndex(answer.type === 'readIndex' ? answer.index : null),
        ),
    });
  }

  /** Applies a command on all nodes. Rejects with a RequestError. */
  dispatch(command: Bytes, requestId: string | null, receiver: Receiver<Bytes>): void {
    const result = converting(receiver, (answer: NodeAnswer) => {
      if (answer.type === 'result') return answer.result;
      throw new OutcomeUnknown('unexpected answer: run the same version on all nodes');
    });
    this.ask({ type: 'dispatch', requestId, command }, result);
  }

  /** Resolves when the state has everything that was acknowledged before the call. */
  read(receiver: Receiver<null>): void {
    const resolve = (answer: NodeAnswer): void => {
      if (answer.type === 'readIndex') this.reach(answer.index, receiver);
      else receiver.resolve(null);
    };
    this.ask({ type: 'readIndex' }, { resolve, reject: (error) => receiver.reject(error) });
  }

  /** Resolves when the state has the data of the store. */
  readStale(receiver: Receiver<null>): void {
    const { tracker, timeoutMs, scheduler, options } = this.node;
    if (tracker.isLoaded) return receiver.resolve(null);
    const pending = this.admit(0, receiver);
    if (pending === null) return;
    race(tracker.loaded$, timer(timeoutMs, scheduler)).subscribe(() => {
      if (tracker.isLoaded) return pending.resolve(null);
      const text = `${options.id} has not loaded its state yet: await started, or try later`;
      pending.reject(tracker.phase === 'ended' ? this.endedError() : new NotApplied(text));
    });
  }

  async change(change: MembershipChange): Promise<void> {
    const answer = await promiseOf<NodeAnswer>((receiver) => this.ask(change, receiver));
    if (answer.type === 'changeRefused') throw new ChangeRefused(answer.reason, answer.text);
  }

  /** Rejects with a RequestError. */
  ask(request: NodeRequest, receiver: Receiver<NodeAnswer>): void {
    const { tracker } = this.node;
    if (tracker.phase !== 'open') return receiver.reject(this.endedError());
    const bytes = request.type === 'dispatch' ? sizeOfItem(request) : 0;
    const onAnswer = this.node.options.onRequest?.(request);
    const pending = this.admit(bytes, receiver);
    if (pending === null) return onAnswer?.({ type: 'refused', reason: 'overloaded', text: '' });
    const { role, term } = tracker.current;
    this.node.requests.answer(request, false, (answer, givenId) => {
      onAnswer?.(answer);
      if (isFailure(answer)) return pending.reject(this.errorOf(answer));
      const requestId = request.type === 'dispatch' ? (givenId ?? request.requestId) : null;
      const isOwnAnswer = role === 'leader' && term === tracker.current.term;
      if (requestId === null || isOwnAnswer) pending.resolve(answer);
      else
        this.ownWrites.wait(
          requestId,
          converting(pending, () => answer),
        );
    });
  }

  /** Counts a request until the returned receiver settles. At a limit, rejects and returns null. */
  private admit<T>(bytes: number, receiver: Receiver<T>): Receiver<T> | null {
    const limit = this.node.admission.take(ownProgram, bytes);
    if (limit === null) return new PendingRequest(this.share, bytes, receiver);
    receiver.reject(new Overloaded(limit));
    return null;
  }

  private errorOf(failure: Failure): RequestError {
    // The error that ended the node says more than the lack of a leader.
    const hasNoLeader = failure.type === 'refused' && failure.reason === 'noLeader';
    const { fault, leader$, isOutside$, current } = this.node.tracker;
    if (hasNoLeader && fault !== null) return this.endedError();
    const error = failureError(failure, leader$.value);
    if (hasNoLeader && isOutside$.value) error.message = `${current.id} ${notMemberNotice}`;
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
