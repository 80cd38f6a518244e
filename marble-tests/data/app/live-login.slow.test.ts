/** Open pages follow all that their logins were computed from. */
import { AsyncResource } from 'node:async_hooks';
import { createServer } from 'node:http';
import { APIError, createAuthMiddleware } from 'better-auth/api';
import { customSession } from 'better-auth/plugins/custom-session';
import { organization } from 'better-auth/plugins/organization';
import { BehaviorSubject, first, firstValueFrom } from 'rxjs';
import { describe, expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { defineLogin } from '../../../adapters/data/app/auth/index.js';
import { closeCodes } from '../../../adapters/data/app/wire/frames.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { freeAddresses } from '../../free-addresses.js';
import { sized } from '../../search.js';
import { ann, openPage, startLogins, team } from './logins.js';
import { listen, newFolder } from './served.js';

const loggedOut = 'rxraft/unauthenticated';
const server = { id: 'server', name: '' };
const day = 86_400_000;

function gate() {
  const isOpen$ = new BehaviorSubject(true);
  return { isOpen$, pass: () => firstValueFrom(isOpen$.pipe(first(Boolean))) };
}

it('computes one of many logins again when its membership changes', async () => {
  const computed: string[] = [];
  const withRole = customSession(async ({ user }, { context }) => {
    computed.push(user.id);
    const where = [
      { field: 'organizationId', value: 'acme' },
      { field: 'userId', value: user.id },
    ];
    const member = await context.adapter.findOne<{ role: string }>({ model: 'member', where });
    return { user: { ...user, name: member?.role ?? 'stranger' } };
  });
  const { login, cluster, a, b } = await startLogins({ plugins: [organization(), withRole] });
  const create = (model: string, data: object) =>
    a.adapter.create({ model, data, forceAllowId: true });
  await create('organization', { id: 'acme' });
  const users = [];
  for (let at = 0; at < sized({ gate: 8, campaign: 1000 }); at += 1) {
    const { cookie, json } = await a.ask('sign-up/email', { ...ann, email: `${at}@example.com` });
    await create('member', { id: `m${at}`, organizationId: 'acme', userId: json.user.id });
    users.push({ cookie, id: json.user.id });
  }
  const pages = [];
  for (const { cookie } of users) {
    const page = openPage(b.url, cookie);
    await firstValueFrom(page.client.query.me());
    pages.push(page);
  }
  const [own, second] = pages;
  computed.length = 0;
  await login.addUser(cluster.node('a'), { id: 'new', name: '', email: 'new@example.com' });
  await a.internalAdapter.createSession('new');
  await a.adapter.delete({ model: 'member', where: [{ field: 'id', value: 'm0' }] });
  await expect.poll(() => own?.shown).toEqual(['member', 'stranger']);
  await second?.client.command.setTitle(['', '']);
  // Once on the open connection, and once on the new one.
  expect(computed).toEqual([users[0]?.id, users[0]?.id]);
}, 300_000);

describe('own code in authenticate', () => {
  it('gives its page no value and takes no command while it runs again', async () => {
    const { cluster, a } = await startLogins();
    const { cookie } = await a.ask('sign-up/email', ann);
    const { command, query } = cluster.node('a').as(server);
    const { isOpen$, pass } = gate();
    const url = await cluster.serve('a', {
      authenticate: async (request) => {
        const user = await a.authenticate(request);
        await pass();
        return (await cluster.node('a').read((db) => db.titles.get('ann'))) !== 'banned' && user;
      },
    });
    const { client } = openPage(url, cookie);
    const secrets: unknown[] = [];
    client.query
      .title('secret')
      .subscribe({ next: (each) => secrets.push(each), error: () => undefined });
    await expect.poll(() => secrets).toEqual([null]);
    for (const title of ['boss', 'banned']) {
      isOpen$.next(false);
      await command.setTitle(['ann', title]);
      const written = client.command.setTitle(['note', title]).catch(() => undefined);
      await command.setTitle(['secret', title]);
      await expect.poll(() => isOpen$.observed).toBe(true);
      isOpen$.next(true);
      await written;
    }
    expect(secrets).toEqual([null, 'boss']);
    expect(await firstValueFrom(query.title('note'))).toBe('boss');
  });

  it('serves a page whose records change during each run, but nothing after its logout', async () => {
    const { cluster, a } = await startLogins();
    const { cookie } = await a.ask('sign-up/email', ann);
    const { command, query } = cluster.node('a').as(server);
    const { isOpen$, pass } = gate();
    const writeElsewhere = AsyncResource.bind(() => command.setTitle(['hot', crypto.randomUUID()]));
    const url = await cluster.serve('a', {
      authenticate: async (request) => {
        const user = await a.authenticate(request);
        await cluster.node('a').read((db) => db.titles.get('hot'), { forLogin: request });
        await writeElsewhere();
        await pass();
        return user;
      },
    });
    const { client, shown } = openPage(url, cookie);
    const secrets: unknown[] = [];
    client.query
      .title('secret')
      .subscribe({ next: (each) => secrets.push(each), error: () => undefined });
    await expect.poll(() => secrets).toEqual([null]);
    await client.command.setTitle(['note', 'before']);
    isOpen$.next(false);
    await expect.poll(() => isOpen$.observed).toBe(true);
    await a.ask('sign-out', {}, cookie);
    client.command.setTitle(['note', 'after']).catch(() => undefined);
    await command.setTitle(['secret', 'after']);
    isOpen$.next(true);
    await expect.poll(() => shown).toEqual(['Ann', loggedOut]);
    expect(secrets).toEqual([null]);
    expect(await firstValueFrom(query.title('note'))).toBe('before');
  });

  it('may change its other reads if it names one with forLogin', async () => {
    const { cluster, a } = await startLogins();
    const { cookie } = await a.ask('sign-up/email', ann);
    const node = cluster.node('a');
    const { command, query } = node.as(server);
    const url = await cluster.serve('a', {
      authenticate: async (request) => {
        const visits = await node.read((db) => db.titles.get('visits') ?? '');
        await command.setTitle(['visits', `${visits}|`]);
        const name = await node.read((db) => db.titles.get('ann') ?? '', { forLogin: request });
        await firstValueFrom(query.me());
        return (await a.authenticate(request)) && { id: 'ann', name };
      },
    });
    const { shown } = openPage(url, cookie);
    await expect.poll(() => shown).toEqual(['']);
    expect(await firstValueFrom(query.title('visits'))).toBe('|');
    await command.setTitle(['ann', 'boss']);
    await expect.poll(() => shown).toEqual(['', 'boss']);
    await a.ask('sign-out', {}, cookie);
    await expect.poll(() => shown).toEqual(['', 'boss', loggedOut]);
  });
});

it('follows a read with forLogin in an app without Better Auth', async () => {
  const [address = ''] = await freeAddresses(1);
  const node = startApp(team, { listen: address, folder: newFolder(), timeoutMs: 20_000 });
  onTestFinished(node.stop);
  const web = createServer();
  node.attach(web, {
    authenticate: async (request) => {
      const name = await node.read((db) => db.titles.get('token'), { forLogin: request });
      return name ? { id: 'ann', name } : null;
    },
  });
  const rename = (name: string) => node.as(server).command.setTitle(['token', name]);
  await rename('Ann');
  const { shown } = openPage(`${await listen(web)}/live`, '');
  await expect.poll(() => shown).toEqual(['Ann']);
  await rename('Anna');
  await expect.poll(() => shown).toEqual(['Ann', 'Anna']);
  await rename('');
  await expect.poll(() => shown).toEqual(['Ann', 'Anna', loggedOut]);
});

it('counts a key without a stored session once for each connection, and ends with it', async () => {
  const key = { model: 'key', where: [{ field: 'name', value: 'script' }] };
  const before = createAuthMiddleware(async ({ context: { adapter } }) => {
    const found = await adapter.findOne(key);
    if (found === null) throw new APIError('UNAUTHORIZED');
    await adapter.incrementOne({ ...key, increment: { uses: 1 } });
    return { user: found };
  });
  const fields = { name: { type: 'string' }, uses: { type: 'number' } } as const;
  const { a, b, c } = await startLogins({
    hooks: { before },
    plugins: [{ id: 'keys', schema: { key: { fields } } }],
  });
  await a.adapter.create({ model: 'key', data: { name: 'script', uses: 0 } });
  const pages = [b, c].map(({ url }) => openPage(url, ''));
  for (const { client } of pages) await client.command.setTitle(['', '']);
  const connections = 2 + pages.flatMap(({ closes }) => closes).length;
  expect(await a.adapter.findOne(key)).toMatchObject({ uses: connections });
  await a.adapter.delete(key);
  for (const { shown } of pages) await expect.poll(() => shown).toEqual(['script', loggedOut]);
});

it('waits for the cookie of a new password, and ends the other device at once', async () => {
  const { isOpen$, pass } = gate();
  const after = createAuthMiddleware(async ({ path }) => {
    if (path === '/change-password') await pass();
  });
  const { a, b, c } = await startLogins({ hooks: { after } });
  let { cookie } = await a.ask('sign-up/email', ann);
  const own = openPage(b.url, () => cookie);
  const other = openPage(b.url, (await a.ask('sign-in/email', ann)).cookie);
  await expect.poll(() => [own.shown, other.shown]).toEqual([['Ann'], ['Ann']]);
  isOpen$.next(false);
  const body = {
    currentPassword: ann.password,
    newPassword: 'a new one',
    revokeOtherSessions: true,
  };
  const changed = c.ask('change-password', body, cookie);
  await expect.poll(() => other.shown).toEqual(['Ann', loggedOut]);
  await expect.poll(() => own.closes.at(-1)).toBe(closeCodes.tryAgain);
  isOpen$.next(true);
  ({ cookie } = await changed);
  await own.client.command.setTitle(['', '']);
  expect(own).toMatchObject({ shown: ['Ann'], setCookies: [] });
});

describe('use renews a session and its cookie', () => {
  it.each([
    [{}, 7],
    [{ deferSessionRefresh: true }, 7],
    [{ disableSessionRefresh: true }, 1],
  ])('at a connection, by the options %j', async (session, days) => {
    const { a } = await startLogins({ session });
    const { cookie, json } = await a.ask('sign-up/email', ann);
    const daysLeft = async () => {
      const found = await a.internalAdapter.findSession(json.token);
      return Math.round((Number(found?.session.expiresAt) - Date.now()) / day);
    };
    await a.internalAdapter.updateSession(json.token, { expiresAt: new Date(Date.now() + day) });
    await a.authenticate({ headers: { cookie } } as never);
    expect(await daysLeft(), 'a route of the program has no cookie to send').toBe(1);
    const { shown, setCookies } = openPage(a.url, cookie);
    await expect.poll(() => shown).toEqual(['Ann']);
    expect(await daysLeft()).toBe(days);
    expect(setCookies.join().includes('Max-Age=604800')).toBe(days === 7);
  });

  it.each(['sign-out', 'sign-in/email'])('unless a %s has set a newer cookie', async (path) => {
    const { cluster, a } = await startLogins({ session: { updateAge: 0 } });
    const { cookie } = await a.ask('sign-up/email', ann);
    let change: Promise<unknown> | undefined;
    const url = await cluster.serve('a', {
      authenticate: async (request) => {
        const user = await a.authenticate(request);
        await (change ??= a.ask(path, ann, cookie));
        return user;
      },
    });
    const { shown, setCookies } = openPage(url, cookie);
    await expect.poll(() => shown).toHaveLength(1);
    expect(setCookies).toEqual([]);
  });

  it('on a page that stays open', async () => {
    const { a } = await startLogins({ session: { expiresIn: 10, updateAge: 0 } });
    const { shown, setCookies, client } = openPage(
      a.url,
      (await a.ask('sign-up/email', ann)).cookie,
    );
    const work = () => client.command.setTitle(['', '']).then(() => setCookies.length);
    await expect.poll(work).toBe(2);
    expect(shown).toEqual(['Ann']);
  });
});

it('has the types of all tables, with the fields of plugins and options', () => {
  const login = defineLogin({
    user: { additionalFields: { plan: { type: 'string', index: true } } },
    plugins: [
      organization({
        teams: { enabled: true },
        schema: { member: { additionalFields: { budget: { type: 'number', required: false } } } },
      }),
    ],
  });
  type Tables = ReturnType<typeof login.tables>;
  type Row<Model extends keyof Tables> = NonNullable<ReturnType<Tables[Model]['get']>>;
  expectTypeOf<Row<'member'>['createdAt']>().toEqualTypeOf<Date>();
  expectTypeOf<Row<'member'>['budget']>().toEqualTypeOf<number | null | undefined>();
  expectTypeOf<Row<'session'>['activeOrganizationId']>().toEqualTypeOf<string | null | undefined>();
  expectTypeOf<Row<'user'>['plan' | 'email']>().toEqualTypeOf<string>();
  expectTypeOf<Tables['user']>().toHaveProperty('byPlan');
  expectTypeOf<Tables['teamMember']>().toHaveProperty('byTeamId');
  expectTypeOf<Tables['member']>().not.toHaveProperty('byRole');
  expectTypeOf<Tables['member']>().not.toHaveProperty('set');
  expectTypeOf<Tables>().not.toHaveProperty('passkey');
  expect(() => login.tables({}).member).toThrow('run login.addTo(app)');
});
