/**
 * Recognises a command that fails under a rule that the replica of release 0.1 lacked. That replica
 * froze nothing, and applied a command also if its result could not be encoded.
 */
import { isChangeInPlace } from '../../../codec/internal.js';
import { errorMessage } from '../../../errors.js';
import type { RequestId } from '../../replica/requests/command-log.js';

/**
 * Returns the cause and the remedy, or null. `hasNewState`: the reducer has returned another state,
 * and the node has refused its outcome.
 */
export function describeStricterRule(error: unknown, hasNewState: boolean): string | null {
  const text = errorMessage(error);
  if (hasNewState) {
    return `fails now (${text}): make the reducer return plain values as its state and its result`;
  }
  if (!isChangeInPlace(error)) return null;
  return `fails now (${text}): make the reducer return a changed copy, and change nothing in place`;
}

/**
 * Whether release 0.1 may have applied this command. Later releases give a command a binary id,
 * unless the program chooses a text. With an id, 0.1 refused a result without an encoding, too.
 */
export function mayBeOfFirstRelease(requestId: RequestId | null, hasNewState = false): boolean {
  return requestId === null || (typeof requestId === 'string' && !hasNewState);
}
