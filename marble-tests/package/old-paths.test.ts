/** Two patterns in `exports` serve the import paths of 0.1. Each tool resolves them by itself. */
import { execFileSync, spawnSync } from 'node:child_process';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { entryPoints } from '../entry-points.js';

const root = fileURLToPath(new URL('../..', import.meta.url));

const names = `bare-replica channel-network client clock codec during group-commit hidden-tab
  idb-store key-value-client level-store machine memory-network memory-store message-codec observe
  relay relayed-channel replica storage trace trace-file turn-scheduler ws-network recipes/effects
  recipes/jobs recipes/locks recipes/rate-lease recipes/settings recipes/slices
  recipes/while-leader`.split(/\s+/);
const paths = names.map((name) => `rxraft/adapters/${name}`);

it('the patterns export these paths, and no internal file', () => {
  const old = entryPoints.filter(({ path }) => path.startsWith('./adapters/'));
  expect(old.map(({ path }) => `rxraft${path.slice(1)}`).sort()).toEqual(paths.toSorted());
});

it('Node imports each path from the bundle', () => {
  const program = `for (const path of ${JSON.stringify(paths)}) {
    const isBundled = import.meta.resolve(path).includes('/dist/bundles/library/');
    if (isBundled && Object.keys(await import(path)).length > 0) console.log(path);
  }`;
  const options = { cwd: root, encoding: 'utf8' } as const;
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', program], options);
  expect(output.trim().split('\n')).toEqual(paths);
});

it.each(['recipes-jobs', 'core', 'recipes/wishes'])('Node has no rxraft/adapters/%s', (name) => {
  const args = ['--input-type=module', '-e', `import 'rxraft/adapters/${name}';`];
  const { stderr } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
  expect(stderr).toContain('ERR_MODULE_NOT_FOUND');
});

it('a bundler for browsers finds the module of each path', async () => {
  const { metafile } = await build({
    stdin: { contents: paths.map((path) => `import('${path}');`).join('\n'), resolveDir: root },
    absWorkingDir: root,
    bundle: true,
    external: ['node:*', 'classic-level', 'ws', 'prom-client'],
    format: 'esm',
    logLevel: 'silent',
    metafile: true,
    tsconfigRaw: {},
    write: false,
  });
  expect(metafile.inputs['<stdin>']?.imports.map(({ path }) => path)).toEqual(
    names.map((name) => `dist/adapters/compat/paths/${name}.js`),
  );
});

describe.each(['NodeNext', 'Bundler'] as const)('TypeScript with the resolution %s', (kind) => {
  const options = { moduleResolution: ts.ModuleResolutionKind[kind] };

  it('finds the declarations of each path', () => {
    const files = paths.map((path) => {
      const { resolvedModule } = ts.resolveModuleName(path, join(root, 'a.ts'), options, ts.sys);
      return resolvedModule && relative(root, resolvedModule.resolvedFileName);
    });
    expect(files).toEqual(names.map((name) => `dist/adapters/compat/paths/${name}.d.ts`));
  });
});
