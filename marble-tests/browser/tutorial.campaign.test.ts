/** Follows the tutorial in an empty folder, with the packed package. Only its ports differ. */
import { exec, spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Page } from 'playwright';
import { chromium as browserType } from 'playwright';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { cleanUp, freePorts, temporaryFolder } from '../cluster/cluster.js';
import { chromium } from './chromium.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const written = ['3000', '3001', '3002', '7001', '7002', '7003'];
const ports = await freePorts(written.length);
const text = readFileSync(join(root, 'docs/TUTORIAL.md'), 'utf8').replace(/\b[37]00\d\b/g, (port) =>
  String(ports[written.indexOf(port)]),
);
const [firstUrl = '', secondUrl = '', dashboardUrl = ''] = text.match(/(?<=<)http:[^>]+/g) ?? [];

const cwd = temporaryFolder();
// Better Auth skips some checks under a test runner.
const inherited = Object.entries(process.env).filter(
  ([name]) => !/^(VITEST|TEST$|NODE_ENV|npm_config_local_prefix)/.test(name),
);
const env = { ...Object.fromEntries(inherited), npm_config_audit: 'false', NO_COLOR: '1' };

afterAll(cleanUp);

async function shell(script: string): Promise<string> {
  try {
    return (await promisify(exec)(`set -e\n${script}`, { cwd, env })).stdout;
  } catch (cause) {
    throw new Error(`${String(cause)}\n${(cause as { stdout: string }).stdout}`, { cause });
  }
}

/** Returns a function that kills it. */
async function startServer(line: string): Promise<() => void> {
  const child = spawn(line, { cwd, env, shell: true, detached: true });
  const kill = () => {
    if (child.exitCode === null && child.signalCode === null)
      process.kill(-Number(child.pid), 'SIGKILL');
  };
  onTestFinished(kill);
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (part) => (output += String(part)));
  await expect.poll(() => output).toContain('open http');
  return kill;
}

async function follow(steps: string): Promise<{ output: string; kills: (() => void)[] }> {
  const result = { output: '', kills: [] as (() => void)[] };
  const serverLines = /^.* server\.ts.*$/gm;
  for (const [, language, code = ''] of steps.matchAll(/```(\w+)\n([^]*?)```/g)) {
    if (language !== 'sh') {
      writeFileSync(join(cwd, code.slice('// '.length, code.indexOf('\n'))), code);
      continue;
    }
    result.output += await shell(code.replace(serverLines, ''));
    result.kills.push(...(await Promise.all((code.match(serverLines) ?? []).map(startServer))));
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

const notesOf = (page: Page) => expect.poll(() => page.locator('ul').innerText());

it('leads to a live page with a login, a test, and three nodes', { timeout: 600_000 }, async () => {
  await shell(`cd ${root} && npm pack --silent --ignore-scripts --pack-destination ${cwd}`);
  const [beginning = '', rest = ''] = text.split('## 5.');
  const { kills } = await follow(beginning);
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

  const { output } = await follow(rest);
  expect(output).toMatch(/Tests +1 passed[^]*follower[^]*follower[^]*"text":"milk"/);
  for (const kill of kills) kill();
  for (const page of [ann, bob]) await page.goto(secondUrl);
  await write(bob, 'tea');
  await notesOf(ann).toMatch(/tea[^]*milk/);
  await ann.getByText('Log out').click();
  await enter(ann, 'ann', 'Log in');
  await ann.getByText('Remove').last().click();
  await notesOf(bob).not.toContain('milk');
  await ann.goto(dashboardUrl);
  await ann.getByText('Tables', { exact: true }).click();
  await ann.getByText('tea', { exact: true }).waitFor();
});
