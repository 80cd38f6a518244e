/**
 * Checks whether a non-voter may become a voter. The core only sees which entries a node has
 * stored. A voter that has not applied them can neither lead nor serve.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import { asyncScheduler, defer, first, of, repeat, switchMap, timeout, timer } from 'rxjs';
import type { NodeId } from '../../../../lib/index.js';
import type { NodeStatus } from '../node-status.js';
import type { Connect } from '../peers.js';
import { statusOf } from '../peers.js';
import type { TrackedStatus } from '../status.js';
import type { Timing } from '../timing.js';
import type { MemberLimits } from './member-limits.js';

export interface PromotionOptions {
  readonly connect: Connect;
  readonly tracker: TrackedStatus;
  readonly limits?: Pick<MemberLimits, 'refusalOf'> | undefined;
  readonly scheduler?: SchedulerLike | undefined;
  readonly timing?: Timing;
}

export type Readiness =
  | { readonly type: 'ready' | 'behind' | 'silent' }
  | { readonly type: 'tooSmall'; readonly text: string };

/** One round takes about a second. */
const round = { questions: 10, pauseMs: 100 };

const silenceMs = 5000;

/**
 * Emits once. The node is ready if it applies within one round what the leader had applied at its
 * begin (thesis §4.2.1). Under steady writes, it would never reach the leader's current index.
 */
export function readinessOf(id: NodeId, options: PromotionOptions): Observable<Readiness> {
  const { tracker, connect, limits, scheduler = asyncScheduler } = options;
  const target = Math.max(tracker.current.appliedIndex, tracker.config$.value.index);
  const hasApplied = ({ applied, health }: NodeStatus): boolean =>
    applied >= target && health?.isLoading !== true;
  return defer(() => statusOf(id, connect)).pipe(
    timeout({
      first: options.timing?.scaled(silenceMs) ?? silenceMs,
      with: () => of(null),
      scheduler,
    }),
    repeat({ delay: () => timer(round.pauseMs, scheduler) }),
    first((status, at) => status === null || hasApplied(status) || at + 1 === round.questions),
    switchMap((status): Observable<Readiness> => {
      if (status === null) return of({ type: 'silent' });
      const type = hasApplied(status) ? 'ready' : 'behind';
      if (limits === undefined) return of({ type });
      return defer(async (): Promise<Readiness> => {
        const text = await limits.refusalOf(status);
        return text ? { type: 'tooSmall', text } : { type };
      });
    }),
  );
}
