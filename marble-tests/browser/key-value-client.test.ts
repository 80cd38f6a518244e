/** The client of the key-value store in a page of another origin, also when the leader is lost. */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import type { Browser, Page } from 'playwright';
import { chromium as driver } from 'playwright';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cleanUp, Cluster } from '../clusters/processes/cluster.js';
import { chromium } from './chromium.js';
import type { openStore, StorePage } from './store-page.js';

let browser: Browser;
let pages: Server;
let cluster: Cluster;
let script: string;

interface Global {
  readonly openStore: typeof openStore;
  store: StorePage;
}

const origin = (host: string): string => `http://${host}:${(pages.address() as AddressInfo).port}`;

beforeAll(async () => {
  browser = await driver.launch(chromium);
  const entry = fileURLToPath(new URL('store-page.ts', import.meta.url));
  const { outputFiles } = await build({ entryPoints: [entry], bundle: true, write: false });
  script = outputFiles.map(({ text }) => text).join('');
  pages = createServer((_, response) => {
    response.writeHead(200, { 'content-type': 'text/html' }).end('<!doctype html><title>a</title>');
  });
  await new Promise<void>((resolve) => pages.listen(0, '127.0.0.1', resolve));
  cluster = await Cluster.start({ allowOrigin: origin('127.0.0.1') });
});
afterAll(async () => {
  await browser.close();
  pages.closeAllConnections();
  pages.close();
  await cleanUp();
});

async function open(host: string): Promise<Page> {
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  await page.goto(origin(host));
  await page.addScriptTag({ content: script });
  await page.evaluate((nodes) => {
    const all = globalThis as unknown as Global;
    all.store = all.openStore(nodes);
  }, cluster.nodes);
  return page;
}

const put = (page: Page, value: string): Promise<string> =>
  page.evaluate((each) => (globalThis as unknown as Global).store.put(each), value);
const get = (page: Page): Promise<string | undefined> =>
  page.evaluate(() => (globalThis as unknown as Global).store.get());
const seen = (page: Page): Promise<(string | undefined)[]> =>
  page.evaluate(() => (globalThis as unknown as Global).store.seen);

const url = (path: string): string => `http://${cluster.nodes[0]}${path}`;

it('uses fetch and EventSource, only from an allowed origin', async () => {
  const program = `(async () => {
    const key = '${url('/kv/fetched')}';
    await fetch(key + '?ttl=600', { method: 'PUT', body: 'old' });
    const read = await fetch(key);
    const headers = { 'if-match': read.headers.get('etag') };
    const write = async () => (await fetch(key, { method: 'PUT', body: 'new', headers })).status;
    const source = new EventSource(key + '?watch&after=' + read.headers.get('rxraft-revision'));
    const changes = new Promise((resolve, reject) => {
      source.onerror = reject;
      source.onmessage = ({ data }) =>
        data.includes('changes') && resolve(JSON.parse(data).changes);
    });
    return [await write(), await write(), await changes.finally(() => source.close())];
  })()`;
  const [allowed, other] = [await open('127.0.0.1'), await open('localhost')];
  expect(await allowed.evaluate(program)).toEqual([204, 412, [{ key: 'fetched', value: 'new' }]]);
  await expect(other.evaluate(program)).rejects.toThrow('Failed to fetch');
  await Promise.all([allowed.close(), other.close()]);
});

it('lists keys in the dashboard: live, by prefix, and as text', async () => {
  const operations = Array.from({ length: 60 }, (_, at) => ({ put: `user/${at}`, value: '<b>a' }));
  await fetch(url('/txn'), { method: 'POST', body: JSON.stringify({ operations }) });
  const page = await browser.newPage({ reducedMotion: 'reduce' });
  await page.goto(url('/'));
  const panel = page.getByRole('region', { name: 'Data' });
  const values = (): Promise<string[]> => panel.locator('td:nth-child(2)').allTextContents();
  await panel.getByLabel('Prefix').fill('user/');
  await expect.poll(() => panel.textContent()).toContain('the first 50 of 60');
  await panel.getByLabel('Prefix').fill('user/7');
  await expect.poll(values).toEqual(['<b>a']);
  await fetch(url('/kv/user/70'), { method: 'PUT', body: Uint8Array.of(255) });
  await expect.poll(values).toEqual(['<b>a', '0xff']);
  await page.close();
});

it('puts, compares, gets and watches, also after the leader was killed', async () => {
  const page = await open('127.0.0.1');
  expect(await put(page, 'blue')).toBe('done');
  expect(await page.evaluate(compare, ['green', 'red'])).toBe('conflict');
  expect(await page.evaluate(compare, ['blue', 'red'])).toBe('done');
  expect(await get(page)).toBe('red');
  await expect.poll(() => seen(page)).toContain('red');
  process.kill((await cluster.live()).leader.pid, 'SIGKILL');
  await expect.poll(() => put(page, 'green')).toBe('done');
  expect(await get(page)).toBe('green');
  await expect.poll(() => seen(page)).toContain('green');
});

function compare([expected = '', next = '']: string[]): Promise<string> {
  return (globalThis as unknown as Global).store.compareAndSet(expected, next);
}

it('is refused when its origin is not allowed (H3)', async () => {
  const page = await open('localhost');
  expect(await put(page, 'stolen')).toBe('notApplied');
  expect(await get(await open('127.0.0.1'))).not.toBe('stolen');
});
