/** Builds the releases from the history of this clone, once for all tests of the suite. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import type { TestProject } from 'vitest/node';

declare module 'vitest' {
  interface ProvidedContext {
    releaseFolder: string;
    firstFolder: string;
  }
}

export async function setup(project: TestProject): Promise<() => void> {
  const { root } = project.config;
  const release = await buildCommit(root, '0c32fcd28b1dc6d6b24cad1f787f2eb1642b4c2d');
  const programs = ['README.md', 'docs/COOKBOOK.md', 'examples'];
  const first = await buildCommit(root, '47d1d0db90b3168c040bbb85b7cf69ce85fba67c', programs);
  project.provide('releaseFolder', release);
  project.provide('firstFolder', first);
  return () => [release, first].forEach((folder) => rmSync(folder, { recursive: true }));
}

async function buildCommit(root: string, commit: string, more: string[] = []): Promise<string> {
  if (spawnSync('git', ['cat-file', '-e', commit], { cwd: root }).status !== 0) {
    throw new Error(`this clone lacks the release ${commit}: run "git fetch --unshallow"`);
  }
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-release-'));
  const archive = join(folder, 'sources.tar');
  const parts = ['lib', 'adapters', 'package.json', 'tsconfig.json', ...more];
  execFileSync('git', ['archive', '-o', archive, commit, ...parts], { cwd: root });
  execFileSync('tar', ['-xf', archive], { cwd: folder });
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const entryPoints = files.filter((name) => name.endsWith('.ts'));
  await build({ absWorkingDir: folder, entryPoints, outdir: 'dist', target: 'es2022' });
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  // The release serves today's page, which saves a build. The counter imports the package it is in.
  for (const part of ['dist/adapters/server/dashboard/page', 'marble-tests/releases/counter.mjs']) {
    cpSync(join(root, part), join(folder, part), { recursive: true });
  }
  return folder;
}
