/** Costly queries beside the work of other users. Their runs block the virtual time. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { seen } from './slow-link.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';
import { app, groups, query, ranks, started } from './tracker.js';

async function withCosts() {
  const counts = { runs: 0 };
  const total = query(z.tuple([z.number(), z.number()]), ({ db }, [ms]) => {
    const count = db.cards.count();
    if (count > 0) block(ms);
    return count;
  });
  const cluster = new SteppedCluster(app({ ...groups, total }));
  function block(ms: number): void {
    counts.runs += 1;
    cluster.block(ms);
  }
  await cluster.pass(1000);
  return { cluster, counts, bob: cluster.connect({ name: 'bob' }) };
}

it('a costly query runs less often, and once for pages that came at different times', async () => {
  const { cluster, counts, bob } = await withCosts();
  const totals: unknown[][] = [];
  for (const at of upTo(150)) {
    if (at < 50 && at % 5 === 0)
      totals.push(seen(cluster.connect({ name: `admin${at}` }).query.total([60, 0])));
    if (at === 50) counts.runs = 0;
    await cluster.settle(bob.command.cards.put(ranks(1, at)));
  }
  expect(counts.runs).toBeOneOf([3, 4, 5]);
  await cluster.pass(1000);
  expect(totals.map((each) => each.at(-1))).toEqual(upTo(10).map(() => 150));
});

it('a costly query still shows the command of its own page', async () => {
  const { cluster, bob } = await withCosts();
  const totals = seen(bob.query.total([60, 0]));
  for (const at of upTo(3)) {
    expect(
      await cluster.settle(bob.command.cards.put(ranks(1, at)).then(() => totals.at(-1))),
    ).toBe(at + 1);
  }
});

it.each([
  ['all at once', 1],
  ['as before', 2],
])('the values and results of others pass 100 queries that are costly %s', async (_, writes) => {
  const { cluster, counts, bob } = await withCosts();
  const pages = upTo(100).map((at) => cluster.connect({ name: `user${at}` }));
  const totals = pages.map((page, at) => seen(page.query.total([20, at])));
  await cluster.pass(100);
  const statuses = pages.map(({ status$ }) => seen(status$));
  seen(bob.query.cards.keys());
  let runsBefore = 0;
  for (const at of upTo(writes)) {
    counts.runs = 0;
    runsBefore = await cluster.settle(bob.command.cards.put(ranks(1, at)).then(() => counts.runs));
    await cluster.pass(8000);
  }
  expect(runsBefore).toBeLessThan(4);
  expect(totals.map((each) => each.at(-1))).toEqual(pages.map(() => writes));
  expect(statuses.flat()).toHaveLength(100);
});

it('a body counts once for the tabs of a user, and the limit names it', async () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const { cluster, api } = await started(90, { userLimits: { recordsRead: 100 } });
  const tabs = upTo(3).map(() => seen(cluster.connect({ name: 'ann' }, ['b']).query.cards.all()));
  await cluster.pass(100);
  const errors: unknown[] = [];
  api.query.cards.list(true).subscribe({ error: (error: unknown) => errors.push(error) });
  await cluster.until(() => errors.length > 0);
  expect(tabs.map(({ length }) => length)).toEqual([1, 1, 1]);
  for (const text of [errors, warn.mock.calls])
    expect(String(text)).toContain('cards.all takes 94');
});
