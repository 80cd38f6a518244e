/** When the package is built, and the commands of the manual that install it. */
import { execSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const read = (file: string): string => readFileSync(join(root, file), 'utf8');
const { bin, scripts, version } = JSON.parse(read('package.json')) as {
  bin: { rxraft: string };
  scripts: Record<string, string>;
  version: string;
};

/** Returns the last line of the output. */
function shell(line: string, cwd: string, variables: NodeJS.ProcessEnv = {}): string | undefined {
  const env = {
    ...process.env,
    npm_config_audit: 'false',
    npm_config_prefer_offline: 'true',
    ...variables,
  };
  return execSync(line, { cwd, env, encoding: 'utf8', stdio: 'pipe' }).trim().split('\n').at(-1);
}

function project(manifest: object = {}): string {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  return folder;
}

/** The scripts of this package, with a build that copies one file. Its `dist` is out of date. */
function smallClone(): string {
  const build = `mkdir -p $(dirname ${bin.rxraft}) && cp source ${bin.rxraft}`;
  const reference = 'mkdir -p docs/reference/api && touch docs/reference/api/a.md llms.txt';
  const cwd = project({ name: 'rxraft', version, bin, scripts: { ...scripts, build, reference } });
  cpSync(join(root, 'prepare.mjs'), join(cwd, 'prepare.mjs'));
  writeFileSync(join(cwd, 'source'), '#!/bin/sh\necho old', { mode: 0o755 });
  shell(build, cwd);
  writeFileSync(join(cwd, 'source'), '#!/bin/sh\necho new');
  shell(
    'mkdir docs && touch docs/a.md && git init && git add docs source package.json prepare.mjs',
    cwd,
  );
  shell('git -c user.name=test -c user.email=test@example.com commit -m test', cwd);
  return cwd;
}

afterAll(cleanUp);

it.each([
  ['npx keeps the build', 'npx rxraft', 'old'],
  ['npx makes a missing build', 'rm -r dist && npx rxraft', 'new'],
  ['npm install builds', `npm install && ${bin.rxraft}`, 'new'],
  ['npm ci writes no reference', 'npm install && npm ci && ls docs', 'a.md'],
  ['npm pack writes the reference', 'npm pack && tar -xf *.tgz && ls package/docs', 'reference'],
  ['a container packs without documents', `rm -r docs && npm pack && ls dist`, 'adapters'],
  ['npm pack builds', `npm pack && tar -xf *.tgz && package/${bin.rxraft}`, 'new'],
])('%s', (_, command, expected) => {
  const offline = { npm_config_cache: temporaryFolder(), npm_config_offline: 'true' };
  expect(shell(command, smallClone(), offline)).toBe(expected);
});

describe('a project installs the package', { timeout: 300_000 }, () => {
  const manual = read('docs/guides/install.md');
  const commands = [...new Set(manual.match(/\b(npm install|pnpm add|bun add) [^`\n]* rxjs/g))];
  const fromGit = commands.filter((command) => command.includes('$REPO'));
  const tools = project({ allowScripts: { bun: true, pnpm: true } });
  const PATH = `${tools}/node_modules/.bin:${process.env['PATH']}`;

  beforeAll(() => {
    shell('npm install bun@1 pnpm@12', tools);
    shell(`npm pack --ignore-scripts --pack-destination ${tools}`, root);
  }, 300_000);

  function expectUsable(cwd: string): void {
    expect(shell('node_modules/.bin/rxraft --version', cwd)).toBe(version);
    const program = `
      import { ignoreElements, Observable } from 'rxjs';
      import 'rxraft/app/node';
      import { loop, raft } from 'rxraft';
      const idle = ignoreElements();
      const adapters = { clock: idle, storage: idle, network: idle, stateMachine: idle };
      console.log(String(loop(raft({ id: 'a' }), adapters) instanceof Observable));`;
    writeFileSync(join(cwd, 'program.mjs'), program);
    expect(shell('node program.mjs', cwd), 'it uses the rxjs of the project').toBe('true');
  }

  it('with three package managers, from a file and from git', () => {
    expect([commands.length, fromGit.length]).toEqual([6, 3]);
  });

  it.each(commands.filter((command) => command.includes('.tgz')))('%s', (command) => {
    const cwd = project();
    shell(`cp ${tools}/*.tgz . && ${command}`, cwd, { PATH });
    expectUsable(cwd);
  });

  it.each([...fromGit, 'bun add $REPO && bun pm trust rxraft && bun install'])(
    '%s runs the build, and writes the reference',
    (command) => {
      const variables = { PATH, REPO: `git+file://${smallClone()}` };
      const cwd = project();
      expect(shell(`${command} && node_modules/.bin/rxraft`, cwd, variables)).toBe('new');
      expect(shell('ls node_modules/rxraft/docs', cwd)).toBe('reference');
    },
  );

  // The others install the build tools by themselves, as in a clone.
  it('with Bun, which gets the build tools for the last commit', () => {
    const cwd = project();
    const command = fromGit.find((each) => each.startsWith('bun')) ?? '';
    shell(command, cwd, { PATH, REPO: `git+file://${root}`, NODE_ENV: 'production' });
    expectUsable(cwd);
  });
});
