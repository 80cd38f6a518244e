/** What a hold does to running tasks, due timers and crons. See timeline.ts. */
import type { ObservableInput } from 'rxjs';
import { EMPTY, fromEvent, map, mergeMap, NEVER, Subject, timer } from 'rxjs';
import { it, vi } from 'vitest';
import { z } from 'zod';
import { editCall } from '../../../adapters/data/app/admin/edits.js';
import type { Target } from '../../../adapters/data/app/client/api.js';
import { targetOf } from '../../../adapters/data/app/client/api.js';
import type { TaskContext, TaskOptions } from '../../../adapters/data/app/index.js';
import { cancelAllCall } from '../../../adapters/data/app/leader/background/cancel-all.js';
import { byHold, holdCall, resumeCall } from '../../../adapters/data/app/leader/background/hold.js';
import { app, disksOf, procedures, startJournal, task } from './journal.js';
import { timeline } from './timeline.js';

type Work = (context: TaskContext<string>) => ObservableInput<unknown>;

const hangsOnce: Work = ({ attempt }) => (attempt === 1 ? NEVER : EMPTY);

/** `mailed$` and `aborted$` emit the letter of each attempt. */
function start(work: Work = () => EMPTY, options: TaskOptions = {}, nodes = {}) {
  vi.spyOn(console, 'warn').mockReturnValue();
  const attempt$ = new Subject<[AbortSignal, string]>();
  const mail = task(
    z.string(),
    (context, letter) => {
      attempt$.next([context.signal, letter]);
      return work(context);
    },
    options,
  );
  const journal = startJournal(nodes, app({ ...procedures, mail }));
  const call = (name: string, input: unknown) =>
    (targetOf(journal.cluster.node('b').command) as Target).calls.command(name, input);
  return {
    ...journal,
    mailed$: attempt$.pipe(map(([, letter]) => letter)),
    aborted$: attempt$.pipe(
      mergeMap(([signal, letter]) => fromEvent(signal, 'abort', () => letter)),
    ),
    /** `h` holds, and `r` resumes. */
    brake: (marble: string) => call(marble === 'h' ? holdCall : resumeCall, null),
    cancelAll: (name: string) => () => call(cancelAllCall, { name }),
    edit: (type: string, key: string) => () => call(editCall, [{ type, table: '$timers', key }]),
  };
}

it(
  'aborts a running task, and lets a due timer and a cron wait until it ends',
  timeline(1000, ({ act, see }) => {
    const { plan, brake, noted$, mailed$, aborted$ } = start(hangsOnce, { timeoutMs: 3000 });
    act('---h---r---', brake);
    act('-m---------', plan({}, 'mail'));
    see('-m-----m---', mailed$);
    see('---m-------', aborted$);
    act('-t---------', plan({ afterMs: 3000 }));
    act('-c---------', plan({ key: 'c', cron: '2,5,11 * * * * *' }));
    see('--c----(tc)c', noted$);
  }),
);

it(
  'costs a task none of its attempts, however often it aborts one',
  timeline(1000, ({ act, see }) => {
    const hangs: Work = ({ attempt }) => (attempt < 7 ? NEVER : EMPTY);
    const options = { attempts: 1, timeoutMs: 1500, backoffMs: 1 };
    const { plan, brake, mailed$, report$ } = start(hangs, options);
    act('-m------------', plan({}, 'mail'));
    act('--hrhrhrhrhrhr', brake);
    see('-m-m-m-m-m-m-m', mailed$);
    see('--------------', report$);
  }),
);

it(
  'repeats an aborted attempt only after its timeout, because it may ignore its signal',
  timeline(1000, ({ act, see }) => {
    const { plan, brake, mailed$ } = start(hangsOnce, { timeoutMs: 5000, backoffMs: 1 });
    act('-m-----', plan({}, 'mail'));
    act('--hr---', brake);
    see('-m----m', mailed$);
  }),
);

it(
  'lets commands and queries work, and lasts through a failover and a restart of all nodes',
  timeline(1000, ({ act, ask, cut, run, see, outcome$ }) => {
    const { cluster, ann, mailed$, plan, brake } = start();
    ask('-hh---------rr-', brake);
    see('-yn---------yn-', outcome$, { y: true, n: false });
    act('--t------------', plan({}, 'note'));
    act('--m-----------n', plan({}, 'mail'));
    act('---c-----------', ann.command.note);
    cut('----a-.--------', cluster);
    run('-------!^------', cluster);
    see('.--c--------t--', ann.query.last());
    see('------------m-n', mailed$);
  }),
);

it(
  'stops the work that becomes due while the hold is on its way to the disks',
  timeline(1000, ({ act, see }) => {
    const { plan, brake, edit, noted$, mailed$ } = start(() => EMPTY, {}, disksOf(150));
    const justBefore = () => timer(950).subscribe(() => void brake('h'));
    act('-t-------', plan({ at: 4000 }));
    act('-m-------', plan({ at: 4000 }, 'mail'));
    act('-c-------', plan({ key: 'c', cron: '4 * * * * *' }));
    act('---h-----', justBefore);
    // Only a firing that has not happened can be skipped.
    act('------s--', edit('skip', 'note/c'));
    act('--------r', brake);
    see('--------t', noted$);
    see('--------m', mailed$);
  }),
);

it(
  'an operator cancels a task and skips the due firings of a cron, and the rest runs',
  timeline(1000, ({ act, see }) => {
    const { mailed$, plan, brake, edit } = start();
    act('-h----r--', brake);
    act('-x-------', plan({ key: 'x' }, 'mail'));
    act('-s-------', plan({ key: 's', cron: '2,3,8 * * * * *' }, 'mail'));
    act('-k-------', plan({ key: 'k', cron: '2 * * * * *' }, 'mail'));
    act('----c----', edit('cancel', 'mail/x'));
    act('----ss---', edit('skip', 'mail/s'));
    see('------k-s', mailed$);
  }),
);

it(
  'cancel --all removes an aborted and a pending task, and leaves a cron and other names',
  timeline(1000, ({ act, see }) => {
    const { mailed$, noted$, plan, brake, cancelAll } = start(hangsOnce, { timeoutMs: 60_000 });
    act('--h--r---', brake);
    act('-a-p-----', plan({}, 'mail'));
    act('---t-----', plan({}, 'note'));
    act('---c-----', plan({ key: 'c', cron: '7 * * * * *' }, 'mail'));
    act('----x----', cancelAll('mail'));
    see('-a-----c-', mailed$);
    see('-----t---', noted$);
  }),
);

it(
  'a leader does not warn of a hold that has ended later in its stored log',
  timeline(1000, ({ act, see }) => {
    const [applied$, warned$] = [new Subject<void>(), new Subject<string>()];
    let hold: object | null = null;
    const runtime = {
      state: { store: { keys: { get: () => hold } } },
      warn: () => warned$.next('w'),
    };
    // A read waits until the leader has applied all earlier entries.
    const node = { tracker: { applied$ }, log: { read: () => timer(2000) } };
    const apply = (marble: string) => {
      hold = marble === 'h' ? {} : null;
      applied$.next();
    };
    act('-hr--h--', apply);
    see('--------', byHold(runtime as never, node as never, { free$: EMPTY, held$: EMPTY }));
    see('-------w', warned$);
  }),
);
