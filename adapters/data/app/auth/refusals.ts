/**
 * Carries the refusal of a trigger from the leader to the visitor. A trigger may use any code, also
 * one with which the login reports a conflict. So the leader marks the message, and the node
 * that has asked removes that mark.
 *
 * A table's refusal of the trigger's write, such as `duplicate`, is answered in the same way.
 * An OAuth callback redirects to its error page with the code.
 */
import { APIError } from 'better-auth/api';
import { Refused } from '../wire/errors.js';
import { currentRequest } from './scope.js';

const mark = 'the write is refused: ';

/** Another attempt would not help. */
export class FinalRefusal extends Refused {}

/** The last refusal of each request, by its `findSession`. See `failurePlugin`. */
export const refusals: WeakMap<object, APIError> = new WeakMap();

/** On the leader. Any error but a refusal stays as it is. */
export function marked(error: unknown): unknown {
  if (!(error instanceof Refused)) return error;
  return new Refused(error.code, mark + error.message, error.data);
}

export function unmarked(error: unknown): unknown {
  if (!(error instanceof Refused) || !error.message.startsWith(mark)) return error;
  return new FinalRefusal(error.code, error.message.slice(mark.length), error.data);
}

/** For an HTTP request, a final refusal becomes a 400. It stays for a plain call of `auth.api`. */
export async function rejectRequest(error: unknown): Promise<never> {
  const endpoint = error instanceof FinalRefusal && (await currentRequest());
  if (!endpoint || !endpoint.request) throw error;
  const { code, message, data } = error;
  // A 401 or 403 would tell `authenticate` that the login has ended.
  const answer = new APIError('BAD_REQUEST', { code, message, data });
  refusals.set(Reflect.get(endpoint.context.internalAdapter, 'findSession'), answer);
  throw Object.assign(answer, { code, data, cause: error });
}
