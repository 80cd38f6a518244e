/**
 * The leader makes the members of the log follow the announcements, one step at a time:
 *
 *     join     log its `about` as a note → add it as a learner → make it a voter (§6)
 *     leave    hand over if it leads → remove it → delete its note
 *     silence  make it a learner → later, remove it → delete its note
 */
import type { Observable, ObservableInput } from 'rxjs';
import {
  catchError,
  defer,
  first,
  ignoreElements,
  merge,
  repeat,
  scan,
  startWith,
  subscribeOn,
  switchMap,
  take,
  timeout,
  timer,
} from 'rxjs';
import { isJointConsensus, isMember } from '../../../lib/index.js';
import { hasQuorum, sameIds } from '../../../lib/internal.js';
import type { NodeId } from '../../../lib/index.js';
import type { OwnView } from '../replica/duties/own-view.js';
import type { CurrentConfig } from '../replica/status.js';
import { electionTimes, maxMembers, maxVoters, tickMs } from './limits.js';
import type { Presence, Program } from './presence.js';
import { startsElsewhere } from './presence.js';

export function manageMembers(
  node: OwnView,
  presence: Presence,
  program: Program,
): Observable<never> {
  const { tracker, scheduler } = node;
  const change$ = merge(presence.changed$, tracker.applied$).pipe(take(1));
  const steps$ = defer(() => nextStep(node, presence, program) ?? change$).pipe(
    // The next plan begins with the log as it is then.
    catchError(() => timer(electionTimes.heartbeatMs, scheduler)),
    subscribeOn(scheduler),
    repeat(),
  );
  // A newcomer may run another reducer, so the members compare their states after each change.
  const checks$ = tracker.config$.pipe(
    switchMap(() => timer(2 * tickMs, scheduler)),
    switchMap(() => node.log.dispatch({ check: true }).catch(() => undefined)),
  );
  return tracker.whileLeader(merge(steps$, checks$)).pipe(ignoreElements());
}

export function isSettled({ config, isCommitted }: CurrentConfig): boolean {
  return isCommitted && !isJointConsensus(config);
}

function nextStep(
  node: OwnView,
  presence: Presence,
  program: Program,
): ObservableInput<unknown> | null {
  const { id: leader, log, tracker } = node;
  const { config, index } = tracker.config$.value;
  if (!isSettled(tracker.config$.value) || log.appliedIndex < index) return null;
  if (node.inherited() !== 'nothing') return null;
  // Two leaders that added each other would both give up their data.
  if (presence.isApplying) return null;
  const { notes } = node.replicated;
  const { online } = presence;
  // After an outage, an election can end before the first announcements arrive.
  if (!hasQuorum(config, (id) => online.has(id))) return null;
  const stays = (id: NodeId): boolean =>
    id === leader || !(online.get(id)?.isLeaving ?? presence.isAway(id));

  for (const id of notes.keys()) {
    if (!stays(id) && !isMember(config, id)) return log.dispatch({ note: id, value: null });
  }
  const changed = [...online].filter(
    ([id, each]) => stays(id) && notes.get(id) !== each.about && !startsElsewhere(each, program),
  );
  const admitted = changed.filter(([id], at) => notes.has(id) || notes.size + at < maxMembers);
  if (admitted.length > 0) {
    return merge(...admitted.map(([note, { about }]) => log.dispatch({ note, value: about })));
  }

  const staying = [...notes.keys()].filter(stays);
  const learners = staying.filter((id) => !config.voters.includes(id));
  if (!sameIds(learners, config.nonVoters)) {
    return log.changeConfig({ ...config, nonVoters: learners });
  }

  const needed = Math.max(index, presence.recentIndex);
  const newVoters = [
    ...config.voters.filter((id) => online.has(id) && stays(id)),
    ...learners.filter((id) => (online.get(id)?.appliedIndex ?? 0) >= needed),
  ].slice(0, maxVoters);
  // Any two of three voters can go on, while two voters need both. But a new version of the reducer
  // waits for all members, so an absent one must not stay then.
  if (newVoters.length === 2 && tracker.current.version >= program.version) {
    newVoters.push(...config.voters.filter((id) => !online.has(id)).slice(0, 1));
  }
  if (!sameIds(newVoters, config.voters)) {
    // A member may have crashed a moment ago. Without a majority, the change could never complete.
    return answers(node, newVoters, Math.floor(newVoters.length / 2) + 1).pipe(
      switchMap(() => {
        const nonVoters = learners.filter((id) => !newVoters.includes(id));
        return log.changeConfig({ ...config, newVoters, nonVoters });
      }),
    );
  }

  if (!online.get(leader)?.isLeaving || newVoters.length === 1) return null;
  return answers(node, newVoters, 2).pipe(switchMap(([, to = null]) => log.transferLeadership(to)));
}

/** Emits the first `count` of the members that answer from now on, beginning with the leader. */
function answers(
  { id, tracker, scheduler }: OwnView,
  members: readonly NodeId[],
  count: number,
): Observable<Set<NodeId>> {
  return tracker.sender$.pipe(
    startWith(id),
    scan((all, from) => (members.includes(from) ? all.add(from) : all), new Set<NodeId>()),
    first(({ size }) => size >= count),
    timeout({ first: tickMs, scheduler }),
  );
}
