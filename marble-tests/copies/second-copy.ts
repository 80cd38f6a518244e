/** Loads modules a second time, from a minified bundle, as a framework does for its routes. */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { afterAll } from 'vitest';

export const root = fileURLToPath(new URL('../../', import.meta.url));

/** `contents`: a module whose imports are relative to the project. Other packages stay shared. */
export function secondCopy(contents: string): unknown {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-copy-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'), 'junction');
  const outfile = join(folder, 'copy.mjs');
  buildSync({
    stdin: { contents, resolveDir: root },
    bundle: true,
    minify: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    outfile,
  });
  return createRequire(import.meta.url)(outfile);
}
