/** Compiles the files of docs/guides/login.md, and runs them. */
import type { Server } from 'node:http';
import { firstValueFrom } from 'rxjs';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import type { App, Procedure } from '../../adapters/data/app/index.js';
import { AppCluster } from '../../adapters/tools/index.js';
import { loginGuide } from '../data/app/login-guide.js';
import { newFolder, PlainPage } from '../data/app/served.js';
import { freeAddresses } from '../free-addresses.js';
import { errorsOf } from '../snippets.js';

const { guide, files, plansWithActiveOrg, serverWithActiveOrg } = loginGuide('login');
const server = files.get('server.ts') ?? '';
const paths = [...files].map(([file, code]) => {
  const [, name = '', extension] = /(.*)\.(\w+)/.exec(file) ?? [];
  return guide.write(code, name, extension);
});

afterAll(() => guide.remove());

it('compiles', () => {
  expect(guide.text.match(/```ts/g)).toHaveLength(files.size);
  const variants = [
    guide.write(plansWithActiveOrg, 'active-plans'),
    guide.write(server.replaceAll('team', 'plans'), 'server-with-plans'),
    guide.write(serverWithActiveOrg, 'active-server'),
  ];
  expect(errorsOf([...paths, ...variants])).toEqual([]);
});

// browser/organizations.test.ts runs the page, and the variants with an active organization.
it('lets only an owner remove a plan, and only one of that organization', async () => {
  type Plans = App<
    App['user'],
    App['tables'],
    Record<'add' | 'remove', Procedure<'command', true>> & { list: Procedure<'query', true> }
  >;
  const { login, plans } = await guide.start<{
    login: Record<'addUser' | 'addRecord', (...args: unknown[]) => Promise<unknown>>;
    plans: Plans;
  }>(files.get('plans.ts') ?? '', 'own-plans');
  const cluster = new AppCluster(plans);
  onTestFinished(() => cluster.stop());
  const node = cluster.node('a');
  for (const id of ['acme', 'garage'])
    await login.addRecord(node, 'organization', { id, slug: id });
  const join = async (id: string, organizationId: string, role: string) => {
    await login.addUser(node, { id, name: id, email: `${id}@example.com` });
    await login.addRecord(node, 'member', { id, userId: id, organizationId, role });
    return cluster.connect({ id });
  };
  const ann = await join('ann', 'acme', 'owner');
  const bob = await join('bob', 'acme', 'member');
  const cy = await join('cy', 'garage', 'owner');
  const list = () => firstValueFrom(ann.query.list({ org: 'acme' })) as Promise<[string][]>;
  await ann.command.add({ org: 'acme', text: 'grow' });
  const id = (await list())[0]?.[0];
  const forbidden = { code: 'forbidden' };
  await expect(bob.command.remove({ org: 'acme', id })).rejects.toMatchObject(forbidden);
  await expect(cy.command.remove({ org: 'garage', id })).rejects.toMatchObject(forbidden);
  await ann.command.remove({ org: 'acme', id });
  expect(await list()).toEqual([]);
});

it('signs up, serves a page, and ends it at the logout', async () => {
  const [listen, address = ''] = await freeAddresses(2);
  const origin = `http://${address}`;
  vi.stubEnv('BETTER_AUTH_URL', origin);
  const text = server
    .replace('3000', new URL(origin).port)
    .replace('(team, {', `$& ...${JSON.stringify({ listen, folder: newFolder() })},`);
  const started = await guide.start<{ node: { stop: () => Promise<void> }; server: Server }>(
    text,
    'started',
  );
  onTestFinished(started.node.stop);
  onTestFinished(() => void started.server.close());
  const post = (path: string, body: object, cookie = '') =>
    fetch(`${origin}/api/auth/${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', origin, cookie },
      body: JSON.stringify(body),
    });
  const email = 'ann@example.com';
  const { headers } = await post('sign-up/email', { name: 'Ann', email, password: 'long enough' });
  const cookie = headers.get('set-cookie')?.split(';')[0] ?? '';
  const page = await PlainPage.open(`${origin}/live`, { cookie });
  for (const query of [{ name: 'me' }, { name: 'nameOf', input: email }]) {
    expect(await page.ask({ type: 'subscribe', ...query })).toMatchObject({ value: 'Ann' });
  }
  await post('sign-out', {}, cookie);
  expect(await page.closed).toBe(4000);
});
