/** What a trigger sees of a write, and what it can do to that write. */
import { EMPTY, noop } from 'rxjs';
import { expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { ConfigError, cron, Refused, triggerState } from '../../../../adapters/data/app/index.js';
import { AppCluster } from '../../../../adapters/tools/index.js';
import { upTo } from '../stepped-cluster.js';
import { timeline } from '../timeline.js';
import { app, command, query, revenue, Shop, task, trigger, version } from './shop.js';

const positive = trigger('orders', (_, { after }) => {
  if (after?.cents === -1) throw new Refused('negative');
  if (after?.cents === -2) throw new RangeError('too low');
});

it(
  'a total follows commands and timers, also through a failover',
  timeline(1000, ({ act, cut, see }) => {
    const order = command(z.string(), ({ db }, n) => db.orders.set(n, { cents: Number(n) }));
    const later = command(z.string(), ({ schedule }, n) => schedule({ afterMs: 4000 }, order, n));
    const total = query(({ db }) => String(db.totals.get('all') ?? 0));
    const cluster = new AppCluster(app({ revenue, order, later, total }));
    const ann = cluster.connect('ann', ['b']);
    act('-1-1---4', ann.command.order);
    act('--2-----', ann.command.later);
    cut('----a---', cluster);
    see('01----37', ann.query.total());
  }),
);

it('runs before the write returns, on the state of the command', async () => {
  const shop = new Shop(version({ revenue }));
  const totals = await shop.run(({ db }) =>
    [
      () => db.orders.set('a', { cents: 5 }),
      () => db.orders.patch('a', { cents: 7 }),
      () => db.orders.delete('b'),
      () => db.orders.delete('a'),
    ].map((write) => {
      write();
      return db.totals.get('all');
    }),
  );
  expect(totals).toEqual([5, 7, 7, 0]);
});

it.each([
  [{ a: 1, b: [new Date(1)] }, { b: [new Date(1)], a: 1 }, 0],
  [{ a: NaN }, { a: NaN, b: undefined }, 0],
  [Uint8Array.of(1), Uint8Array.of(1), 0],
  [Uint8Array.of(1), Uint8Array.of(2), 1],
  [new Date(1), new Date(2), 1],
  [{}, { a: null }, 1],
  [{}, [], 1],
  [{}, new Date(1), 1],
  [[1], [1, 1], 1],
  [null, 0, 1],
])('setting %j to %j fires it %i times', async (first, second, times) => {
  const count = trigger('loose', ({ db }) => db.totals.set('n', (db.totals.get('n') ?? -1) + 1));
  const fired = new Shop(version({ count })).run(({ db }) => {
    db.loose.set('a', first);
    db.loose.set('a', second);
    return db.totals.get('n');
  });
  expect(await fired).toBe(times);
});

it('shows each trigger the changes of a record in their order, as its own copies', async () => {
  const seen: string[] = [];
  const tag = trigger('orders', ({ db }, { key, after }) => {
    if (after) db.orders.set(key, Object.assign(after, { tag: 'new' }));
  });
  const feed = trigger('orders', (_, { before, after }) =>
    seen.push(`${before?.tag}→${after?.tag}`),
  );
  await new Shop(version({ tag, feed })).run(({ db }) =>
    db.orders.set('a', { cents: 1, tag: 'old' }),
  );
  expect(seen).toEqual(['undefined→old', 'old→new']);
});

it('keeps indexes right when command and trigger write a record that both have read', async () => {
  const retag = trigger('totals', ({ db }, { key }) => {
    db.orders.set('a', { cents: 1, tag: key });
    db.orders.get('a');
  });
  const counts = await new Shop(version({ retag })).run(({ db }) =>
    ['x', 'y'].map((key) => {
      db.orders.get('a');
      db.totals.set(key, 1);
      db.orders.set('a', { cents: 1, tag: `after ${key}` });
      return db.orders.byTag().count();
    }),
  );
  expect(counts).toEqual([1, 1]);
});

it('undoes only the write whose trigger throws, if the command catches that', async () => {
  const shop = new Shop(version({ revenue, positive }));
  await shop.run(({ db }) => {
    db.orders.set('a', { cents: 5 });
    for (const key of ['a', ...upTo(1000)]) {
      expect(() => db.orders.set(String(key), { cents: -1 })).toThrow(Refused);
    }
  });
  await shop.expectTotal(5);
});

it('names the trigger in onError, and counts its runs', async () => {
  const shop = new Shop(version({ positive }));
  const set = (cents: number) => shop.run(({ db }) => db.orders.set('a', { cents }));
  await set(1);
  await expect(set(-1)).rejects.toMatchObject({ code: 'negative' });
  await expect(set(-2)).rejects.toMatchObject({ code: 'rxraft/internal' });
  expect(shop.reported).toEqual(['trigger positive, in command run: too low']);
  expect(shop.runtimeOf(shop.leading).statistics.of('positive')?.figures()).toMatchObject({
    kind: 'trigger',
    total: { calls: 3, refusals: 1, faults: 1 },
  });
});

it.each([
  ['depth of 32', trigger('totals', ({ db }, { after = 0 }) => db.totals.set('a', after + 1))],
  ['1000 records', trigger('totals', ({ db }) => upTo(1000).map((n) => db.loose.set(`${n}`, 1)))],
])('fails the command at the limit of %s, even if it catches that', async (text, endless) => {
  const shop = new Shop(version({ endless }));
  const run = shop.run(({ db }) => expect(() => db.totals.set('a', 1)).toThrow(text));
  await expect(run).rejects.toThrow(text);
  expect(await shop.select((db) => db.totals.count() + db.loose.count())).toBe(0);
});

it('schedules and cancels in the transaction of the write', async () => {
  const sent: unknown[] = [];
  const send = task(z.string(), ({ user }, key) => {
    sent.push([user, key]);
    return EMPTY;
  });
  const mail = trigger('orders', ({ schedule, cancel }, { key, after }) =>
    after ? schedule({ key }, send, key) : cancel(send, key),
  );
  const shop = new Shop(version({ send, mail, positive }));
  await shop.run(({ db }) => {
    for (const key of ['a', 'b']) db.orders.set(key, { cents: 1 });
    db.orders.delete('a');
    expect(() => db.orders.set('c', { cents: -1 })).toThrow('negative');
  });
  await shop.pass(1000);
  expect(sent).toEqual([[null, 'b']]);
});

it('can be neither called nor scheduled, and must not return a promise', async () => {
  const shop = new Shop(version({ late: trigger('totals', () => Promise.resolve()) }));
  await expect(shop.run(({ schedule }) => schedule({}, 'late'))).rejects.toThrow('failed');
  await expect(shop.run(({ db }) => db.totals.set('a', 1))).rejects.toThrow('failed');
  await expect(shop.select((db) => triggerState(db, 'run'))).rejects.toThrow('no trigger "run"');
  expect(await shop.request('ann', 'id', 'late')).toBe('rxraft/not-found');
  expect(shop.reported.join()).toMatch(/command or task.*a trigger must not be async/);
});

it.each([
  // @ts-expect-error: the app has no such table
  ['no table order', () => app({ one: trigger('order', noop) })],
  // @ts-expect-error: there is no such option
  ['only option', () => trigger('orders', noop, { exists: true })],
  // @ts-expect-error: a cron needs a command or task
  ['command.internal or a task', () => cron('* * * * *', revenue)],
  ['no table auth.user', () => new AppCluster(app({ one: trigger('auth.user', noop) }))],
  ['only one name', () => app({ revenue, group: { revenue } })],
  ['not be async', () => app({ one: trigger('orders', async () => await Promise.resolve()) })],
])('refuses a definition with the words "%s"', (text, define) => {
  expect(define).toThrow(ConfigError);
  expect(define).toThrow(text);
});

it('has the types of its table and its user', () => {
  const typed = trigger('orders', (context, { before }) => {
    expectTypeOf(before?.cents).toEqualTypeOf<number | undefined>();
    expectTypeOf(context.user).toEqualTypeOf<string | null>();
  });
  expect(typed.kind).toBe('trigger');
});
