/** Sign-ups, sessions and their pages. */
import { organization } from 'better-auth/plugins/organization';
import { firstValueFrom, Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { closeCodes } from '../../../adapters/data/app/wire/frames.js';
import { ann, openPage, startLogins, team } from './logins.js';
import { PlainPage } from './served.js';

const loggedOut = 'rxraft/unauthenticated';

describe('a session', () => {
  it('ends its own pages on all nodes, in spite of a cookie cache', async () => {
    const { a, b, c } = await startLogins();
    const kept = await a.ask('sign-up/email', ann);
    const other = openPage(c.url, kept.cookie);
    const ends: Record<string, (cookie: string, token: string) => Promise<unknown>> = {
      logout: (cookie) => b.ask('sign-out', {}, cookie),
      revocation: (_, token) => c.ask('revoke-session', { token }, kept.cookie),
      expiry: (_, token) =>
        a.internalAdapter.updateSession(token, { expiresAt: new Date(Date.now() + 200) }),
    };
    for (const [message, end] of Object.entries(ends)) {
      const { cookie, json } = await b.ask('sign-in/email', ann);
      expect(cookie).toContain('session_data');
      const shown = [a, b, c].map(({ url }) => openPage(url, cookie).shown);
      await expect.poll(() => shown).toEqual(Array(3).fill(['Ann']));
      await end(cookie, json.token);
      await expect.poll(() => shown, { message }).toEqual(Array(3).fill(['Ann', loggedOut]));
    }
    expect(other.shown).toEqual(['Ann']);
    expect(other.closes).not.toContain(closeCodes.disconnected);
  });

  it('reconnects only for a field that the app uses, and ends with its user', async () => {
    const { a, b } = await startLogins();
    const { cookie, json } = await a.ask('sign-up/email', ann);
    const { shown, closes, client } = openPage(b.url, cookie);
    await expect.poll(() => shown).toEqual(['Ann']);
    await a.internalAdapter.updateSession(json.token, { expiresAt: new Date('2200-01-01') });
    await a.ask('update-user', { image: 'ann.png' }, cookie);
    await firstValueFrom(client.query.me());
    expect(closes).not.toContain(closeCodes.disconnected);
    await a.ask('update-user', { name: 'Anna' }, cookie);
    await expect.poll(() => shown).toEqual(['Ann', 'Anna']);
    await a.ask('delete-user', {}, cookie);
    await expect.poll(() => shown).toEqual(['Ann', 'Anna', loggedOut]);
  });

  it.each([
    ['sign-out', {}, loggedOut],
    ['update-user', { name: 'Anna' }, 'Anna'],
  ])('notices a %s during authenticate', async (path, body, expected) => {
    const { cluster, b } = await startLogins();
    const { cookie, json } = await b.ask('sign-up/email', ann);
    await b.internalAdapter.updateUser(json.user.id, { updatedAt: new Date(0) });
    let change: Promise<unknown> | undefined;
    const url = await cluster.serve('b', {
      authenticate: async (request) => {
        const user = await b.authenticate(request);
        await (change ??= b.ask(path, body, cookie));
        return user && { ...user };
      },
    });
    const { shown } = openPage(url, cookie);
    await expect.poll(() => shown).toEqual([expected]);
  });

  it('is valid at once on a node that is behind', async () => {
    const { cluster, a, c } = await startLogins();
    await expect.poll(() => a.adapter.count({ model: 'user' })).toBe(0);
    cluster.cut$.next(['c']);
    const { json } = await a.ask('sign-up/email', ann);
    const found = c.internalAdapter.findSession(json.token);
    cluster.cut$.next([]);
    expect((await found)?.user.name).toBe('Ann');
  });

  it('outlasts a time without a leader, in which routes answer 500, not a logout', async () => {
    const failed$ = new Subject<string>();
    const { cluster, a, c } = await startLogins(
      { session: {} },
      { timeoutMs: 2000, onError: (_, source) => failed$.next(source) },
    );
    await expect.poll(() => a.adapter.count({ model: 'user' })).toBe(0);
    const { cookie } = await a.ask('sign-up/email', ann);
    cluster.cut$.next(['c']);
    const { shown } = openPage(c.url, cookie);
    const [source, ...answers] = await Promise.all([
      firstValueFrom(failed$),
      c.ask('get-session', null, cookie),
      c.ask('list-sessions', null, cookie),
      c.ask('sign-out', {}, cookie),
    ]);
    expect(source).toBe('authenticate');
    expect(answers).toMatchObject(Array(3).fill({ status: 500, cookie: '' }));
    cluster.cut$.next([]);
    await expect.poll(() => shown).toEqual(['Ann']);
  });

  it('gives its page no procedure of the login', async () => {
    const { login, a } = await startLogins();
    const { cookie } = await a.ask('sign-up/email', ann);
    const page = await PlainPage.open(a.url, { cookie });
    const names = Object.keys(login.addTo(team).procedures).filter(
      (name) => !(name in team.procedures),
    );
    expect(names).toContain('auth.write');
    for (const name of names) {
      for (const type of ['command', 'subscribe']) {
        expect(await page.ask({ type, name })).toMatchObject({
          error: { code: 'rxraft/not-found' },
        });
      }
    }
    expect(await (await PlainPage.open(a.url)).closed).toBe(closeCodes.unauthenticated);
  });
});

describe('a sign-up', () => {
  it('succeeds once for an address, and the other attempts get no cookie', async () => {
    const { a, b, c } = await startLogins();
    const answers = await Promise.all(
      [a, b, c, a, b, c].map(({ ask }) => ask('sign-up/email', ann)),
    );
    expect(answers.filter(({ status }) => status !== 200)).toMatchObject(
      Array(5).fill({ status: 422, cookie: '' }),
    );
    for (const model of ['user', 'account', 'session'])
      expect(await c.adapter.count({ model })).toBe(1);
  });

  it('leaves the address free if the leader stops between the user and the password', async () => {
    const before = (): Promise<void> => cluster.node('a').stop();
    const { cluster, a, b } = await startLogins({
      databaseHooks: { account: { create: { before } } },
    });
    expect(await a.ask('sign-up/email', ann)).toMatchObject({ status: 500, cookie: '' });
    expect((await b.ask('sign-up/email', ann)).status).toBe(200);
    expect((await b.ask('sign-in/email', ann)).status).toBe(200);
  });
});

it('runs a plugin with its own tables and transactions', async () => {
  const { a, b, c } = await startLogins({ session: {}, plugins: [organization()] });
  const email = 'bob@example.com';
  const owner = await a.ask('sign-up/email', ann);
  const guest = await b.ask('sign-up/email', { ...ann, email });
  await c.ask('organization/create', { name: 'Acme', slug: 'acme' }, owner.cookie);
  const { json } = await a.ask(
    'organization/invite-member',
    { email, role: 'member' },
    owner.cookie,
  );
  await b.internalAdapter.updateUser(guest.json.user.id, { emailVerified: true });
  await b.ask('organization/accept-invitation', { invitationId: json.id }, guest.cookie);
  expect(await c.adapter.count({ model: 'member' })).toBe(2);
  await b.ask('delete-user', {}, guest.cookie);
  expect(await c.adapter.count({ model: 'member' })).toBe(1);
});
