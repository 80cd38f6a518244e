/** A write that would make the total of a trigger wrong is refused until that is settled. */
import { noop } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { migration, triggerState } from '../../../../adapters/data/app/index.js';
import { app, command, Order, presence, revenue, Shop, trigger, version } from './shop.js';

const refused = 'rxraft/trigger';
const order = (shop: Shop, key = 'new') => shop.run(({ db }) => db.orders.set(key, { cents: 50 }));
const cancel = (shop: Shop, key = '1001') => shop.run(({ db }) => db.orders.delete(key));

describe('a new trigger without "existing"', () => {
  const undecided = trigger('orders', revenue.run);

  it('begins on an empty table, and goes on after a restart', async () => {
    const shop = await new Shop(version({ revenue: undecided })).fill(3);
    await shop.deploy(version({ revenue: undecided }));
    await order(shop);
    await shop.expectTotal(53);
  });

  it.each([
    [true, 2],
    [false, -1],
  ])('blocks a table with records until it has existing: %s', async (existing, total) => {
    const shop = await new Shop().fill(3);
    await shop.deploy(version({ revenue: undecided }));
    await expect(cancel(shop)).rejects.toThrow(/new trigger revenue.*give it existing: true/);
    await shop.run(({ db }) => db.loose.set('other', 'table'));
    expect(shop.statusOfB?.unreadiness).toContain('give it existing: true');
    await shop.complete(version({ revenue: trigger('orders', revenue.run, { existing }) }));
    await cancel(shop);
    expect(await shop.select((db) => db.totals.get('all'))).toBe(total);
  });

  it('leaves the lead to the old program, which serves', async () => {
    const shop = await new Shop().fill(3);
    await shop.deploy(version({ revenue: undecided }), ['a', 'b']);
    await shop.pass(5000);
    await order(shop);
    expect(shop.leading).toBe('c');
  });
});

it('a rolling deploy with a new trigger serves, whichever node leads', async () => {
  const shop = await new Shop().fill(3);
  for (const id of shop.ids) {
    await shop.deploy(version({ revenue }), [id]);
    await order(shop, id);
  }
  await shop.complete();
  await shop.expectTotal(153);
});

describe('a renamed trigger', () => {
  it('gets no pass before the old name is dismissed', async () => {
    const shop = await new Shop(version({ revenue })).fill(3);
    await shop.deploy(version({ income: revenue }));
    expect(await shop.codeOf(order(shop))).toBe(refused);
    await shop.pass(1000);
    await shop.expectTotal(3);
    expect(shop.statusOfB?.notice).toContain('whose pass waits for rxraft dismiss revenue');
    await shop.run(({ db }) => db.totals.delete('all'));
    await shop.settle(shop.admin.dismiss('revenue'));
    await shop.complete();
    await shop.expectTotal(3);
  });

  it('gets no pass if the old name may only miss changes', async () => {
    const shop = await new Shop(version({ revenue })).fill(3);
    await shop.settle(shop.admin.allowMissed('revenue'));
    await shop.deploy(version({ income: revenue }));
    await shop.pass(1000);
    await shop.expectTotal(3);
    expect(shop.statusOfB?.notice).toContain('whose pass waits for rxraft dismiss revenue');
    await order(shop);
    await shop.run(({ db }) => db.totals.delete('all'));
    expect(await shop.settle(shop.admin.dismiss('revenue'))).toBe('removed');
    await shop.complete();
    await shop.expectTotal(53);
  });

  it('continues the total with existing: false', async () => {
    const shop = await new Shop(version({ revenue })).fill(3);
    await shop.settle(shop.admin.allowMissed('revenue'));
    await shop.deploy(version({ income: trigger('orders', revenue.run, { existing: false }) }));
    await order(shop);
    await shop.expectTotal(53);
  });
});

