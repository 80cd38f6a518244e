/** Crons through failovers, deploys, downtime and changes of daylight saving time. */
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import type { When } from '../../../adapters/data/app/index.js';
import { ConfigError, cron, defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import { AppCluster } from '../../../adapters/tools/testing/app-cluster.js';
import { withPrefix } from '../../../adapters/data/store/internal.js';
import { marbles } from '../../marbles.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];
const { command, query, task, app } = defineApp({
  user: z.string(),
  tables: { runs: table(z.string()) },
});

const note = command.internal(({ db, cronTime = NaN, user }) => {
  const time = new Date(cronTime).toISOString().slice(8, 19).replace(/:00$/, '');
  db.runs.set(String(db.runs.count()).padStart(5), user ? `${user} ${time}` : time);
});
const others = {
  runs: query(({ db }) => db.runs.values()),
  start: command(z.custom<When>(), ({ schedule }, when) => schedule(when, 'note')),
  end: command(({ cancel, user }) => cancel('note', user)),
};
const plain = app({ ...others, note });
const every = (expression: string, timeZone = 'UTC') =>
  app({ ...others, note: cron(expression, note, { timeZone }) });

function start(program: typeof plain, date = '2027-01-01') {
  const clock = { now: Date.parse(date) };
  const cluster = new SteppedCluster(program, { now: () => clock.now });
  const after = async (ms: number) => {
    await cluster.settle(cluster.advance(ms));
    return cluster.select((db) => db.runs.values());
  };
  const timers = () => cluster.storeOfB?.store.keys.count(withPrefix('$timers/'));
  return {
    cluster,
    clock,
    after,
    timers,
    ann: cluster.node('b').as('ann').command,
  };
}

it.each([
  ['30 2 * * *', 'Europe/Berlin', '2027-03-27', 3 * day, '27T01:30 28T01:00 29T00:30'],
  ['30 2 * * *', 'Europe/Berlin', '2027-10-30', 3 * day, '30T00:30 31T00:30 01T01:30'],
  ['30 2,14 * * *', 'Europe/Berlin', '2027-03-28', day, '28T01:00 28T12:30'],
  ['30 2,14 * * *', 'Europe/Berlin', '2027-10-31', day, '31T00:30 31T13:30'],
  ['30 * * * *', 'Europe/Berlin', '2027-03-28', 3 * hour, '28T00:30 28T01:30 28T02:30'],
  ['30 * * * *', 'Europe/Berlin', '2027-10-31', 3 * hour, '31T00:30 31T01:30 31T02:30'],
  ['0 */2 * * *', 'Europe/Berlin', '2027-03-28', 4 * hour, '28T02:00 28T04:00'],
  ['30 1 * * *', 'America/New_York', '2027-11-07', 2 * day, '07T05:30 08T06:30'],
  ['0 9 * * SAT,SUN', 'Asia/Kolkata', '2027-01-01', 7 * day, '02T03:30 03T03:30'],
  ['0 0 0 2 1 * 2027', 'UTC', '2027-01-01', 800 * day, '02T00:00'],
])('%s in %s fires from %s on', async (expression, zone, date, ms, expected) => {
  expect((await start(every(expression, zone), date).after(ms)).join(' ')).toBe(expected);
});

it('a week of hourly tasks passes outside of virtual time, with their repetitions', async () => {
  const attempts: unknown[] = [];
  const work = task(
    async ({ cronTime, attempt }) => {
      await Promise.resolve(attempts.push(cronTime));
      if (cronTime === hour && attempt === 1) throw new Error('later');
    },
    { backoffMs: minute },
  );
  const cluster = new AppCluster(app({ work: cron('@hourly', work) }), {
    now: () => 0,
    onError: () => undefined,
  });
  onTestFinished(() => cluster.stop());
  await cluster.advance(7 * day);
  expect(attempts).toEqual([hour, ...upTo(168).map((at) => (at + 1) * hour)]);
});

it(
  'fires in a marble diagram, which still ends',
  marbles((m) => {
    const runs$ = new AppCluster(every('*/10 * * * *')).connect('ann').query.runs();
    m.expect(runs$).toBeObservable('400ms a 599599ms b', {
      a: [],
      b: ['01T00:10'],
    });
  }),
);

it(
  'a marble diagram advances by a week',
  marbles((m) => {
    const { connect, advance } = new AppCluster(every('0 8 * * WED'));
    m.cold('1s a').subscribe(() => void advance(7 * day));
    m.expect(connect('ann').query.runs()).toBeObservable('400ms a 599ms b', {
      a: [],
      b: ['07T08:00'],
    });
  }),
);

it('each firing runs once while leaders are cut off and restarted', async () => {
  const program = every('* * * * * *');
  const cluster = new SteppedCluster(program, {
    writeMs: { a: 30, b: 50, c: 70 },
  });
  await cluster.pass(2000);
  for (const round of upTo(18)) {
    const id = cluster.ids[round % 3] ?? '';
    await cluster.pass(1000 - (cluster.virtual.frame % 1000) + round * 20);
    if (round % 2) await cluster.deploy(program, round === 9 ? cluster.ids : [id]);
    else cluster.cut$.next([id]);
    await cluster.pass(1500);
    cluster.cut$.next([]);
  }
  const passed = Math.floor(cluster.virtual.frame / 1000);
  await cluster.pass(3000);
  const runs = await cluster.select((db) => db.runs.take(passed).values());
  expect(runs.map((time) => Date.parse(`1970-01-${time}Z`) / 1000 - 1)).toEqual(upTo(passed));
});

it('the next leader resumes a cron that has fired under a wrong year', async () => {
  const { cluster, clock, after } = start(every('@hourly'), '2037-01-20');
  await after(hour);
  clock.now = Date.parse('2027-01-01');
  await cluster.deploy(every('@hourly'));
  expect(await after(hour)).toEqual(['20T01:00', '01T02:00']);
});

it('a deploy adds, changes and removes a cron', async () => {
  const { cluster, after, timers } = start(plain);
  for (const program of [every('0 8 * * *'), every('0 6 * * *', 'Europe/Berlin'), plain]) {
    await after(day);
    await cluster.deploy(program);
  }
  expect(await after(day)).toEqual(['02T08:00', '03T05:00']);
  expect([timers(), cluster.reported]).toEqual([0, []]);
});

it('a command starts, replaces and cancels the cron of its user', async () => {
  const { cluster, clock, after, ann } = start(plain);
  await cluster.settle(ann.start({ cron: '0 8 * * *', key: 'ann' }));
  clock.now += 8 * hour;
  await cluster.settle(ann.start({ cron: '0 8 * * *', key: 'ann' }));
  await after(0);
  await cluster.settle(ann.start({ cron: '0 8 * * *', timeZone: 'Asia/Tokyo', key: 'ann' }));
  cluster.cut$.next(['a']);
  await after(day);
  expect(await cluster.settle(ann.end())).toBe(true);
  expect(await after(7 * day)).toEqual(['ann 01T08:00', 'ann 01T23:00']);
});

it('the cron of a user waits while the program lacks its command', async () => {
  const { cluster, after, ann, timers } = start(plain);
  await cluster.settle(ann.start({ cron: '@daily', key: 'ann' }));
  await cluster.deploy(app(others));
  await after(2 * day + hour);
  expect([timers(), ...cluster.reported]).toEqual([
    1,
    expect.stringMatching(/^cron note: .*deploy/),
  ]);
  await cluster.deploy(plain);
  expect(await after(day)).toEqual(['ann 02T00:00', 'ann 04T00:00']);
});

it('a new expression does not fire at a time that the old one has missed', async () => {
  const { cluster, clock, after } = start(every('* * * * *'));
  await after(0);
  await cluster.deploy(every('@daily'));
  clock.now += hour;
  expect(await after(day)).toEqual(['02T00:00']);
});

it('500 crons of the same minute fire once each', async () => {
  const { cluster, after, ann } = start(plain);
  await cluster.settle(
    Promise.all(upTo(500).map((at) => ann.start({ cron: '@daily', key: String(at) }))),
  );
  expect(await after(day)).toHaveLength(500);
});

it.each([
  ['have failed, the oldest is dropped', new Refused('no'), 0],
  ['wait, the next is skipped and reported', new Error('down'), 200],
])('when 1,000 firings %s', async (_, error, skipped) => {
  const work = cron(
    '* * * * * *',
    task(() => Promise.reject(error), { backoffMs: day }),
  );
  const { cluster, clock, after, timers } = start(app({ ...plain.procedures, work }));
  for (const ms of [0, 5, 5, 5, 5].map((each) => each * minute)) {
    clock.now += ms;
    await after(0);
  }
  expect(timers()).toBe(1001);
  expect(cluster.reported.filter((text) => text.startsWith('cron work'))).toHaveLength(skipped);
});

it.each([
  [() => every('61 * * * *'), /"61 \* \* \* \*" is invalid \(.*minute/],
  [() => every('8:00'), /give minute, hour/],
  [() => every('0 0 30 2 *'), /never fires/],
  [() => every('@daily', 'Berlin'), /"Berlin" is no time zone/],
  [() => cron('@daily', note, { timezone: 'UTC' } as object), /only option/],
  [
    () =>
      cron(
        '@daily',
        command.internal(z.string(), () => 0),
      ),
    /no input/,
  ],
  // @ts-expect-error A page could call it.
  [() => cron('@daily', others.end), /command.internal or a task/],
])('refuses the definition %#', (define, message) => {
  expect(define).toThrow(ConfigError);
  expect(define).toThrow(message);
});

it.each([
  [{ cron: '@daily' }, /needs the key/],
  [{ cron: '@daily', key: '', afterMs: 1 }, /takes \{ cron/],
  [{ cron: '@daily', key: '', timeZone: '' }, /no time zone/],
])('schedule refuses %j', async (when, message) => {
  const { cluster, ann, timers } = start(plain);
  expect(await cluster.codeOf(ann.start(when))).toBe('rxraft/internal');
  expect([timers(), ...cluster.reported]).toEqual([0, expect.stringMatching(message)]);
});
