/** The import paths of a package, from `exports` in its package.json. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export interface EntryPoint {
  /** Such as `./clock`. */
  readonly path: string;
  /** The source file, from the root of the package. */
  readonly source: string;
  /** The built files, by condition. */
  readonly target: { readonly types: string; readonly default: string };
}

export function entryPointsOf(folder: string): EntryPoint[] {
  const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as {
    exports: Record<string, string | EntryPoint['target']>;
  };
  return Object.entries(exports).flatMap(([path, target]) => {
    if (typeof target === 'string') return [];
    return { path, source: target.types.replace(/^\.\/dist\/(.*)d\.ts$/, '$1ts'), target };
  });
}

export const entryPoints = entryPointsOf(fileURLToPath(new URL('..', import.meta.url)));