describe('a leader without the trigger', () => {
  const line = { type: 'set', table: 'orders', key: 'a', record: '{"cents":5}' } as const;

  it('refuses commands, also those that catch the error, and edits and imports', async () => {
    const shop = await new Shop(version({ revenue })).fill(3);
    await shop.deploy(version());
    await expect(order(shop)).rejects.toThrow(/lacks the trigger revenue.*rxraft dismiss revenue/);
    const caught = shop.run(({ db }) => {
      try {
        db.orders.delete('1001');
      } catch {
        db.loose.set('caught', true);
      }
    });
    expect(await shop.codeOf(caught)).toBe(refused);
    expect(await shop.codeOf(shop.admin.delete('orders', '1001'))).toBe(refused);
    const { error } = await shop.settle(shop.admin.edit([line], undefined, { triggers: 'all' }));
    expect(error?.code).toBe(refused);
    await shop.complete(version({ revenue }));
    await shop.expectTotal(3);
    expect(shop.firstTrigger?.hasMissed).toBe(false);
  });

  it('stops a migration', async () => {
    const shop = await new Shop(version({ revenue })).fill(3);
    const double = migration(({ cents }: Order) => ({ cents: 2 * cents }), { triggers: 'writes' });
    await shop.deploy(version({}, { orders: { double } }));
    await shop.until(() => shop.reported.length > 0);
    expect(shop.reported[0]).toContain('lacks the trigger revenue');
    await shop.complete(version({ revenue }, { orders: { double } }));
    await shop.expectTotal(6);
  });

  it.each([
    ['the trigger returns', (shop: Shop) => shop.deploy(version({ revenue, write }))],
    ['it is dismissed', (shop: Shop) => shop.settle(shop.admin.dismiss('revenue'))],
  ])('holds a timer until %s, and runs the others', async (_, settle) => {
    const shop = await new Shop(version({ revenue })).fill(0);
    await shop.deploy(version({ write }));
    await shop.run(({ schedule }) => {
      schedule({}, write, 'orders');
      schedule({ afterMs: 10 }, write, 'loose');
    });
    await shop.pass(20_000);
    const counts = () => shop.select((db) => [db.orders.count(), db.loose.count()]);
    expect(await counts()).toEqual([0, 1]);
    expect(shop.logged.join()).toContain('a timer of command write waits: the leader lacks');
    await settle(shop);
    await shop.pass(3000);
    expect([await counts(), shop.reported]).toEqual([[1, 1], []]);
  });

  it('leaves the records of a presence until the trigger returns', async () => {
    const visit = presence('orders', z.number(), (_, cents) => ({ cents }));
    const shop = new Shop();
    const node = await shop.deploy(app({ revenue, visit }));
    const visiting = node.as('ann').query.visit(7).subscribe({ error: noop });
    await shop.pass(2000);
    shop.crash('a');
    await shop.pass(100);
    visiting.unsubscribe();
    await shop.deploy(version());
    await shop.pass(10_000);
    await shop.expectTotal(7);
    await shop.deploy(version({ revenue }));
    await shop.pass(10_000);
    await shop.expectTotal(0);
  });

  it('serves throughout a deploy that was allowed before', async () => {
    const shop = await new Shop(version({ revenue })).fill(3);
    await shop.settle(shop.admin.allowMissed('revenue'));
    await order(shop);
    await shop.expectTotal(53);
    for (const id of shop.ids) {
      await shop.deploy(version(), [id]);
      await order(shop, id);
    }
    expect([shop.statusOfB?.notice, shop.reported]).toEqual([undefined, []]);
  });

  it.each([
    ['a restart with the trigger', (shop: Shop) => shop.deploy(version({ revenue }))],
    ['a plain dismissal', (shop: Shop) => shop.settle(shop.admin.dismiss('revenue'))],
  ])('refuses again after %s', async (_, withdraw) => {
    const shop = await new Shop(version({ revenue })).fill(3);
    await shop.settle(shop.admin.allowMissed('revenue'));
    await withdraw(shop);
    await order(shop);
    await shop.deploy(version());
    expect(await shop.codeOf(cancel(shop))).toBe(refused);
  });
});

const write = command.internal(z.enum(['orders', 'loose']), ({ db }, table) =>
  db[table].set('timed', { cents: 1 }),
);

