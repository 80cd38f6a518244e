/** Three nodes act like one database for a login: defaults, references, turns and large deletes. */
import type { BetterAuthOptions, BetterAuthPlugin } from 'better-auth';
import type { DBAdapter, Where } from 'better-auth/adapters';
import { organization } from 'better-auth/plugins/organization';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { editCall } from '../../../adapters/data/app/admin/edits.js';
import { defineLogin } from '../../../adapters/data/app/auth/index.js';
import { tableOf } from '../../../adapters/data/app/auth/models.js';
import type { Target } from '../../../adapters/data/app/client/api.js';
import { targetOf } from '../../../adapters/data/app/client/api.js';
import { defineApp } from '../../../adapters/data/app/index.js';
import { AppCluster } from '../../../adapters/tools/index.js';
import { sized } from '../../search.js';
import { ann, startLogins } from './logins.js';

const many = sized({ gate: 1100, campaign: 10_000 });
const is = (field: string, value: Where['value']): Where[] => [{ field, value }];
const user = (at: number) => ({ name: `user ${at}`, email: `${at}@example.com` });
const first = { model: 'user', where: is('id', '0') };
const sessionOf = (userId: string) => (at: number) => ({
  userId,
  token: `${at}`,
  expiresAt: new Date('2200-01-01'),
  updatedAt: new Date(0),
});
const plugin = (schema: BetterAuthPlugin['schema']) => ({ plugins: [{ id: 'test', schema }] });
const refersTo = (model: string, onDelete: 'cascade' | 'set null' | 'restrict') => ({
  fields: { owner: { type: 'string', references: { model, field: 'id', onDelete } } } as const,
});

const { app, command } = defineApp({ user: z.string(), tables: {} });
const remove = command.internal(z.array(z.string()), ({ db }, ids) => {
  try {
    return ids.every((id) => tableOf(db, 'user').delete(id));
  } catch (error) {
    return (error as { code: string }).code;
  }
});

function start(options: BetterAuthOptions = {}) {
  const appOf = (given: BetterAuthOptions) => defineLogin(given).addTo(app({ remove }));
  const cluster = new AppCluster(appOf(options), { timeoutMs: 20_000 });
  onTestFinished(() => cluster.stop());
  const on = (id: string, given = options) => defineLogin(given).database(cluster.node(id))(given);
  const deploy = async (id: string, given = options) => {
    await cluster.node(id).stop();
    cluster.start(id, appOf(given));
    return on(id, given);
  };
  const { calls } = targetOf(cluster.node('a').command) as Target;
  return { cluster, on, deploy, calls, a: on('a') };
}

async function fill(
  adapter: Pick<DBAdapter, 'create'>,
  model: string,
  length: number,
  make: (at: number) => object,
) {
  let writes: Promise<unknown>[] = [];
  for (let at = 0; at < length; at += 1) {
    writes.push(adapter.create({ model, data: { id: `${at}`, ...make(at) }, forceAllowId: true }));
    if (writes.length < 500 && at < length - 1) continue;
    await Promise.all(writes);
    writes = [];
  }
}

it('gives old records the default of a new field, also during the deploy', async () => {
  const { cluster, a, on, deploy } = start();
  await fill(a, 'user', 2, user);
  await fill(a, 'session', 1, sessionOf('0'));
  const fields = {
    plan: { type: 'string', defaultValue: 'free', index: true },
    credits: { type: 'number', defaultValue: 10 },
    handle: { type: 'string', defaultValue: 'new', unique: true },
    code: { type: 'string', defaultValue: () => 'random' },
  } as const;
  const next = { user: { additionalFields: fields }, session: { additionalFields: fields } };
  const renameOn = (adapter: DBAdapter) =>
    adapter.transaction(async ({ update, findOne }) => {
      await update({ ...first, update: { name: 'Ann' } });
      return findOne(first);
    });
  const c = await deploy('c', next);
  // One of the two has another program than the leader.
  expect(await renameOn(c)).toMatchObject({ plan: 'free', handle: undefined, code: undefined });
  expect(await renameOn(on('a'))).not.toHaveProperty('plan');
  await Promise.all([deploy('a', next), deploy('b', next)]);
  expect(await c.count({ model: 'user', where: is('plan', 'free') })).toBe(2);
  expect(await c.count({ model: 'session', where: is('credits', 10) })).toBe(1);
  expect(await c.incrementOne({ ...first, increment: { credits: 1 } })).toMatchObject({
    credits: 11,
  });
  expect(await cluster.node('b').read((db) => defineLogin(next).userById(db, '1')?.plan)).toBe(
    'free',
  );
});

it.each([
  ['a command of the app', 'remove', [['0', '1']]],
  [
    'an operator',
    editCall,
    ['0', '1'].map((key) => [{ type: 'delete', table: 'auth.user', key, isSecret: true }]),
  ],
])('leaves no orphans when %s deletes users', async (_, name, inputs) => {
  const { a, calls } = start(
    plugin({ pet: refersTo('user', 'cascade'), toy: refersTo('pet', 'set null') }),
  );
  await fill(a, 'user', 3, user);
  await fill(a, 'session', sized({ gate: 250, campaign: many }), sessionOf('1'));
  for (const model of ['pet', 'toy']) await fill(a, model, 3, (at) => ({ owner: `${at}` }));
  for (const input of inputs) await calls.command(name, input);
  await expect.poll(() => a.count({ model: 'session' })).toBe(0);
  await expect
    .poll(() => a.findMany({ model: 'toy' }))
    .toMatchObject([{ owner: null }, { owner: null }, { owner: '2' }]);
  expect(await a.count({ model: 'pet' })).toBe(1);
});

