import { firstValueFrom } from 'rxjs';
import { expect, it } from 'vitest';
import { upTo } from '../app/stepped-cluster.js';
import { programOf } from './page.js';
import { load, Shop } from './shop.js';

const code = programOf('revenue');
const { shop: program } = await load(code);
const { shop: earlier } = await load(code.replace('app({ revenue, report })', 'app({})'));

const orderOf = (n: number) => ({
  customer: `c${n % 23}`,
  cents: 100 + n * n,
  paidAt: n % 7 === 0 ? undefined : `2030-0${1 + (n % 5)}-28T23:59:59Z`,
});
type Order = ReturnType<typeof orderOf>;
const orders = (count: number) => upTo(count).map((n) => [`o${n}`, orderOf(n)] as const);

const reportOf = (shop: Shop) => shop.settle(firstValueFrom(shop.node('b').query.report()));

async function expectExactReport(shop: Shop): Promise<void> {
  await shop.eventually(async () => (await reportOf(shop)) !== null);
  const paid = Object.values(await shop.records<Order>('orders')).filter(({ paidAt }) => paidAt);
  const sums = (keyOf: (order: Order) => string | undefined) =>
    [...new Set(paid.map(keyOf))].sort().map((key) => {
      const own = paid.filter((order) => keyOf(order) === key);
      return [key, { cents: own.reduce((sum, { cents }) => sum + cents, 0) }] as const;
    });
  expect(await reportOf(shop)).toEqual({
    months: sums(({ paidAt }) => paidAt?.slice(0, 7)).reverse(),
    top: sums(({ customer }) => customer)
      .sort(([, a], [, b]) => b.cents - a.cents)
      .slice(0, 10),
  });
  expect(shop.reported).toEqual([]);
}

it('equals a scan after a pass with edits, an import and a failover', async () => {
  const shop = new Shop(earlier);
  await shop.import('orders', orders(3000));
  await shop.deploy(program);
  await shop.set('orders', 'o1', orderOf(4001));
  await shop.set('orders', 'o999', orderOf(4002));
  await shop.delete('orders', 'o10');
  expect(await reportOf(shop)).toBeNull();
  await shop.failOver();
  await shop.import(
    'orders',
    upTo(400).map((n) => [`o${n * 9}`, orderOf(n)]),
  );
  await expectExactReport(shop);
});

it('follows a migration that changes some orders and deletes others', async () => {
  const shop = new Shop(program);
  await shop.import('orders', orders(300));
  await expectExactReport(shop);
  const halve = '(old) => (old.cents % 2 ? null : { ...old, cents: old.cents / 2 })';
  const migrations = `{ halve: migration(${halve}, { mayDelete: 150, triggers: 'writes' }) }`;
  const next = code
    .replace('{ defineApp,', '{ defineApp, migration,')
    .replace('table(Order)', `table(Order, { migrations: ${migrations} })`);
  await shop.deploy((await load(next)).shop);
  expect(await shop.count('orders')).toBe(150);
  await expectExactReport(shop);
});

it('shows nothing after a rollback, until a new trigger has filled new tables', async () => {
  const shop = new Shop(program);
  await shop.import('orders', orders(30));
  await expectExactReport(shop);
  await shop.settle(shop.admin.allowMissed('revenue'));
  await shop.deploy(earlier);
  await shop.delete('orders', 'o1');
  await shop.deploy(program);
  expect(await reportOf(shop)).toBeNull();
  const renamed = code.replace(/revenue|spenders|months(?!: db)/g, '$&2');
  await shop.deploy((await load(renamed)).shop);
  await shop.settle(shop.admin.dismiss('revenue'));
  await expectExactReport(shop);
});
