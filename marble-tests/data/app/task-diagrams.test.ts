/** When the attempts of a task begin and end. See timeline.ts. */
import type { ObservableInput } from 'rxjs';
import {
  asyncScheduler,
  distinct,
  EMPTY,
  fromEvent,
  map,
  mergeMap,
  NEVER,
  Subject,
  throwError,
  timer,
} from 'rxjs';
import { it } from 'vitest';
import { z } from 'zod';
import type { TaskContext, TaskOptions } from '../../../adapters/data/app/index.js';
import { app, disksOf, procedures, startJournal, task } from './journal.js';
import { timeline } from './timeline.js';

type Work = (context: TaskContext<string>, letter: string) => ObservableInput<unknown>;

const hangsOnce: Work = ({ attempt, run }, letter) => (attempt === 1 ? NEVER : run('note', letter));

/** `attempt$`, `aborted$` and `newKey$` emit the numbers of attempts. */
function start(work: Work, options: TaskOptions = {}, nodes = disksOf(5)) {
  const context$ = new Subject<TaskContext<string>>();
  const mail = task(
    z.string(),
    (context, letter) => {
      context$.next(context);
      return work(context, letter);
    },
    options,
  );
  const journal = startJournal(nodes, app({ ...procedures, mail }));
  const number = map(({ attempt }: TaskContext<string>) => String(attempt));
  return {
    ...journal,
    mail: journal.plan({}, 'mail'),
    attempt$: context$.pipe(number),
    aborted$: context$.pipe(
      mergeMap((context) => fromEvent(context.signal, 'abort', () => context)),
      number,
    ),
    newKey$: context$.pipe(
      distinct(({ idempotencyKey }) => idempotencyKey),
      number,
    ),
  };
}

it(
  'a task begins only after the commit of its command',
  timeline(10, ({ ask, see, outcome$ }) => {
    const { mail, attempt$ } = start(() => EMPTY, {}, disksOf(30));
    ask('1s x------', mail);
    see('1s ---c---', outcome$, { c: undefined });
    see('1s ------1', attempt$);
  }),
);

it(
  'a failing task is repeated with one key and doubling pauses, and then onFailed runs',
  timeline(1000, ({ act, see }) => {
    const fail: Work = () => throwError(() => new Error('down'));
    const { mail, attempt$, newKey$, noted$, report$ } = start(fail, {
      attempts: 4,
      onFailed: 'note',
    });
    const report = (attempt: number) => `task mail (attempt ${attempt} of 4): down`;
    const reports = {
      1: report(1),
      2: report(2),
      3: report(3),
      4: 'task mail (last attempt): down',
    };
    act('-x-------', mail);
    see('-12-3---4', attempt$);
    see('-1-------', newKey$);
    see('-12-3---4', report$, reports);
    see('--------x', noted$);
  }),
);

it(
  'a refusal ends a task at once',
  timeline(1000, ({ act, see }) => {
    const { mail, attempt$, noted$ } = start(({ run }) => run('note', 'R'), { onFailed: 'note' });
    act('-x', mail);
    see('-1', attempt$);
    see('-x', noted$);
  }),
);

it(
  'a task is aborted at its timeout, and runs again with the same key',
  timeline(1000, ({ act, see }) => {
    const { mail, attempt$, aborted$, newKey$, noted$ } = start(hangsOnce, { timeoutMs: 3000 });
    act('-x----', mail);
    see('-1---2', attempt$);
    see('----1-', aborted$);
    see('-1----', newKey$);
    see('-----x', noted$);
  }),
);

it(
  'a task is aborted at a failover, and repeated after its timeout even with one attempt',
  timeline(1000, ({ act, cut, see }) => {
    // The next leader waits one more second, in which the old one may store a failure.
    const options = { timeoutMs: 6000, attempts: 1 };
    const { cluster, mail, attempt$, aborted$, newKey$, noted$ } = start(hangsOnce, options);
    act('-x-------', mail);
    cut('--a------', cluster);
    see('-1------2', attempt$);
    see('--1------', aborted$);
    see('-1-------', newKey$);
    see('--------x', noted$);
  }),
);

it(
  'a slow task holds up no command, timer or other task',
  timeline(1000, ({ act, see }) => {
    const { ann, plan, mail, noted$ } = start(({ run }, letter) =>
      timer(6000).pipe(mergeMap(() => run('note', letter))),
    );
    act('-xy------', mail);
    act('---c-----', ann.command.note);
    act('----t----', plan({ afterMs: 1000 }));
    see('---c-t-xy', noted$);
  }),
);

it(
  'the tasks of several firings overlap',
  timeline(1000, ({ act, see }) => {
    const { plan, attempt$, noted$ } = start(({ run }, letter) =>
      timer(5000).pipe(mergeMap(() => run('note', letter))),
    );
    act('-x---------', plan({ cron: '*/2 * * * * *', key: 'k' }, 'mail'));
    see('--1-1-1-1-!', attempt$);
    see('-------x-x!', noted$);
  }),
);

it(
  'a task that was set after the clock went back runs at its time, and not early',
  timeline(1000, ({ act, see }) => {
    let errorMs = 100_000;
    const now = () => asyncScheduler.now() + errorMs;
    const { mail, plan, attempt$ } = start(() => NEVER, {}, { now });
    act('-x------', mail);
    act('--b-----', () => (errorMs = 0));
    act('---y----', plan({ at: 7000 }, 'mail'));
    see('-1-----1', attempt$);
  }),
);
