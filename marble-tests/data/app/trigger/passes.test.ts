/** A trigger comes to a full table, and leaves it again. */
import { NEVER } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { migration, triggerState } from '../../../../adapters/data/app/index.js';
import * as chain from '../../../../adapters/data/app/data/chain.js';
import { TriggerRegistry } from '../../../../adapters/data/app/data/triggers.js';
import * as duties from '../../../../adapters/data/app/leader/triggers/trigger-duties.js';
import { numberBytes, writeNumber } from '../../../../adapters/data/store/internal.js';
import { app, query, revenue, Shop, trigger, version } from './shop.js';

const existing = { existing: true };
const isUnderWay = (shop: Shop) => () => (shop.firstTrigger?.pass?.done ?? 0) > 0;

it('is exact after writes on both sides of the cursor, and a failover', async () => {
  const shop = await new Shop().fill(1000);
  await shop.deploy(version({ revenue }));
  await shop.until(isUnderWay(shop));
  const { isComplete } = (await shop.run(({ db }) => {
    for (const key of ['', '1001', '1999', 'z']) db.orders.set(key, { cents: 10_000 });
    for (const key of ['1002', '1998']) db.orders.delete(key);
    return triggerState(db, revenue);
  })) as { isComplete: boolean };
  expect(isComplete).toBe(false);
  expect(shop.statusOfB?.notice).toMatch(/pass of the trigger revenue: \d+ of 1000 records/);
  expect(shop.statusOfB?.unreadiness).toBeUndefined();
  await shop.deploy(version({ revenue }), [shop.leading]);
  await shop.complete();
  await shop.expectTotal();
  expect(shop.statusOfB?.notice).toBeUndefined();
});

it('tells a live query when the pass is complete', async () => {
  const shop = await new Shop().fill(1000);
  const total = query.internal(
    ({ db }) => triggerState(db, 'revenue').isComplete && db.totals.get('all'),
  );
  const seen: unknown[] = [];
  (await shop.deploy(app({ revenue, total }))).query.total().subscribe((each) => seen.push(each));
  await shop.pass(3000);
  expect(seen).toEqual([false, 499_500]);
});

it('shows each record once to triggers that write their own table', async () => {
  const restless = trigger(
    'orders',
    (context, change) => {
      const { db } = context;
      const { key, before, after } = change;
      db.totals.set('count', (db.totals.get('count') ?? 0) + Number(!before) - Number(!after));
      if (before || !/^\d+$/.test(key)) return;
      db.orders.patch(key, { cents: 3 });
      db.orders.set(`${key}+`, { cents: 5 });
      db.orders.set(`-${key}`, { cents: 7 });
      db.orders.delete(`${Number(key) + 1}`);
    },
    existing,
  );
  const shop = await new Shop().fill(600);
  await shop.complete(version({ restless, revenue }));
  await shop.expectTotal(300 * 15);
  expect(await shop.select((db) => db.totals.get('count'))).toBe(900);
});

it('stays at a failing record until its correction, names its key, and serves', async () => {
  const picky = trigger(
    'orders',
    (context, change) => {
      revenue.run(context, change);
      if (change.after?.cents === 7) throw new Error('seven');
    },
    existing,
  );
  const shop = await new Shop().fill(10);
  await shop.deploy(version({ picky }));
  await shop.pass(5000);
  expect(shop.firstTrigger?.pass).toEqual({ done: 7, total: 10, hasFailed: true });
  expect(shop.reported).toEqual([expect.stringMatching(/^trigger picky.*"1007" of orders: seven/)]);
  await shop.run(({ db }) => db.orders.set('1007', { cents: 8 }));
  await shop.complete();
  await shop.expectTotal(46);
});

it('waits for the migrations of the tables that it uses', async () => {
  const shop = await new Shop().fill(10);
  const keep = (n: number) => n;
  const migrations = {
    orders: { one: migration(() => ({ cents: 1 }), { triggers: 'all' }) },
    totals: { a: keep, b: keep, c: keep, d: keep },
  };
  await shop.complete(version({ revenue }, migrations));
  await shop.expectTotal(10);
  expect(shop.reported).toEqual([]);
});

it('says that a trigger which gains "existing" later gets no pass', async () => {
  const shop = await new Shop().fill(10);
  await shop.complete(version({ revenue: trigger('orders', revenue.run, { existing: false }) }));
  await shop.complete(version({ revenue }));
  expect(
    await shop.select((db) => [db.totals.count(), triggerState(db, revenue).isComplete]),
  ).toEqual([0, false]);
  expect(shop.statusOfB?.notice).toContain('give it a new name');
});

