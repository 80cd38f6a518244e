/** The example `seats`, as `npm run example:seats` starts it. */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Browser, Page } from 'playwright';
import { chromium as engine } from 'playwright';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { until } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { chromium } from './chromium.js';

interface Guest {
  readonly page: Page;
  readonly frames: string[];
  readonly name: string;
}

const program = fileURLToPath(new URL('../../examples/seats/start.mjs', import.meta.url));
const data = mkdtempSync(join(tmpdir(), 'example-'));
const errors: Error[] = [];
let browser: Browser;
let example: ChildProcess;
let output = '';

const starts = (): string[][] => [...output.matchAll(/(\w) serves (\S+)/g)];

beforeAll(async () => {
  browser = await engine.launch(chromium);
  const ports = (await freeAddresses(6)).map((address) => address.split(':')[1]);
  const env = { TMPDIR: data, PORTS: ports.slice(0, 3).join(), PAGES: ports.slice(3).join() };
  example = spawn(process.execPath, [program], { env: { ...process.env, ...env } });
  example.stdout?.on('data', (chunk: Buffer) => (output += chunk.toString()));
  example.stderr?.pipe(process.stderr);
  await until('it runs', async () => starts().length === 3 && output.includes('kill -9'), 50_000);
});

afterAll(async () => {
  example.kill();
  await browser.close();
  await rm(data, { recursive: true, force: true, maxRetries: 20 });
});

function leader(): { id: string; pid: number } {
  const [, id = '', pid] = [...output.matchAll(/(\w) is the leader.* (\d+)/g)].at(-1) ?? [];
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
  example.kill('SIGINT');
  // 'close' comes after its nodes have ended, because they share its output.
  expect(await once(example, 'close')).toEqual([0, null]);
  expect(readdirSync(data)).toEqual([]);
});
