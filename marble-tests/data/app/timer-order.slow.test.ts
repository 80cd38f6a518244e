/** Timers keep their order, and tasks share their places and survive lost leaders. */
import { NEVER } from 'rxjs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import type { App, TaskOptions } from '../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { TaskSlots } from '../../../adapters/data/app/leader/background/task-slots.js';
import type { AppClusterOptions } from '../../../adapters/tools/testing/app-cluster.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const Plan = z.tuple([z.string(), z.number(), z.number()]);
/** The name, the input, and the time. */
type Plan = z.infer<typeof Plan>;

function setUp(options: AppClusterOptions = {}, taskOptions: TaskOptions = {}) {
  const runs: string[] = [];
  const programOf = (migrations = {}) => {
    const { command, task, app } = defineApp({
      user: z.string(),
      tables: { bids: table(z.number(), { migrations }), notes: table(z.number()) },
    });
    const append = (name: 'bids' | 'notes') =>
      command.internal(z.number(), ({ db }, value) => {
        runs.push(name);
        db[name].set(`${10_000 + db[name].count()}`, value);
      });
    const hang = (name: string) =>
      task(
        z.number(),
        ({ user }) => {
          runs.push(`${user ?? ''} ${name}`);
          return NEVER;
        },
        taskOptions,
      );
    return app({
      plan: command(z.array(Plan), ({ schedule }, plans) => {
        for (const [name, input, at] of plans) schedule({ at, key: `${input}` }, name, input);
      }),
      bid: append('bids'),
      note: append('notes'),
      hook: hang('hook'),
      ping: hang('ping'),
      mail: hang('mail'),
    });
  };
  const cluster = new SteppedCluster(programOf(), { writeMs: { a: 5, b: 5, c: 5 }, ...options });
  const plan = (plans: Plan[], user = 'ann') =>
    cluster.settle(cluster.node('b').as(user).command.plan(plans));
  const after = async (ms: number, name: 'bids' | 'notes'): Promise<number[]> => {
    await cluster.pass(ms);
    return cluster.select((db) => db[name].values());
  };
  return { cluster, programOf, runs, plan, after };
}

const many = (name: string, count: number, at: number, first = 0): Plan[] =>
  upTo(count).map((each) => [name, first + each, at]);

it.each([
  ['a failover', {}, ['a']],
  ['an overloaded log', { maxPending: 2 }, []],
])('keeps the order of timers through %s', async (_, limits, cut) => {
  const { cluster, runs, plan, after } = setUp({ limits, writeMs: { a: 30, b: 30, c: 30 } });
  await plan([...many('note', 700, 2000), ...many('hook', 30, 2000)]);
  await cluster.until(() => runs.length > 0);
  cluster.cut$.next(cut);
  expect(await after(8000, 'notes')).toEqual(upTo(700));
});

it('keeps the places of 2,000 timers during a migration, and runs those behind them', async () => {
  const { cluster, programOf, runs, plan, after } = setUp();
  await plan([['bid', 0, 0]]);
  await plan(many('bid', 1000, 5000, 1));
  await plan(many('bid', 1000, 5500, 1001));
  await plan([['note', 1, 6000]]);
  let isBroken = true;
  await cluster.deploy(programOf({ touch: (bid: number) => (isBroken ? 'invalid' : bid) }));
  expect(await after(8000, 'notes')).toEqual([1]);
  expect(runs).toHaveLength(2002);
  await plan([
    ['note', 2, 5200],
    ['bid', 2001, 7000],
  ]);
  expect(await after(500, 'notes')).toEqual([1, 2]);
  isBroken = false;
  expect(await after(62_000, 'bids')).toEqual(upTo(2002));
});

