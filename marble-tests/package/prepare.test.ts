/** npm also runs `prepare` for `npx` in a clone, where a cluster may be running from `dist`. */
import { execSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { cleanUp, temporaryFolder } from '../cluster/cluster.js';

const { bin, scripts } = JSON.parse(
  readFileSync(new URL('../../package.json', import.meta.url), 'utf8'),
) as {
  bin: { rxraft: string };
  scripts: Record<string, string>;
};

const installAndRun = (source: string): string =>
  `mkdir app && cd app && echo {} > package.json && npm install ${source} && npx rxraft`;

afterEach(cleanUp);

it.each([
  ['npx keeps the build', 'npx rxraft', 'old'],
  ['npx makes a missing build', 'rm -r dist && npx rxraft', 'new'],
  ['npm install builds', `npm install && ${bin.rxraft}`, 'new'],
  ['npm pack builds', `npm pack && ${installAndRun('../*.tgz')}`, 'new'],
  ['an installation from git builds', installAndRun('"git+file://$OLDPWD"'), 'new'],
])('%s', (_, command, expected) => {
  const cwd = temporaryFolder();
  const env = { ...process.env, npm_config_cache: temporaryFolder(), npm_config_offline: 'true' };
  const shell = (line: string): string =>
    execSync(line, { cwd, env, encoding: 'utf8', stdio: 'pipe' });
  // The scripts of this package, with a build that copies one file.
  const build = `mkdir -p $(dirname ${bin.rxraft}) && cp source ${bin.rxraft}`;
  const manifest = { name: 'rxraft', version: '1.0.0', bin, scripts: { ...scripts, build } };
  writeFileSync(join(cwd, 'package.json'), JSON.stringify(manifest));
  writeFileSync(join(cwd, 'source'), '#!/bin/sh\necho old', { mode: 0o755 });
  shell(build);
  writeFileSync(join(cwd, 'source'), '#!/bin/sh\necho new');
  shell('git init && git add source package.json');
  shell('git -c user.name=test -c user.email=test@example.com commit -m test');

  expect(shell(command).trim().split('\n').at(-1)).toBe(expected);
});
