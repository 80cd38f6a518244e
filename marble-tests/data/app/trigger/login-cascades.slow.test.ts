/** A record of a login is deleted after all that refer to it, also in several batches. */
import type { BetterAuthOptions } from 'better-auth';
import { organization } from 'better-auth/plugins/organization';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { editCall } from '../../../../adapters/data/app/admin/edits.js';
import { tableOf } from '../../../../adapters/data/app/auth/models.js';
import type { Target } from '../../../../adapters/data/app/client/api.js';
import { targetOf } from '../../../../adapters/data/app/client/api.js';
import { Refused } from '../../../../adapters/data/app/index.js';
import { ann, app, command, openPage, startLogins, team, trigger } from '../logins.js';

const is = (field: string, value: string) => [{ field, value }];
const acme = { model: 'organization', where: is('id', 'acme') };
const members = { model: 'member', where: is('organizationId', 'acme') };
const sessionOf = (userId: string) => ({
  userId,
  expiresAt: new Date('2200-01-01'),
  createdAt: new Date(0),
  updatedAt: new Date(0),
});

/** Triggers refuse the deletes of the keys in `kept`, and list all other deletes in `titles`. */
async function start(options: BetterAuthOptions = { plugins: [organization()] }) {
  const kept = new Set<string>();
  const errors: string[] = [];
  const noteDeletes = (model: string) =>
    trigger(`auth.${model}` as 'auth.user', ({ db }, { key, after }) => {
      if (after !== undefined) return;
      if (kept.has(key)) throw new Refused('kept');
      db.titles.set(`${1e4 + db.titles.count()}`, key);
    });
  const models = options.plugins?.[0]?.id === 'organization' ? ['organization', 'member'] : [];
  const program = app({
    ...team.procedures,
    ...Object.fromEntries([...models, 'session'].map((model) => [model, noteDeletes(model)])),
    remove: command.internal(z.tuple([z.string(), z.string()]), ({ db }, [model, id]) =>
      tableOf(db, model).delete(id),
    ),
    onClose: trigger('titles', ({ db }, { key, after }) => {
      if (key !== 'close' || after === undefined) return;
      db.titles.delete(key);
      tableOf(db, 'organization').delete(after);
    }),
    close: command.internal(({ db }) => db.titles.set('close', 'acme')),
  });
  const onError = (_: unknown, source: string) => void errors.push(source);
  const logins = await startLogins(options, { onError }, program);
  const node = logins.cluster.node('b');
  const { calls } = targetOf(node.command) as Target;
  const add = (model: string, record: object) =>
    logins.login.addRecord(node, model as 'user', record as { id: string });
  const fill = (model: string, length: number, make: (at: number) => object) =>
    Promise.all(Array.from({ length }, (_, at) => add(model, { id: `${1e4 + at}`, ...make(at) })));
  const deleted = () => node.read((db) => db.titles.values());
  return { ...logins, node, calls, kept, errors, add, fill, deleted };
}

async function withMembers(count: number) {
  const started = await start();
  await started.add('organization', { id: 'acme' });
  await started.fill('member', count, (at) => ({ organizationId: 'acme', userId: `${at}` }));
  return started;
}

type Started = Awaited<ReturnType<typeof start>>;

const ofBetterAuth: Record<string, (started: Started) => Promise<unknown>> = {
  'the adapter': ({ b }) => b.adapter.delete(acme),
  consumeOne: ({ b }) => b.adapter.consumeOne(acme),
  'a transaction': ({ b }) => b.adapter.transaction((inner) => inner.delete(acme)),
  'a transaction that begins with the members': ({ b }) =>
    b.adapter.transaction(async (inner) => {
      await inner.deleteMany(members);
      await inner.delete(acme);
      expect(await inner.findOne(acme)).toBeNull();
    }),
  deleteRecord: ({ login, node }) => login.deleteRecord(node, 'organization' as 'user', 'acme'),
};

const ways: typeof ofBetterAuth = {
  ...ofBetterAuth,
  'a command': async ({ calls }) =>
    expect(await calls.command('remove', ['organization', 'acme'])).toBe(true),
  'an operator': async ({ calls }) => {
    const edit = { type: 'delete', table: 'auth.organization', key: 'acme', isSecret: true };
    const { error } = (await calls.command(editCall, [edit])) as { error?: { code: string } };
    if (error) throw new Refused(error.code);
  },
};

