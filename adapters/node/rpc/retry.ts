/** When a request is tried again: the rule of clients, the command line and forwarding nodes. */
import { ConnectionLost, errorMessage } from '../../errors.js';
import type { Failure, Protocol, RefusalReason, Typed } from './protocol.js';
import { isCertain, isFailure } from './protocol.js';

export interface Retried<Request> {
  readonly request: Request;
  /** The first attempt that may have changed the state. No later refusal can replace it. */
  unknownOutcome: Failure | null;
}

/** Another node, or the same one later, may accept the request. Other refusals are final. */
const temporary: readonly RefusalReason[] = ['noLeader', 'notLeader', 'unreachable'];

/** Records the outcome of an attempt. Returns the answer for the caller, or null to try again. */
export function finalAnswer<Request, Answer extends Typed>(
  protocol: Pick<Protocol<Request, Answer>, 'isRead' | 'isRepeatable'>,
  retried: Retried<Request>,
  outcome: Answer | Failure,
): Answer | Failure | null {
  if (!isFailure(outcome) || isCertain(outcome)) return outcome;
  if (outcome.type === 'refused') {
    // The earlier attempt may be the load itself, and only a repetition tells its outcome.
    if (outcome.reason === 'overloaded' && retried.unknownOutcome !== null) return null;
    return temporary.includes(outcome.reason) ? null : (retried.unknownOutcome ?? outcome);
  }
  const { request } = retried;
  if (!protocol.isRepeatable(request)) return outcome;
  if (!protocol.isRead(request)) retried.unknownOutcome ??= outcome;
  return null;
}

/** The outcome of an attempt whose connection failed. */
export function lostOutcome(error: unknown, text = errorMessage(error)): Failure {
  const isUnsent = error instanceof ConnectionLost && !error.wasSent;
  return isUnsent ? unreachable(text) : { type: 'unknown', text };
}

export function unreachable(text: string): Failure {
  return { type: 'refused', reason: 'unreachable', text };
}
