import { betterAuth } from 'better-auth';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { defineLogin } from '../../../adapters/data/app/auth/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { AppCluster } from '../../../adapters/tools/testing/app-cluster.js';
import { ann } from './logins.js';

const origin = 'http://localhost';
const { app, command } = defineApp({ user: z.string(), tables: { notes: table(z.string()) } });
const notes = app({
  add: command(z.number(), ({ db }, size) => db.notes.set(crypto.randomUUID(), 'x'.repeat(size))),
  clear: command(({ db }) => db.notes.keys().forEach((key) => db.notes.delete(key))),
});
const login = defineLogin({
  baseURL: origin,
  secret: 'a secret of more than thirty-two characters',
  logger: { disabled: true },
  rateLimit: { enabled: true, customRules: { '/**': { window: 600, max: 1000 } } },
  emailAndPassword: {
    enabled: true,
    password: { hash: async (text) => text, verify: async () => true },
  },
});

/** Returns how often it has succeeded. */
async function untilFull(write: () => Promise<unknown>): Promise<number> {
  for (let count = 0; ; count += 1) {
    try {
      await write();
    } catch (error) {
      expect(error).toMatchObject({ code: 'rxraft/full' });
      return count;
    }
  }
}

async function startFull() {
  const cluster = new AppCluster(login.addTo(notes), {
    maxStateBytes: 200_000,
    timeoutMs: 20_000,
    electionTimeoutMs: { minimum: 300, jitter: 3000 },
    heartbeatMs: 20,
  });
  onTestFinished(() => cluster.stop());
  const [auth, other] = ['a', 'b'].map((id) =>
    betterAuth({ ...login.options, database: login.database(cluster.node(id)) }),
  );
  if (!auth || !other) throw new Error('a node is missing');
  const { user } = await auth.api.signUpEmail({ body: ann });
  const page = cluster.connect('ann').command;
  for (const size of [50_000, 5000, 500, 1]) await untilFull(() => page.add(size));
  // The other node has no stored outcome yet, so its commands need room for one.
  const post = (path: string, body: object, cookie = '') => {
    const headers = { 'content-type': 'application/json', origin, cookie };
    const init = { method: 'POST', headers, body: JSON.stringify(body) };
    return other.handler(new Request(`${origin}/api/auth/${path}`, init));
  };
  return { cluster, user, post, store: (await auth.$context).internalAdapter };
}

const tomorrow = new Date(Date.now() + 86_400_000);
const verification = (size: number) => ({
  identifier: 'state',
  value: 'x'.repeat(size),
  expiresAt: tomorrow,
});

it('logs in, renews and logs out in a full store, also after a flood of verifications', async () => {
  const { user, post, store } = await startFull();
  expect(await untilFull(() => store.createVerificationValue(verification(10_000)))).toBe(5);
  await untilFull(() => store.createVerificationValue(verification(200)));
  const answer = await post('sign-in/email', ann);
  expect(answer.status).toBe(200);
  const [account] = await store.findAccounts(user.id);
  await store.updateAccount(String(account?.id), { accessToken: 'x'.repeat(2000) });
  const { token } = (await answer.json()) as { token: string };
  await store.updateSession(token, { expiresAt: tomorrow });
  const [cookie] = String(answer.headers.get('set-cookie')).split(';');
  expect((await post('sign-in/email', ann, cookie)).status).toBe(200);
  expect((await post('sign-out', {}, cookie)).status).toBe(200);
  expect(await store.findSession(token)).toBeNull();
});

it('keeps other growth out of the reserve, limits it, and lets a page delete', async () => {
  const { cluster, user, post, store } = await startFull();
  const bob = { ...ann, email: 'bob@example.com' };
  expect((await post('sign-up/email', bob)).ok).toBe(false);
  for (const write of [
    () => store.updateUser(user.id, { name: 'x'.repeat(500) }),
    () => store.createAccount({ userId: user.id, providerId: 'other', accountId: '1' }),
    () => store.createVerificationValue(verification(17_000)),
  ]) {
    await expect(write()).rejects.toMatchObject({ code: 'rxraft/full' });
  }
  expect(await store.updateUser(user.id, { name: 'Ann, banned' })).toHaveProperty(
    'name',
    'Ann, banned',
  );
  const userAgent = 'x'.repeat(10_000);
  expect(await untilFull(() => store.createSession(user.id, false, { userAgent }))).toBe(6);
  await cluster.connect('bob').command.clear();
  expect((await post('sign-up/email', bob)).ok).toBe(true);
});