it('deletes the rights of a user in the first batch, and the user after the sessions', async () => {
  const { a, cluster } = start(plugin({ right: refersTo('user', 'cascade') }));
  await fill(a, 'user', 1, user);
  await fill(a, 'session', 201, sessionOf('0'));
  await fill(a, 'right', 1, () => ({ owner: '0' }));
  const changes = ['auth.user', 'auth.right', 'auth.session'].map((name) =>
    firstValueFrom(cluster.node('a').changes$(name as never)),
  );
  await a.delete(first);
  const [ofUser, ofRight, ofFirstSession] = await Promise.all(changes);
  expect(ofRight?.revision).toBe(ofFirstSession?.revision);
  expect(ofUser?.revision).toBeGreaterThan(ofRight?.revision ?? Infinity);
});

it('deletes nothing if a command catches the refusal of a cascade', async () => {
  const { a, calls } = start(
    plugin({ pet: refersTo('user', 'cascade'), toy: refersTo('pet', 'restrict') }),
  );
  await fill(a, 'user', 1, user);
  await fill(a, 'session', 1, sessionOf('0'));
  for (const model of ['pet', 'toy']) await fill(a, model, 1, () => ({ owner: '0' }));
  expect(await calls.command('remove', ['0'])).toBe('referenced');
  for (const model of ['user', 'session', 'pet']) expect(await a.count({ model })).toBe(1);
});

it('leaves no session of a user who is deleted during the sign-in', async () => {
  let onSession: (userId: string) => Promise<void> = () => Promise.resolve();
  const { a, b } = await startLogins({
    databaseHooks: { session: { create: { before: ({ userId }) => onSession(userId) } } },
  });
  await a.ask('sign-up/email', ann);
  onSession = (value) => b.adapter.delete({ model: 'user', where: [{ field: 'id', value }] });
  expect(await a.ask('sign-in/email', ann)).toMatchObject({ status: 500, cookie: '' });
  expect(await a.adapter.count({ model: 'session' })).toBe(0);
});

it('needs about two attempts for each of 60 conflicting transactions from three nodes', async () => {
  const { a, on } = start();
  let attempts = 0;
  const add = (adapter: DBAdapter) =>
    adapter.transaction(async ({ count, create }) => {
      attempts += 1;
      await create({ model: 'user', data: user(await count({ model: 'user' })) });
    });
  await Promise.all(
    [a, on('b'), on('c')].flatMap((node) => Array<DBAdapter>(20).fill(node)).map(add),
  );
  expect(await a.count({ model: 'user' })).toBe(60);
  expect(attempts).toBeLessThan(150);
});

it.each([
  ['reset-password', 0],
  ['change-password', 1],
])('has deleted more sessions than a command may when %s answers', async (path, kept) => {
  let token = '';
  const { a, b } = await startLogins({
    emailAndPassword: {
      enabled: true,
      password: { hash: async (text) => text, verify: async (it) => it.hash === it.password },
      revokeSessionsOnPasswordReset: true,
      sendResetPassword: async (mail) => void (token = mail.token),
    },
  });
  const { json, cookie } = await a.ask('sign-up/email', ann);
  await fill(a.adapter, 'session', many, sessionOf(json.user.id));
  await b.ask('request-password-reset', { email: ann.email });
  const password = 'a new one';
  const body = {
    token,
    currentPassword: ann.password,
    newPassword: password,
    revokeOtherSessions: true,
  };
  expect((await b.ask(path, body, cookie)).status).toBe(200);
  expect(await a.adapter.count({ model: 'session' })).toBe(kept);
  expect((await a.ask('sign-in/email', { ...ann, password })).status).toBe(200);
  expect(await a.adapter.count({ model: 'session' })).toBe(kept + 1);
});

it('deletes a large organization wholly or not at all, even if all nodes stop', async () => {
  const options = { plugins: [organization()] };
  const { cluster, a, on, deploy, calls } = start(options);
  const createdAt = new Date(0);
  const member = () => ({ userId: '0', organizationId: '0', createdAt });
  const members = { model: 'member', where: is('organizationId', '0') };
  await fill(a, 'user', 1, user);
  await fill(a, 'organization', 1, () => ({ name: 'Acme', slug: 'acme', createdAt }));
  await fill(a, 'member', many, member);
  const counted = a.transaction(async ({ deleteMany, count }) => {
    await deleteMany(members);
    await count(members);
  });
  await expect(counted).rejects.toThrow('must fit one command');
  expect(await a.count(members)).toBe(many);

  const send = calls.command.bind(calls);
  let left = 0;
  const stopAfter: typeof send = async (...call) => {
    await send(...call);
    left = await cluster
      .node('a')
      .read((db) => tableOf(db, 'member').count(), { consistency: 'stale' });
    await Promise.all(cluster.ids.map((id) => deploy(id)));
    throw new Error('stopped');
  };
  Object.assign(calls, { command: stopAfter });
  const deleted = a.transaction(async (transaction) => {
    await transaction.deleteMany(members);
    await transaction.delete({ ...first, model: 'organization' });
  });
  await expect(deleted).rejects.toThrow('stopped');
  expect(left).toBeGreaterThan(0);
  await expect.poll(() => on('b').count(members)).toBe(0);
});

it('keeps indexes apart whose fields give one name', async () => {
  const names = ['a-b', 'a_b', `${'x'.repeat(70)}1`, `${'x'.repeat(70)}2`];
  const field = { type: 'string', unique: true } as const;
  const { a } = start(
    plugin({ pet: { fields: Object.fromEntries(names.map((name) => [name, field])) } }),
  );
  await fill(a, 'pet', 1, () => Object.fromEntries(names.map((name) => [name, name])));
  for (const name of names) expect(await a.count({ model: 'pet', where: is(name, name) })).toBe(1);
});