describe.each(Object.entries(ways))('a delete by %s', (name, remove) => {
  it.each([3, 520])(
    'changes nothing if refused, and else ends with the parent of %i',
    async (n) => {
      const started = await withMembers(n);
      const { b, kept, deleted, errors } = started;
      kept.add('acme');
      await expect(remove(started)).rejects.toMatchObject({ code: 'kept' });
      expect([await b.adapter.count(members), await deleted()]).toEqual([n, []]);
      kept.clear();
      await remove(started);
      // Only commands and operators get their answer before the last batch.
      if (!(name in ofBetterAuth)) await expect.poll(() => b.adapter.count(acme)).toBe(0);
      const keys = await deleted();
      expect([keys.length, keys.indexOf('acme')]).toEqual([n + 1, n]);
      expect(errors.filter((source) => source.includes('cascade'))).toEqual([]);
    },
  );
});

describe('a delete by a trigger', () => {
  it.each([3, 250])('ends with the parent of %i', async (n) => {
    const { calls, deleted } = await withMembers(n);
    await calls.command('close', undefined);
    await expect.poll(async () => (await deleted()).indexOf('acme')).toBe(n);
    expect(await deleted()).toHaveLength(n + 1);
  });

  it('loses no member if the delete of a large parent is refused', async () => {
    const { b, calls, kept, errors } = await withMembers(250);
    kept.add('acme');
    await calls.command('close', undefined);
    await expect.poll(() => errors).toEqual([expect.stringContaining('command auth.cascade')]);
    expect([await b.adapter.count(acme), await b.adapter.count(members)]).toEqual([1, 250]);
  });
});

it('keeps the parent if a batch is refused, and a second delete takes newer members', async () => {
  const { b, calls, kept, errors, add } = await withMembers(250);
  kept.add('10240');
  await calls.command('remove', ['organization', 'acme']);
  await expect.poll(() => errors).toEqual([expect.stringContaining('trigger member')]);
  expect([await b.adapter.count(acme), await b.adapter.count(members)]).toEqual([1, 50]);
  await add('member', { id: '0', organizationId: 'acme', userId: 'late' });
  kept.clear();
  await calls.command('remove', ['organization', 'acme']);
  expect([await b.adapter.count(acme), await b.adapter.count(members)]).toEqual([0, 0]);
  await add('organization', { id: 'acme' });
  expect(await b.adapter.findOne(acme)).not.toBeNull();
});

it('logs a user out at once, although the delete waits for the last session', async () => {
  const { a, b, calls, kept, errors, fill } = await start({});
  const { cookie, json } = await a.ask('sign-up/email', ann);
  const session = sessionOf(json.user.id);
  // The id begins with a space, so the session of the cookie comes after these.
  await fill('session', 250, (at) => ({ ...session, id: ` ${1e4 + at}`, token: `${at}` }));
  const page = openPage(b.url, cookie);
  await expect.poll(() => page.shown).toEqual([ann.name]);
  kept.add(' 10240');
  await calls.command('remove', ['user', json.user.id]);
  await expect.poll(() => page.shown).toEqual([ann.name, 'rxraft/unauthenticated']);
  await expect.poll(() => errors).toHaveLength(1);
  expect(await b.adapter.count({ model: 'user' })).toBe(1);
  expect(await b.adapter.count({ model: 'session', where: is('token', json.token) })).toBe(1);
  expect((await b.ask('get-session?disableCookieCache=true', null, cookie)).json).toBeNull();
  expect((await b.ask('sign-in/email', ann)).status).toBe(401);
});

it('has deleted a user with more sessions than a command may when the route answers', async () => {
  const { b, fill } = await start({});
  const { cookie, json } = await b.ask('sign-up/email', ann);
  const session = sessionOf(json.user.id);
  await fill('session', 1050, (at) => ({ ...session, token: `${at}` }));
  expect((await b.ask('delete-user', {}, cookie)).status).toBe(200);
  for (const model of ['user', 'session']) expect(await b.adapter.count({ model })).toBe(0);
});

it('ends at a ring of references that is longer than a batch', async () => {
  const next = { type: 'string', references: { model: 'link', field: 'id' } } as const;
  const { b, fill } = await start({
    plugins: [{ id: 'ring', schema: { link: { fields: { next } } } }],
  });
  await fill('link', 250, (at) => ({ next: `${1e4 + ((at + 1) % 250)}` }));
  await b.adapter.delete({ model: 'link', where: is('id', '10000') });
  expect(await b.adapter.count({ model: 'link' })).toBe(0);
});
