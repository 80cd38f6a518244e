/** Builds the releases from the history of this clone, once for all tests of the suite. */
import { execFile, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, symlinkSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import type { TestProject } from 'vitest/node';
import { releaseCommits } from './published.js';

declare module 'vitest' {
  interface ProvidedContext {
    releaseFolders: Record<string, string>;
  }
}

const run = promisify(execFile);

export async function setup(project: TestProject): Promise<() => Promise<unknown>> {
  const builds = [...releaseCommits].map(
    async ([number, commit]) => [number, await buildCommit(project.config.root, commit)] as const,
  );
  const folders = Object.fromEntries(await Promise.all(builds));
  project.provide('releaseFolders', folders);
  return () => Promise.all(Object.values(folders).map((folder) => rm(folder, { recursive: true })));
}

/** Builds no declarations and no pages, because no test uses those of a release. */
async function buildCommit(root: string, commit: string): Promise<string> {
  const exists = (name: string): boolean =>
    spawnSync('git', ['cat-file', '-e', name], { cwd: root }).status === 0;
  if (!exists(`${commit}^{commit}`)) {
    throw new Error(`this clone lacks the release ${commit}: run "git fetch --unshallow"`);
  }
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-release-'));
  const archive = join(folder, 'sources.tar');
  // Since 0.6, Node loads the imports and the command line from `dist/bundles`.
  const isBundled = exists(`${commit}:bundle.mjs`);
  const parts = ['lib', 'adapters', 'package.json', 'tsconfig.json', ':!adapters/**/page/*'];
  if (isBundled) parts.push('bundle.mjs');
  await run('git', ['archive', '-o', archive, commit, ...parts], { cwd: root });
  await run('tar', ['-xf', archive], { cwd: folder });
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  await build({
    absWorkingDir: folder,
    entryPoints: files.filter((name) => name.endsWith('.ts')),
    outdir: 'dist',
    target: 'es2022',
    sourcemap: isBundled,
  });
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  // A counter imports the package that it is in.
  for (const name of ['counter', 'counter-app', 'counter-loop']) {
    const program = `marble-tests/releases/${name}.mjs`;
    cpSync(join(root, program), join(folder, program));
  }
  if (isBundled) await run(process.execPath, ['bundle.mjs'], { cwd: folder });
  return folder;
}
