/** A login beside a node of the baseline, and on the data of the releases. */
import { betterAuth } from 'better-auth';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Version } from './versions.js';
import { bothWays, current, releasesWithTriggers } from './versions.js';

afterEach(cleanUp);

const baseURL = 'http://127.0.0.1';

/** `tryPassword` tries a wrong one. Only `a` leads. */
async function start(
  version: Version,
  id: string,
  nodes: Record<string, string>,
  folder = temporaryFolder(),
) {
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
  const node = startApp(app, { id, nodes, priority, folder, timeoutMs: 60_000 });
  onTestFinished(node.stop);
  const auth = betterAuth({ ...login.options, database: login.database(node) });
  const headers = { 'content-type': 'application/json', 'x-forwarded-for': '192.0.2.1' };
  const body = JSON.stringify({ email: 'ann@example.com', password: 'a wrong password' });
  const url = `${baseURL}/api/auth/sign-in/email`;
  const tryPassword = async () =>
    (await auth.handler(new Request(url, { method: 'POST', headers, body }))).status;
  return { tryPassword, context: auth.$context, stop: node.stop };
}

it.each(releasesWithTriggers)('the tries that $number has stored still count', async (release) => {
  const [a = ''] = await freeAddresses(1);
  const folder = temporaryFolder();
  const old = await start(release, 'a', { a }, folder);
  expect(await old.tryPassword()).toBe(401);
  await old.stop();
  const now = await start(current, 'a', { a }, folder);
  expect([await now.tryPassword(), await now.tryPassword()]).toEqual([401, 429]);
});

describe.each(bothWays)('leader $from.number, follower $to.number', ({ from, to }) => {
  async function startBoth() {
    const [a = '', b = ''] = await freeAddresses(2);
    const leader = await start(from, 'a', { a, b });
    return { leader, follower: await start(to, 'b', { a, b }) };
  }

  it('tries count for all', async () => {
    const { leader, follower } = await startBoth();
    const statuses = [];
    for (const node of [follower, follower, leader]) statuses.push(await node.tryPassword());
    expect(statuses).toEqual([401, 401, 429]);
  });

  it('deletes users whose sessions need several batches', async () => {
    const { adapter, internalAdapter } = await (await startBoth()).follower.context;
    const add = async (name: string) => {
      const data = { name, email: `${name}@example.com` };
      const { id } = await adapter.create<object, { id: string }>({ model: 'user', data });
      await Promise.all(Array.from({ length: 450 }, () => internalAdapter.createSession(id)));
      return { model: 'user', where: [{ field: 'id', value: id }] };
    };
    const [ann, bob] = [await add('ann'), await add('bob')];
    await adapter.delete(ann);
    await adapter.transaction((inner) => inner.delete(bob));
    await expect.poll(() => adapter.count({ model: 'session' })).toBe(0);
    expect(await adapter.count({ model: 'user' })).toBe(0);
  });
});
