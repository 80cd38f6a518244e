/**
 * Programs that follow the user docs of the baseline keep working. A name, command or flag may go
 * only if the changelog has it in backticks, under a later release.
 */
import { execSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { cleanUp } from '../clusters/processes/cluster.js';
import { compile, exportsOf } from './compiler.js';
import { partsOf, readManual } from './manual.js';
import { baselineNumber } from './published.js';
import { flagsOf } from './surface.js';
import { baseline, current } from './versions.js';

afterEach(cleanUp);

const manual = readManual();
const changelog = readFileSync(join(current.folder, 'CHANGELOG.md'), 'utf8');
const news = changelog.slice(0, Math.max(0, changelog.indexOf(`\n## ${baselineNumber}.`)));
const mayGo = (name: string): boolean => news.includes(`\`${name}\``);

it('each name is exported by its path, and each value can be imported', async () => {
  expect(manual.names).toContainEqual({ path: 'rxraft', name: 'toJointConsensus' });
  const program = compile([...current.declarations.values()]);
  const missing: string[] = [];
  for (const { path, name } of manual.names) {
    const file = current.declarations.get(path);
    const isValue = name in (await baseline.import<object>(path));
    const exists =
      file !== undefined &&
      exportsOf(program, file).has(name) &&
      (!isValue || name in (await current.import<object>(path)));
    if (!exists && !mayGo(name)) missing.push(`${path} ${name}`);
  }
  expect(missing).toEqual([]);
});

it('each command takes its arguments, flags and variables', async () => {
  expect(manual.flags).toContain('rxraft export --sqlite VALUE');
  const flags = await flagsOf(current);
  const missing = manual.flags.filter((fact) => {
    const [command, flag] = partsOf(fact);
    const isGone = !flags.some((each) => partsOf(each)[0] === command);
    return !flags.includes(fact) && !mayGo(isGone ? command : (flag ?? command));
  });
  expect(missing).toEqual([]);
});

it('each program compiles', () => {
  // Within the package, so that the programs import its built declarations.
  const folder = join(current.folder, 'tmp/manual');
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const wrong = "import { raft } from 'rxraft';\nraft({ id: 1 });";
  for (const [path, code] of [...manual.programs, ['wrong.ts', wrong] as const]) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), code);
  }
  // The baseline's board is a program for React Router 7 and Vite 8.
  const router = 'react-router@7 @react-router/dev@7 @react-router/express@7 vite@8';
  const flags = '--no-save --no-audit --ignore-scripts --legacy-peer-deps --prefer-offline';
  execSync(`npm install --prefix examples/board ${flags} ${router}`, { cwd: folder });
  const compilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    target: 'esnext',
    module: 'preserve',
    jsx: 'react-jsx',
    types: ['node'],
    experimentalDecorators: true,
    allowImportingTsExtensions: true,
    strictPropertyInitialization: false,
    // Other pages import seats.ts and api.ts from these two.
    rootDirs: [
      ...['app-data', 'pages'].map((page) => `docs/guides/${page}`),
      ...new Set(
        [...manual.programs.keys()].map((path) => /^docs\/guides\/[^/]+/.exec(path)?.[0] ?? 'docs'),
      ),
    ],
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  const tsc = join(current.folder, 'node_modules/.bin/tsc');
  const { stdout } = spawnSync(tsc, ['--pretty', 'false'], { cwd: folder, encoding: 'utf8' });
  const errors = stdout.split('\n').filter((line) => line.includes('error TS'));

  // The reader's own code and the packages of frameworks are missing, so their types are unknown.
  const fileOf = (error: string): string | undefined => error.split('(')[0];
  const partial = errors.filter((error) => /TS2307: Cannot find module '(?!rxraft)/.test(error));
  const followsFromImport = (error: string): boolean =>
    /TS(2571|4112|7006|7031):/.test(error) && partial.map(fileOf).includes(fileOf(error));
  const isAnnounced = (error: string): boolean =>
    mayGo(/has no exported member (?:named )?'(\w+)'/.exec(error)?.[1] ?? error);
  expect(
    errors.filter(
      (error) => !partial.includes(error) && !followsFromImport(error) && !isAnnounced(error),
    ),
  ).toEqual([expect.stringMatching(/^wrong\.ts.*TS2322/)]);
});
