/** Users who have the same id, and pages whose user changes. */
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { optimistic } from '../../../adapters/data/app/client/connect.js';
import type { AppError } from '../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { pageWithLogin } from './changing-user.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const User = z.looseObject({ id: z.string(), tenant: z.string().optional() });
type User = z.infer<typeof User>;

function shopWith(userId?: (user: User) => string) {
  const { app, command, query } = defineApp({
    user: User,
    tables: { paid: table(z.string()) },
    ...(userId && { userId }),
  });
  return app({
    pay: command(({ db, user }) => {
      db.paid.set(String(db.paid.count()), user.tenant ?? '');
      return `receipt ${db.paid.count()} of ${user.tenant}`;
    }),
    fill: command.internal(({ db }) => upTo(20).forEach((at) => db.paid.set(`k${at}`, ''))),
    me: query(({ user }) => `${user.tenant}/${user.id}`),
    all: query(({ db, user }) => (user.id === 'big' ? db.paid.values() : []).join() + user.id),
  });
}

const acme = { id: '1', tenant: 'acme' };
const globex = { id: '1', tenant: 'globex' };
const byTenant = ({ id, tenant }: User): string => `${tenant}/${id}`;
const refusal = expect.stringMatching(/^rxraft\/invalid unknown: .* the option userId/) as string;
const describeError = ({ code, outcome, message }: AppError): string =>
  `${code} ${outcome}: ${message}`;

it.each<[string, User, string, typeof byTenant?]>([
  ['the same user', { tenant: 'acme', id: '1', role: undefined }, 'receipt 1 of acme'],
  ['another id', { ...acme, id: '2' }, 'receipt 2 of acme'],
  ['another tenant', globex, refusal],
  ['no tenant', { id: '1' }, refusal],
  ['a new role', { ...acme, role: 'admin' }, refusal],
  ['another tenant, with userId', globex, 'receipt 2 of globex', byTenant],
  ['a new role, with userId', { ...acme, role: 'admin' }, 'receipt 1 of acme', byTenant],
])('a repeated request id of %s', async (_, second, expected, userId) => {
  const cluster = new SteppedCluster(shopWith(userId));
  const pay = (user: User, id: string) =>
    cluster.settle(
      cluster.node(id).as(user, { requestId: 'r' }).command.pay().catch(describeError),
    );
  await pay(acme, 'a');
  expect(await pay(second, 'b')).toEqual(expected);
  expect(await pay(acme, 'c')).toBe('receipt 1 of acme');
  expect(await cluster.select((db) => db.paid.count())).toBe(
    expected !== refusal && expected.startsWith('receipt 2') ? 2 : 1,
  );
});

it('gives users with the same id their own limits, and disconnects both', async () => {
  const cluster = new SteppedCluster(shopWith(), {
    userLimits: { connections: 1, subscriptions: 1 },
  });
  const shown: string[] = [];
  const statuses: string[] = [];
  for (const user of [acme, globex]) {
    const page = cluster.connect(user, ['a']);
    page.query.me().subscribe((me) => shown.push(me));
    page.status$.subscribe(({ type }) => statuses.push(type));
  }
  await cluster.pass(3000);
  expect(shown).toEqual(['acme/1', 'globex/1']);
  await cluster.settle(cluster.node('a').disconnect({ id: '1' }));
  await cluster.pass(1000);
  expect(statuses.filter((type) => type === 'reconnecting')).toHaveLength(2);
});

function open(userId?: typeof byTenant) {
  const shop = shopWith(userId);
  const cluster = new SteppedCluster(shop, { userLimits: { recordsRead: 10 } });
  const page = pageWithLogin(cluster, shop, acme, cluster.virtual);
  onTestFinished(page.close);
  return { cluster, page };
}

it.each<[string, User, RegExp, typeof byTenant?]>([
  ['another id', { id: '2' }, /unauthenticated notApplied: the user has changed$/],
  ['another tenant', globex, /unauthenticated notApplied: .* the option userId/],
  ['a new role, with userId', { ...acme, role: 'admin' }, /^receipt 1/, byTenant],
])('a pending command of a page that reconnects with %s', async (_, next, expected, userId) => {
  const { cluster, page } = open(userId);
  await cluster.settle(firstValueFrom(page.query.me()));
  page.logIn(next);
  expect(await cluster.settle(page.command.pay().catch(describeError))).toMatch(expected);
});

it('shows no optimistic update of the previous user on the values of the next', async () => {
  const { cluster, page } = open();
  const shown: string[] = [];
  page.query.me().subscribe((me) => shown.push(me));
  await cluster.until(() => shown.length > 0);
  page.logIn(globex);
  const pay = optimistic(page.command.pay, (view) =>
    view.update(page.query.me, undefined, (me) => `${me}!`),
  );
  await cluster.codeOf(pay());
  expect(shown).toEqual(['acme/1', 'acme/1!', 'globex/1']);
});

it("ends a query that can't replace the value of the previous user at once", async () => {
  const { cluster, page } = open();
  const big = { id: 'big' };
  await cluster.settle(cluster.node('a').command.fill());
  const shown: string[] = [];
  page.query.all().subscribe({
    next: (value) => shown.push(value),
    error: (error: unknown) => shown.push((error as AppError).code),
  });
  await cluster.until(() => shown.length > 0);
  page.logIn(big);
  await cluster.pass(1000);
  expect(shown).toEqual(['1', 'rxraft/unauthenticated']);
});
