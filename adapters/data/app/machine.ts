/**
 * An app as a machine. The leader runs its code, and the log has only the resulting writes.
 *
 * The folders of `app/` are sorted by when their code runs. Imports go down this list, those of
 * types too, and ESLint checks that:
 *
 *     loose files    the entry points index.ts and node.ts; the assembly in local.ts and here
 *     admin/, auth/  the requests of administrators; the login
 *     live/          serves pages and local callers, on every node. Begin with sessions.ts
 *     leader/        runs commands, triggers, timers, tasks, crons and migrations.
 *                    Begin with leader.ts
 *     run/           what both need for each run of the app's code: time limit, statistics, errors
 *     data/          tables as ranges of keys, the indexes that each node derives, and the state of
 *                    triggers and migrations
 *     client/        the page: `connect`, and the hooks. It imports only the two folders below
 *     model/         what a program declares: tables, procedures, guards, triggers, migrations
 *     wire/          what page and node share: frames, JSON, patches, errors, time limits
 */
import type { Observable } from 'rxjs';
import {
  auditTime,
  defer,
  distinctUntilChanged,
  EMPTY,
  filter,
  ignoreElements,
  map,
  merge,
  of,
  startWith,
  switchMap,
  take,
  timer,
} from 'rxjs';
import { CommandFailed } from '../../errors.js';
import { describeWrite, keyQueries, storeStatus } from '../key-value/internal.js';
import type { Machine, NodeView, Service } from '../../node/replica/internal.js';
import { onEach, plainService } from '../../node/replica/internal.js';
import { stateOf } from '../store/internal.js';
import type { Edit } from './admin/edits.js';
import { editCall, importCall, runEdits } from './admin/edits.js';
import type { Import } from './admin/import-part.js';
import { fireCrons } from './leader/background/crons.js';
import { onlyCommands } from './data/app-state.js';
import { isAtOddsWithData, noticeOf, unreadinessOf } from './data/notices.js';
import { isHeld, pendingWork } from './data/work.js';
import { patienceMsFor } from './leader/supervision/announcements.js';
import { isCall } from './leader/commands/calls.js';
import type { CancelAll } from './leader/background/cancel-all.js';
import { cancelAllCall, cancelSome } from './leader/background/cancel-all.js';
import type { ServerCall } from './leader/commands/commands.js';
import { Commands } from './leader/commands/commands.js';
import { storeCursorSecret } from './leader/cursor-secret.js';
import { expireOutcomes } from './leader/commands/expiry.js';
import { beginHold, byHold, endHold, holdCall, resumeCall } from './leader/background/hold.js';
import { expireHolders } from './leader/holders.js';
import { leaderOf, untilLogged } from './leader/leader.js';
import { migrateTables } from './leader/migrations/migrations.js';
import { recordHandOvers, recordStop } from './leader/supervision/orderly-ends.js';
import { TransactionPipeline } from './leader/pipeline.js';
import { rankByProgram } from './leader/migrations/rank.js';
import type { CallAs } from './leader/background/task-attempt.js';
import { Tasks } from './leader/background/tasks.js';
import { runOwnTimers, Timers } from './leader/background/timers.js';
import type { Runtime } from './run/runtime.js';
import { nodeTimes, queryTimes } from './wire/time-limits.js';
import { runTriggers } from './leader/triggers/trigger-duties.js';
import {
  allowMissed,
  allowMissedCall,
  dismissCall,
  dismissTrigger,
} from './leader/triggers/trigger-entries.js';
import { triggerStatuses } from './data/trigger-status.js';

export interface AppMachine extends Machine {
  /** Subscribe before an orderly stop. Completes when the node may stop. */
  readonly beforeStop$: Observable<never>;
}

export function appMachine(runtime: Runtime, callAs: CallAs): AppMachine {
  const { state, warn, runLimit } = runtime;
  const { store } = state;
  let id = '';
  let beforeStop = (): Observable<never> => EMPTY;
  return {
    ...stateOf(store),
    loader: store,
    queries: keyQueries(store),
    describe: describeWrite,
    validate: (command) => (isCall(command) ? null : onlyCommands),
    start: (node) => {
      const pipeline = new TransactionPipeline(runtime, leaderOf(node));
      id = node.id;
      beforeStop = () => (pipeline.hasCountedWork ? recordStop(node, pipeline.commit$) : EMPTY);
      return serve(runtime, node, pipeline, callAs);
    },
    beforeStop$: defer(() => beforeStop()),
    status: () => {
      const stopped = runLimit.notice && `${runLimit.notice}: restart ${id}`;
      const notices = [stopped, state.tryRead(() => noticeOf(state))];
      return {
        ...storeStatus(store),
        isApp: true,
        triggers: state.tryRead(() => triggerStatuses(state)) ?? [],
        isHeld: state.tryRead(() => isHeld(state)) ?? false,
        work: state.tryRead(() => pendingWork(state)) ?? [],
        notice: notices.filter(Boolean).join('; ') || undefined,
        unreadiness: state.tryRead(() => unreadinessOf(state)),
      };
    },
    warn,
  };
}

