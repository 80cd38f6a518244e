/** The leader begins its triggers, and runs their passes. */
import type { Observable } from 'rxjs';
import { defer, filter, merge, startWith, switchMap, take, timer } from 'rxjs';
import { uniqueNodes } from '../../../../../lib/index.js';
import type { NodeView } from '../../../../node/replica/internal.js';
import { atDeadlines } from '../../../store/internal.js';
import type { TransactionPipeline } from '../pipeline.js';
import type { Runtime } from '../../run/runtime.js';
import { triggerTimes } from '../../wire/time-limits.js';
import { Pass } from './trigger-pass.js';

/** Subscribe for each term of this leader. */
export function runTriggers(
  runtime: Runtime,
  node: NodeView,
  pipeline: TransactionPipeline,
): Observable<never> {
  const { triggers, now } = runtime.state;
  return merge(
    pauseForHandOver(runtime, node, pipeline),
    atDeadlines(node, {
      now,
      next: () => (triggers.isOutdated ? 0 : Infinity),
      // The pipeline stores the names before any job.
      onDue: () => pipeline.commit$(() => undefined),
    }),
    ...triggers.declared.map((each) => defer(() => new Pass(runtime, node, pipeline, each).run())),
  );
}

/** A node that lacks a trigger can win by its longer log. It hands over before it writes. */
function pauseForHandOver(
  { state }: Runtime,
  { tracker, scheduler }: NodeView,
  pipeline: TransactionPipeline,
): Observable<never> {
  return tracker.applied$.pipe(
    startWith(0),
    filter(() => state.triggers.absent.some(({ hasMissed }) => !hasMissed)),
    take(1),
    filter(() => uniqueNodes(tracker.current.config).length > 1),
    switchMap(() => pipeline.pauseUntil(timer(triggerTimes.handOverMs, scheduler))),
  );
}
