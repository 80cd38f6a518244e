/** Each function that takes a `db` also takes the spread or the Proxy that a guard makes. */
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { defineLogin } from '../../../adapters/data/app/auth/index.js';
import type { ContextOf } from '../../../adapters/data/app/index.js';
import { defineApp, table, triggerState } from '../../../adapters/data/app/index.js';
import { AppCluster } from '../../../adapters/tools/index.js';

const { app, command, query, trigger } = defineApp({
  user: z.string(),
  tables: { orders: table(z.int()), seen: table(z.unknown()) },
});
const login = defineLogin({});

const readAll = (db: object) => [
  triggerState(db, 'note').isComplete,
  login.tables(db).user.byEmail('ann@example.com').count(),
  login.userById(db, 'ann')?.name,
  login.userByEmail(db, 'ann@example.com')?.id,
];

it('reads through a spread in guards, queries, commands, triggers and node.read', async () => {
  const narrowed = ({ db }: Pick<ContextOf<typeof query>, 'db'>) => ({
    db: { ...db, orders: db.orders.range({ prefix: 'ann/' }), seen: null },
  });
  const program = app({
    note: trigger('orders', ({ db }) => db.seen.set('all', readAll({ ...db }))),
    order: command(({ db }) => db.orders.set('ann/1', 5)),
    ofCommand: command.use(narrowed)(({ db }) => readAll(db)),
    ofQuery: query.use(narrowed)(({ db }) => readAll(db)),
    ofShared: query
      .use(({ db }) => ({ text: JSON.stringify(readAll({ ...db })) }))
      .shared(({ text }) => JSON.parse(text) as unknown),
  });
  const cluster = new AppCluster(login.addTo(program), { timeoutMs: 20_000 });
  onTestFinished(() => cluster.stop());
  const [node, page] = [cluster.node('a'), cluster.connect('ann')];
  await login.addUser(node, { id: 'ann', name: 'Ann', email: 'ann@example.com' });
  await page.command.order();
  const results = await Promise.all([
    node.read((db) => db.seen.get('all')),
    node.read((db) => readAll({ ...db })),
    page.command.ofCommand(),
    firstValueFrom(page.query.ofQuery()),
    firstValueFrom(page.query.ofShared()),
  ]);
  expect(results).toEqual(Array(5).fill([true, 1, 'Ann', 'ann']));
});

it('finds the state of a trigger through a selection, and adds no key to a db', async () => {
  const program = app({ note: trigger('orders', () => undefined) });
  const cluster = new AppCluster(program, { timeoutMs: 20_000 });
  onTestFinished(() => cluster.stop());
  const { read } = cluster.node('a');
  expect(await read((db) => Reflect.ownKeys(db))).toEqual(['orders', 'seen']);
  expect(
    await read((db) => triggerState({ ...db, orders: null, seen: db.seen.reverse() }, 'note')),
  ).toMatchObject({ hasMissed: false });
  await expect(read((db) => triggerState({ db }, 'note'))).rejects.toThrow('takes the db');
});

const isLogin = (name: string) => name.startsWith('auth.');
const bound = (table: object) => ({
  get: (key: string) => (table as Map<string, unknown>).get(key),
  byEmail: Reflect.get(table, 'byEmail') as unknown,
});
const wrapped = (table: object) =>
  new Proxy(table, {
    get: (_, name): unknown => Reflect.get(name === 'get' ? bound(table) : table, name),
  });
const ownTables = (db: object, get: (table: object) => unknown) =>
  new Proxy(db, {
    get: (all, name): unknown => {
      const table: unknown = Reflect.get(all, name);
      return typeof name === 'string' ? get(table as object) : table;
    },
  });

it.each<[string, (db: object) => object]>([
  ['replaces each table', (db) => ownTables(db, bound)],
  ['wraps each table in a Proxy', (db) => ownTables(db, wrapped)],
  [
    'forbids the other tables',
    (db) =>
      new Proxy(db, {
        get: (all, name): unknown => {
          if (typeof name === 'string' && !isLogin(name)) throw new Error('forbidden');
          return Reflect.get(all, name);
        },
      }),
  ],
  [
    'control: throws at a symbol',
    (db) =>
      new Proxy(db, {
        get: (all, name: string): unknown => (name.startsWith('_') ? null : Reflect.get(all, name)),
      }),
  ],
])('reads through a Proxy of a db: %s', async (_, guard) => {
  const program = app({ note: trigger('orders', () => undefined) });
  const cluster = new AppCluster(login.addTo(program), { timeoutMs: 20_000 });
  onTestFinished(() => cluster.stop());
  const node = cluster.node('a');
  await login.addUser(node, { id: 'ann', name: 'Ann', email: 'ann@example.com' });
  expect(await node.read((db) => readAll(guard(db)))).toEqual([true, 1, 'Ann', 'ann']);
});
