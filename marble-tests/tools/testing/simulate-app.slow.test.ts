/** `simulateApp` passes a right app, and finds wrong ones. */
import { firstValueFrom } from 'rxjs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { AppError, codes } from '../../../adapters/data/app/wire/errors.js';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import { type AppSimulationOptions, simulateApp } from '../../../adapters/tools/index.js';

const { command, query, task, app } = defineApp({
  user: z.string(),
  tables: { tickets: table(z.number()) },
});
const broken = (): never => {
  throw new Error('oops');
};
let issued = 0;

const shop = app({
  buy: command(({ db, schedule }) => {
    if (db.tickets.count() >= 2) throw new Refused('sold out');
    const id = crypto.randomUUID();
    db.tickets.set(id, Date.now());
    schedule({ afterMs: 200 * Math.random() }, 'expire', id);
    return [id, Date.now()];
  }),
  expire: command(z.string(), ({ db }, id) => db.tickets.delete(id)),
  add: command(z.string(), ({ db }, id) => db.tickets.set(id, 0)),
  issue: command(({ db }) => db.tickets.set(`${(issued += 1)}`, issued)),
  later: command(z.tuple([z.string(), z.number()]), ({ schedule }, [name, afterMs]) =>
    schedule({ afterMs }, name),
  ),
  sold: query(({ db }) => db.tickets.count()),
  badCommand: command(broken),
  badQuery: query(broken),
  badTask: task(z.unknown(), broken),
});

type Options = Partial<AppSimulationOptions<typeof shop>>;

const run = (options: Options) =>
  simulateApp(shop, {
    seed: 1,
    users: ['ann', 'bob', 'eve'],
    act: (page) => page.command.buy(),
    invariant: (db) => db.tickets.count() <= 2,
    ...options,
  });

it('a seed gives one run, also with clocks and random numbers in commands', async () => {
  const globals = () => [Math.random, Date.now, Object.getOwnPropertyNames(crypto)];
  const before = globals();
  const [first, again, other] = await Promise.all([run({}), run({}), run({ seed: 2 })]);
  expect(again).toEqual(first);
  expect(other).not.toEqual(first);
  expect(Math.min(first.resolved, first.rejected)).toBeGreaterThan(10);
  for (const fault of ['is cut off', 'crashes', 'starts']) {
    expect([first.events, other.events].join()).toContain(fault);
  }
  expect(globals()).toEqual(before);
});

it('takes an abort after lost leaders for a result of its own faults', async () => {
  const lost = new AppError(codes.aborted, 'two leaders were lost during command buy');
  await expect(run({ durationMs: 100, act: () => Promise.reject(lost) })).resolves.toBeDefined();
});

it.each<[string, Options, RegExp]>([
  [
    'a check on the page instead of in the command',
    {
      act: async (page, _, user) => {
        if ((await firstValueFrom(page.query.sold())) < 2) await page.command.add(user);
        await page.command.expire(user);
      },
    },
    /^seed 1: the invariant has failed: it returned false\n.* ms {2}"ann" add\("ann"\)/s,
  ],
  [
    'a wrong state within a batch',
    {
      act: (page) => Promise.all([page.command.add('x'), page.command.expire('x')]),
      invariant: (db) => db.tickets.count() === 0,
    },
    /the invariant/,
  ],
  [
    'a counter outside of the tables, which only faults expose',
    {
      durationMs: 120_000,
      act: (page) => page.command.issue(),
      invariant: ({ tickets }) => tickets.count() === 0 || !!tickets.get(`${tickets.count()}`),
    },
    /the invariant/,
  ],
  ['a command that throws', { act: (page) => page.command.badCommand() }, /badCommand .*oops/],
  ['a query that throws', { act: (page) => firstValueFrom(page.query.badQuery()) }, /Query .*oops/],
  ['a task that throws', { act: (page) => page.command.later(['badTask', 0]) }, /badTask .*oops/],
  [
    'a timer that throws after ten minutes',
    { act: (page) => page.command.later(['badCommand', 600_000]) },
    /badCommand .*oops/,
  ],
  ['an action that throws', { act: broken }, /act has failed: oops/],
  ['a setup that never ends', { setup: () => new Promise(() => undefined) }, /does not end/],
  [
    'an async invariant',
    { invariant: () => Promise.resolve(true) },
    /invariant .* must not be async/,
  ],
  ['no users', { users: [] }, /users/],
  ['no seed', { seed: NaN }, /give an integer/],
  ['no end', { durationMs: Infinity }, /durationMs/],
])('reports %s', async (_, options, message) => {
  await expect(run(options)).rejects.toThrow(message);
});

it('checks nothing during the setup, and lets expected errors pass', async () => {
  const { events } = await run({
    durationMs: 500,
    setup: async (node) => {
      for (const id of ['x', 'y']) await node.as('ann').command.add(id);
    },
    act: (page) => page.command.later(['badTask', 0]),
    invariant: (db) => db.tickets.count() === 2,
    isExpected: (_, source) => source.startsWith('task badTask'),
  });
  expect(events.join()).toContain('oops');
});