describe.each([
  ['a new', {}, { tag: 'a' }],
  ['a removed', { tag: 'a' }, {}],
  ['a changed', { tag: 'a' }, { tag: 'b' }],
])('after %s default', (_, first, second) => {
  const byTag = trigger('orders', ({ db }, { before, after }) => {
    if (before?.tag) db.totals.set(before.tag, (db.totals.get(before.tag) ?? 0) - 1);
    if (after?.tag) db.totals.set(after.tag, (db.totals.get(after.tag) ?? 0) + 1);
  });

  it('refuses only the records that lack the field, until a dismissal', async () => {
    const shop = await new Shop(version({ byTag }, { defaults: first })).fill(2);
    await shop.deploy(version({ byTag }, { defaults: second }));
    await expect(cancel(shop)).rejects.toThrow(/default of orders.tag .* rxraft dismiss byTag/);
    expect(await shop.codeOf(order(shop))).toBe(refused);
    await shop.run(({ db }) => db.orders.set('tagged', { cents: 1, tag: 'c' }));
    await cancel(shop, 'tagged');
    expect(await shop.settle(shop.admin.dismiss('byTag'))).toBe('accepted');
    expect(await cancel(shop)).toBe(true);
  });

  it('is exact when the old default returns', async () => {
    const shop = await new Shop(version({ byTag }, { defaults: first })).fill(1);
    await shop.deploy(version({ byTag }, { defaults: second }));
    expect(await shop.codeOf(cancel(shop, '1000'))).toBe(refused);
    await shop.deploy(version({ byTag }, { defaults: first }));
    await cancel(shop, '1000');
    expect(
      await shop.select((db) => [db.totals.get('a') ?? 0, triggerState(db, byTag).hasMissed]),
    ).toEqual([0, false]);
  });

  it('runs a trigger that does not read the field', async () => {
    const shop = await new Shop(version({ revenue }, { defaults: first })).fill(3);
    await shop.deploy(version({ revenue }, { defaults: second }));
    await cancel(shop);
    await order(shop);
    await shop.expectTotal(52);
  });

  it('refuses a write that only stores the default', async () => {
    const shop = await new Shop(version({ byTag }, { defaults: first })).fill(1);
    await shop.deploy(version({ byTag }, { defaults: second }));
    const { tag = 'c' } = second as Partial<Order>;
    expect(await shop.codeOf(shop.run(({ db }) => db.orders.patch('1000', { tag })))).toBe(refused);
  });

  it('refuses a trigger that reads the field from a copy', async () => {
    const copying = trigger('orders', (context, { key, before, after }) =>
      byTag.run(context, { key, before: before && { ...before }, after }),
    );
    const shop = await new Shop(version({ copying }, { defaults: first })).fill(1);
    await shop.deploy(version({ copying }, { defaults: second }));
    expect(await shop.codeOf(cancel(shop, '1000'))).toBe(refused);
  });

  it('stops an open pass', async () => {
    const counting = trigger('orders', byTag.run, { existing: true });
    const shop = await new Shop().fill(1000);
    await shop.deploy(version({ counting }, { defaults: first }));
    await shop.until(() => (shop.firstTrigger?.pass?.done ?? 0) > 0);
    await shop.deploy(version({ counting }, { defaults: second }));
    await shop.until(() => shop.reported.length > 0);
    expect(shop.reported[0]).toContain('the default of orders.tag has changed');
  });
});

describe('the default of a schema', () => {
  const tagged = (tag: string) => ({ schema: Order.extend({ tag: z.string().default(tag) }) });
  const hasMissed = (shop: Shop) => shop.select((db) => triggerState(db, revenue).hasMissed);

  it('leaves the writes to a trigger that does not read the field', async () => {
    const shop = await new Shop(version({ revenue })).fill(3);
    await shop.deploy(version({ revenue }, tagged('a')));
    await cancel(shop);
    await shop.run(({ db }) => db.orders.patch('1002', { cents: 7 }));
    await shop.expectTotal(7);
  });

  it.each([
    ['with the field', tagged('a'), false],
    ['without the field', {}, true],
  ])('is changed after a pass over records %s', async (_, first, expected) => {
    const shop = await new Shop(version({}, first)).fill(3);
    await shop.complete(version({ revenue }, tagged('a')));
    expect(await hasMissed(shop)).toBe(false);
    await shop.deploy(version({ revenue }, tagged('b')));
    expect(await hasMissed(shop)).toBe(expected);
  });
});
