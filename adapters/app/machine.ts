/** An app as a machine. The leader runs its code, and the log has only the resulting writes. */
import { auditTime, EMPTY, filter, merge, of, switchMap, take, takeUntil, timer } from 'rxjs';
import { CommandFailed } from '../errors.js';
import { describeWrite, keyQueries, storeStatus } from '../key-value/reads.js';
import type { Machine, NodeView, Service } from '../replica/index.js';
import { onEach, plainService } from '../replica/index.js';
import { stateOf } from '../store/index.js';
import { onlyCommands } from './data/app-state.js';
import { isAtOddsWithData, noticeOf, unreadinessOf } from './data/notices.js';
import { isAnnounced } from './leader/announcements.js';
import { isCall } from './leader/calls.js';
import type { Leader } from './leader/chain.js';
import { Chain } from './leader/chain.js';
import { Commands } from './leader/commands.js';
import { expireOutcomes } from './leader/expiry.js';
import { expireHolders } from './leader/holders.js';
import { migrateTables, progressMs } from './leader/migrations.js';
import { rankByMigrations } from './leader/rank.js';
import { announceSlowQueries, patienceForQueries } from './leader/slow-queries.js';
import type { CallAs } from './leader/task-attempt.js';
import { Timers } from './leader/timers.js';
import type { Runtime } from './runtime.js';
import { maxRunMs } from './runtime.js';

const patienceMs = maxRunMs + 2000;

export function appMachine(runtime: Runtime, callAs: CallAs): Machine {
  const { state, warn } = runtime;
  const { store } = state;
  return {
    ...stateOf(store),
    queries: keyQueries(store),
    describe: describeWrite,
    validate: (command) => (isCall(command) ? null : onlyCommands),
    start: (node) => serve(runtime, node, callAs),
    status: () => ({
      ...storeStatus(store),
      isApp: true,
      notice: state.ifLoaded(() => noticeOf(state)),
      unreadiness: state.ifLoaded(() => unreadinessOf(state)),
    }),
    warn,
  };
}

function serve(runtime: Runtime, node: NodeView, callAs: CallAs): Service {
  const { state, warn } = runtime;
  const { id, tracker, scheduler } = node;
  const { filling, fillingChanged$ } = state.indexes;
  const chain = new Chain(runtime, leaderOf(node));
  const commands = new Commands(runtime, chain, scheduler);
  const mismatch$ = merge(tracker.applied$, fillingChanged$).pipe(
    auditTime(1000, scheduler),
    filter(() => isAtOddsWithData(state)),
    take(1),
  );
  const stillFilling$ = merge(of(0), fillingChanged$, state.store.dropped$).pipe(
    switchMap(() => (filling.size > 0 ? timer(progressMs, progressMs, scheduler) : EMPTY)),
  );
  return {
    ...plainService(node),
    write: ({ command }, receiver) => {
      if (isCall(command)) commands.answer(command, receiver);
      else receiver.reject(new CommandFailed(onlyCommands));
    },
    patienceMs: (term) => (isAnnounced(state, term) ? patienceMs : patienceForQueries(state, term)),
    rank$: rankByMigrations(state, node),
    duties: [
      () => onEach(mismatch$, () => warn(`${id} ${noticeOf(state) ?? ''}`)),
      () => onEach(stillFilling$, () => warn(`${id} ${unreadinessOf(state) ?? ''}`)),
      () => onEach(tracker.whileLeader(of(0)), () => commands.onElected(node.lastPosition().term)),
      () => expireOutcomes(state, node, chain),
      () => expireHolders(state, node, chain),
      () => announceSlowQueries(runtime, node, chain),
      () => migrateTables(runtime, node, chain),
      () => new Timers(runtime, node, chain, callAs).run(),
    ],
  };
}

function leaderOf({ id, tracker, scheduler, log: { requests } }: NodeView): Leader {
  const lost$ = merge(
    tracker.leader$.pipe(filter((leader) => leader !== id)),
    tracker.phase$.pipe(filter((phase) => phase === 'ended')),
  );
  return {
    scheduler,
    term: () =>
      tracker.leader$.value === id && tracker.phase !== 'ended' ? tracker.current.term : null,
    wait: (ms, work) =>
      void timer(ms, scheduler).pipe(takeUntil(lost$)).subscribe({ complete: work }),
    log: (command, receiver) => requests.dispatch({ requestId: null, command }, receiver),
    confirm: (receiver) => requests.read(receiver),
  };
}