it.each([
  ['one user', ['ann hook', 'ann ping', 'ann mail'], 'bob mail'],
  ['one name', ['ann hook', 'bob hook', 'cy hook', 'di hook'], 'ann mail'],
  ['one user and name', ['ann hook'], 'bob hook'],
])('leaves places beside the hanging tasks of %s', async (_, hanging, other) => {
  const { cluster, runs, plan } = setUp();
  for (const [at, lane] of [...hanging, other].entries()) {
    const [user, name = ''] = lane.split(' ');
    await plan(many(name, 300, 0, at * 300), user);
    await cluster.pass(200);
  }
  expect(runs).toContain(other);
});

it('gives a free place to the next user, whatever the backlog of the others', () => {
  const places = new TaskSlots();
  for (const at of upTo(10_000)) places.add(`${at}`, { name: 'hook', user: `${at % 2}` });
  const taken = upTo(64).map(() => places.take());
  places.add('late', { name: 'hook', user: 'cy' });
  expect(places.take()).toBeUndefined();
  taken[0]?.release();
  expect(places.take()?.key).toBe('late');
});

it('runs a task with one attempt whose leader was lost before it began', async () => {
  const writeMs = { a: 100, b: 100, c: 100 };
  const { cluster, runs, plan } = setUp({ writeMs }, { attempts: 1, timeoutMs: 1000 });
  await plan([['mail', 0, 3000]]);
  await cluster.until(() => cluster.virtual.now() > 3000);
  cluster.cut$.next(['a']);
  await cluster.pass(500);
  expect(runs).toEqual([]);
  await cluster.pass(8000);
  expect(runs).toEqual(['ann mail']);
});

it.each([
  [1, 3],
  [20, 5],
])('pauses a task with %i attempts after %i lost leaders', async (attempts, lost) => {
  const { cluster, programOf, runs, plan } = setUp({}, { attempts, timeoutMs: 3000 });
  await plan([['mail', 0, 0]]);
  for (const count of upTo(lost)) {
    await cluster.until(() => runs.length > count);
    await cluster.deploy(programOf());
  }
  await cluster.pass(10_000);
  expect(runs).toHaveLength(lost);
  expect(cluster.reported).toEqual([expect.stringMatching(/^task mail .*leader was lost/)]);
  await cluster.pass(55_000);
  expect(runs).toHaveLength(lost + 1);
});

it('fails a task with one attempt after five lost leaders', async () => {
  let time = 0;
  const { cluster, programOf, runs, plan } = setUp({ now: () => time }, { attempts: 1 });
  await plan([['mail', 0, 0]]);
  for (const hours of upTo(10)) {
    time = hours * 3_600_000;
    await cluster.pass(3000);
    await cluster.deploy(programOf());
  }
  expect(runs).toHaveLength(5);
  expect(cluster.reported.map((text) => text.includes('last attempt)'))).toEqual([
    false,
    false,
    true,
  ]);
});

it.each([
  [3, [1], 'attempt 1 of 20'],
  [Infinity, [], 'last attempt'],
])('repeats a timer after pauses if %d of its runs lose the leader', async (lost, notes, end) => {
  let [time, runs] = [0, 0];
  const { command, app } = defineApp({ user: z.string(), tables: { notes: table(z.number()) } });
  const program = app({
    plan: command(({ schedule }) => schedule({ afterMs: 500 }, 'note')),
    note: command.internal(({ db }) => {
      runs += 1;
      if (runs <= lost) cluster.cut$.next([leader]);
      db.notes.set('n', 1);
    }),
  });
  const now = (): number => time;
  const cluster: SteppedCluster<App> = new SteppedCluster<App>(program, { now });
  let leader = '';
  for (const id of cluster.ids) {
    cluster.node(id).isLeader$.subscribe((leads) => {
      if (!leads) return;
      leader = id;
      cluster.cut$.next([]);
    });
  }
  await cluster.request('ann', 'plan', 'plan');
  for (time of [1000, 100_000, 1_000_000]) await cluster.pass(35_000);
  expect(await cluster.select((db) => db['notes']?.values())).toEqual(notes);
  expect(cluster.reported.at(-1)).toContain(`command note (${end})`);
});
