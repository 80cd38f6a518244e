/** The options of `node.as`. */
import type { Observable } from 'rxjs';
import { fromEvent, share } from 'rxjs';

export interface CallOptions {
  /**
   * Ends the commands and queries of the handle with `rxraft/unavailable`. A command that waits on
   * this node is dropped as `notApplied`. One that is with the leader has the outcome `unknown`.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Names one command of this user, in 1 to 128 characters. For at least an hour, a repetition on
   * any node gets the first outcome, and another command or input gets `rxraft/invalid`.
   *
   * An outcome is usually kept for up to 70 minutes, and counts towards `maxStateBytes`. To
   * recognize later repetitions, store the key in a table. Queries ignore the id.
   */
  readonly requestId?: string | undefined;
}

const aborts = new WeakMap<AbortSignal, Observable<unknown>>();

/** Throws a TypeError. */
export function callOptionsOf(given: unknown): CallOptions {
  if (given === undefined) return {};
  const { signal, requestId, ...others } = { ...given } as CallOptions;
  if (!given || typeof given !== 'object' || 'aborted' in given || Object.keys(others).length > 0) {
    throw new TypeError('the options of as(user, options) are { signal, requestId }');
  }
  if (signal !== undefined && !('aborted' in Object(signal) && 'addEventListener' in signal)) {
    throw new TypeError('signal must be an AbortSignal, such as the signal of an AbortController');
  }
  return { signal, requestId };
}

/** All open calls share one listener, because Node warns of more than ten. */
export function abortOf(signal: AbortSignal): Observable<unknown> {
  const aborted$ = aborts.get(signal) ?? fromEvent(signal, 'abort').pipe(share());
  aborts.set(signal, aborted$);
  return aborted$;
}
