/** The tables of a login: costs, concurrent writes, limits and refusals. */
import type { BetterAuthOptions } from 'better-auth';
import type { DBAdapter, Where } from 'better-auth/adapters';
import { admin } from 'better-auth/plugins/admin';
import { expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { ConfigError, defineLogin } from '../../../adapters/data/app/auth/index.js';
import { Reader } from '../../../adapters/data/app/data/reader.js';
import { defineApp } from '../../../adapters/data/app/index.js';
import { AppCluster } from '../../../adapters/tools/index.js';
import { marbles } from '../../marbles.js';
import { ann, startLogins, team } from './logins.js';

const is = (field: string, value: Where['value']): Where[] => [{ field, value }];
const times = <T>(length: number, make: (at: number) => Promise<T>) =>
  Promise.all(Array.from({ length }, (_, at) => make(at)));
const userAt = (at: number) => ({ name: `user ${at}`, email: `${at}@example.com` });
const sessionAt = (at: number) => ({
  userId: `${at}`,
  token: `${at}`,
  expiresAt: new Date('2200-01-01'),
  updatedAt: new Date(),
});

function fill(
  adapter: Pick<DBAdapter, 'create'>,
  model: string,
  length: number,
  make: (at: number) => object,
) {
  return times(length, (at) =>
    adapter.create({ model, data: { id: `${at}`, ...make(at) }, forceAllowId: true }),
  );
}

function withPets(onDelete: 'set null' | 'restrict' | 'set default'): BetterAuthOptions {
  const owner = { type: 'string', references: { model: 'user', field: 'id', onDelete } } as const;
  return { plugins: [{ id: 'pets', schema: { pet: { fields: { owner } } } }] };
}

it('reads few of 1,200 users for a lookup, and all in slices without an index', async () => {
  const { a, b } = await startLogins({ session: {} });
  await fill(a.adapter, 'user', 1200, userAt);
  await fill(a.adapter, 'session', 1200, sessionAt);
  await fill(a.adapter, 'account', 1200, (at) => ({
    ...sessionAt(at),
    accountId: `${at}`,
    providerId: 'github',
  }));
  const run = vi.spyOn(Reader.prototype, 'run');
  onTestFinished(() => run.mockRestore());
  const costs = () => [...new Set(run.mock.contexts as Reader[])].map(({ cost }) => cost);
  await b.ask('sign-up/email', ann);
  const { cookie } = await b.ask('sign-in/email', ann);
  expect((await b.ask('list-sessions', null, cookie)).json).toHaveLength(2);
  expect((await b.ask('delete-user', {}, cookie)).status).toBe(200);
  const searches: Parameters<DBAdapter['findMany']>[0][] = [
    {
      model: 'account',
      where: [
        ...is('providerId', 'github'),
        { field: 'accountId', operator: 'in', value: ['7', '8'] },
      ],
    },
    { model: 'user', sortBy: { field: 'createdAt', direction: 'desc' }, limit: 2 },
    {
      model: 'user',
      where: [
        { field: 'id', value: '1', connector: 'OR' },
        { field: 'email', operator: 'starts_with', value: '2@', connector: 'OR' },
      ],
    },
  ];
  for (const search of searches) expect(await b.adapter.findMany(search)).toHaveLength(2);
  expect(costs().reduce((sum, cost) => sum + cost)).toBeLessThan(300);
  run.mockClear();
  const sortBy = { field: 'name', direction: 'desc' } as const;
  expect(await b.adapter.findMany({ model: 'user', sortBy, offset: 1, limit: 1 })).toMatchObject([
    userAt(998),
  ]);
  expect(costs().filter((cost) => cost > 100)).toEqual([501, 501, 201]);
});

it('gives a token to one caller, and counts each increment up to its guard', async () => {
  const { a, b, c } = await startLogins({ rateLimit: { storage: 'database' } });
  const nodes = [a, b, c, a, b, c, a, b, c];
  const token = { identifier: 'reset', value: 'ann', expiresAt: new Date('2200-01-01') };
  await a.internalAdapter.createVerificationValue(token);
  const tokens = await Promise.all(
    nodes.map((node) => node.internalAdapter.consumeVerificationValue('reset')),
  );
  expect(tokens.filter(Boolean)).toMatchObject([token]);
  const model = 'rateLimit';
  await a.adapter.create({ model, data: { key: 'k', count: 0 } });
  const where: Where[] = [...is('key', 'k'), { field: 'count', operator: 'lt', value: 5 }];
  const counted = await Promise.all(
    nodes.map(({ adapter }) =>
      adapter.incrementOne<{ count: number }>({ model, where, increment: { count: 1 } }),
    ),
  );
  expect(counted.flatMap((row) => row?.count ?? []).sort()).toEqual([1, 2, 3, 4, 5]);
  const consumed = await Promise.all(
    nodes.map(({ adapter }) => adapter.consumeOne({ model, where: is('key', 'k') })),
  );
  expect(consumed.filter(Boolean)).toHaveLength(1);
});

it('repeats a transaction whose reads have changed', async () => {
  const { a, b, c } = await startLogins();
  const add = ({ adapter }: typeof a) =>
    adapter.transaction(async ({ count, create }) =>
      create({ model: 'user', data: userAt(await count({ model: 'user' })) }),
    );
  await Promise.all([a, b, c, a, b, c].map(add));
  expect(await a.adapter.count({ model: 'user' })).toBe(6);
});

it('writes more records and bytes than a command may, except in a transaction', async () => {
  const { adapter } = (await startLogins()).b;
  const all = { model: 'user', where: [] };
  await fill(adapter, 'user', 1100, userAt);
  await expect(adapter.transaction(({ deleteMany }) => deleteMany(all))).rejects.toThrow(
    'must fit one command',
  );
  expect(await adapter.updateMany({ ...all, update: { name: 'x' } })).toBe(1100);
  const update = { image: 'x'.repeat(200_000), createdAt: new Date(5) };
  const where: Where[] = [{ field: 'email', operator: 'starts_with', value: '99' }];
  expect(await adapter.updateMany({ ...all, where, update })).toBe(11);
  expect(await adapter.update({ ...all, where: is('id', '1'), update })).toMatchObject(update);
  await fill(adapter, 'session', 1100, (at) => ({ ...sessionAt(at), userId: '0' }));
  expect(await adapter.deleteMany({ ...all, where: is('name', 'x') })).toBe(1100);
  await expect.poll(() => adapter.count({ model: 'session' })).toBe(0);
});

it('deletes sessions and verifications an hour after they expire', async () => {
  let now = 0;
  const { adapter } = (await startLogins({}, { now: () => now })).a;
  const models = ['session', 'verification'];
  for (const model of models) {
    await fill(adapter, model, 450, (at) => ({
      ...sessionAt(at),
      identifier: 'i',
      value: 'v',
      expiresAt: new Date(at < 3 ? 3_600_000 : at),
    }));
  }
  now = 4_000_000;
  await fill(adapter, 'user', 1, userAt);
  await expect
    .poll(() => Promise.all(models.map((model) => adapter.count({ model }))))
    .toEqual([3, 3]);
});

it("follows onDelete: 'set null'", async () => {
  const { adapter } = (await startLogins(withPets('set null'))).a;
  await fill(adapter, 'user', 1, userAt);
  await fill(adapter, 'pet', 1, () => ({ owner: '0' }));
  await adapter.delete({ model: 'user', where: is('id', '0') });
  expect(await adapter.findMany({ model: 'pet' })).toEqual([{ id: '0', owner: null }]);
});

it('refuses a restricted delete, a new id, a duplicate, a wrong type and a lacking table', async () => {
  const {
    cluster,
    a: { adapter },
  } = await startLogins(withPets('restrict'));
  const users = await fill(adapter, 'user', 2, userAt);
  await fill(adapter, 'pet', 1, () => ({ owner: '0' }));
  const first = { model: 'user', where: is('id', '0') };
  await expect(adapter.delete(first)).rejects.toMatchObject({ code: 'referenced' });
  for (const [code, update] of Object.entries({
    unsupported: { id: '5' },
    duplicate: userAt(1),
    'rxraft/invalid': { name: 5 },
  })) {
    await expect(adapter.update({ ...first, update })).rejects.toMatchObject({ code });
  }
  expect(await adapter.findMany({ model: 'user' })).toEqual(users);
  expect(() => defineLogin({}).database(cluster.node('a'))(withPets('restrict'))).toThrow(
    'auth.pet: give defineLogin',
  );
});

it.each<[string, () => unknown]>([
  ['no serial ids', () => defineLogin({ advanced: { database: { generateId: 'serial' } } })],
  ['would not end any page', () => defineLogin({ secondaryStorage: {} as never })],
  ["no onDelete 'set default'", () => defineLogin(withPets('set default'))],
  ['addTo only once', () => defineLogin({}).addTo(defineLogin({}).addTo(team))],
  ['what startApp returns', () => defineLogin({}).database(team as never)],
  ['what betterAuth returns', () => defineLogin({}).authenticate({} as never)],
  ['run login.addTo(app)', () => defineLogin({}).userById({}, 'ann')],
])('refuses a setup with "%s"', (text, setUp) => {
  expect(setUp).toThrow(ConfigError);
  expect(setUp).toThrow(text);
});

it(
  'gives queries typed, live users without their hidden fields',
  marbles((m) => {
    const login = defineLogin({
      plugins: [admin()],
      user: {
        additionalFields: { city: { type: 'string' }, pin: { type: 'string', returned: false } },
      },
    });
    const { app, query } = defineApp({ user: z.object({ id: z.string() }), tables: {} });
    const find = query(({ db, user }) => {
      const found = login.userByEmail(db, 'ANN@example.com');
      expectTypeOf(found?.city).toEqualTypeOf<string | undefined>();
      expectTypeOf(found?.role).toEqualTypeOf<string | null | undefined>();
      return found ? [found.id, 'pin' in found, login.userById(db, user.id)?.city] : null;
    });
    const { connect, node } = new AppCluster(login.addTo(app({ find })));
    const user = { id: 'ann', name: 'Ann', email: ann.email, city: 'Oslo', pin: '1234' };
    m.cold('1s a').subscribe(() => void login.addUser(node('a'), user));
    m.expect(connect({ id: 'ann' }).query.find()).toBeObservable('400ms n 599ms a', {
      n: null,
      a: ['ann', false, 'Oslo'],
    });
  }),
);
