/** The background work of an app, most of it on the leader. */
import { auditTime, filter, merge, of, take, takeUntil, timer } from 'rxjs';
import { onEach } from '../../replica/duties/duty.js';
import type { Duty } from '../../replica/duties/duty.js';
import type { Runtime } from '../runtime.js';
import { maxRunMs } from '../runtime.js';
import { isAnnounced } from './announcements.js';
import { Chain } from './chain.js';
import { Commands } from './commands.js';
import { expireOutcomes } from './expiry.js';
import { migrateTables } from './migrations.js';
import type { CallAs } from './timers.js';
import { Timers } from './timers.js';

const patienceMs = maxRunMs + 2000;

export function leadApp<S>(runtime: Runtime, callAs: CallAs): Duty<S> {
  return (node) => {
    const { requests } = node.state.machine;
    const { tracker, scheduler, options } = node;
    const lost$ = merge(
      tracker.leader$.pipe(filter((id) => id !== options.id)),
      tracker.phase$.pipe(filter((phase) => phase === 'ended')),
    );
    const chain = new Chain(runtime, {
      scheduler,
      term: () =>
        tracker.leader$.value === options.id && tracker.phase !== 'ended'
          ? tracker.current.term
          : null,
      wait: (ms, work) =>
        void timer(ms, scheduler).pipe(takeUntil(lost$)).subscribe({ complete: work }),
      log: (command, receiver) => requests.dispatch({ requestId: null, command }, receiver),
      confirm: (receiver) => requests.read(receiver),
    });
    const commands = new Commands(runtime, chain, scheduler);
    runtime.state.onCall = (call, receiver) => commands.answer(call, receiver);
    const { state } = runtime;
    options.application.patienceMs = (term) => (isAnnounced(state, term) ? patienceMs : 0);
    const mismatch$ = node.tracker.applied$.pipe(
      auditTime(1000, node.scheduler),
      filter(() => state.isAtOddsWithData),
      take(1),
    );
    return merge(
      onEach(mismatch$, () => state.warn(`${node.options.id} ${state.notice ?? ''}`)),
      onEach(tracker.whileLeader(of(0)), () =>
        commands.onElected(node.core.node.log.lastPosition.term),
      ),
      expireOutcomes(state, node, chain),
      migrateTables(runtime, node, chain),
      new Timers(runtime, node, chain, callAs).run(),
    );
  };
}
