/** A client command starts fast only as long as it loads little. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { freeAddresses } from '../../free-addresses.js';
import { cleanUp, Run, temporaryFolder } from './cluster.js';
import { NodeProcess } from './nodes.js';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const readJson = (path: string): unknown => JSON.parse(readFileSync(path, 'utf8'));

afterAll(cleanUp);

/** The files that a process has run, from its folder of `NODE_V8_COVERAGE`. */
function filesOf(coverage: string): string[] {
  return readdirSync(coverage)
    .flatMap((name) => (readJson(join(coverage, name)) as { result: { url: string }[] }).result)
    .filter(({ url }) => url.startsWith('file:'))
    .map(({ url }) => fileURLToPath(url));
}

/** The bundler puts a comment before the code of each module. */
function sourcesOf(file: string): string[] {
  const names = readFileSync(file, 'utf8').match(/(?<=^\/\/(#region)? dist\/)\S+(?=\.js$)/gm) ?? [];
  return names.map((name) => `${name}.ts`);
}

const ofNode = [
  'lib/node.ts',
  'adapters/node/replica/node.ts',
  'adapters/node/server/host.ts',
  'adapters/node/server/monitoring/metrics.ts',
  'adapters/storage/disk/disk-store.ts',
  'adapters/network/websocket/websocket-network.ts',
  'adapters/data/key-value/server/host.ts',
  'adapters/data/app/run/runtime.ts',
];

it('rxraft get loads no code of a node, and no installed package', async () => {
  const [address = ''] = await freeAddresses(1);
  const node = new NodeProcess('n1', address);
  await node.start();
  await node.command('put', 'color', 'blue');
  const env = { NODE_V8_COVERAGE: temporaryFolder() };
  const { stdout } = await new Run(['get', 'color', '--nodes', address], { env }).ended;
  expect(stdout.toString()).toBe('blue');

  const files = filesOf(env.NODE_V8_COVERAGE);
  expect(files.filter((file) => !file.startsWith(join(root, 'dist')))).toEqual([]);
  const sources = files.flatMap(sourcesOf);
  expect(sources).toContain('adapters/tools/cli/keys/key-commands.ts');
  expect(ofNode.filter((source) => !existsSync(join(root, source)))).toEqual([]);
  expect(ofNode.filter((source) => sources.includes(source))).toEqual([]);
});

it('other commands load the core, server, disk store and simulator only on demand', async () => {
  const env = { NODE_V8_COVERAGE: temporaryFolder() };
  await new Run(['export', '--help'], { env }).ended;
  const sources = filesOf(env.NODE_V8_COVERAGE).flatMap(sourcesOf);
  expect(sources).toContain('adapters/tools/cli/program.ts');
  const onDemand = [
    'lib/node.ts',
    'adapters/node/server/host.ts',
    'adapters/storage/disk/disk-store.ts',
    'adapters/tools/testing/simulation/simulate.ts',
  ];
  expect(onDemand.filter((source) => !existsSync(join(root, source)))).toEqual([]);
  expect(onDemand.filter((source) => sources.includes(source))).toEqual([]);
});
