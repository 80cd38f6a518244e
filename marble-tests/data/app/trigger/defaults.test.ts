/** A trigger never mixes two defaults of a field, in whichever way it reads the record. */
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { migration } from '../../../../adapters/data/app/index.js';
import { Order, revenue, Shop, trigger, version } from './shop.js';

const refused = 'rxraft/trigger';
const withDefault = (tag: string) => ({ schema: Order.extend({ tag: z.string().default(tag) }) });
const count = (shop: Shop, tag: string) => shop.select((db) => db.totals.get(tag) ?? 0);

/** Each record of `loose` is an item of the order 1000, and counts under its tag. */
const byItem = trigger('loose', ({ db }, { after }) => {
  const tag = db.orders.get('1000')?.tag ?? 'none';
  db.totals.set(tag, (db.totals.get(tag) ?? 0) + (after ? 1 : -1));
});
const addItem = (shop: Shop, key = 'item') => shop.run(({ db }) => db.loose.set(key, true));
const removeItem = (shop: Shop) => shop.run(({ db }) => db.loose.delete('item'));

/** The program never changes a tag, so this ignores updates. */
const byTag = trigger('orders', ({ db }, { before, after }) => {
  if (before && after) return;
  const tag = (before ?? after)?.tag ?? 'none';
  db.totals.set(tag, (db.totals.get(tag) ?? 0) + (after ? 1 : -1));
});
const rewrite = (shop: Shop) =>
  shop.run(({ db }) => db.orders.set('1000', { ...db.orders.get('1000'), cents: 9 }));
const cancel = (shop: Shop) => shop.run(({ db }) => db.orders.delete('1000'));

describe.each([
  ['a new default', {}, { defaults: { tag: 'b' } }],
  ['a new default of the schema', {}, withDefault('b')],
  ['a changed default', { defaults: { tag: 'a' } }, { defaults: { tag: 'b' } }],
  ['a removed default', { defaults: { tag: 'a' } }, {}],
])('after %s', (name, first, second) => {
  const seen = 'defaults' in first ? 'a' : 'none';

  async function deployed(triggers: Parameters<typeof version>[0]) {
    const shop = await new Shop(version(triggers, first)).fill(1);
    await addItem(shop);
    await shop.deploy(version(triggers, second));
    return shop;
  }

  it('refuses a trigger that reads the field in another table, until a dismissal', async () => {
    const shop = await deployed({ byItem });
    await expect(removeItem(shop)).rejects.toThrow(/default of orders.tag .* dismiss byItem/);
    expect(await count(shop, seen)).toBe(1);
    expect(await shop.settle(shop.admin.dismiss('byItem'))).toBe('accepted');
    expect(await removeItem(shop)).toBe(true);
  });

  it('is exact when the old default returns', async () => {
    const shop = await deployed({ byItem });
    await shop.deploy(version({ byItem }, first));
    await removeItem(shop);
    expect(await count(shop, seen)).toBe(0);
  });

  it('refuses a trigger that reads its own table through db', async () => {
    const recent = trigger('orders', ({ db }) => {
      db.loose.set(
        'tags',
        db.orders.values().map(({ tag }) => tag ?? null),
      );
    });
    const shop = await deployed({ recent });
    const tagged = shop.run(({ db }) => db.orders.set('new', { cents: 1, tag: 'c' }));
    expect(await shop.codeOf(tagged)).toBe(refused);
  });

  it('refuses a trigger that uses an index on the field', async () => {
    const counted = trigger('loose', ({ db }) => db.totals.set('b', db.orders.byTag('b').count()));
    const shop = await deployed({ counted });
    expect(await shop.codeOf(removeItem(shop))).toBe(refused);
  });

  it('runs a trigger that reads other fields, or records that have the field', async () => {
    const other = trigger('loose', ({ db }) => {
      db.totals.set(db.orders.get('new')?.tag ?? '', db.orders.get('1000')?.cents ?? -1);
    });
    const shop = await deployed({ other });
    await shop.run(({ db }) => db.orders.set('new', { cents: 1, tag: 'c' }));
    await addItem(shop, 'second');
    expect(await shop.select((db) => db.totals.get('c'))).toBe(0);
  });

  it('runs a trigger that never reads the field, also when a write has stored it', async () => {
    const shop = await deployed({ revenue });
    await rewrite(shop);
    await shop.expectTotal(9);
    await cancel(shop);
    await shop.expectTotal(0);
  });

  if (name === 'a removed default') return;

  it('refuses a default that a command has stored by a delete and a set', async () => {
    const shop = await deployed({ byItem });
    await shop.run(({ db }) => {
      const order = db.orders.get('1000') as Order;
      db.orders.delete('1000');
      db.orders.set('1000', order);
    });
    expect(await shop.codeOf(removeItem(shop))).toBe(refused);
  });

  it('still takes new records after a write has stored the default', async () => {
    const shop = await deployed({ byTag });
    await rewrite(shop);
    await shop.run(({ db }) => db.orders.set('new', { cents: 1, tag: 'b' }));
    expect(await count(shop, 'b')).toBe(1);
  });

  it.each([
    ['its own', { byTag }, cancel],
    ['another', { byItem }, removeItem],
  ])('refuses a default that a write has stored in %s table', async (_, triggers, remove) => {
    const shop = await deployed(triggers);
    await rewrite(shop);
    await expect(remove(shop)).rejects.toThrow(/default of orders.tag .* rxraft dismiss by/);
    await shop.deploy(version(triggers, first));
    expect(await shop.codeOf(remove(shop))).toBe(refused);
    expect([await count(shop, seen), await count(shop, 'b')]).toEqual([1, 0]);
    await shop.settle(shop.admin.dismiss(Object.keys(triggers).join()));
    expect(await remove(shop)).toBe(true);
  });
});

