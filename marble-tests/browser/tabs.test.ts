/** The example `tabs` in real tabs, which are closed, reloaded and suspended. */
import { fileURLToPath } from 'node:url';
import { context } from 'esbuild';
import type { Browser, BrowserContext, Page } from 'playwright';
import { chromium as engine } from 'playwright';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { chromium } from './chromium.js';

const folder = fileURLToPath(new URL('../../examples/tabs', import.meta.url));

let browser: Browser;
let address = '';
let stop: () => Promise<void>;

beforeAll(async () => {
  const bundle = await context({
    entryPoints: [`${folder}/tab.ts`],
    bundle: true,
    outdir: folder,
    write: false,
  });
  const { port } = await bundle.serve({ servedir: folder, host: '127.0.0.1', port: 0 });
  address = `http://127.0.0.1:${port}/`;
  stop = () => bundle.dispose();
  browser = await engine.launch(chromium);
});

afterAll(async () => {
  await browser.close();
  await stop();
});

/** The tabs of one test: they share storage and locks with each other, not with other tests. */
let tabs: BrowserContext;
beforeEach(async () => {
  tabs = await browser.newContext();
});
afterEach(() => tabs.close());

async function visit(): Promise<Page> {
  const page = await tabs.newPage();
  await page.goto(address);
  return page;
}

const text = (page: Page, id: string): Promise<string> => page.locator(`#${id}`).innerText();
const texts = (pages: Page[], id: string) => Promise.all(pages.map((page) => text(page, id)));
const sums = async (pages: Page[]) => (await texts(pages, 'sum')).map(Number);
const isNode = async (page: Page) => /^[abc]$/.test(await text(page, 'node'));

/** Opens tabs, and waits until each has become a node. */
async function open(count: number): Promise<Page[]> {
  const pages: Page[] = [];
  while (pages.length < count) {
    const page = await visit();
    await expect.poll(() => isNode(page)).toBe(true);
    pages.push(page);
  }
  return pages;
}

/** Waits until these tabs agree on a leader among them. */
async function leaderOf(pages: Page[]): Promise<Page> {
  let found: Page | undefined;
  const isAgreed = async (): Promise<boolean> => {
    const at = (await texts(pages, 'role')).indexOf('leader');
    const [nodes, leaders] = [await texts(pages, 'node'), await texts(pages, 'leader')];
    found = pages[at];
    return at >= 0 && leaders.every((each) => each === nodes[at]);
  };
  await expect.poll(isAgreed).toBe(true);
  if (found === undefined) throw new Error('no leader');
  return found;
}

/** Adds one, with retries until it is acknowledged, and returns the sum. */
async function add(page: Page): Promise<number> {
  for (let tries = 0; tries < 100; tries += 1) {
    await page.locator('#message').evaluate((element) => (element.textContent = ''));
    await page.locator('#add').click();
    await expect.poll(() => text(page, 'message')).not.toBe('');
    const [, sum] = /^it is (\d+)$/.exec(await text(page, 'message')) ?? [];
    if (sum !== undefined) return Number(sum);
  }
  throw new Error('nothing was acknowledged');
}

async function addInEach(pages: Page[]): Promise<number> {
  let sum = 0;
  for (const page of pages) {
    const next = await add(page);
    expect(next).toBeGreaterThan(sum);
    sum = next;
  }
  return sum;
}

describe('three tabs', () => {
  it('elect another leader when its tab is closed, and lose no acknowledged change', async () => {
    const pages = await open(3);
    expect((await texts(pages, 'node')).sort()).toEqual(['a', 'b', 'c']);
    const first = await leaderOf(pages);
    const before = await addInEach(pages);
    expect(before).toBeGreaterThanOrEqual(3);
    await expect.poll(() => sums(pages)).toEqual([before, before, before]);

    await first.close();
    const rest = pages.filter((page) => page !== first);
    await leaderOf(rest);
    const after = await addInEach(rest);
    expect(after).toBeGreaterThanOrEqual(before + 2);
    const [third] = await open(1);
    if (third !== undefined) rest.push(third);
    await expect.poll(() => sums(rest)).toEqual([after, after, after]);
  });

  it('recover from IndexedDB after a reload, and after all were closed', async () => {
    const pages = await open(3);
    await leaderOf(pages);
    const sum = await addInEach(pages);
    const nodes = await texts(pages, 'node');
    await Promise.all(pages.map((page) => page.reload()));
    await leaderOf(pages);
    await expect.poll(() => sums(pages)).toEqual([sum, sum, sum]);
    expect(await texts(pages, 'node')).toEqual(nodes);
    await Promise.all(pages.map((page) => page.close()));
    const again = await open(3);
    await leaderOf(again);
    await expect.poll(() => sums(again)).toEqual([sum, sum, sum]);
  });

  it('are the maximum: a fourth is refused until another one is closed (G10)', async () => {
    const [first] = await open(3);
    const fourth = await visit();
    await expect.poll(() => text(fourth, 'message')).toContain('three tabs are open already');
    await first?.close();
    const becomesNode = async (): Promise<boolean> => {
      await fourth.reload();
      const isDecided = async () =>
        (await isNode(fourth)) || (await text(fourth, 'message')) !== '';
      await expect.poll(isDecided).toBe(true);
      return isNode(fourth);
    };
    await expect.poll(becomesNode).toBe(true);
  });

  it('I2: replace a leader whose tab is suspended, and make it a follower afterwards', async () => {
    const pages = await open(3);
    const first = await leaderOf(pages);
    const before = await add(first);
    const session = await tabs.newCDPSession(first);
    await session.send('Debugger.enable');
    await session.send('Debugger.pause');
    const second = await leaderOf(pages.filter((page) => page !== first));
    const after = await add(second);
    expect(after).toBeGreaterThan(before);
    await session.send('Debugger.disable');
    expect(await leaderOf(pages)).toBe(second);
    await expect.poll(() => sums(pages)).toEqual([after, after, after]);
  });
});