it('lets the one node lead that has the trigger', async () => {
  const shop = await new Shop(version({ revenue })).fill(3);
  await shop.deploy(version(), ['b']);
  await shop.pass(1000);
  await shop.deploy(version(), ['a']);
  await shop.fill(5);
  await shop.expectTotal(10);
  expect(shop.leading).toBe('c');
  expect(shop.firstTrigger).toMatchObject({ phase: 'absent', hasMissed: false });
});

it('misses nothing while the only node that has it restarts', async () => {
  const shop = await new Shop(version({ revenue })).fill(3);
  await shop.deploy(version(), ['a', 'b']);
  await shop.pass(5000);
  await shop.settle(shop.node('c').stop());
  await shop.until(() => ['a', 'b'].includes(shop.leading));
  shop.start('c', version({ revenue }));
  await shop.fill(5);
  await shop.expectTotal(10);
});

it('reports what it has missed in a rollback, until an operator dismisses that', async () => {
  const shop = await new Shop(version({ revenue })).fill(3);
  await shop.settle(shop.admin.allowMissed('revenue'));
  await shop.deploy(version());
  await shop.run(({ db }) => db.loose.set('a', 1));
  await shop.fill(3);
  expect(shop.storeOfB?.triggers.stored[0]?.hasMissed).toBe(false);
  await shop.fill(1000);
  await shop.complete(version({ revenue }));
  expect(await shop.select((db) => triggerState(db, revenue).hasMissed)).toBe(true);
  expect(shop.statusOfB?.notice).toMatch(/^has the trigger revenue .* has missed changes/);
  await expect(shop.settle(shop.admin.dismiss('other'))).rejects.toThrow('the data has revenue');
  expect(await shop.settle(shop.admin.dismiss('revenue'))).toBe('accepted');
  expect(shop.statusOfB?.notice).toBeUndefined();
});

it('gives a removed trigger no second pass when it returns', async () => {
  const shop = await new Shop(version({ revenue })).fill(3);
  await shop.deploy(version());
  expect(await shop.settle(shop.admin.dismiss('revenue'))).toBe('removed');
  await shop.fill(4);
  expect(shop.statusOfB).toMatchObject({ triggers: [], notice: undefined });
  await shop.complete(version({ revenue }));
  expect(await shop.select((db) => db.totals.get('all'))).toBe(3);
  expect(shop.firstTrigger?.hasMissed).toBe(true);
});

it('has missed changes when a default gets another value, but not when one is added', async () => {
  const shop = await new Shop(version({ revenue }, { defaults: { tag: 'a' } })).fill(3);
  const seen: unknown[] = [];
  for (const defaults of [{ tag: 'a', cents: 1 }, {}, { tag: 'a' }, { tag: 'b' }]) {
    await shop.deploy(version({ revenue }, { defaults }));
    seen.push(await shop.run(({ db }) => triggerState(db, revenue).hasMissed));
  }
  expect(seen).toEqual([false, false, false, true]);
});

it('has missed changes after a stored transaction without the mark, also after a restart', async () => {
  const missed = query.internal(({ db }) => triggerState(db, revenue).hasMissed);
  const program = app({ ...version().procedures, revenue, missed });
  const shop = new Shop();
  const node = await shop.deploy(program);
  await shop.fill(1);
  const seen: unknown[] = [];
  node.query.missed().subscribe((each) => seen.push(each));
  await shop.pass(100);
  const link = new Uint8Array(2 * numberBytes);
  writeNumber(link, 0, 7);
  writeNumber(link, numberBytes, 1);
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(chain, 'linkOf').mockReturnValueOnce(link);
  // The unmarked transaction stays the last one until the restart.
  const isOutdated = vi.spyOn(TriggerRegistry.prototype, 'isOutdated', 'get');
  isOutdated.mockReturnValue(false);
  await shop.fill(2);
  await shop.pass(100);
  expect(seen).toEqual([false, true]);
  await shop.settle(Promise.all(shop.ids.map((id) => shop.node(id).stop())));
  isOutdated.mockRestore();
  for (const id of shop.ids) shop.start(id, program);
  await shop.fill(3);
  expect(await shop.run(({ db }) => triggerState(db, revenue).hasMissed)).toBe(true);
});

it('sees the first command of its leader, also if that comes before the duties', async () => {
  const shop = await new Shop().fill(1);
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(duties, 'runTriggers').mockReturnValue(NEVER);
  await shop.deploy(version({ later: trigger('orders', revenue.run, { existing: false }) }));
  const total = await shop.run(({ db }) => {
    db.orders.set('first', { cents: 5 });
    return db.totals.get('all');
  });
  expect(total).toBe(5);
});
