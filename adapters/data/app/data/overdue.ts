/** The time limit of a read that ends with one answer. */
import type { Observable } from 'rxjs';
import { delay, NEVER, timer } from 'rxjs';
import type { ReplicaNode } from '../../../node/replica/internal.js';
import { nodeTimes } from '../wire/time-limits.js';

/**
 * Emits shortly after an explicit `timeoutMs`. With 0, a program only declines to wait for a
 * leader. The second timer starts when the first has fired, so that a read still gets its answer
 * after slow code has blocked this process.
 */
export function overdue({ options, upkeep }: ReplicaNode): Observable<unknown> {
  if (!options.timeoutMs) return NEVER;
  return timer(options.timeoutMs, upkeep).pipe(delay(nodeTimes.lateAnswerMs, upkeep));
}
