import type { BetterAuthOptions } from 'better-auth';
import { betterAuth } from 'better-auth';
import { emailOTP } from 'better-auth/plugins/email-otp';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { tableOf } from '../../../adapters/data/app/auth/models.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import type { AppNode } from '../../../adapters/data/app/node.js';
import { ann, startLogins, team } from './logins.js';

type Logins = Awaited<ReturnType<typeof startLogins>>;

const rateLimit = { enabled: true, customRules: { '/**': { window: 600, max: 3 } } };
const quick = { electionTimeoutMs: { minimum: 300, jitter: 3000 }, heartbeatMs: 20 };
const wrong = { ...ann, otp: '123456' };

/** Sends twelve requests at once, and counts those that the limiter allows. */
async function allowed(nodes: Logins['a'][], path = 'sign-in/email'): Promise<number> {
  const body = path === 'get-session' ? null : wrong;
  const answers = await Promise.all(
    Array.from({ length: 12 }, async (_, at) => nodes[at % nodes.length]?.ask(path, body)),
  );
  return answers.filter((answer) => answer?.status !== 429).length;
}

function countedPaths({ cluster }: Logins): Promise<unknown[]> {
  return cluster.node('a').read((db) => {
    const counters = tableOf(db, 'rateLimit').values();
    return counters.map(({ key }) => String(key).split('|')[1]);
  });
}

function loggedEntries({ cluster }: Logins): number {
  return Math.max(
    ...[...cluster.disks.values()].map(({ recovered }) => recovered.entries?.length ?? 0),
  );
}

async function restart({ cluster, login }: Logins, app = login.addTo(team)) {
  await cluster.stop();
  const [node] = cluster.ids.map((id) => cluster.start(id, app));
  const auth = betterAuth({ ...login.options, database: login.database(node as never) });
  return async (): Promise<number> => {
    const headers = { 'content-type': 'application/json' };
    const post = { method: 'POST', headers, body: JSON.stringify(ann) };
    const request = new Request('http://localhost/api/auth/sign-in/email', post);
    return (await auth.handler(request)).status;
  };
}

it('allows three of the parallel tries on three nodes, and none after a restart', async () => {
  const plugins = [emailOTP({ sendVerificationOTP: async () => undefined })];
  const logins = await startLogins({ rateLimit, plugins }, quick);
  const { a, b, c } = logins;
  const paths = ['sign-in/email', 'verify-password', 'sign-in/email-otp', 'email-otp/verify-email'];
  for (const path of paths) expect(await allowed([a, b, c], path), path).toBe(3);
  expect(await countedPaths(logins)).toHaveLength(paths.length);
  const signIn = await restart(logins);
  expect(await signIn()).toBe(429);
});

it('writes nothing for refused tries, other routes and made-up paths', async () => {
  const logins = await startLogins({ rateLimit }, quick);
  const { a, b, c } = logins;
  await allowed([a]);
  const before = loggedEntries(logins);
  expect(await allowed([a, b, c])).toBe(0);
  expect(await allowed([a, b], 'get-session')).toBe(6);
  expect(await allowed([a, b], 'sign-in/made-up')).toBe(6);
  expect(loggedEntries(logins)).toBe(before);
});

it('allows tries again after the window, and deletes expired counters', async () => {
  const logins = await startLogins({ rateLimit }, { ...quick, now: () => Date.now() });
  const { a } = logins;
  const paths = ['sign-in/email', 'get-session'];
  for (const path of ['verify-password', ...paths]) await allowed([a], path);
  const { now } = Date;
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + 600_000);
  onTestFinished(() => clock.mockRestore());
  for (const path of paths) expect(await allowed([a], path)).toBe(3);
  expect(await countedPaths(logins)).toEqual(['/sign-in/email']);
});

const customStorage = { consume: async () => ({ allowed: true, retryAfter: null }) };

