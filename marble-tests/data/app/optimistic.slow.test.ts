/** Optimistic updates, on a link with latency. */
import { map } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { apiOf } from '../../../adapters/data/app/client/api.js';
import { optimistic, paged } from '../../../adapters/data/app/client/connect.js';
import { seen } from './slow-link.js';
import { upTo } from './stepped-cluster.js';
import type { tracker } from './tracker.js';
import { started } from './tracker.js';

async function slowPage(cards = 0) {
  const all = await started(cards);
  const client = all.cluster.page({ delayMs: 300 });
  const { query, command } = apiOf<typeof tracker, true>(client);
  const add = optimistic(command.cards.put, (view, added) => {
    view.update(query.cards.keys, undefined, (keys) => [...keys, ...Object.keys(added)]);
    view.update(query.cards.list, true, ({ items }) => void items.unshift(...Object.keys(added)));
  });
  const values = seen(query.cards.keys().pipe(map((keys) => keys.join())));
  await all.cluster.pass(3000);
  return { ...all, client, query, command, add, values };
}

it('shows at once, stays through the changes of others, and ends without a value', async () => {
  const { cluster, put, add, values } = await slowPage();
  const added = Promise.all([add({ x: 8 }), add({ y: 9 })]);
  expect(values).toEqual(['', 'x', 'x,y']);
  await put({ other: 1 });
  await cluster.settle(added);
  await put({ x: null });
  await cluster.pass(1000);
  expect(values.slice(3)).toEqual(['other,x,y', 'other,y']);
});

it('does not double when a new connection has the effect before the outcome', async () => {
  const { cluster, add, values } = await slowPage();
  const added = add({ x: 1 });
  await cluster.pass(450);
  cluster.changeNetwork();
  expect(await cluster.select((db) => db.cards.keys())).toEqual(['x']);
  await cluster.settle(added);
  expect([values, cluster.connections]).toEqual([['', 'x'], 2]);
});

it('is taken back at a refusal, a bad input, and the end of the client', async () => {
  const { cluster, setRole, add, values, client } = await slowPage();
  await setRole('ann', 'banned');
  expect(await cluster.codeOf(add({ x: 1 }))).toBe('forbidden');
  expect(await cluster.codeOf(add({ y: 1n as never }))).toBe('rxraft/invalid');
  const last = add({ z: 1 });
  client.close();
  expect(await cluster.codeOf(last)).toBe('rxraft/unavailable');
  expect(values).toEqual(['', 'x', '', 'z', '']);
});

it('changes a list of several pages once', async () => {
  const { cluster, query, add } = await slowPage(3);
  const list = paged(query.cards.list, true, { size: 1 });
  const lists = seen(list.state$.pipe(map(({ items }) => items.join())));
  await cluster.pass(2000);
  list.more();
  await cluster.pass(2000);
  await cluster.settle(add({ x: 9 }));
  expect(lists.slice(-2)).toEqual(['c2,c1', 'x,c2,c1']);
});

it('that throws is reported once, and hinders neither its command nor other updates', async () => {
  const log = vi.spyOn(console, 'error').mockReturnValue();
  onTestFinished(() => log.mockRestore());
  const { cluster, put, query, command, add, values } = await slowPage();
  const broken = optimistic(command.cards.put, (view) => {
    expect(view.get(query.cards.keys)).toEqual(['x']);
    view.update(query.cards.keys, undefined, (keys) => {
      throw new Error(keys.pop());
    });
  });
  const both = Promise.all([add({ x: 1 }), broken({ y: 2 })]);
  await put({ other: 0 });
  await cluster.settle(both);
  expect(values).toEqual(['', 'x', 'other,x', 'other,x,y']);
  expect(log).toHaveBeenCalledOnce();
});

it('merges a burst, whose updates change in place what an earlier one has added', async () => {
  const { cluster, put, query, command } = await slowPage();
  const ranks = seen(query.cards.all().pipe(map((all) => all.at(-1)?.[1].rank)));
  await cluster.pass(1000);
  const card = { rank: 0, title: 'the card x' };
  const raise = optimistic(command.cards.put, (view, { x }) =>
    view.update(query.cards.all, undefined, (all) => {
      if (x === 0) all.push(['x', card]);
      else for (const [key, own] of all) own.rank += Number(key === 'x');
    }),
  );
  const all = Promise.all(upTo(200).map((x) => raise({ x })));
  await put({ other: -1 });
  await cluster.settle(all);
  expect(ranks).toEqual([undefined, ...upTo(8), 199, 199]);
});
