/** Live lists, and the cursors of selections. */
import * as fc from 'fast-check';
import { map } from 'rxjs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { apiOf } from '../../../adapters/data/app/client/api.js';
import type { PagedState } from '../../../adapters/data/app/client/connect.js';
import { paged } from '../../../adapters/data/app/client/connect.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { LinkedCluster, seen } from './slow-link.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';
import { app, command, groups, query, ranks, started, tables, User } from './tracker.js';

async function listed(cards: number, size: number, isReversed = false, options = {}) {
  const all = await started(cards, options);
  const list = paged(all.api.query.cards.list, isReversed, { size });
  const states = seen(list.state$) as PagedState<string>[];
  const more = async (): Promise<void> => {
    list.more();
    await all.cluster.pass(100);
  };
  await all.cluster.pass(100);
  return { ...all, list, states, more };
}

it.each([false, true])(
  'is the start of the list after each change; reversed: %s',
  async (isReversed) => {
    const { cluster, api, put, list, states } = await listed(30, 2, isReversed);
    let keys: string[] = [];
    api.query.cards.keys().subscribe((all) => (keys = isReversed ? all.reverse() : all));
    const change = fc.dictionary(
      fc.nat(150).map((n) => `c${n}`),
      fc.option(fc.nat(30), { freq: 3 }),
    );
    for (const [at, changes] of (await fc.sample(change, { numRuns: 150 })).entries()) {
      if (at % 6 === 0) list.more();
      if (at % 40 === 0) void cluster.node('a').disconnect({ name: 'ann' });
      await put(changes);
      await cluster.pass(at % 40 === 0 ? 1000 : 0);
      const { items = [], hasMore } = states.at(-1) ?? {};
      expect([items, hasMore]).toEqual([keys.slice(0, items.length), items.length < keys.length]);
    }
    expect(states.filter(({ items }) => new Set(items).size < items.length)).toEqual([]);
    expect(states.at(-1)?.items.length).toBeGreaterThan(40);
  },
);

it('splits a page that grows, and merges those that shrink', async () => {
  const { cluster, put, states } = await listed(0, 10, false, {
    userLimits: { subscriptions: 20 },
  });
  for (const round of upTo(30)) {
    const old = Object.keys(ranks(50, 50 * (round - 2))).map((key) => [key, null] as const);
    await put({ ...ranks(50, 50 * round), ...Object.fromEntries(old) });
    expect(states.at(-1)?.items.at(-1)).toBe(`c${50 * round + 49}`);
  }
  const others = upTo(18).map(() =>
    seen(cluster.connect({ name: 'ann' }, ['b']).query.cards.keys()),
  );
  await cluster.pass(100);
  expect(others.filter(({ length }) => length > 0).length).toBeOneOf([14, 15, 16]);
});

it('ends early, and without a gap, when thousands have come while it was away', async () => {
  const { cluster, put, states, more } = await listed(30, 10, true);
  await more();
  cluster.cut$.next(['b']);
  for (const part of upTo(3)) await put(ranks(900, 30 + 900 * part));
  await cluster.pass(8000);
  await more();
  expect(states.at(-1)).toEqual({
    items: Object.keys(ranks(2730)).reverse().slice(0, 1020),
    hasMore: true,
    isLoading: false,
  });
});

it.each([false, true])(
  'grows by about 1,000 records without more(), and then ends with hasMore; reversed: %s',
  async (isReversed) => {
    const { put, states, more } = await listed(0, 20, isReversed);
    for (const part of upTo(12)) await put(ranks(200, 200 * part));
    const { items = [], hasMore } = states.at(-1) ?? {};
    expect([Math.floor(items.length / 100), hasMore]).toEqual([10, true]);
    await more();
    const all = Object.keys(ranks(2400));
    expect(states.at(-1)?.items).toEqual(
      (isReversed ? all.reverse() : all).slice(0, items.length + 20),
    );
  },
);

it('ends at a page that has grown beyond a limit, and goes on from there', async () => {
  const { put, states, more } = await listed(15, 10, false, { userLimits: { recordsRead: 100 } });
  await more();
  await put(ranks(200, 15));
  await more();
  expect(states.at(-1)).toMatchObject({ items: Object.keys(ranks(30)), hasMore: true });
});

