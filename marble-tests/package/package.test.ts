/** Checks the published package: its files, imports, types and documentation. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { describe, expect, it, onTestFinished } from 'vitest';
import { entryPoints } from '../entry-points.js';
import { nodeOnly } from '../node-only.js';
import { sized } from '../search.js';

const root = fileURLToPath(new URL('../..', import.meta.url));

interface Manifest {
  readonly allowScripts: Record<string, boolean>;
  readonly exports: Record<string, string | { readonly types: string }>;
  readonly dependencies: Record<string, string>;
  readonly peerDependencies: Record<string, string>;
}

const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as Manifest;

const read = (file: string): string => readFileSync(join(root, file), 'utf8');

/** Runs a tool, expects success, and returns its output. */
function run(program: string, ...output: string[]): string {
  const path = join(root, 'node_modules/.bin', program);
  // Tools that pack the package would build it again.
  const env = { ...process.env, npm_config_ignore_scripts: 'true' };
  try {
    return execFileSync(path, output, { cwd: root, env, encoding: 'utf8', stdio: 'pipe' });
  } catch (error) {
    // The compiler prints errors to the standard output.
    throw new Error((error as { readonly stdout: string }).stdout, { cause: error });
  }
}

const generated = spawnSync('node', ['docs/reference.mjs'], { cwd: root, encoding: 'utf8' });
const [pack] = JSON.parse(
  execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], {
    cwd: root,
    encoding: 'utf8',
  }),
) as [{ readonly files: readonly { readonly path: string; readonly size: number }[] }];
const paths = pack.files.map(({ path }) => path);

/** Returns a project that has only the packed files, their dependencies and these packages. */
function install(packages: readonly string[] = []): string {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-installed-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const path of paths) cpSync(join(root, path), join(folder, 'node_modules/rxraft', path));
  const { dependencies, peerDependencies } = manifest;
  for (const name of [...Object.keys({ ...dependencies, ...peerDependencies }), ...packages]) {
    const link = join(folder, 'node_modules', name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(root, 'node_modules', name), link);
  }
  return folder;
}

