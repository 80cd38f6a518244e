/** Request ids, cursors and numbers between this version and 0.8. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { z } from 'zod';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Version } from './versions.js';
import { current, releases } from './versions.js';

afterEach(cleanUp);

const old = releases.find(({ number }) => number.startsWith('0.8')) as Version;
const acme = { id: '1', tenant: 'acme' };
const numbers = [NaN, Infinity, -Infinity];
const padding = 'long enough for a patch '.repeat(8);

/** Only `a` leads. */
async function start(
  version: Version,
  id: string,
  nodes: Record<string, string>,
  folder = temporaryFolder(),
  hasUserId = false,
) {
  const { defineApp, table } = await version.import<typeof import('rxraft/app')>('rxraft/app');
  const { startApp } = await version.import<typeof import('rxraft/app/node')>('rxraft/app/node');
  const { app, command, query } = defineApp({
    user: z.object({ id: z.string(), tenant: z.string() }),
    tables: { paid: table(z.null()) },
    ...(hasUserId && { userId: (user: { id: string }) => user.id }),
  });
  const shop = app({
    pay: command(({ db }) => (db.paid.set(`k${db.paid.count()}`, null), db.paid.count())),
    numbers: command(() => numbers),
    patched: query(({ db }) => [padding, numbers[db.paid.count()]]),
  });
  const priority = id === 'a' ? 1 : 'never';
  const node = startApp(shop, { id, nodes, priority, folder, timeoutMs: 60_000 });
  onTestFinished(node.stop);
  const pageAfter = (after?: string | null) =>
    node.read((db) => db.paid.page({ size: 1, after: after ?? undefined }));
  return { node, shop, pageAfter };
}

async function twoNodes(): Promise<Record<string, string>> {
  const [a = '', b = ''] = await freeAddresses(2);
  return { a, b };
}

it('a result that 0.8 has stored needs userId, and its command does not run again', async () => {
  const [[a = ''], folder] = [await freeAddresses(1), temporaryFolder()];
  const pay = async (version: Version, hasUserId = false): Promise<unknown> => {
    const { node } = await start(version, 'a', { a }, folder, hasUserId);
    const result = await node.as(acme, { requestId: 'r' }).command.pay().catch(String);
    await node.stop();
    return result;
  };
  expect(await pay(old)).toBe(1);
  expect(await pay(current)).toContain('the option userId');
  expect(await pay(current, true)).toBe(1);
});

it('0.8 repeats a result that this version has stored', async () => {
  const [[a = ''], folder] = [await freeAddresses(1), temporaryFolder()];
  for (const version of [current, old]) {
    const { node } = await start(version, 'a', { a }, folder);
    expect(await node.as(acme, { requestId: 'r' }).command.pay()).toBe(1);
    await node.stop();
  }
});

it('cursors work under a leader of 0.8, and on each node after its upgrade', async () => {
  const [nodes, folder] = [await twoNodes(), temporaryFolder()];
  const [a, b] = await Promise.all([start(old, 'a', nodes, folder), start(current, 'b', nodes)]);
  await Promise.all([a.node.as(acme).command.pay(), a.node.as(acme).command.pay()]);
  const second = { items: [['k1', null]] };
  expect(await b.pageAfter((await b.pageAfter()).cursors.end)).toMatchObject(second);
  const { end } = (await a.pageAfter()).cursors;
  await expect(b.pageAfter(end)).rejects.toMatchObject({ code: 'rxraft/invalid' });
  await a.node.stop();
  const upgraded = await start(current, 'a', nodes, folder);
  await expect
    .poll(async () => b.pageAfter((await upgraded.pageAfter()).cursors.end))
    .toMatchObject(second);
});

it('a node and a page of 0.8 get Infinity, and null for NaN', async () => {
  const nodes = await twoNodes();
  const [a, b] = await Promise.all([start(current, 'a', nodes), start(old, 'b', nodes)]);
  const arrived = [null, Infinity, -Infinity];
  expect(await b.node.as(acme).command.numbers()).toEqual(arrived);
  const web = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void web.close());
  await once(web, 'listening');
  a.node.attach(web, { authenticate: () => acme });
  const { connect } = await old.import<typeof import('rxraft/app/client')>('rxraft/app/client');
  const url = `ws://127.0.0.1:${(web.address() as AddressInfo).port}/live`;
  const page = connect<typeof a.shop>(url, { webSocket: WebSocket });
  onTestFinished(page.close);
  const shown: unknown[] = [];
  page.query.patched().subscribe(([, value]) => shown.push(value));
  await expect.poll(() => shown).toEqual([null]);
  await page.command.pay();
  await page.command.pay();
  expect(shown).toEqual(arrived);
});
