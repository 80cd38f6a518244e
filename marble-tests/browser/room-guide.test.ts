/** The whole page of the guide to rooms, with `rxraft relay` on another port than the page. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import type { Browser, BrowserContext, Page } from 'playwright';
import { chromium as engine } from 'playwright';
import { afterEach, beforeAll, expect, it } from 'vitest';
import { Run } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { Snippets } from '../snippets.js';
import { chromium } from './chromium.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const [pageAddress = '', relayAddress = ''] = await freeAddresses(2);
/** As Vite prints it. */
const home = `http://${pageAddress.replace('127.0.0.1', 'localhost')}/`;

let browser: Browser;

beforeAll(async () => {
  const relay = new Run(['relay', '--listen', relayAddress]);
  await relay.waitForOutput(/ws:/);
  return () => relay.stop();
});

beforeAll(async () => {
  const { programs } = new Snippets('docs/guides/rooms.md', 'room-guide');
  const program = programs.find((each) => each.includes('location.search')) ?? '';
  const contents = program.replace('127.0.0.1:8081', relayAddress);
  const stdin = { contents, resolveDir: root, loader: 'ts' } as const;
  const { outputFiles } = await build({ stdin, bundle: true, write: false, format: 'esm' });
  const server = createServer(({ url }, response) => {
    const isScript = url === '/main.js';
    response.setHeader('content-type', isScript ? 'text/javascript' : 'text/html');
    response.end(
      isScript ? outputFiles[0]?.text : '<script type="module" src="/main.js"></script>',
    );
  });
  await once(server.listen(Number(new URL(home).port), '127.0.0.1'), 'listening');
  browser = await engine.launch(chromium);
  return () => browser.close().finally(() => server.close());
});

afterEach(() => Promise.all(browser.contexts().map((profile) => profile.close())));

/** By default, the page gets a new profile, as in another browser. */
async function visit(link: string, profile?: BrowserContext): Promise<Page> {
  const page = await (profile ?? (await browser.newContext())).newPage();
  await page.goto(link, { waitUntil: 'commit' });
  return page;
}

async function expectClicks(count: number, ...pages: Page[]): Promise<void> {
  for (const page of pages) await page.getByText(`${count} clicks`, { exact: true }).waitFor();
}

it('shares one room by its address, also after a reload of the host', async () => {
  const host = await visit(home);
  await expectClicks(0, host);
  await host.click('body');
  await expectClicks(1, host);
  const link = host.url();
  expect(new URL(link).search).toMatch(/^\?room=[\da-f-]{36}$/);

  const guest = await visit(link);
  await expectClicks(1, guest);
  await guest.click('body');
  await expectClicks(2, host, guest);

  await host.reload();
  await expectClicks(2, host);
  await host.click('body');
  await expectClicks(3, host, guest);
  expect([host.url(), guest.url()]).toEqual([link, link]);

  const stranger = await visit(home);
  await expectClicks(0, stranger);
  expect(stranger.url()).not.toBe(link);
});

it('has stored the room when the address gets its name', async () => {
  const profile = await browser.newContext();
  // The first page stops all writes and reloads, as soon as it changes its address.
  await profile.addInitScript(`
    if (location.search === '') {
      history.replaceState = (_, __, link) => {
        IDBDatabase.prototype.transaction = () => { throw new Error('the page is gone'); };
        location.replace(link);
      };
    }`);
  const host = await visit(home, profile);
  await host.waitForURL(/\?room=/);
  await expectClicks(0, host);
  await host.click('body');
  await expectClicks(1, host);
});

it('shows why a second tab of the same browser does not join', async () => {
  const host = await visit(home);
  await expectClicks(0, host);
  const tab = await visit(host.url(), host.context());
  await expect.poll(() => tab.textContent('body')).toContain('another tab');
});
