/** Remembers which trigger has thrown an error, so that the error itself stays as it was thrown. */
import { errorMessage } from '../../../errors.js';
import { shared } from '../../../shared.js';

const triggers = /* @__PURE__ */ shared('blamedTriggers', new WeakMap<object, string>());

/** Returns the error. Any other thrown value becomes an Error. */
export function blame(trigger: string, thrown: unknown): unknown {
  const error = typeof thrown === 'object' && thrown !== null ? thrown : new Error(String(thrown));
  triggers.set(error, trigger);
  return error;
}

/** The name of the trigger that has thrown this error. */
export function triggerOf(error: unknown): string | undefined {
  return triggers.get(error as object);
}

/** For `onError`, such as `trigger revenue, in command order`. */
export function sourceOf(error: unknown, source: string): string {
  const trigger = triggerOf(error);
  return trigger === undefined ? source : `trigger ${trigger}, in ${source}`;
}

/** Such as `trigger revenue: the amount is negative`. */
export function messageWithTrigger(error: unknown): string {
  const trigger = triggerOf(error);
  return `${trigger === undefined ? '' : `trigger ${trigger}: `}${errorMessage(error)}`;
}