describe('a migration without triggers', () => {
  async function migrated(change: (order: Order) => Order) {
    const shop = await new Shop(version({ byTag }, { defaults: { tag: 'a' } })).fill(1);
    const orders = { change: migration(change, { triggers: 'none' }) };
    await shop.complete(version({ byTag }, { ...withDefault('b'), orders }));
    return shop;
  }

  it('settles a changed default if it stores the old one', async () => {
    const shop = await migrated((order) => ({ ...order, tag: 'a' }));
    await cancel(shop);
    expect(await count(shop, 'a')).toBe(0);
  });

  it('does not hide a changed default by storing the new one', async () => {
    const shop = await migrated((order) => ({ ...order, cents: 5 }));
    expect(await shop.codeOf(cancel(shop))).toBe(refused);
  });
});

describe('a field that is new in the schema', () => {
  const noted = (note: string) => ({ schema: Order.extend({ note: z.string().default(note) }) });
  const copy = trigger('loose', ({ db }, { key }) => {
    const order = db.orders.get('1000') as Order;
    db.orders.set(key, { ...order, cents: 1 });
  });

  it('may have a default in a union', async () => {
    const union = (first: z.ZodObject) => z.union([first, z.object({ gift: z.string() })]);
    const shop = await new Shop(version({ copy }, { schema: union(Order) })).fill(1);
    await addItem(shop, 'a');
    const schema = union(Order.extend({ note: z.string() }));
    await shop.deploy(version({ copy }, { schema, defaults: { note: 'first' } }));
    await addItem(shop, 'b');
    expect(await shop.select((db) => db.orders.get('b'))).toEqual({ cents: 1, note: 'first' });
  });

  it('may have been read before if the schema kept unknown fields', async () => {
    const schema = z.looseObject({ cents: z.number() });
    const shop = await new Shop(version({ byItem }, { schema })).fill(1);
    await addItem(shop);
    await shop.deploy(version({ byItem }, { schema, defaults: { tag: 'b' } }));
    expect(await shop.codeOf(removeItem(shop))).toBe(refused);
  });

  it('may have a default, which counts from then on', async () => {
    const shop = await new Shop(version({ copy })).fill(1);
    await addItem(shop, 'a');
    await shop.deploy(version({ copy }, noted('first')));
    await addItem(shop, 'b');
    expect(await shop.select((db) => db.orders.get('b'))).toEqual({ cents: 1, note: 'first' });
    await shop.deploy(version({ copy }));
    await addItem(shop, 'c');
    await shop.deploy(version({ copy }, noted('second')));
    expect(await shop.codeOf(addItem(shop, 'd'))).toBe(refused);
  });
});