it.each<[BetterAuthOptions['rateLimit'], string, number, string[]]>([
  [{ enabled: false }, 'sign-in/email', 12, []],
  [{ customStorage }, 'sign-in/email', 12, []],
  [{ storage: 'memory' }, 'delete-user', 3, []],
  [{ storage: 'database' }, 'get-session', 3, ['/get-session']],
])('respects %j', async (own, path, count, stored) => {
  const logins = await startLogins({ rateLimit: { ...rateLimit, ...own } }, quick);
  expect(await allowed([logins.a, logins.b], path)).toBe(count);
  expect(await countedPaths(logins)).toEqual(stored);
});

it.each<BetterAuthOptions['rateLimit']>([
  {},
  { storage: 'database' },
  { customStorage: { consume: () => Promise.reject(new Error('no leader')) } },
])('refuses the tries that it cannot count with %j', async (own) => {
  const options = { rateLimit: { ...rateLimit, ...own } };
  const { cluster, a } = await startLogins(options, { timeoutMs: 50 });
  await Promise.all([cluster.node('b').stop(), cluster.node('c').stop()]);
  expect(await allowed([a])).toBe(0);
});

it('counts on each node while the leader lacks the command', async () => {
  const logins = await startLogins({ rateLimit }, quick);
  await logins.a.ask('sign-up/email', ann);
  const older = logins.login.addTo(team);
  expect(older.procedures).toHaveProperty(['$auth.count']);
  Reflect.deleteProperty(older.procedures, '$auth.count');
  const signIn = await restart(logins, older);
  for (const status of [200, 200, 200, 429]) expect(await signIn()).toBe(status);
});

describe('an app that has names of the login', () => {
  const user = z.object({ id: z.string(), name: z.string() });

  it('keeps its own auth.count and auth.turn, and the cluster still counts', async () => {
    const { app, command } = defineApp({ user, tables: {} });
    const run = vi.fn(() => 7);
    const own = app({ auth: { count: command.internal(run), turn: command.internal(run) } });
    const logins = await startLogins({ rateLimit }, quick, own as never);
    expect(await allowed([logins.a, logins.b, logins.c])).toBe(3);
    expect(run).not.toHaveBeenCalled();
    const node = logins.cluster.node('a') as never as AppNode<typeof own>;
    expect([await node.command.auth.count(), await node.command.auth.turn()]).toEqual([7, 7]);
  });

  it('keeps its own table auth.rateLimit, and each node counts for itself', async () => {
    const own = defineApp({ user, tables: { 'auth.rateLimit': table(z.any()) } }).app({});
    const logins = await startLogins({ rateLimit }, quick, own as never);
    expect(await allowed([logins.a, logins.b])).toBe(6);
    expect(await countedPaths(logins)).toEqual([]);
  });

  it('can log in while records of its own are left in auth.rateLimit', async () => {
    const logins = await startLogins({ rateLimit }, quick);
    const { cluster } = logins;
    await cluster.stop();
    const { app, command } = defineApp({ user, tables: { 'auth.rateLimit': table(z.any()) } });
    const own = app({ fill: command.internal(({ db }) => db['auth.rateLimit'].set('ann', 3)) });
    const [node] = cluster.ids.map((id) => cluster.start(id, own as never));
    await (node as never as AppNode<typeof own>).command.fill();
    const signIn = await restart(logins);
    for (const status of [401, 401, 401, 429]) expect(await signIn()).toBe(status);
    expect(await cluster.node('a').read((db) => tableOf(db, 'rateLimit').get('ann'))).toBe(3);
  });

  it.each(['auth.rateLimit', 'auth.user'])('can log in after it has dropped %s', async (name) => {
    const logins = await startLogins({ rateLimit }, quick);
    const { cluster } = logins;
    await cluster.stop();
    const tables = { [name]: table(z.any(), { migrations: { drop: () => null } }) };
    const dropping = defineApp({ user, tables }).app({});
    const [node] = cluster.ids.map((id) => cluster.start(id, dropping as never));
    await node?.read((db) => tableOf(db, name.slice('auth.'.length)).count());
    const signIn = await restart(logins);
    for (const status of [401, 401, 401, 429]) expect(await signIn()).toBe(status);
  });
});
