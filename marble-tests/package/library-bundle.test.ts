/** The package ships the library as a bundle, which must not differ from the single modules. */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { expect, it } from 'vitest';
import { entryPoints } from '../entry-points.js';
import { nodeOnly } from '../node-only.js';

const root = new URL('../../', import.meta.url);

const targets = entryPoints.map(({ target }) => target);
const moduleOf = ({ types }: { types: string }): string => types.replace(/d\.ts$/, 'js');

/** A line for each export, with its own name and the first export that is the same object. */
function exportsOf(files: readonly string[]): string[] {
  const source = `
    const first = new Map();
    for (const [at, file] of ${JSON.stringify(files)}.entries()) {
      for (const [name, value] of Object.entries(await import(file))) {
        if (!first.has(value)) first.set(value, at + name);
        const ownName = typeof value === 'function' ? value.name : '';
        console.log(at + name, ownName, first.get(value));
      }
    }`;
  const options = { cwd: root, encoding: 'utf8' } as const;
  return execFileSync(process.execPath, ['--input-type=module', '-e', source], options).split('\n');
}

it('is the same file under each condition, so that no process loads a module twice', () => {
  const keys = new Set(targets.map((target) => Object.keys(target).join()));
  expect([...keys]).toEqual(['types,default']);
});

it('has the same exports, and each class and function only once', () => {
  const ofModules = exportsOf(targets.map(moduleOf));
  expect(ofModules.length).toBeGreaterThan(targets.length);
  expect(exportsOf(targets.map((target) => target.default))).toEqual(ofModules);
});

it('has no file such as app.client.js, which React Router empties on the server', () => {
  const names = readdirSync(new URL('dist/bundles/library', root));
  expect(names.filter((name) => /\.(client|server)\./.test(name))).toEqual([]);
});

/** Bundles the names of a file for browsers, and returns the minified bytes and the packages. */
async function forBrowsers(names: string, file: string): Promise<[number, string[]]> {
  const { outputFiles, metafile } = await build({
    stdin: { contents: `export ${names} from '${file}';`, resolveDir: fileURLToPath(root) },
    bundle: true,
    minify: true,
    write: false,
    metafile: true,
    logLevel: 'error',
    format: 'esm',
    packages: 'external',
  });
  const imports = Object.values(metafile.inputs).flatMap((input) => input.imports);
  const packages = imports.filter(({ external }) => external).map(({ path }) => path);
  return [outputFiles[0]?.contents.length ?? 0, packages];
}

// The adapter for Keyv is for servers, and imports ws itself.
it.each(entryPoints.filter(({ path }) => ![...nodeOnly, './keyv'].includes(path)))(
  'loads neither ws nor a module of Node for $path',
  async ({ target }) => {
    const [, packages] = await forBrowsers('*', target.default);
    expect(packages.filter((name) => name === 'ws' || isBuiltin(name))).toEqual([]);
  },
);

it.each([
  ['.', 'raft'],
  ['.', 'loop'],
  ['./room', 'room'],
  ['./app/client', 'connect'],
  ['./client', 'client'],
  ['./storage/indexed-db', 'indexedDbStore'],
  ['./network/channel', 'channelNetwork'],
])('%s: %s adds to a page at most a tenth more than from single modules', async (path, name) => {
  const target = entryPoints.find((each) => each.path === path)?.target ?? expect.unreachable();
  const [bytes] = await forBrowsers(`{ ${name} }`, target.default);
  const [bytesOfModules] = await forBrowsers(`{ ${name} }`, moduleOf(target));
  expect(bytes).toBeLessThan(bytesOfModules * 1.1);
});
