/** The example `observe`, while its nodes are killed and restarted. */
import { fileURLToPath } from 'node:url';
import type { Browser, BrowserContextOptions, Page } from 'playwright';
import { chromium as engine } from 'playwright';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cleanUp, freePorts, Run, temporaryFolder } from '../clusters/processes/cluster.js';
import { chromium } from './chromium.js';

const root = fileURLToPath(new URL('../..', import.meta.url));

let browser: Browser;
let example: Run;

beforeAll(async () => {
  browser = await engine.launch(chromium);
  const env = { DATA: temporaryFolder(), PORTS: (await freePorts(3)).join(), PAGE: '0' };
  example = new Run([], { program: 'examples/observe/start.mjs', folder: root, env });
  await example.waitForOutput(/Ctrl-C stops it/);
});

afterAll(async () => {
  await browser.close();
  await example.stop('SIGINT');
  await cleanUp();
});

async function open(options: BrowserContextOptions = {}): Promise<Page> {
  const page = await (await browser.newContext(options)).newPage();
  await page.goto(/http:\S+/.exec(example.output)?.[0] ?? '');
  return page;
}

const text = (page: Page, id: string): Promise<string> => page.locator(`#${id}`).innerText();
const sum = async (page: Page): Promise<number> => Number(await text(page, 'sum'));
const state = (page: Page) => () => text(page, 'word');

it('shows that it is stale while all nodes are down, and then continues', async () => {
  const page = await open();
  await expect.poll(state(page)).toBe('Live');
  await expect.poll(() => sum(page)).toBeGreaterThan(3);
  const pids = /stale: +kill -9 (.*)/.exec(example.output)?.[1]?.split(' ').map(Number) ?? [];
  expect(pids.length).toBe(3);
  for (const pid of pids) process.kill(pid, 'SIGKILL');
  await expect.poll(state(page), { interval: 20 }).toBe('Reconnecting');
  await expect.poll(state(page)).toBe('Stale');
  expect(await text(page, 'text')).toMatch(/^this is \d+ seconds old: no node answers/);
  const before = await sum(page);
  await expect.poll(state(page)).toBe('Live');
  await expect.poll(() => sum(page)).toBeGreaterThan(before);
  await page.reload();
  await expect.poll(() => sum(page)).toBeGreaterThan(before);
});

it('fits a narrow screen, in light and dark', async () => {
  for (const colorScheme of ['light', 'dark'] as const) {
    const page = await open({ colorScheme, viewport: { width: 320, height: 640 } });
    await expect.poll(state(page)).toBe('Live');
    const [inner, scroll] = await page.evaluate<[number, number]>(
      '[innerWidth, document.documentElement.scrollWidth]',
    );
    expect(scroll).toBeLessThanOrEqual(inner);
    const background = await page.evaluate(
      'getComputedStyle(document.documentElement).backgroundColor',
    );
    expect(background).toBe(colorScheme === 'light' ? 'rgb(247, 246, 243)' : 'rgb(18, 21, 28)');
  }
});
