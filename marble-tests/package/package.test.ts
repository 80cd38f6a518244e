/** Checks the published package: its files, imports, types and documentation. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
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

describe('the package', () => {
  const generated = spawnSync('node', ['docs/reference.mjs'], { cwd: root, encoding: 'utf8' });
  const [pack] = JSON.parse(
    execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], {
      cwd: root,
      encoding: 'utf8',
    }),
  ) as [{ readonly size: number; readonly files: readonly { readonly path: string }[] }];
  const paths = pack.files.map(({ path }) => path);

  it('passes publint', () => {
    expect(run('publint', '--strict')).toContain('All good!');
  });

  it('has types for all kinds of module resolution', () => {
    // The tool skips patterns, so one path stands for them.
    const options = ['--profile', 'esm-only', '--include-entrypoints', './adapters/recipes/jobs'];
    // Each run of the gate compiles the declarations of all paths, below.
    const paths = sized({ gate: ['--entrypoints', '.'], campaign: [] });
    expect(run('attw', '--quiet', '--pack', '.', ...options, ...paths)).toBe('');
  });

  it('has locked versions that install on this Node without a warning', () => {
    const args = ['ci', '--dry-run', '--engine-strict', '--ignore-scripts', '--offline'];
    const cwd = mkdtempSync(join(tmpdir(), 'rxraft-lock-'));
    for (const name of ['package.json', 'package-lock.json'])
      writeFileSync(join(cwd, name), read(name));
    const { status, stderr } = spawnSync('npm', args, { cwd, encoding: 'utf8' });
    rmSync(cwd, { recursive: true });
    // light-my-request stays at 6.6, because later versions need a cookie for Node 22.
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

  it('includes the sources for its source maps and the licence, but no tests', () => {
    expect(paths).toEqual(expect.arrayContaining(['LICENSE', 'README.md', 'lib/raft.ts']));
    expect(paths).toContain('dist/adapters/cli/main.d.ts');
    expect(paths).toContain('adapters/lab/page/index.html');
    expect(paths.filter((path) => /marble-tests|coverage|\.test\./.test(path))).toEqual([]);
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
    expect(pack.size).toBeLessThan(10e6);
  });

  it('includes an llms.txt that lists each page of the manual and each import path', () => {
    expect(paths).toContain('llms.txt');
    const text = read('llms.txt');
    expect(text).toMatch(/^# rxraft\n\n> .+\n\n.+\n(\n## .+\n\n(- \[.+\]\(\S+\): .+\n)+)+$/);
    const pages = paths.filter((path) => /^docs\/(?!reference\/api\/|README).+\.md$/.test(path));
    const imports = Object.keys(manifest.exports).filter((path) => !/adapters|\.json/.test(path));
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
    const folder = mkdtempSync(join(tmpdir(), 'rxraft-declarations-'));
    const { dependencies, peerDependencies } = manifest;
    const modules = Object.keys({ ...dependencies, ...peerDependencies });
    const nodeTypes = ['@types/node', 'undici-types'];
    mkdirSync(join(folder, 'node_modules/rxraft'), { recursive: true });
    for (const name of [...modules, 'abstract-level', ...(types.length > 0 ? nodeTypes : [])]) {
      const link = join(folder, 'node_modules', name);
      mkdirSync(dirname(link), { recursive: true });
      symlinkSync(join(root, 'node_modules', name), link);
    }
    for (const name of ['dist', 'package.json']) {
      symlinkSync(join(root, name), join(folder, 'node_modules/rxraft', name));
    }
    const names = entryPoints.map(({ path }) => path).filter((path) => !omitted.includes(path));
    const lines = names.map((path, at) => `export * as d${at} from 'rxraft${path.slice(1)}';`);
    writeFileSync(join(folder, 'program.mts'), lines.join('\n'));
    const compilerOptions = { types, module: 'nodenext', target: 'es2022' };
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    expect(run('tsc', '-p', folder, '--strict', '--noEmit', '--preserveSymlinks')).toBe('');
    rmSync(folder, { recursive: true });
  });

  it('use Uint8Array without a type argument, for TypeScript before 5.7', () => {
    const files = readdirSync(join(root, 'dist'), { recursive: true, encoding: 'utf8' });
    const declarations = files.filter((file) => file.endsWith('.d.ts'));
    expect(declarations).toContain('lib/index.d.ts');
    const texts = declarations.map((file) => readFileSync(join(root, 'dist', file), 'utf8'));
    expect(texts.flatMap((text) => text.match(/.*Uint8Array<.*/g) ?? [])).toEqual([]);
  });
});
