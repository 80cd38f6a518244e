/** The package on other runtimes, and what the registry knows about its dependencies. */
import { execSync, spawnSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';

const root = fileURLToPath(new URL('../..', import.meta.url));

// Deno takes any value of FORCE_COLOR for yes.
const env = { ...process.env, FORCE_COLOR: undefined, NO_COLOR: '1', DENO_NO_UPDATE_CHECK: '1' };
const shell = (line: string, cwd = root): string =>
  execSync(line, { cwd, env, encoding: 'utf8', stdio: 'pipe', timeout: 150_000 }).trim();

afterAll(cleanUp);

it.each([
  ['deno', 'run --allow-all'],
  ['bun', 'run'],
])('the program of docs/guides/install.md runs on %s', async (runtime, args) => {
  const home = temporaryFolder();
  writeFileSync(join(home, 'package.json'), JSON.stringify({ allowScripts: { [runtime]: true } }));
  shell(`npm install --no-save --no-audit ${runtime}`, home);
  symlinkSync(root, join(home, 'node_modules/rxraft'));
  symlinkSync(join(root, 'node_modules/rxjs'), join(home, 'node_modules/rxjs'));
  const page = readFileSync(`${root}docs/guides/install.md`, 'utf8');
  const [, text = ''] = /```js\n(import { replica }[^]*?)```/.exec(page) ?? [];
  const addresses = await freeAddresses(3);
  const program = text.replace(/127\.0\.0\.1:700(\d)/g, (_, n) => addresses[Number(n) - 1] ?? '');
  writeFileSync(join(home, 'counter.mjs'), program);
  expect(shell(`node_modules/.bin/${runtime} ${args} counter.mjs`, home)).toMatch(/\n42$/);
});

it('no dependency has a severe known hole, if the registry can tell', () => {
  const args = ['audit', '--omit', 'dev', '--audit-level', 'high'];
  const { status, stdout, stderr } = spawnSync('npm', args, { cwd: root, encoding: 'utf8' });
  const output = stdout + stderr;
  expect(status === 0 || output.includes('audit endpoint returned an error'), output).toBe(true);
});
