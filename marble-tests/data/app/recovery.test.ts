/** Refusals on real sockets. */
import { firstValueFrom, map } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { apiOf, pageTargetOf } from '../../../adapters/data/app/client/api.js';
import { preload, Refused, withRefusals } from '../../../adapters/data/app/client/connect.js';
import { LinkedCluster, seen } from './slow-link.js';
import type { tracker } from './tracker.js';
import { app, groups, presence, started } from './tracker.js';

/** The page of `login.name`, who is banned at first. */
async function refusedPage() {
  const { cluster, setRole } = await started();
  await setRole('eve', 'banned');
  const login = { name: 'eve' };
  const { cards } = apiOf<typeof tracker, true>(cluster.page({ authenticate: () => login })).query;
  const all$ = withRefusals(cards.all)().pipe(
    map((value) => (value instanceof Refused ? value.code : value)),
  );
  return { cluster, setRole, login, all$ };
}

it('a refusal follows the user of each connection, and that user’s rights', async () => {
  const { cluster, setRole, login, all$ } = await refusedPage();
  const all = seen(all$);
  await cluster.until(() => all.length === 1);
  login.name = 'bob';
  await cluster.settle(cluster.node('a').disconnect({ name: 'eve' }));
  await cluster.until(() => all.length === 2);
  await setRole('bob', 'banned');
  await setRole('bob', 'reader');
  await cluster.until(() => all.length === 4);
  expect(all).toEqual(['forbidden', [], 'forbidden', []]);
});

it('a further subscriber asks again for a presence that its own function has refused', async () => {
  const seat = presence('viewers', ({ db, user }) => {
    if (db.roles.get(user.name) === undefined) throw new Refused('unknown');
    return { name: user.name, at: 0 };
  });
  const cluster = new LinkedCluster(app({ ...groups, seat }));
  const { query } = cluster.connect({ name: 'eve' }, ['b']);
  const first = seen(withRefusals(query.seat)());
  await cluster.until(() => first.length === 1);
  await cluster.settle(cluster.node('a').command.setRole(['eve', 'reader']));
  await cluster.pass(500);
  expect(first).toEqual([expect.any(Refused)]);
  const key = await cluster.settle(firstValueFrom(query.seat()));
  expect(first).toEqual([expect.any(Refused), key]);
});

it('preload waits for a node, although the page has a value', async () => {
  const { cluster, put } = await started();
  const { keys } = cluster.connect({ name: 'ann' }, ['b']).query.cards;
  // With the page that `preload` asks for, so that both are one subscription.
  const { calls, name } = pageTargetOf(keys, 'query', 'the test');
  const shown = seen(calls.query(name, undefined, { size: 20 }));
  await cluster.until(() => shown.length === 1);
  await cluster.settle(cluster.node('b').stop());
  await put({ x: 1 });
  const preloaded = preload(keys);
  await cluster.pass(100);
  cluster.start('b');
  expect((await cluster.settle(preloaded)).value).toEqual(['x']);
});

it('a query that is asked for again stays in step with the others meanwhile', async () => {
  const { cluster, put } = await started();
  const sessions = cluster.sessionsOf('b');
  const open = vi.spyOn(sessions, 'open');
  const keys = seen(cluster.connect({ name: 'ann' }, ['b']).query.cards.keys());
  await cluster.until(() => keys.length === 1);
  // Such a frame can cross the value that ends a refusal. Its confirmation takes a while.
  const confirm = vi.spyOn(sessions.gateway, 'confirm').mockReturnValue(() => undefined);
  const frame = { id: 1, type: 'subscribe', name: 'cards.keys', recovers: true } as const;
  const [opened] = open.mock.results;
  if (opened?.type === 'return') opened.value?.session.receive(frame);
  await put({ x: 1 });
  await cluster.pass(500);
  expect(confirm).toHaveBeenCalledOnce();
  expect(keys).toEqual([[], ['x']]);
});
