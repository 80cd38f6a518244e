/** What the triggers do in an import or a `migration`, and what those report. */
import { EMPTY } from 'rxjs';
import { expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { describeEffects } from '../../../../adapters/data/app/data/trigger-effects.js';
import type { MigrationOptions, TriggerMode } from '../../../../adapters/data/app/index.js';
import { ConfigError, migration, table } from '../../../../adapters/data/app/index.js';
import { AppCluster } from '../../../../adapters/tools/index.js';
import { upTo } from '../stepped-cluster.js';
import type { Order } from './shop.js';
import { revenue, Shop, task, trigger, version } from './shop.js';

const later = { afterMs: 3_600_000 };

/** A new order gets a mail and a line in `loose`. A deleted one loses both, and gets a refund. */
const procedures = {
  revenue,
  mail: task(() => EMPTY),
  refund: task(() => EMPTY),
  follow: trigger('orders', ({ db, schedule, cancel }, { key, before, after }) => {
    if (before && after) return;
    if (after) db.loose.set(key, true);
    else db.loose.delete(key);
    if (after) schedule({ ...later, key }, 'mail');
    else if (cancel('mail', key)) schedule({ ...later, key }, 'refund');
  }),
};

const line = (table: string, key: string, record: unknown) =>
  ({ type: 'set', table, key, record: JSON.stringify(record) }) as const;
const orders = [line('orders', 'a', { cents: 100 }), line('orders', 'b', { cents: 200 })];

const load = (shop: Shop, triggers: TriggerMode) =>
  shop.settle(shop.admin.edit(orders, undefined, { triggers }));

const totalOf = (shop: Shop) => shop.select((db) => db.totals.get('all'));
const workOf = (shop: Shop) => shop.statusOfB?.work?.map(({ name, count }) => `${count} ${name}`);

const written = ['Triggers wrote to totals 2 times', 'Triggers wrote to loose 2 times'];

it.each([
  ['all', 300, ['2 mail'], [...written, 'Triggers scheduled mail 2 times']],
  ['writes', 300, [], [...written, 'Triggers tried to schedule mail 2 times, which was dropped']],
  ['none', undefined, [], []],
] as const)('an import with --triggers %s', async (mode, total, work, report) => {
  const shop = await new Shop(version(procedures)).fill(0);
  const { count, effects = [] } = await load(shop, mode);
  expect([count, await totalOf(shop), workOf(shop)]).toEqual([2, total, work]);
  expect(describeEffects(effects)).toEqual(report);
  expect(shop.firstTrigger?.hasMissed).toBe(false);
  // The mode ends with the import.
  await shop.run(({ db }) => db.orders.set('c', { cents: 1 }));
  expect(workOf(shop)).toEqual([mode === 'all' ? '3 mail' : '1 mail']);
});

it('refuses a record that an open pass would show to its trigger', async () => {
  const stuck = trigger(
    'orders',
    () => {
      throw new Error('stuck');
    },
    { existing: true },
  );
  const shop = await new Shop().fill(1);
  await shop.deploy(version({ stuck }));
  await shop.until(() => shop.reported.length > 0);
  const { count, error } = await load(shop, 'none');
  expect([count, error?.message]).toEqual([
    0,
    expect.stringContaining('pass of the trigger stuck'),
  ]);
  expect(await shop.select((db) => db.orders.count())).toBe(1);
});

/** Deletes the odd orders. */
const dropOdd = (options: MigrationOptions) => ({
  dropOdd: migration((order: Order) => (order.cents % 2 === 1 ? null : order), options),
});

const cascade = 'Triggers wrote to totals 2 times. Triggers DELETED 2 records of loose. Triggers';

it.each([
  ['all', 2, ['2 mail', '2 refund'], `${cascade} scheduled refund 2 times. Triggers cancelled`],
  ['writes', 2, ['4 mail'], `${cascade} tried to schedule refund 2 times, which was dropped`],
] as const)('a migration that deletes, with the triggers %s', async (mode, total, work, text) => {
  const shop = await new Shop(version(procedures)).fill(4);
  await shop.complete(version(procedures, { orders: dropOdd({ mayDelete: 2, triggers: mode }) }));
  expect([await totalOf(shop), workOf(shop)]).toEqual([total, work]);
  expect(shop.firstTrigger?.hasMissed).toBe(false);
  await shop.until(() => shop.logged.some((each) => each.includes('is complete')));
  expect(shop.logged.join()).toContain(`2 unchanged, 2 DELETED. ${text}`);
});

it('a migration without triggers deletes only after an operator has allowed that', async () => {
  const shop = await new Shop(version({ revenue })).fill(4);
  await shop.deploy(version({ revenue }, { orders: dropOdd({ mayDelete: 2, triggers: 'none' }) }));
  await shop.until(() => shop.reported.length > 0);
  expect(shop.reported[0]).toMatch(/"1001": the trigger revenue would miss .* --allow-missed/);
  expect(shop.storeOfB?.store.keys.count({ start: 'orders/', end: 'orders0' })).toBe(4);
  await shop.settle(shop.admin.allowMissed('revenue'));
  await shop.complete();
  expect(await shop.select((db) => db.orders.keys())).toEqual(['1000', '1002']);
  expect([await totalOf(shop), shop.firstTrigger?.hasMissed]).toEqual([6, true]);
});

it('a change of shape without triggers leaves them exact', async () => {
  const hundredfold = (options?: MigrationOptions) => ({
    orders: { toCents: migration(({ cents }: Order) => ({ cents: cents * 100 }), options) },
    totals: { toCents: migration((total: number) => total * 100) },
  });
  const shop = await new Shop(version({ revenue })).fill(4);
  expect(() => new AppCluster(version({ revenue }, hundredfold()))).toThrow(
    /migration toCents of orders.*add the option triggers/,
  );
  await shop.complete(version({ revenue }, hundredfold({ triggers: 'none' })));
  await shop.expectTotal(600);
  expect(shop.firstTrigger?.hasMissed).toBe(false);
});

it('the correction of a record in such a migration needs that permission, too', async () => {
  const picky = ({ cents }: Order) => ({ cents: cents === 1 ? 'none' : cents });
  const changes = { orders: { picky: migration(picky, { triggers: 'none' }) } };
  const shop = await new Shop(version({ revenue })).fill(3);
  await shop.deploy(version({ revenue }, changes));
  await shop.until(() => shop.reported.length > 0);
  const row = await shop.settle(shop.admin.get('orders', '1001'));
  const correct = () =>
    shop.admin.set('orders', '1001', '{"cents":5}', { ifRevision: row?.revision });
  expect(await shop.codeOf(correct())).toBe('rxraft/trigger');
  expect(await shop.codeOf(shop.admin.delete('orders', '1001'))).toBe('rxraft/trigger');
  await shop.settle(shop.admin.allowMissed('revenue'));
  await shop.settle(correct());
  await shop.complete();
  expect([await totalOf(shop), shop.firstTrigger?.hasMissed]).toEqual([3, true]);
});

it('deletes no record by default, and none beyond mayDelete, also after a deploy', async () => {
  const shop = await new Shop().fill(900);
  const stored = () => shop.storeOfB?.store.keys.count({ start: 'orders/', end: 'orders0' });
  const stopped = async (options: MigrationOptions) => {
    shop.reported.length = 0;
    await shop.deploy(version({}, { orders: dropOdd(options) }));
    await shop.until(() => shop.reported.length > 0);
    await shop.pass(200);
    return shop.reported[0];
  };
  expect(await stopped({})).toMatch(
    /"1001": .* its mayDelete of 0, .* raise mayDelete, and restart$/,
  );
  expect(stored()).toBe(900);
  expect(await stopped({ mayDelete: 300 })).toContain('"1601"');
  const deleted = 900 - (stored() ?? 0);
  expect(deleted).toSatisfy((count: number) => count > 0 && count <= 300);
  expect(shop.statusOfB?.unreadiness).toContain(
    `${2 * deleted} of 900 records are done (${deleted} DELETED)`,
  );
  expect(await stopped({ mayDelete: 449 })).toContain('"1899"');
  await shop.complete(version({}, { orders: dropOdd({ mayDelete: 450 }) }));
  expect(stored()).toBe(450);
});

it('goes on with corrected code, which deletes no more', async () => {
  const shop = await new Shop().fill(900);
  await shop.deploy(version({}, { orders: dropOdd({ mayDelete: 300 }) }));
  await shop.until(() => shop.reported.length > 0);
  const [, deleted] = /has stopped after deleting ([1-9]\d*)/.exec(shop.reported[0] ?? '') ?? [];
  await shop.complete(version({}, { orders: { dropOdd: migration((order: Order) => order) } }));
  expect(await shop.select((db) => db.orders.count())).toBe(900 - Number(deleted));
});

it('counts what triggers do through all batches and a change of the leader', async () => {
  const shop = await new Shop(version({ revenue })).fill(900);
  const changes = { orders: dropOdd({ mayDelete: Infinity, triggers: 'writes' }) };
  await shop.deploy(version({ revenue }, changes));
  await shop.until(() => shop.logged.some((each) => each.includes('is under way')));
  await shop.complete(version({ revenue }, changes));
  await shop.until(() => shop.logged.some((each) => each.includes('is complete')));
  expect(shop.logged.join()).toContain('450 DELETED. Triggers wrote to totals 450 times.');
  await shop.expectTotal(upTo(450).reduce((sum, n) => sum + 2 * n));
});

it.each([
  ['give a function', () => migration('old' as never)],
  ['a migration has mayDelete and triggers', () => migration(() => 1, { maxDelete: 1 } as never)],
  ['a number of records', () => migration(() => 1, { mayDelete: true as never })],
  ['a number of records', () => migration(() => 1, { mayDelete: -1 })],
  ['a number of records', () => migration(() => 1, { mayDelete: NaN })],
  ["'all', 'writes' or 'none'", () => migration(() => 1, { triggers: false as never })],
])('refuses a migration with the words "%s"', (text, define) => {
  expect(define).toThrow(ConfigError);
  expect(define).toThrow(text);
});

it('a migration needs no annotation, and a test can call it', () => {
  const { migrations } = table(z.number(), { migrations: { keep: migration((old) => !old) } });
  const double = migration((old: number, key) => key.repeat(old));
  expectTypeOf(double).toEqualTypeOf<(old: number, key: string) => string>();
  expect([double(2, 'a'), Object.keys(migrations)]).toEqual(['aa', ['keep']]);
});
