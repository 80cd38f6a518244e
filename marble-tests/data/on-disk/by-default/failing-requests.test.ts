/** A read of an app's file fails during a login, or during the request of an operator. */
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { startDesks, ticket } from '../../app/desk.js';
import { ann, openPage, startLogins } from '../../app/logins.js';
import { failEachReader } from './read-faults.js';

it('a search finds its user', async () => {
  const { b, cluster } = await startLogins();
  await b.ask('sign-up/email', ann);
  const places = await failEachReader(async () => {
    const where = [{ field: 'email', value: ann.email }];
    expect(await b.adapter.findOne({ model: 'user', where })).toMatchObject({ name: 'Ann' });
    for (const id of cluster.ids) await cluster.node(id).read(() => null);
  }, setImmediate);
  expect(places.join()).toContain('auth/search');
});

it('a user stays logged in', async () => {
  const { b, cluster } = await startLogins();
  const { cookie } = await b.ask('sign-up/email', ann);
  const places = await failEachReader(async () => {
    const { shown, client } = openPage(b.url, cookie);
    await expect.poll(() => shown).toEqual(['Ann']);
    client.close();
    for (const id of cluster.ids) await cluster.node(id).read(() => null);
  }, setImmediate);
  expect(places.join()).toContain('auth/search');
});

it('an operator gets the answer, or is told to export again', async () => {
  const [node] = await startDesks(['a']);
  const url = `http://${node.address}`;
  const ask = async (request: object): Promise<string> =>
    (await fetch(`${url}/app`, { method: 'POST', body: JSON.stringify(request) })).text();
  await node.command.put({ a: ticket() });
  const places = await failEachReader(async () => {
    for (const path of ['/status', '/metrics']) expect((await fetch(url + path)).ok).toBe(true);
    expect(await ask({ type: 'tables' })).toContain('"tickets","count":1');
    expect(await ask({ type: 'get', table: 'tickets', key: 'a' })).toContain('Paper jam');
    expect(await ask({ type: 'list', prefix: 'tickets/' })).toContain('Paper jam');
    expect(await ask({ type: 'export', prefix: '' })).toMatch(/Paper jam|unavailable.*it again/);
    expect(await node.read((db) => db.tickets.count())).toBe(1);
  }, setImmediate);
  for (const reader of ['notices', 'nextOf']) expect(places.join()).toContain(reader);
});
