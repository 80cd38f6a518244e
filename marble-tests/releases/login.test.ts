/** The internal commands of a login, between this version and the releases. */
import { betterAuth } from 'better-auth';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { cleanUp, temporaryFolder } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Version } from './versions.js';
import { current, releasesWithTriggers } from './versions.js';

afterEach(cleanUp);

const baseURL = 'http://127.0.0.1';

/** Resolves with a function that tries a wrong password. Only `a` leads. */
async function start(version: Version, id: string, nodes: Record<string, string>) {
  const { defineApp } = await version.import<typeof import('rxraft/app')>('rxraft/app');
  const { startApp } = await version.import<typeof import('rxraft/app/node')>('rxraft/app/node');
  const { defineLogin } =
    await version.import<typeof import('rxraft/better-auth')>('rxraft/better-auth');
  const login = defineLogin({
    baseURL,
    secret: 'a secret of more than thirty-two characters',
    logger: { disabled: true },
    emailAndPassword: { enabled: true },
    rateLimit: { enabled: true, customRules: { '/**': { window: 600, max: 2 } } },
  });
  const app = login.addTo(defineApp({ user: z.string(), tables: {} }).app({}));
  const priority = id === 'a' ? 1 : 'never';
  const node = startApp(app, { id, nodes, priority, folder: temporaryFolder(), timeoutMs: 60_000 });
  onTestFinished(node.stop);
  const auth = betterAuth({ ...login.options, database: login.database(node) });
  const headers = { 'content-type': 'application/json', 'x-forwarded-for': '192.0.2.1' };
  const body = JSON.stringify({ email: 'ann@example.com', password: 'a wrong password' });
  const url = `${baseURL}/api/auth/sign-in/email`;
  return async () =>
    (await auth.handler(new Request(url, { method: 'POST', headers, body }))).status;
}

it.each(
  releasesWithTriggers.flatMap((release) => [
    { leader: release, follower: current },
    { leader: current, follower: release },
  ]),
)('tries count for all: leader $leader.number, follower $follower.number', async (versions) => {
  const [a = '', b = ''] = await freeAddresses(2);
  const atLeader = await start(versions.leader, 'a', { a, b });
  const atFollower = await start(versions.follower, 'b', { a, b });
  expect([await atFollower(), await atFollower(), await atLeader()]).toEqual([401, 401, 429]);
});
