/** Builds the releases from the history of this clone, once for all tests of the suite. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import type { TestProject } from 'vitest/node';
import { releaseCommits } from './published.js';

declare module 'vitest' {
  interface ProvidedContext {
    releaseFolders: Record<string, string>;
  }
}

export async function setup(project: TestProject): Promise<() => void> {
  const { root } = project.config;
  const programs = ['README.md', 'docs/COOKBOOK.md', 'examples'];
  const folders: Record<string, string> = {};
  for (const [number, commit] of releaseCommits) {
    folders[number] = await buildCommit(
      root,
      `${commit}^{commit}`,
      number === '0.1' ? programs : [],
    );
  }
  project.provide('releaseFolders', folders);
  return () => Object.values(folders).forEach((folder) => rmSync(folder, { recursive: true }));
}

async function buildCommit(root: string, commit: string, more: string[]): Promise<string> {
  const exists = (name: string): boolean =>
    spawnSync('git', ['cat-file', '-e', name], { cwd: root }).status === 0;
  if (!exists(commit)) {
    throw new Error(`this clone lacks the release ${commit}: run "git fetch --unshallow"`);
  }
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-release-'));
  const archive = join(folder, 'sources.tar');
  // Since 0.6, Node loads the imports and the command line from `dist/bundles`.
  const isBundled = exists(`${commit}:bundle.mjs`);
  const parts = ['lib', 'adapters', 'package.json', 'tsconfig.json', ...more];
  if (isBundled) parts.push('bundle.mjs');
  execFileSync('git', ['archive', '-o', archive, commit, ...parts], { cwd: root });
  execFileSync('tar', ['-xf', archive], { cwd: folder });
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const entryPoints = files.filter((name) => name.endsWith('.ts'));
  await build({
    absWorkingDir: folder,
    entryPoints,
    outdir: 'dist',
    target: 'es2022',
    sourcemap: isBundled,
  });
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  // The release serves today's page, which saves a build. A counter imports the package it is in.
  const counters = ['counter', 'counter-app'].map((name) => `marble-tests/releases/${name}.mjs`);
  for (const part of ['dist/adapters/server/dashboard/page', ...counters]) {
    cpSync(join(root, part), join(folder, part), { recursive: true });
  }
  if (isBundled) {
    // A bundle contains the page.
    const page = 'dist/adapters/server/dashboard/embedded.js';
    cpSync(join(root, page), join(folder, page));
    execFileSync(process.execPath, ['bundle.mjs'], { cwd: folder });
  }
  return folder;
}
