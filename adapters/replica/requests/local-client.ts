/** The requests of the program in which a node runs: with limits, and with errors for failures. */
import type { SchedulerLike } from 'rxjs';
import { endWith, filter, map, merge, take, timer } from 'rxjs';
import type { LogIndex } from '../../../lib/position.js';
import type { Receiver } from '../../clock/virtual-time.js';
import { converting, promiseOf } from '../../clock/virtual-time.js';
import type { RequestError } from '../../errors.js';
import { ChangeRefused, errorMessage, NotApplied, OutcomeUnknown } from '../../errors.js';
import type { Failure } from '../../rpc/protocol.js';
import { failureError, isFailure } from '../../rpc/protocol.js';
import { defaultLimits } from '../../state-machine/options.js';
import { AdmissionLimit } from '../../state-machine/pending.js';
import { sizeOfItem } from './command-log.js';
import type { NodeRequests } from './node-requests.js';
import type { StatusTracker } from '../status.js';
import type { NodeOptions } from '../options.js';
import type { MembershipChange, NodeAnswer, NodeRequest } from '../protocol.js';

type Bytes = Uint8Array;

interface LocalNode {
  readonly options: Pick<NodeOptions, 'id' | 'limits' | 'onRequest'>;
  readonly requests: NodeRequests;
  readonly tracker: StatusTracker;
  readonly scheduler: SchedulerLike;
  readonly timeoutMs: number;
  readonly appliedIndex: LogIndex;
  readonly acceptsRequests: boolean;
  readonly fault: Error | null;
}

export class LocalClient {
  private readonly admission: AdmissionLimit;

  constructor(private readonly node: LocalNode) {
    this.admission = new AdmissionLimit({ ...defaultLimits, ...node.options.limits });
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

  async change(change: MembershipChange): Promise<void> {
    const answer = await promiseOf<NodeAnswer>((receiver) => this.ask(change, receiver));
    if (answer.type === 'changeRefused') throw new ChangeRefused(answer.reason, answer.text);
  }

  private ask(request: NodeRequest, receiver: Receiver<NodeAnswer>): void {
    if (!this.node.acceptsRequests) return receiver.reject(this.endedError());
    const bytes = request.type === 'dispatch' ? sizeOfItem(request) : 0;
    // The limits of the state machine do not count requests that wait for a leader.
    const onAnswer = this.node.options.onRequest?.(request);
    const pending = this.admission.admit(bytes, receiver);
    if (pending === null) return onAnswer?.({ type: 'refused', reason: 'overloaded', text: '' });
    this.node.requests.answer(request, false, (answer) => {
      onAnswer?.(answer);
      if (isFailure(answer)) pending.reject(this.errorOf(answer));
      else pending.resolve(answer);
    });
  }

  private errorOf(failure: Failure): RequestError {
    // The error that ended the node says more than the lack of a leader.
    const hasNoLeader = failure.type === 'refused' && failure.reason === 'noLeader';
    if (hasNoLeader && this.node.fault !== null) return this.endedError();
    return failureError(failure, this.node.tracker.leader$.value);
  }

  private endedError(): NotApplied {
    const { fault } = this.node;
    if (fault === null) return new NotApplied('the node has stopped');
    return new NotApplied(`the node has ended: ${errorMessage(fault)}`, { cause: fault });
  }

  /** Resolves when the state has everything up to `index`. */
  private reach(index: LogIndex, receiver: Receiver<null>): void {
    if (this.node.appliedIndex >= index) return receiver.resolve(null);
    const reached$ = this.node.tracker.applied$.pipe(filter((applied) => applied >= index));
    const late$ = timer(this.node.timeoutMs, this.node.scheduler).pipe(map(() => null));
    // `applied$` completes with the node.
    const outcome$ = merge(reached$.pipe(endWith(null)), late$).pipe(take(1));
    outcome$.subscribe((reached) => {
      if (reached !== null) return receiver.resolve(null);
      const progress = `${this.node.options.id} has applied entry ${this.node.appliedIndex}`;
      receiver.reject(new NotApplied(`${progress}, but the read needs entry ${index}: try again`));
    });
  }
}