it('begins again when a deploy changes its order', async () => {
  const { cluster, states, more } = await listed(12, 3);
  await more();
  const list = query(({ db, page }) => db.cards.byTitle().page(page));
  await cluster.deploy(app({ cards: { list } }));
  await cluster.pass(8000);
  expect(states.at(-1)?.items.map((entry) => entry[0])).toEqual(['c0', 'c1', 'c10']);
});

it('begins again when it reconnects as a user with another selection', async () => {
  const own = app({
    fill: command.internal(({ db }) =>
      upTo(9).forEach((rank) =>
        db.cards.set(`c${rank}`, { rank, title: rank < 4 ? 'ann' : 'bob' }),
      ),
    ),
    list: query(({ db, user, page }) => db.cards.byTitle(user.name).page(page)),
  });
  const cluster = new LinkedCluster(own);
  await cluster.settle(cluster.node('a').command.fill());
  let name = 'ann';
  const api = apiOf<typeof own, true>(cluster.page({ authenticate: () => ({ name }) }));
  const { state$ } = paged(api.query.list, undefined, { size: 2 });
  const keys = seen(state$.pipe(map(({ items }) => items.map(([key]) => key).join())));
  await cluster.pass(1000);
  name = 'bob';
  await cluster.settle(cluster.node('a').disconnect({ name: 'ann' }));
  await cluster.pass(2000);
  expect(keys).toEqual(['c0,c1', '', 'c4,c5']);
});

it('stands still while a migration holds up one of its pages', async () => {
  const { cluster, states, more, setRole } = await listed(6, 2);
  await setRole('bob', 'admin');
  await more();
  const roles = table(z.string(), { migrations: { broken: () => 1 } });
  const next = defineApp({ user: User, tables: { ...tables, roles } });
  const list = next.query(({ db, page }) => {
    const found = db.cards.byRank().page(page);
    return {
      ...found,
      items: found.items.map(([key]) => (key === 'c0' && db.roles.get(key)) || key),
    };
  });
  const move = next.command.internal(({ db }) => db.cards.set('c1', { rank: 2.5, title: '' }));
  await cluster.settle((await cluster.deploy(next.app({ move, cards: { list } }))).command.move());
  await cluster.pass(8000);
  expect(states.at(-1)?.items).toEqual(['c0', 'c1', 'c2', 'c3']);
});

it('fails with its guard, and for a query that returns no page', async () => {
  const { api, states, setRole } = await listed(3, 2);
  const errors: unknown[] = [];
  paged(api.query.cards.keys as never, undefined).state$.subscribe({
    error: (error: unknown) => errors.push(error),
  });
  await setRole('ann', 'banned');
  expect([states.at(-1), String(errors)]).toEqual([
    'forbidden',
    expect.stringContaining('selection.page'),
  ]);
  expect(() => paged(api.query.cards.list, true, { size: 0 })).toThrow('from 1 to 1000');
});

it('has short cursors between long values', async () => {
  const fill = command.internal(({ db }) => {
    for (const [rank, letter] of Array.from('aaaäz').entries())
      db.cards.set(`c${rank}`, { rank, title: letter.repeat(20_000) });
  });
  const cluster = new SteppedCluster(app({ ...groups, fill }));
  await cluster.settle(cluster.node('a').command.fill());
  const first = await cluster.select((db) => db.cards.byTitle().page({ size: 1 }));
  const after = first.cursors.end ?? '';
  const second = await cluster.select((db) => db.cards.byTitle().page({ size: 9, after }));
  expect(after.length).toBeLessThan(120);
  expect([...first.items, ...second.items].map(([key]) => key).join()).toBe('c0,c1,c2,c4,c3');
});

it('after() needs only the fields that the selection leaves open, and names a missing one', async () => {
  const Comment = z.object({ card: z.string(), at: z.number() });
  // An index may have the name of the method.
  const own = defineApp({
    user: User,
    tables: { all: table(Comment, { indexes: { page: ['card', 'at'] } }) },
  });
  const fill = own.command.internal(({ db }) =>
    upTo(3).forEach((at) => db.all.set(`c${at}`, { card: 'x', at })),
  );
  const cluster = new SteppedCluster(own.app({ fill }));
  await cluster.settle(cluster.node('a').command.fill());
  const after = (record: object) =>
    cluster.select((db) =>
      [db.all.page('x'), db.all.page('x').reverse()].map((all) => all.after('c1', record).keys()),
    );
  expect(await after({ at: 1 })).toEqual([['c2'], ['c0']]);
  await expect(after({ card: 'x' })).rejects.toThrow('the record needs at');
});
