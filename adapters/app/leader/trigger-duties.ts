/** The leader begins its triggers when no member has an older release, and runs their passes. */
import type { Observable } from 'rxjs';
import {
  defer,
  EMPTY,
  filter,
  finalize,
  first,
  ignoreElements,
  interval,
  merge,
  of,
  repeat,
  share,
  startWith,
  switchMap,
  take,
  tap,
  timer,
} from 'rxjs';
import { uniqueNodes } from '../../../lib/cluster-config.js';
import type { Members, NodeView } from '../../replica/index.js';
import { abilities, lacking } from '../../replica/index.js';
import { atDeadlines } from '../../store/index.js';
import type { TransactionPipeline } from './pipeline.js';
import type { Runtime } from '../run/runtime.js';
import { triggerTimes } from '../wire/time-limits.js';
import { Pass } from './trigger-pass.js';
import { waitingNotice } from '../data/trigger-status.js';

/** Subscribe for each term of this leader. */
export function runTriggers(
  runtime: Runtime,
  node: NodeView,
  pipeline: TransactionPipeline,
): Observable<never> {
  const { triggers, now } = runtime.state;
  const answered$ = askForReleases(runtime, node).pipe(share());
  const late$ = timer(triggerTimes.askMs, node.scheduler);
  // Without the pause, the first writes of this leader would pass a new trigger by.
  const pause$ = defer(() =>
    triggers.waiting.length > 0 ? pipeline.pauseUntil(merge(answered$, late$)) : EMPTY,
  );
  return merge(
    pause$,
    pauseForHandOver(runtime, node, pipeline),
    answered$.pipe(ignoreElements()),
    atDeadlines(node, {
      now,
      next: () => (triggers.isOutdated ? 0 : Infinity),
      changed$: answered$,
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

/** A leader without triggers asks, too, so that a later trigger can begin while a node is down. */
function askForReleases(runtime: Runtime, node: NodeView): Observable<unknown> {
  if (runtime.hasOneRelease) return of(null);
  const { triggers } = runtime.state;
  const onAnswers = (members: Members): void => {
    const unproven = lacking(members, abilities.triggers);
    const older = unproven.filter((id) => members.get(id) ?? triggers.releases?.older.includes(id));
    triggers.releases = { older, silent: unproven.filter((id) => !older.includes(id)) };
    const notice = triggers.hasNoOlderMember() ? null : waitingNotice(triggers);
    if (notice !== null) runtime.warnOnce('waiting triggers', `${node.id} ${notice}`);
  };
  const needed$ = interval(triggerTimes.askMs, node.scheduler).pipe(
    first(() => !triggers.hasNoOlderMember()),
  );
  const isSettled = (): boolean =>
    triggers.releases?.older.length === 0 && triggers.releases.silent.length === 0;
  const answers$ = defer(node.askMembers).pipe(
    tap(onAnswers),
    repeat({ delay: () => (isSettled() ? EMPTY : needed$) }),
  );
  return node.tracker.config$.pipe(
    switchMap(() => answers$),
    finalize(() => (triggers.releases = null)),
  );
}
