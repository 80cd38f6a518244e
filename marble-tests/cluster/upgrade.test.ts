/** A rolling upgrade from an earlier version of rxraft to this one, and back, under load. */
import { execFileSync } from 'node:child_process';
import { readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { afterEach, expect, it } from 'vitest';
import { freeAddresses } from '../free-addresses.js';
import { cleanUp, program, Run, stopAll, temporaryFolder, until, untilReady } from './cluster.js';
import { Load } from './load.js';

/** A commit in the history of this clone. After a release, set it to the tag of that. */
const earlierVersion = '68c5294af11fa15bdea0ea9ea4d9ac8b0ba44194';

const root = fileURLToPath(new URL('../../', import.meta.url));

afterEach(cleanUp);

/** Returns the path of the program. */
async function buildEarlierVersion(): Promise<string> {
  const folder = temporaryFolder();
  const archive = join(folder, 'sources.tar');
  const parts = ['lib', 'adapters', 'package.json', 'tsconfig.json'];
  execFileSync('git', ['archive', '-o', archive, earlierVersion, ...parts], { cwd: root });
  execFileSync('tar', ['-xf', archive], { cwd: folder });
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const entryPoints = files.filter((name) => name.endsWith('.ts'));
  await build({ absWorkingDir: folder, entryPoints, outdir: 'dist', target: 'es2022' });
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  return join(folder, 'dist/adapters/cli/main.js');
}

it(
  'keeps all acknowledged writes, also on a node that gets an empty disk',
  { timeout: 300_000 },
  async () => {
    const earlier = await buildEarlierVersion();
    const addresses = await freeAddresses(3);
    const peers = addresses.map((address, at) => `n${at}=${address}`).join();
    const folders = addresses.map(temporaryFolder);
    const start = (at: number, version: string): Run => {
      const node = ['--id', `n${at}`, '--data', folders[at] ?? '', '--listen', addresses[at] ?? ''];
      return new Run(['node', ...node, '--peers', peers, '--snapshot-every', '20'], {
        program: version,
      });
    };
    const nodes = addresses.map((_, at) => start(at, earlier));
    await untilReady(addresses);
    const load = new Load(addresses, 'upgrade', 1, 1);
    try {
      for (const version of [program, earlier]) {
        folders[0] = temporaryFolder();
        for (const [at, node] of nodes.entries()) {
          const { size } = load.acknowledged;
          await until('further writes', async () => load.acknowledged.size > size + 30);
          await stopAll([node]);
          nodes[at] = start(at, version);
          await untilReady(addresses);
        }
      }
    } finally {
      await load.stop();
    }
    expect(await load.check()).toEqual([]);
  },
);
