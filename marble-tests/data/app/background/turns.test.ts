/** Tasks of one name and key take turns, and the last one runs. See ../timeline.ts. */
import type { Observable } from 'rxjs';
import {
  asyncScheduler,
  concat,
  concatWith,
  defer,
  EMPTY,
  finalize,
  interval,
  mergeMap,
  NEVER,
  Subject,
  take,
  throwError,
  timer,
} from 'rxjs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { editCall } from '../../../../adapters/data/app/admin/edits.js';
import type { Target } from '../../../../adapters/data/app/client/api.js';
import { targetOf } from '../../../../adapters/data/app/client/api.js';
import type { TaskContext } from '../../../../adapters/data/app/index.js';
import { withPrefix } from '../../../../adapters/data/store/internal.js';
import { app, command, disksOf, procedures, startJournal, task } from '../journal.js';
import { SteppedCluster } from '../stepped-cluster.js';
import { timeline } from '../timeline.js';

type Work = (letter: string, context: TaskContext<string>) => Observable<unknown>;

/** An attempt has a timeout of 6 s. `began$` and `ended$` emit its letter. */
function programOf(work: Work) {
  const began$ = new Subject<string>();
  const ended$ = new Subject<string>();
  const send = task(
    z.string(),
    (context, letter) => {
      began$.next(letter);
      return work(letter, context).pipe(finalize(() => ended$.next(letter)));
    },
    { timeoutMs: 6000, onFailed: 'note' },
  );
  const drop = command(({ cancel }) => cancel(send, 'k'));
  const tick = command(z.string(), ({ schedule }, letter) => schedule({ key: 'k' }, send, letter));
  return { program: app({ ...procedures, send, drop, tick }), began$, ended$ };
}

function start(work: Work = () => timer(3000), nodes = disksOf(5)) {
  const { program, began$, ended$ } = programOf(work);
  const journal = startJournal(nodes, program);
  const { calls } = targetOf(journal.cluster.node('b').command) as Target;
  const edit = (type: string) => () =>
    calls.command(editCall, [{ type, table: '$timers', key: 'send/k' }]);
  return { ...journal, began$, ended$, edit, send: journal.plan({ key: 'k' }, 'send') };
}

it(
  'a task waits for the running one of its key, and only the last waiting one runs',
  timeline(1000, ({ act, see }) => {
    const { send, plan, began$, ended$ } = start();
    act('-xyz----', send);
    act('--o-----', plan({ key: 'other' }, 'send'));
    see('-xo-z---', began$);
    see('----xo-z', ended$);
  }),
);

it.each(['a command', 'an operator'])('a task waits for one that %s has cancelled', (who) =>
  timeline(1000, ({ act, see }) => {
    const { send, plan, edit, began$ } = start();
    act('-x-y-', send);
    act('--c--', who === 'a command' ? plan({}, 'drop') : edit('cancel'));
    see('-x--y', began$);
  })(),
);

it(
  'a task that schedules its own key ends before the next one begins',
  timeline(1000, ({ act, see }) => {
    const { send, began$ } = start((letter, { run }) =>
      letter === 'x' ? concat(run('tick', 'y'), timer(3000)) : EMPTY,
    );
    act('-x---', send);
    see('-x--y', began$);
  }),
);

it(
  'the timeout ends a turn',
  timeline(1000, ({ act, see }) => {
    const { send, began$, ended$ } = start((letter) => (letter === 'x' ? NEVER : timer(1000)));
    act('-xy------', send);
    see('-x-----y-', began$);
    see('-------xy', ended$);
  }),
);

it(
  'the failure of a replaced task is reported, without a repetition or onFailed',
  timeline(1000, ({ act, see }) => {
    const fail$ = timer(3000).pipe(concatWith(throwError(() => new Error('down'))));
    const { send, began$, report$, noted$ } = start((letter) => (letter === 'x' ? fail$ : EMPTY));
    act('-xy--', send);
    see('-x--y', began$);
    see('----r', report$, { r: 'task send (replaced or cancelled): down' });
    see('-----', noted$);
  }),
);

it.each([
  ['before the failover', '-xy------', '---------'],
  ['after the failover', '-x---y---', '---------'],
  ['after a cancel', '-x---y---', '--c------'],
])('a task from %s waits for the timeout of the lost attempt, even at a retry', (_, sent, ended) =>
  timeline(1000, ({ act, cut, see }) => {
    const { cluster, send, edit, began$ } = start();
    act(sent, send);
    act(ended, edit('cancel'));
    cut('---a-----', cluster);
    act('------r--', edit('retry'));
    see('-x------y', began$);
  })(),
);

it(
  'a leader with a wrong date holds up a key for one timeout',
  timeline(1000, ({ act, cut, see }) => {
    let errorMs = 1e9;
    const now = () => asyncScheduler.now() + errorMs;
    const { cluster, send, began$ } = start(undefined, { now });
    act('-x--y-------', send);
    cut('--a---------', cluster);
    act('--b---------', () => (errorMs = 0));
    see('-x---------y', began$);
  }),
);

it(
  'the firings of a cron take turns if each schedules a task with one key',
  timeline(1000, ({ act, see }) => {
    const { plan, began$ } = start();
    act('-x--------', plan({ cron: '*/2 * * * * *', key: 'k' }, 'tick'));
    see('--x--x--x!', began$);
  }),
);

it(
  'a replaced task keeps its place among those that wait for a slot',
  timeline(1000, ({ act, see }) => {
    const { send, plan, noted$ } = start((letter, { run }) =>
      letter === 'o' ? timer(4000) : defer(() => run('note', letter)),
    );
    act('-o-o--', () => plan({}, 'send')('o'.repeat(32)));
    act('--x-y-', send);
    see('-----y', noted$);
  }),
);

it('a key that is scheduled in each transaction runs meanwhile, and at the end', async () => {
  const { program, began$, ended$ } = programOf((): Observable<0> => timer(20, cluster.virtual));
  const cluster = new SteppedCluster(program, disksOf(5));
  const events: number[] = [];
  for (const event$ of [began$, ended$]) event$.subscribe((text) => events.push(Number(text)));
  await cluster.pass(1000);
  interval(1, cluster.virtual)
    .pipe(
      take(300),
      mergeMap((count) => cluster.node('a').as('ann').command.tick(String(count))),
    )
    .subscribe();
  await cluster.pass(1000);
  expect(new Set(events).size).toBeGreaterThan(4);
  expect(events).toEqual([...events].sort((a, b) => a - b));
  expect(events.at(-1)).toBe(299);
});

it('no turn stays stored, not even that of a cancelled task whose leader was lost', async () => {
  const { program } = programOf((): Observable<0> => timer(1000, cluster.virtual));
  const cluster = new SteppedCluster(program, { ids: ['b'] });
  const ann = () => cluster.node('b').as('ann').command;
  const turns = () => cluster.storeOfB?.store.keys.count(withPrefix('$turns/'));
  await cluster.settle(ann().tick('x'));
  await cluster.pass(100);
  await cluster.settle(ann().drop());
  await cluster.deploy(program);
  await cluster.pass(8000);
  expect(turns()).toBe(1);
  await cluster.settle(ann().plan([{ key: 'other' }, 'send', 'y']));
  await cluster.pass(2000);
  expect(turns()).toBe(0);
});