describe('the package', () => {
  it('passes publint', () => {
    expect(run('publint', '--strict')).toContain('All good!');
  });

  it('has types for all kinds of module resolution', () => {
    // Each run of the gate compiles the declarations of all paths, below.
    const paths = sized({ gate: ['--entrypoints', '.'], campaign: [] });
    expect(run('attw', '--quiet', '--pack', '.', '--profile', 'esm-only', ...paths)).toBe('');
  });

  it('has locked versions that install on this Node without a warning', () => {
    const args = ['ci', '--dry-run', '--engine-strict', '--ignore-scripts', '--offline'];
    const cwd = mkdtempSync(join(tmpdir(), 'rxraft-lock-'));
    for (const name of ['package.json', 'package-lock.json'])
      writeFileSync(join(cwd, name), read(name));
    const { status, stderr } = spawnSync('npm', args, { cwd, encoding: 'utf8' });
    rmSync(cwd, { recursive: true });
    expect(status, stderr).toBe(0);
    const { packages } = JSON.parse(read('package-lock.json')) as {
      packages: Record<string, { deprecated?: string; hasInstallScript?: boolean }>;
    };
    const noisy = Object.entries(packages).filter(
      ([path, { deprecated, hasInstallScript }]) =>
        deprecated !== undefined ||
        (hasInstallScript && !(basename(path) in manifest.allowScripts)),
    );
    expect(noisy.map(([path]) => path)).toEqual([]);
  });

  it('has no unused files, exports or dependencies', () => {
    expect(run('knip', '--no-progress')).toBe('');
  });

  it('imports only dependencies with a CommonJS build, which Jest loads without a transform', () => {
    const { metafile } = buildSync({
      absWorkingDir: root,
      entryPoints: entryPoints.map(({ target }) => target.default),
      outdir: 'unused',
      logLevel: 'silent',
      write: false,
      bundle: true,
      metafile: true,
      format: 'esm',
      packages: 'external',
    });
    const imports = Object.values(metafile.inputs).flatMap((each) => each.imports);
    const names = Object.keys(manifest.dependencies);
    const loaded = [...new Set(imports.map(({ path }) => path))].filter((path) =>
      names.some((name) => `${path}/`.startsWith(`${name}/`)),
    );
    expect(loaded).toContain('msgpackr');
    const program = loaded.map((path) => `require('${path}');`).join('');
    const args = ['--no-require-module', '--input-type=commonjs', '--eval', program];
    expect(spawnSync('node', args, { cwd: root, encoding: 'utf8' }).stderr).toBe('');
  });

  it('takes at most 12 MB on a disk with blocks of 4 kB, in at most 1,100 files', () => {
    const blocks = pack.files.reduce((sum, { size }) => sum + Math.ceil(size / 4096), 0);
    expect(blocks * 4096).toBeLessThanOrEqual(12e6);
    expect(paths.length).toBeLessThanOrEqual(1100);
  });

  it('includes the files that the manual names, and no tests', () => {
    expect(paths).toEqual(
      expect.arrayContaining([
        'LICENSE',
        'dist/adapters/cli/main.js',
        'dist/adapters/lab/page/index.html',
        'dist/bundles/client/LICENSES.md',
        'dist/bundles/library/LICENSES.md',
      ]),
    );
    expect(paths.filter((path) => /marble-tests|coverage|\.test\./.test(path))).toEqual([]);
  });

  it('has no single modules, no unreachable declarations, and no links to source maps', () => {
    const built = paths.filter((path) => /^dist\/.*\.[jt]s$/.test(path));
    const modules = built.filter((path) => !/^dist\/bundles\/|\.d\.ts$/.test(path));
    expect(modules).toEqual(['dist/adapters/cli/main.js']);
    expect(built).not.toContain('dist/adapters/tools/cli/main.d.ts');
    expect(built.filter((path) => path.endsWith('/internal.d.ts'))).toEqual([]);
    expect(built.filter((path) => read(path).includes('//# sourceMappingURL'))).toEqual([]);
  });

  it('loads and runs from its files alone', () => {
    const options = { cwd: install(), encoding: 'utf8' } as const;
    const output = (...args: string[]): string => execFileSync(process.execPath, args, options);
    const names = JSON.stringify(entryPoints.map(({ path }) => `rxraft${path.slice(1)}`));
    const loaded = `${names}.map(require).length`;
    expect(output('-p', `String(${loaded})`)).toBe(`${entryPoints.length}\n`);
    const program = 'node_modules/rxraft/dist/adapters/cli/main.js';
    expect(output(program, 'get', '--help')).toContain('Usage: rxraft get');
    expect(output(program, 'simulate', '--seeds', '1')).toContain('digest');
  });

  it('includes the manual and all that it links to', () => {
    const targets = paths
      .filter((path) => path.endsWith('.md') || path === 'llms.txt')
      .flatMap((page) => {
        const text = readFileSync(join(root, page), 'utf8');
        const links = text.match(/(?<=\]\(|<img src=")(?!https?:)[^)"#]+/g) ?? [];
        return links.map((link) => join(dirname(page), link));
      });
    expect(targets).toContain('examples/monitoring');
    const missing = targets.filter(
      (target) => !paths.some((path) => `${path}/`.startsWith(join(target, '/'))),
    );
    expect(missing).toEqual([]);
  });

  it('includes an llms.txt that lists each page of the manual and each import path', () => {
    expect(paths).toContain('llms.txt');
    const text = read('llms.txt');
    expect(text).toMatch(/^# rxraft\n\n> .+\n\n.+\n(\n## .+\n\n(- \[.+\]\(\S+\): .+\n)+)+$/);
    const pages = paths.filter((path) => /^docs\/(?!reference\/api\/|README).+\.md$/.test(path));
    const imports = Object.keys(manifest.exports).filter((path) => !path.endsWith('.json'));
    const links = [
      ...pages,
      ...imports.map((path) => `[rxraft${path.slice(1)}](docs/reference/api/`),
    ];
    expect(links.filter((link) => !text.includes(link))).toEqual([]);
  });

  it('includes a reference with signatures and the comments of options', () => {
    expect(generated).toMatchObject({ status: 0, stdout: '', stderr: '' });
    expect(read('docs/reference/api/rxraft.md')).toContain('input$:');
    expect(read('docs/reference/api/rxraft.app.node.md')).toMatch(
      /function startApp[^]*`certs\?`.*The folder with the certificates/,
    );
  });

  it('has a reference whose links lead to headings', () => {
    const pages = paths.filter((path) => path.startsWith('docs/reference/api/'));
    const anchors = new Set(
      pages.flatMap((page) =>
        (read(page).match(/(?<=<a id=")[^"]+/g) ?? []).map((id) => `${page}#${id}`),
      ),
    );
    const links = pages.flatMap((page) =>
      (read(page).match(/(?<=\]\()[\w.-]*#[^)]+/g) ?? []).map((link) =>
        link.startsWith('#') ? page + link : join(dirname(page), link),
      ),
    );
    expect(links.length).toBeGreaterThan(500);
    expect(links.filter((link) => !anchors.has(link))).toEqual([]);
  });
});

describe('the declarations', () => {
  it.each([
    // The declarations of Better Auth itself import bun:sqlite, and so need skipLibCheck.
    { about: 'with the types of Node alone', types: ['node'], omitted: ['./better-auth'] },
    { about: 'for browsers without the types of Node', types: [], omitted: nodeOnly },
  ])('compile without skipLibCheck, $about', ({ types, omitted }) => {
    const nodeTypes = types.length > 0 ? ['@types/node', 'undici-types'] : [];
    const folder = install(['abstract-level', ...nodeTypes]);
    const names = entryPoints.map(({ path }) => path).filter((path) => !omitted.includes(path));
    const lines = names.map((path, at) => `export * as d${at} from 'rxraft${path.slice(1)}';`);
    writeFileSync(join(folder, 'program.mts'), lines.join('\n'));
    const compilerOptions = { types, module: 'nodenext', target: 'es2022' };
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    expect(run('tsc', '-p', folder, '--strict', '--noEmit', '--preserveSymlinks')).toBe('');
  });

  it('use Uint8Array without a type argument, for TypeScript before 5.7', () => {
    const declarations = paths.filter((path) => path.endsWith('.d.ts'));
    expect(declarations).toContain('dist/lib/index.d.ts');
    const texts = declarations.map(read);
    expect(texts.flatMap((text) => text.match(/.*Uint8Array<.*/g) ?? [])).toEqual([]);
  });
});