function serve(
  runtime: Runtime,
  node: NodeView,
  pipeline: TransactionPipeline,
  callAs: CallAs,
): Service {
  const { state } = runtime;
  const { tracker, scheduler } = node;
  type Edits = readonly Edit<Uint8Array>[];
  const serverCalls = new Map<string, ServerCall>()
    .set(editCall, (draft, edits) => runEdits(runtime, draft, edits as Edits, scheduler))
    .set(importCall, (draft, input) => {
      const { edits, ...part } = input as Import & { readonly edits: Edits };
      return runEdits(runtime, draft, edits, scheduler, part);
    })
    .set(holdCall, (draft) => beginHold(draft, tracker.current.term))
    .set(cancelAllCall, (draft, input) => cancelSome(draft, input as CancelAll))
    .set(resumeCall, endHold)
    .set(dismissCall, dismissTrigger)
    .set(allowMissedCall, allowMissed);
  const commands = new Commands(runtime, pipeline, scheduler, serverCalls);
  const free$ = merge(
    defer(() => new Timers(runtime, node, pipeline).run()),
    defer(() => new Tasks(runtime, node, pipeline, callAs).run()),
    defer(() => fireCrons(runtime, node, pipeline)),
  );
  const held$ = defer(() => runOwnTimers(runtime, node, pipeline));
  const leading$ = merge(
    runTriggers(runtime, node, pipeline),
    expireOutcomes(state, node, pipeline),
    expireHolders(runtime, node, pipeline),
    storeCursorSecret(state, node, pipeline.commit$),
    migrateTables(runtime, node, pipeline),
    byHold(runtime, node, { free$, held$ }),
  );
  return {
    ...plainService(node),
    write: ({ command }, receiver) => {
      if (isCall(command)) commands.answer(command, receiver);
      else receiver.reject(new CommandFailed(onlyCommands));
    },
    patienceMs: (term) => patienceMsFor(runtime, term),
    rank$: rankByProgram(state, node),
    duties: [
      () => recordHandOvers(node, pipeline.commit$),
      () => onEach(tracker.whileLeader(of(0)), () => commands.onElected(node.lastPosition().term)),
      () => announceSlowQueries(runtime, node, pipeline),
      () => state.whileLoaded(warnOfData(runtime, node), scheduler),
      () => state.whileLoaded(tracker.whileLeader(leading$), scheduler),
    ],
  };
}

/** A query of several seconds still moves the leadership away, which frees the other nodes. */
function announceSlowQueries(
  { slowQuery$ }: Runtime,
  { tracker, scheduler }: NodeView,
  { announcements }: TransactionPipeline,
): Observable<never> {
  const announced$ = announcements.announce$('short').pipe(untilLogged(scheduler));
  const isRecent$ = timer(queryTimes.announcedForMs, scheduler).pipe(
    map(() => false),
    startWith(true),
  );
  return slowQuery$.pipe(
    switchMap(() => isRecent$),
    distinctUntilChanged(),
    switchMap((isRecent) => (isRecent ? tracker.whileLeader(announced$) : EMPTY)),
    ignoreElements(),
  );
}

function warnOfData({ state, warn }: Runtime, node: NodeView): Observable<never> {
  const { id, tracker, scheduler } = node;
  const { filling, fillingChanged$ } = state.indexes;
  const { progressMs, mismatchCheckMs } = nodeTimes;
  const mismatch$ = merge(of(0), tracker.applied$, fillingChanged$).pipe(
    auditTime(mismatchCheckMs, scheduler),
    filter(() => isAtOddsWithData(state)),
    take(1),
  );
  const stillFilling$ = merge(of(0), fillingChanged$).pipe(
    switchMap(() => (filling.size > 0 ? timer(progressMs, progressMs, scheduler) : EMPTY)),
  );
  return merge(
    onEach(mismatch$, () => warn(`${id} ${noticeOf(state) ?? ''}`)),
    onEach(stillFilling$, () => warn(`${id} ${unreadinessOf(state) ?? ''}`)),
  );
}
