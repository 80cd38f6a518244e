/** Follows the tutorial in an empty folder, with the packed package. Only its ports differ. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Page } from 'playwright';
import { chromium as browserType } from 'playwright';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import type { Run } from '../clusters/processes/cluster.js';
import { cleanUp, freePorts, temporaryFolder } from '../clusters/processes/cluster.js';
import { runScript, startCommand, userEnv } from '../clusters/processes/terminal.js';
import { chromium } from './chromium.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const written = ['3000', '3001', '3002', '7001', '7002', '7003'];
const ports = await freePorts(written.length);
const text = readFileSync(join(root, 'docs/guides/app-tutorial.md'), 'utf8').replace(
  /\b[37]00\d\b/g,
  (port) => String(ports[written.indexOf(port)]),
);
const [firstUrl = '', secondUrl = '', dashboardUrl = ''] = text.match(/(?<=<)http:[^>]+/g) ?? [];

const cwd = temporaryFolder();
const options = { folder: cwd, env: userEnv };
const shell = (script: string) => runScript(script, options);

afterAll(cleanUp);

async function startServer(line: string): Promise<Run> {
  const server = startCommand(line, options);
  await server.waitForOutput(/open http|watching for changes/);
  return server;
}

async function follow(steps: string): Promise<{ output: string; servers: Run[] }> {
  const result = { output: '', servers: [] as Run[] };
  const serverLines = /^.* (server\.ts|--watch).*$/gm;
  for (const [, language, code = ''] of steps.matchAll(/```(\w+)\n([^]*?)```/g)) {
    if (code.startsWith('const nodes')) {
      edit('server.ts', /^const nodes.*\n/m, code);
      continue;
    }
    if (language !== 'sh') {
      writeFileSync(join(cwd, code.slice('// '.length, code.indexOf('\n'))), code);
      continue;
    }
    result.output += await shell(code.replace(serverLines, ''));
    result.servers.push(...(await Promise.all((code.match(serverLines) ?? []).map(startServer))));
  }
  return result;
}

async function enter(page: Page, name: string, button: string): Promise<void> {
  await page.getByPlaceholder('E-mail').fill(`${name}@example.com`);
  await page.getByPlaceholder('Password').fill('a long password');
  await page.getByText(button).click();
  await page.getByPlaceholder('New note').waitFor();
}

async function write(page: Page, note: string): Promise<void> {
  await page.getByPlaceholder('New note').fill(note);
  await page.keyboard.press('Enter');
}

/** Saves as many editors do: a new file replaces the old one. */
function edit(name: string, before: string | RegExp, after: string): void {
  const file = join(cwd, name);
  writeFileSync(`${file}.new`, readFileSync(file, 'utf8').replace(before, after));
  renameSync(`${file}.new`, file);
}

const notesOf = (page: Page) => expect.poll(() => page.locator('ul').innerText());

it('leads to a live page with a login, a test, and three nodes', { timeout: 600_000 }, async () => {
  await shell(`cd ${root} && npm pack --silent --ignore-scripts --pack-destination ${cwd}`);
  const [beginning = '', rest = ''] = text.split('## 5.');
  const { servers } = await follow(beginning);
  const browser = await browserType.launch(chromium);
  onTestFinished(() => browser.close());
  const [ann, bob] = [await browser.newPage(), await browser.newPage()];
  for (const [name, page] of Object.entries({ ann, bob })) {
    await page.goto(firstUrl);
    await enter(page, name, 'Sign up');
  }
  await write(ann, 'milk');
  await bob.getByText('Remove').click();
  await bob.getByText('This note is not yours').waitFor();

  await write(bob, 'bread');
  await notesOf(ann).toMatch(/bread[^]*milk/);
  edit('notes.ts', 'take(50)', 'take(1)');
  await notesOf(ann).toBe('bread Remove');
  edit('notes.ts', 'take(1)', 'take(1');
  await expect.poll(() => servers.at(-1)?.output).toMatch(/notes\.ts:\d+/);
  edit('notes.ts', 'take(1', 'take(2)');
  edit('notes.ts', 'take(2)', 'take(50)');
  await notesOf(ann).toMatch(/bread[^]*milk/);
  edit('page.tsx', 'Log out', 'Log out now');
  await expect.poll(() => readFileSync(join(cwd, 'public/page.js'), 'utf8')).toContain('out now');

  const { output } = await follow(rest);
  expect(output).toMatch(/Tests +1 passed[^]*follower[^]*follower[^]*"text":"milk"/);
  for (const server of servers) server.kill('SIGKILL');
  for (const page of [ann, bob]) await page.goto(secondUrl);
  await write(bob, 'tea');
  await notesOf(ann).toMatch(/tea[^]*milk/);
  await ann.getByText('Log out').click();
  await enter(ann, 'ann', 'Log in');
  await ann.getByText('Remove').last().click();
  await notesOf(bob).not.toContain('milk');
  await ann.goto(dashboardUrl);
  await ann.getByText('tea', { exact: true }).waitFor();
});
