/** Triggers in the writes of operators, migrations and presence. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { migration } from '../../../../adapters/data/app/index.js';
import { upTo } from '../stepped-cluster.js';
import type { Order } from './shop.js';
import { app, presence, revenue, Shop, trigger, version } from './shop.js';

const double = (order: Order) => (order.cents ? { cents: 2 * order.cents } : null);
const orders = { double: migration(double, { mayDelete: 1, triggers: 'all' }) };

const wide = trigger('orders', ({ db }, { key, after }) => {
  for (const n of upTo(400)) db.loose.set(`${key}/${n}`, after?.cents ?? 0);
});

const lines = (count: number) =>
  upTo(count).map(
    (n) => ({ type: 'set', table: 'orders', key: `${n}`, record: `{"cents":${n}}` }) as const,
  );

it('gives a total one change for a whole batch of an import', async () => {
  const shop = await new Shop(version({ revenue })).fill(0);
  const seen: unknown[] = [];
  shop
    .node('b')
    .changes$('totals')
    .subscribe(({ after }) => seen.push(after));
  await shop.settle(shop.admin.edit(lines(10)));
  await shop.settle(shop.admin.delete('orders', '9'));
  await shop.expectTotal(36);
  expect(seen).toEqual([45, 36]);
});

it('shrinks the batches of imports and migrations', async () => {
  const shop = new Shop(version({ revenue, wide }));
  for (const start of [0, 2, 4, 6]) {
    expect(await shop.settle(shop.admin.edit(lines(8).slice(start)))).toMatchObject({ count: 2 });
  }
  await shop.complete(version({ revenue, wide }, { orders }));
  await shop.expectTotal(56);
  expect(shop.reported).toEqual([]);
});

it('ends an import where a trigger throws, and keeps the text on the leader', async () => {
  const picky = trigger('orders', (_, { key }) => {
    if (key === '3') throw new Error('a secret');
  });
  const shop = new Shop(version({ revenue, picky }));
  const { count, error } = await shop.settle(shop.admin.edit(lines(5)));
  expect(count).toBe(3);
  expect(error?.message).toBe('the trigger picky has failed: the log of the leader has the reason');
  expect(shop.reported).toEqual(['trigger picky, in an edit: a secret']);
  await shop.expectTotal(3);
});

it('lets a migration wait for that of a table which its trigger writes', async () => {
  const shop = await new Shop(version({ revenue })).fill(4);
  await shop.run(({ db }) => upTo(600).forEach((n) => db.totals.set(`${n}`, n)));
  await shop.complete(version({ revenue }, { orders, totals: { keep: (n: number) => n } }));
  await shop.expectTotal(12);
  expect(shop.reported).toEqual([]);
});

it('lets a trigger change the record that is being migrated', async () => {
  const tag = trigger('orders', ({ db }, { key, after, migration }) => {
    if (after && migration) db.orders.patch(key, { tag: migration });
  });
  const shop = await new Shop(version({ tag })).fill(3);
  await shop.complete(version({ tag }, { orders }));
  expect(await shop.select((db) => db.orders.byTag('double').keys())).toEqual(['1001', '1002']);
});

it('fails a migration whose trigger reads other records of its table', async () => {
  const recount = trigger('orders', ({ db }) => db.totals.set('n', db.orders.count()));
  const shop = await new Shop(version({ recount })).fill(3);
  await shop.deploy(version({ recount }, { orders }));
  await shop.until(() => shop.reported.length > 0);
  expect(shop.reported[0]).toContain(
    'trigger recount uses records of orders that are not migrated',
  );
});

it('names the trigger in which an import runs out of time', async () => {
  const slow = trigger('orders', () => shop.block(60));
  const shop: Shop = new Shop(version({ slow, revenue }), { maxRunMs: 50 });
  const set = shop.settle(shop.admin.set('orders', 'a', '{"cents":1}'));
  await expect(set).rejects.toThrow('with its trigger slow ran for more than 50 ms');
});

it('has a limited reserve for deletes in a full store', async () => {
  const feed = trigger('orders', ({ db }, { key, after }) => {
    if (!after) db.loose.set(key, 'x'.repeat(4000));
  });
  const shop = await new Shop(version({ feed }), { maxStateBytes: 100_000 }).fill(2);
  const free = 100_000 - (shop.storeOfB?.store.bytes ?? 0);
  await shop.run(({ db }) => db.loose.set('', 'x'.repeat(free - 500)));
  expect(await shop.codeOf(shop.admin.delete('orders', '1000'))).toBe('done');
  expect(await shop.codeOf(shop.admin.delete('orders', '1001'))).toBe('rxraft/full');
});

it('retries the expiry of a presence whose trigger throws, and expires the others', async () => {
  let isPicky = true;
  const here = presence('orders', z.number(), (_, cents) => ({ cents }));
  const picky = trigger('orders', (_, { before }) => {
    if (isPicky && before?.cents === 1) throw new Error('stay');
  });
  const program = app({ revenue, picky, here });
  const shop = new Shop();
  await shop.deploy(program, ['a', 'b']);
  const node = await shop.deploy(program, ['c']);
  for (const cents of [1, 2, 4]) node.as('ann').query.here(cents).subscribe();
  await shop.pass(2000);
  await shop.expectTotal(7);
  shop.cut$.next(['c']);
  await shop.pass(9000);
  await shop.expectTotal(1);
  expect(shop.reported).toEqual(['trigger picky, in the expiry of a presence: stay']);
  expect(shop.contexts).toEqual([{ kind: 'presence' }]);
  isPicky = false;
  await shop.pass(2000);
  await shop.expectTotal(0);
});
