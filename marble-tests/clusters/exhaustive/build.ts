/** Loads a copy of the search and of `lib/`, with or without a planted bug. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { compileFunction } from 'node:vm';
import { build } from 'esbuild';
import { planted, root } from '../../mutants/workshop.js';
import type * as catalog from './catalog.js';
import type * as diagram from './diagram.js';
import type * as reach from './reach.js';
import type * as report from './report.js';
import type * as search from './search.js';

export type Build = typeof catalog & typeof diagram & typeof reach & typeof report & typeof search;

export function buildWith(bug?: Parameters<typeof planted>[0]): Promise<Build> {
  return loadCopy('exhaustive', ['catalog', 'diagram', 'reach', 'report', 'search'], bug);
}

/** Bundles these files of a folder of `marble-tests/clusters`, and returns their exports. */
export async function loadCopy<Exports>(
  folder: string,
  files: readonly string[],
  bug?: Parameters<typeof planted>[0],
): Promise<Exports> {
  const { outputFiles } = await build({
    stdin: {
      contents: files.map((file) => `export * from './${file}.js';`).join('\n'),
      resolveDir: join(root, 'marble-tests/clusters', folder),
    },
    bundle: true,
    packages: 'external',
    platform: 'node',
    write: false,
    plugins: [
      {
        name: 'plant',
        setup: (builder) =>
          builder.onLoad({ filter: /\.ts$/ }, ({ path }) =>
            bug && path === join(root, bug.file) ? { contents: planted(bug), loader: 'ts' } : null,
          ),
      },
    ],
  });
  const module = { exports: {} };
  const load = compileFunction(outputFiles[0]?.text ?? '', ['module', 'require']);
  load.call(null, module, createRequire(import.meta.url));
  return module.exports as Exports;
}
