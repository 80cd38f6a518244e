/** The import paths of a package, from `exports` in its package.json. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export interface EntryPoint {
  /** Such as `./clock`. */
  readonly path: string;
  /** The source file, from the root of the package. */
  readonly source: string;
  /** The built files, by condition. The first releases have no `node`. */
  readonly target: { readonly types: string; readonly node?: string; readonly default: string };
}

const sourceOf = (file: string): string => file.replace(/^\.\/dist\/(.*)js$/, '$1ts');

/** A pattern stands for each source file of its folder. */
export function entryPointsOf(folder: string): EntryPoint[] {
  const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as {
    exports: Record<string, string | EntryPoint['target']>;
  };
  return Object.entries(exports).flatMap(([path, target]) => {
    if (typeof target === 'string') return [];
    const entryPoint = { path, source: sourceOf(target.default), target };
    if (!path.includes('*')) return entryPoint;
    return readdirSync(join(folder, dirname(entryPoint.source)))
      .filter((file) => file.endsWith('.ts'))
      .map((file) => JSON.stringify(entryPoint).replaceAll('*', file.slice(0, -'.ts'.length)))
      .map((text) => JSON.parse(text) as EntryPoint);
  });
}

export const entryPoints = entryPointsOf(fileURLToPath(new URL('..', import.meta.url)));
