/**
 * Runs the commands of the README in a copy of the project as a clone has it, and installs the
 * package as docs/guides/install.md says. The gate has just run `npm ci`, so there the copy takes
 * its result, and packing builds nothing.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freeAddresses } from '../free-addresses.js';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { startCommand } from '../clusters/processes/terminal.js';
import { isCampaign, sized } from '../search.js';

const root = fileURLToPath(new URL('../../', import.meta.url));
const readme = readFileSync(join(root, 'README.md'), 'utf8');
const page = readFileSync(join(root, 'docs/guides/install.md'), 'utf8');

const blocks = (document: string, language: string): string[] =>
  [...document.matchAll(new RegExp(`\`\`\`${language}\n([^]*?)\`\`\``, 'g'))].map(
    ([, text = '']) => text,
  );

const [commands = ''] = blocks(readme, 'sh');
const [install = ''] = blocks(page, 'sh');

const env = {
  ...process.env,
  NO_COLOR: '1',
  RXRAFT_NODES: '',
  npm_config_audit: 'false',
  npm_config_fund: 'false',
  npm_config_prefer_offline: 'true',
  npm_config_ignore_scripts: String(!isCampaign),
};

const shell = (command: string, cwd: string): string =>
  execFileSync('sh', ['-c', command], { cwd, encoding: 'utf8', env });

function clone(): string {
  const folder = temporaryFolder();
  const names = shell('git ls-files --cached --others --exclude-standard', root).trim().split('\n');
  for (const name of names) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    cpSync(join(root, name), join(folder, name));
  }
  if (!isCampaign) {
    symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
    cpSync(join(root, 'dist'), join(folder, 'dist'), { recursive: true });
  }
  return folder;
}

describe('the README', { timeout: sized({ gate: 400_000, campaign: 1_200_000 }) }, () => {
  let folder = '';

  beforeAll(() => {
    folder = clone();
  });

  // Deleting what npm installed takes long on a busy disk.
  afterAll(cleanUp, 240_000);

  it('runs three nodes that print what it shows, and passes the tests', () => {
    const [first = '', ...rest] = commands.trim().split('\n');
    const [ci, run = ''] = first.split(' && ');
    expect([ci, ...rest]).toEqual(['npm ci', 'npm test']);
    if (isCampaign) shell('npm ci', folder);
    const builtAt = (): number => statSync(join(folder, 'dist/bundles/library/index.js')).mtimeMs;
    const firstBuild = builtAt();
    const [, shown = ''] = blocks(readme, 'text');
    const printed = shell(run, folder);
    expect(printed).toBe(shown.replace(/ +#.*/g, '').replace(/^b:/gm, printed.slice(0, 2)));
    // The gate runs the other quick tests as a suite of their own.
    const test = sized({ gate: 'npm test -- lib/election.test', campaign: 'npm test' });
    expect(shell(`unset RXRAFT_CAMPAIGN; ${test}`, folder)).toMatch(/Tests +\d+ passed/);
    expect(builtAt(), 'a command has built the package again').toBe(firstBuild);
  });

  it('starts a key-value store, which keeps a value after the printed kill command', async () => {
    expect(readme).toContain('`npm start`');
    const running = startCommand('npm start', { folder, env });
    await running.waitForOutput(/kill -9 \d+/, 300_000);

    const [kill] = /kill -9 \d+/.exec(running.output) ?? [];
    expect(shell(`npx rxraft put color blue\n${kill}\nnpx rxraft get color`, folder)).toBe('blue');
    await running.waitForOutput(/n\d runs again/, 30_000);
    await running.stop('SIGINT');
  });

  it('links to a page for contributors, whose commands pass', () => {
    const text = readFileSync(join(root, 'docs/CONTRIBUTING.md'), 'utf8');
    const [ci, one = '', check, ...rest] = blocks(text, 'sh')
      .join('')
      .trim()
      .split(/ *#.*\n?/);
    expect([ci, check, rest.join('')]).toEqual(['npm ci', 'npm run check', '']);
    expect(shell(`unset RXRAFT_CAMPAIGN; ${one}`, folder)).toMatch(/Tests +\d+ passed/);
    // The gate runs the three parts of this script as checks of their own.
    const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
      scripts: Record<string, string>;
    };
    expect(scripts['check']).toBe('npm run lint && npm run types && npm test');
  });

  it('links to an installation whose program prints what its comments say', async () => {
    const home = temporaryFolder();
    writeFileSync(join(home, 'package.json'), '{ "name": "project", "version": "1.0.0" }');
    shell(`export npm_config_loglevel=error\n${install.replaceAll('../my-app', home)}`, folder);
    expect(shell('npx rxraft --version', home).trim()).toBe(/rxraft-(.*)\.tgz/.exec(install)?.[1]);
    const sbom = shell('npm sbom --sbom-format cyclonedx', home);
    expect(sbom).toContain('pkg:npm/ws@');
    if (process.env['SBOM']) writeFileSync(resolve(root, process.env['SBOM']), sbom);

    const program = blocks(page, 'js').find((text) => text.includes('replica(')) ?? '';
    const addresses = await freeAddresses(3);
    const here = program.replace(/127\.0\.0\.1:700(\d)/g, (_, n) => addresses[Number(n) - 1] ?? '');
    writeFileSync(join(home, 'counter.mjs'), here);
    const lines = shell('node counter.mjs', home).trim().split('\n');
    const [state = '', ...printed] = [...program.matchAll(/\)\); \/\/ (.*)$/gm)].map(
      ([, text = '']) => text,
    );
    const isState = (line: string): boolean => line.startsWith('c has');
    expect(lines.filter((line) => !isState(line))).toEqual(printed);
    const states = lines.filter(isState);
    expect([states.at(0), states.at(-1)]).toEqual(state.split(', …, '));
    expect(shell('node counter.mjs', home)).toContain('the sum is 82');
  });

  it('lists all imports of the package in docs/guides/install.md', () => {
    const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
      exports: Record<string, unknown>;
    };
    const names = Object.keys(exports)
      .filter((path) => path !== './package.json')
      .map((path) => `rxraft${path.slice(1)}`);
    const named = [...page.matchAll(/`(rxraft(?:\/[\w-]+)*)`(?=.*\|)/g)].map(([, name]) => name);
    expect(new Set(named)).toEqual(new Set(names));
    const imports = names.map((name) => `import('${name}')`).join(', ');
    const load = `console.log((await Promise.all([${imports}])).length)`;
    writeFileSync(join(folder, 'load.mjs'), load);
    expect(shell('node load.mjs', folder).trim()).toBe(String(names.length));
  });
});
