/** The example `seats`, as `npm run example:seats` starts it. */
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Browser, Page } from 'playwright';
import { chromium as engine } from 'playwright';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cleanUp, freePorts, Run, temporaryFolder, until } from '../clusters/processes/cluster.js';
import { chromium } from './chromium.js';

interface Guest {
  readonly page: Page;
  readonly frames: string[];
  readonly name: string;
}

const program = fileURLToPath(new URL('../../examples/seats/start.mjs', import.meta.url));
const data = temporaryFolder();
const errors: Error[] = [];
let browser: Browser;
let example: Run;

const starts = (): string[][] => [...example.output.matchAll(/(\w) serves (\S+)/g)];

beforeAll(async () => {
  browser = await engine.launch(chromium);
  const ports = await freePorts(6);
  const env = { TMPDIR: data, PORTS: ports.slice(0, 3).join(), PAGES: ports.slice(3).join() };
  example = new Run([], { program, env });
  await until('it runs', async () => starts().length === 3 && example.output.includes('kill -9'));
});

afterAll(async () => {
  await example.stop('SIGTERM');
  await browser.close();
  await cleanUp();
});

function leader(): { id: string; pid: number } {
  const [, id = '', pid] = [...example.output.matchAll(/(\w) is the leader.* (\d+)/g)].at(-1) ?? [];
  return { id, pid: Number(pid) };
}

async function open(name: string, node: string): Promise<Guest> {
  const page = await browser.newPage({ viewport: { width: 320, height: 640 } });
  const frames: string[] = [];
  page.on('pageerror', (error) => errors.push(error));
  page.on('websocket', (socket) =>
    socket.on('framereceived', ({ payload }) => frames.push(String(payload))),
  );
  await page.goto(starts().find(([, id]) => id === node)?.[2] ?? '');
  await page.locator('.live').waitFor();
  return { page, frames, name };
}

/** Returns what only this guest may know. */
async function book({ page, name }: Guest): Promise<string[]> {
  await page.getByLabel('Name on the ticket').fill(name);
  await page.getByRole('button', { name: 'Book' }).click();
  return [
    name,
    await page.locator('code').innerText(),
    await page.evaluate<string>('sessionStorage.guest'),
  ];
}

it('gives a seat to one of two guests while the leader is killed, and keeps tickets private', async () => {
  const ann = await open('Ann Abbot', leader().id);
  const bob = await open('Bob Baker', leader().id === 'a' ? 'b' : 'a');
  const { id, pid } = leader();
  // The leader is frozen, so both commands are pending when it dies.
  const buttons = await Promise.all(
    [ann, bob].map(({ page }) =>
      page.getByLabel('C4, free').evaluateHandle((each) => each as HTMLElement),
    ),
  );
  process.kill(pid, 'SIGSTOP');
  await Promise.all(buttons.map((button) => button.evaluate((each) => each.click())));
  process.kill(pid, 'SIGKILL');

  const seen = (): Promise<unknown[]> =>
    Promise.all(buttons.map((button) => button.evaluate((each) => each.className)));
  await expect.poll(async () => (await seen()).sort()).toEqual(['held', 'yours']);
  const [winner, loser] = (await seen())[0] === 'yours' ? [ann, bob] : [bob, ann];
  await loser.page.getByText('C4 is taken').waitFor();
  await loser.page.getByLabel('C5, free').click();
  const secrets = [await book(winner), await book(loser)];
  await winner.page.getByLabel('C5, sold').waitFor();
  await loser.page.getByLabel('C4, sold').waitFor();
  const received = [winner, loser].map(({ frames }) =>
    secrets.flat().filter((secret) => frames.join().includes(secret)),
  );
  expect(received).toEqual(secrets);
  expect(await ann.page.evaluate('document.documentElement.scrollWidth')).toBe(320);

  await expect.poll(() => starts()[3]?.[1]).toBe(id);
  const { page } = await open('Cy', id);
  await expect.poll(() => page.locator('button.sold').allInnerTexts()).toEqual(['C4', 'C5']);
  expect(errors).toEqual([]);
});

it('leaves no process and no data after Ctrl-C', async () => {
  expect(readdirSync(data)).toHaveLength(1);
  expect(await example.stop('SIGINT')).toMatchObject({ code: 0, signal: null });
  expect(readdirSync(data)).toEqual([]);
});
