/**
 * Bundles each entry point of the package for browsers, and measures the size. Only some entry
 * points may need modules of Node. `npm run size` prints the sizes.
 *
 * A limit is a tenth above the size when it was set, so that it catches accidents.
 */
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import type { BuildFailure, Metafile } from 'esbuild';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { entryPointsOf } from './entry-points.js';
import { nodeOnly } from './node-only.js';

const root = fileURLToPath(new URL('..', import.meta.url));

/** The sources of the entry points. */
const entryPoints = new Map(entryPointsOf(root).map(({ path, source }) => [path, `./${source}`]));

/** Bundles a module, and returns its size in bytes: minified, gzipped, without rxjs. */
async function bytesOf(contents: string): Promise<number> {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: root },
    bundle: true,
    minify: true,
    write: false,
    logLevel: 'silent',
    format: 'esm',
    platform: 'browser',
    target: 'es2024',
    external: ['rxjs', 'react', '@angular/core'],
  });
  const sizes = outputFiles.map((each) => gzipSync(each.contents, { level: 9 }).length);
  return sizes.reduce((sum, each) => sum + each, 0);
}

const table: string[] = [];
const show = (what: string, bytes: number): void =>
  void table.push(`${what.padEnd(30)} ${String(bytes).padStart(6)} bytes`);
afterAll(() => console.log(table.join('\n')));

describe('a bundle for browsers', () => {
  it('core and operator are less than 20 kB, minified and gzipped, without rxjs', async () => {
    const bytes = await bytesOf("export { raft } from './lib/index.ts';");
    show('raft', bytes);
    show('raft, loop', await bytesOf("export { raft, loop } from './lib/index.ts';"));
    expect(bytes).toBeGreaterThan(1000);
    expect(bytes).toBeLessThan(20_000);
  });

  it.each([...entryPoints].filter(([entryPoint]) => !nodeOnly.includes(entryPoint)))(
    '%s needs no modules of Node',
    async (entryPoint, source) => {
      const bytes = await bytesOf(`export * from '${source}';`);
      show(entryPoint, bytes);
      expect(bytes).toBeGreaterThan(0);
    },
  );

  it.each(nodeOnly)(
    '%s can not be bundled, because it needs modules of Node',
    async (entryPoint) => {
      const failure = await bytesOf(`export * from '${entryPoints.get(entryPoint) ?? ''}';`).then(
        () => [],
        (error: unknown) => (error as BuildFailure).errors.map(({ text }) => text),
      );
      expect(failure.join()).toContain('Could not resolve "node:');
    },
  );
});

describe('a page with a room', () => {
  const guide = readFileSync(`${root}/docs/guides/rooms.md`, 'utf8');
  const [, page = ''] = /```ts\n(import { switchMap, take }[^]*?)```/.exec(guide) ?? [];

  let gzipBytes = 0;
  let bytesByFile: Metafile['outputs'][string]['inputs'] = {};
  beforeAll(async () => {
    const { outputFiles, metafile } = await build({
      stdin: { contents: page, resolveDir: root, loader: 'ts' },
      absWorkingDir: root,
      bundle: true,
      minify: true,
      write: false,
      metafile: true,
      format: 'esm',
      platform: 'browser',
      target: 'es2024',
    });
    gzipBytes = gzipSync(outputFiles[0]?.contents ?? '', { level: 9 }).length;
    bytesByFile = Object.values(metafile.outputs)[0]?.inputs ?? {};
  });

  it('is less than 142 kB, minified and gzipped, with rxjs', () => {
    show('a page with a room, and rxjs', gzipBytes);
    expect(bytesByFile['adapters/node/replica/node.ts']?.bytesInOutput).toBeGreaterThan(0);
    expect(gzipBytes).toBeLessThan(142_000);
  });

  it.each([
    'codec/own-codec',
    'network/channel/large-snapshots',
    'node/reducer/state/first-snapshot',
    'node/replica/duties/address-book',
    'node/replica/duties/administration',
    'node/replica/duties/history-naming',
    'node/replica/duties/loading-priority',
    'node/replica/duties/member-limits',
    'node/replica/duties/membership',
    'node/replica/duties/rejoin',
    'node/replica/file/checkpoint',
    'node/replica/file/file-keeper',
    'node/replica/file/filed-state',
    'node/replica/file/rebuild',
    'node/replica/file/snapshot-check',
    'node/replica/log-tail',
    'node/replica/recent-commands',
    'node/replica/start/rules',
    'node/replica/state/committed-log',
    'node/replica/state/rescue',
    'node/replica/watch',
    'node/server/host',
    'state-machine/memory/budget',
    'state-machine/memory/heap-admission',
  ])('has nothing of %s', (name) => {
    const file = `adapters/${name}.ts`;
    expect(existsSync(`${root}/${file}`)).toBe(true);
    expect(bytesByFile[file]?.bytesInOutput ?? 0).toBe(0);
  });
});
