/** What Better Auth does and answers when a trigger writes to its tables, or refuses a write. */
import type { BetterAuthOptions } from 'better-auth';
import { betterAuth } from 'better-auth';
import { organization } from 'better-auth/plugins/organization';
import { expect, it } from 'vitest';
import { tableOf } from '../../../../adapters/data/app/auth/models.js';
import { Refused } from '../../../../adapters/data/app/index.js';
import { ann, app, startLogins, team, trigger } from '../logins.js';

/** A trigger refuses each change of the model after `refuse`, with that code. */
async function start(model: string, options: BetterAuthOptions = {}) {
  const rule = { code: '', runs: 0 };
  const check = trigger(`auth.${model}` as 'auth.user', () => {
    if (rule.code === '') return;
    rule.runs += 1;
    throw new Refused(rule.code, 'Ask us first', { desk: 7 });
  });
  const logins = await startLogins(options, {}, app({ ...team.procedures, check }));
  return { ...logins, rule, refuse: (code = 'closed') => void (rule.code = code) };
}

const refused = (code = 'closed') => ({ code, message: 'Ask us first', data: { desk: 7 } });

it.each(['not-invited', 'duplicate', 'missing', 'conflict'])(
  'answers a refused sign-up with 400 and the code %s, without a retry or a cookie',
  async (code) => {
    const { b, rule, refuse } = await start('user');
    refuse(code);
    expect(await b.ask('sign-up/email', ann)).toEqual({
      status: 400,
      cookie: '',
      json: refused(code),
    });
    expect([rule.runs, await b.adapter.count({ model: 'account' })]).toEqual([1, 0]);
  },
);

it.each<[string, string, (token: string) => object]>([
  ['sign-in/email', 'session', () => ann],
  ['update-user', 'user', () => ({ name: 'Anna' })],
  [
    'change-password',
    'account',
    () => ({ currentPassword: ann.password, newPassword: 'a new one' }),
  ],
  ['organization/create', 'organization', () => ({ name: 'Acme', slug: 'acme' })],
  ['delete-user', 'user', () => ({})],
  ['delete-user', 'session', () => ({})],
  // Better Auth ignores the error of the first, and turns those of the others into a 500.
  ['sign-out', 'session', () => ({})],
  ['revoke-session', 'session', (token) => ({ token })],
  ['revoke-sessions', 'session', () => ({})],
])('answers %s with the refusal of a %s, and keeps the login', async (path, model, bodyOf) => {
  const { a, b, refuse } = await start(model, { plugins: [organization()] });
  const { cookie, json } = await a.ask('sign-up/email', ann);
  refuse();
  const answer = await b.ask(path, bodyOf(json.token), cookie);
  expect(answer).toMatchObject({ status: 400, json: refused() });
  expect(answer.cookie).not.toMatch(/session_token=(;|$)/);
  const session = await a.ask('get-session?disableCookieCache=true', null, cookie);
  expect(session.json.user).toMatchObject({ name: ann.name });
  refuse('');
  expect((await a.ask('sign-in/email', ann)).status).toBe(200);
});

it('gives auth.api, scripts and the helpers for tests the Refused', async () => {
  const { login, cluster, b, refuse } = await start('user');
  const node = cluster.node('b');
  const auth = betterAuth({ ...login.options, database: login.database(node) });
  await login.addUser(node, { id: 'bob', name: 'Bob', email: 'bob@example.com' });
  refuse('duplicate');
  const data = { name: ann.name, email: ann.email };
  for (const write of [
    () => auth.api.signUpEmail({ body: ann }),
    () => b.adapter.create({ model: 'user', data }),
    () => b.adapter.transaction(({ create }) => create({ model: 'user', data })),
    () => login.addUser(node, { ...data, id: 'ann' }),
    () => login.deleteRecord(node, 'user', 'bob'),
  ]) {
    const error = await write().catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(Refused);
    expect(error).toMatchObject(refused('duplicate'));
  }
});

it('runs triggers at the commit, so their writes cause no conflict and are kept', async () => {
  const picture = trigger('auth.user', ({ db }, { key, before, after }) => {
    if (after && !before) tableOf(db, 'user').set(key, { ...after, id: key, image: 'new.png' });
  });
  const { b } = await startLogins({}, {}, app({ ...team.procedures, picture }));
  const user = { model: 'user', where: [{ field: 'email', value: ann.email }] };
  let attempts = 0;
  await b.adapter.transaction(async ({ create, update, findOne }) => {
    attempts += 1;
    await create({ model: 'user', data: { name: ann.name, email: ann.email } });
    await update({ ...user, update: { name: 'Anna' } });
    await findOne(user);
  });
  expect(attempts).toBe(1);
  expect(await b.adapter.findOne(user)).toMatchObject({ name: 'Anna', image: 'new.png' });
});

it('does not bring a record back that a trigger deletes during an updateMany', async () => {
  const dropBob = trigger('auth.user', ({ db }, { key, before }) => {
    if (before && key === 'ann') tableOf(db, 'user').delete('bob');
  });
  const { login, cluster, b } = await startLogins({}, {}, app({ ...team.procedures, dropBob }));
  for (const id of ['ann', 'bob']) {
    await login.addUser(cluster.node('a'), { id, name: id, email: `${id}@example.com` });
  }
  await b.adapter.updateMany({ model: 'user', where: [], update: { name: 'new' } });
  expect(await b.adapter.findMany({ model: 'user' })).toMatchObject([{ id: 'ann', name: 'new' }]);
});
