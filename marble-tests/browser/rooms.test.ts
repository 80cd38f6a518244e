/** Rooms in real pages, through the relay of the package. The pages come from another port. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import type { Browser, Page } from 'playwright';
import { chromium as engine } from 'playwright';
import { afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { relay } from '../../adapters/node/relay/relay.js';
import { Run } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { chromium } from './chromium.js';

const pathOf = (file: string) => fileURLToPath(new URL(file, import.meta.url));
const [listen = ''] = await freeAddresses(1);

let browser: Browser;
let origin: string;
/** Only the newest ticket is valid. */
let ticket = 0;
const uncaught: Error[] = [];

beforeAll(async () => {
  const entryPoints = [pathOf('dice-page.ts')];
  const { outputFiles } = await build({ entryPoints, bundle: true, write: false });
  const server = createServer(({ url }, response) => {
    if (url === '/ticket') response.end(String(ticket));
    else if (url === '/page.js') response.end(outputFiles[0]?.text);
    else response.end('<!doctype html><meta charset="utf-8"><script src="/page.js"></script>');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  origin = `http://localhost:${(server.address() as AddressInfo).port}`;
  browser = await engine.launch(chromium);
  return () => browser.close().finally(() => server.close());
});

afterEach(async () => {
  await Promise.all(browser.contexts().map((profile) => profile.close()));
  expect(uncaught.splice(0)).toEqual([]);
});

/** Runs `rxraft relay`, and returns a function that kills it. */
async function startCommand() {
  const run = new Run(['relay', '--listen', listen]);
  const kill = () => run.stop().then(() => undefined);
  onTestFinished(kill);
  await expect.poll(() => run.output).toContain(`ws://${listen}`);
  return kill;
}

/** The command has no tickets, so this is the function. All tickets expire when it ends. */
async function startWithTickets() {
  const admit = ({ url = '' }) => Promise.resolve(url.endsWith(`?ticket=${ticket}`));
  const running = relay({ listen, admit }).subscribe();
  onTestFinished(() => running.unsubscribe());
  await expect.poll(() => fetch(`http://${listen}`).then(({ status }) => status)).toBe(200);
  return async () => {
    ticket += 1;
    running.unsubscribe();
  };
}

const sees = (page: Page, expected: object) =>
  expect.poll(() => page.evaluate('({ ...window.dice, game: null })')).toMatchObject(expected);
const call = (page: Page, text: string) => page.evaluate(`dice.game.${text}`);

async function enter(query: string) {
  const page = await (await browser.newContext({ viewport: { width: 99, height: 99 } })).newPage();
  page.on('pageerror', (error) => uncaught.push(error));
  await page.goto(`${origin}/?relay=ws://${listen}/dice&${query}`);
  await sees(page, { status: { phase: 'ready', isConnected: true } });
  return page;
}

it.each([
  ['rxraft relay', startCommand, ''],
  ['a relay whose tickets expire', startWithTickets, 'tickets'],
])('the host never stops, with three guests and %s', async (_, start, query) => {
  const stop = await start();
  const host = await enter(`create&${query}`);
  const [b, c, d] = [await enter(query), await enter(query), await enter(query)];
  let sum = 0;
  const play = async (...pages: Page[]) => {
    for (const page of pages) expect(await call(page, 'dispatch(1)')).toBe((sum += 1));
  };
  await play(host, b, c, d);
  await Promise.all([c.close(), d.close()]);
  await play(host, b);

  await stop();
  for (const page of [host, b]) await sees(page, { status: { isConnected: false } });
  await play(host);
  await sees(b, { status: { phase: 'waiting', waitingFor: [{ isVoter: true }] } });
  await start();
  await play(b, await enter(query), host);
  await sees(b, { sum, offers: 0 });
  await sees(host, {
    sum,
    offers: 0,
    voters: 1,
    online: 3,
    phases: expect.stringMatching(/^[jw]*r$/) as string,
  });
});

it('two voters split by continueAlone, and come together again with rejoin', async () => {
  const stop = await startCommand();
  const a = await enter('create&votes');
  const b = await enter('votes');
  await sees(b, { voters: 2 });
  await call(b, 'dispatch(1)');

  await stop();
  for (const page of [a, b]) await sees(page, { status: { waitingFor: [{ isVoter: true }] } });
  await startCommand();
  await call(b, 'dispatch(1)');
  for (const page of [a, b]) await sees(page, { sum: 2, offers: 0 });

  const links = [a.url(), b.url()] as const;
  await b.goto('about:blank');
  await sees(a, { status: { canContinueAlone: true } });
  await call(a, 'continueAlone()');
  await call(a, 'dispatch(10)');
  await a.goto('about:blank');
  await b.goto(links[1]);
  await sees(b, { status: { canContinueAlone: true } });
  await call(b, 'continueAlone()');
  expect(await call(b, 'dispatch(500)')).toBe(502);

  await a.goto(links[0]);
  await sees(b, { status: { hasRival: true } });
  await call(b, 'rejoin()');
  expect(await call(b, 'dispatch(30)')).toBe(42);
  const id = await call(b, 'id');
  await b.reload();
  for (const page of [a, b]) await sees(page, { sum: 42, voters: 2, status: { hasRival: false } });
  expect(await call(b, 'id')).toBe(id);
});
