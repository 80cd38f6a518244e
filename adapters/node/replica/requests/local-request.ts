/** A request of the node's own program. Each attempt counts in the admission until it ends. */
import type { SchedulerLike } from 'rxjs';
import type { Receiver } from '../../../clock/internal.js';
import type { Admission } from '../../rpc/admission.js';
import { ownProgram } from '../../rpc/admission.js';
import type { Failure } from '../../rpc/protocol.js';
import { failureError } from '../../rpc/protocol.js';
import type { QueuedRequest } from '../../rpc/request-queue.js';
import type { NodeAnswer } from '../protocol.js';

/** Reports an outcome to the metrics. `count`: the number of commands that have it. Default 1. */
export type Measure = (answer: NodeAnswer | Failure, count?: number) => void;

export class LocalRequest<T> implements QueuedRequest, Receiver<T> {
  isRelease = false;
  onAnswer: Measure | undefined;
  onAttemptEnd: (() => void) | null = null;
  private onEnd: ((overload: Failure | null) => void) | undefined;

  constructor(
    private readonly node: { readonly admission: Admission; readonly scheduler: SchedulerLike },
    readonly kind: QueuedRequest['kind'],
    readonly bytes: number,
    private readonly receiver: Receiver<T>,
    private readonly attempt: (request: LocalRequest<T>) => void,
    readonly since: number = node.scheduler.now(),
  ) {}

  start(onEnd: (overload: Failure | null) => void): void {
    const limit = this.node.admission.take(ownProgram, this.bytes);
    if (limit !== null) return onEnd({ type: 'refused', reason: 'overloaded', text: limit });
    this.onEnd = onEnd;
    this.attempt(this);
  }

  endAttempt(overload: Failure | null): void {
    this.node.admission.release(ownProgram, this.bytes);
    this.onAttemptEnd?.();
    this.onAttemptEnd = null;
    this.onEnd?.(overload);
  }

  resolve(value: T): void {
    this.endAttempt(null);
    this.receiver.resolve(value);
  }

  reject(error: unknown): void {
    this.endAttempt(null);
    this.receiver.reject(error);
  }

  refuse(failure: Failure): void {
    this.onAnswer?.(failure);
    this.receiver.reject(failureError(failure, null));
  }
}
