/** Uses the built package in a project with Jest, PM2 and esbuild. */
import { execFile } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { freeAddresses } from '../free-addresses.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const project = mkdtempSync(join(tmpdir(), 'rxraft-tools-'));
const env = {
  ...process.env,
  PM2_HOME: join(project, 'pm2'),
  PM2_DISABLE_VERSION_CHECK: 'true',
  PM2_DISCRETE_MODE: 'true',
  PM2_NO_INTERACTION: 'true',
};

const write = (name: string, text: string): void => writeFileSync(join(project, name), text);
const run = async (program: string, args: string): Promise<string> =>
  (await promisify(execFile)(program, args.split(' '), { cwd: project, env })).stdout;
const node = (args: string): Promise<string> => run(process.execPath, args);

/** The source of a replica whose state is its last command. */
async function replicaSource(): Promise<string> {
  const [a] = await freeAddresses(1);
  const folder = mkdtempSync(join(project, 'data-'));
  return `const options = ${JSON.stringify({ id: 'a', nodes: { a }, folder, timeoutMs: 60_000 })};
    const reducer = (_, command) => ({ state: command, result: structuredClone(command) });
    const node = replica({ ...options, reducer, initialState: structuredClone({ a: [{}] }) });`;
}

beforeAll(async () => {
  write('package.json', '{}');
  await run(
    'npm',
    'install --prefer-offline --no-audit --no-fund --ignore-scripts ' +
      'jest@30.5.2 jest-environment-jsdom@30.5.2 pm2@7.1.4',
  );
  const installed = join(project, 'node_modules/rxraft');
  for (const name of ['dist', 'package.json']) {
    cpSync(join(root, name), join(installed, name), { recursive: true });
  }
  symlinkSync(join(root, 'node_modules'), join(installed, 'node_modules'));
  for (const name of ['node_modules/esbuild', 'node_modules/zod']) {
    symlinkSync(join(root, name), join(project, name));
  }
}, 300_000);

afterAll(() => rmSync(project, { recursive: true }));

/** Until the test ends, the package is a link into `node_modules/.pnpm`. */
function moveAsPnpmDoes(): void {
  const link = join(project, 'node_modules/rxraft');
  const parent = join(project, 'node_modules/.pnpm/rxraft@file+rxraft.tgz/node_modules');
  mkdirSync(parent, { recursive: true });
  renameSync(link, join(parent, 'rxraft'));
  symlinkSync(join(parent, 'rxraft'), link);
  onTestFinished(() => {
    unlinkSync(link);
    renameSync(join(parent, 'rxraft'), link);
  });
}

/** Vitest would obey this word, too, if the name of an environment followed it here. */
const pragma = '@jest-environment';
const vmModules = '--experimental-vm-modules';

it.each([
  { flag: '', type: 'cjs', layout: 'npm' },
  { flag: '', type: 'cjs', layout: 'pnpm' },
  { flag: vmModules, type: 'mjs', layout: 'npm' },
  { flag: vmModules, type: 'cjs', layout: 'npm' },
])('runs under Jest as documented: $type with $layout $flag', async (mode) => {
  if (mode.layout === 'pnpm') moveAsPnpmDoes();
  const page = readFileSync(join(root, 'docs/guides/install.md'), 'utf8');
  for (const [, name = '', code = ''] of page.matchAll(/\/\/ (jest\S+)\n([^]*?)```/g))
    write(name, code);
  const load = mode.type === 'cjs' ? 'require' : 'await import';
  const app = `const { AppCluster } = ${load}('rxraft/testing');
    const { defineApp, Refused, table } = ${load}('rxraft/app');
    const { z } = ${load}('zod');
    test('runs an app', async () => {
      const { app, command } = defineApp({ user: z.string(), tables: { days: table(z.date()) } });
      const add = command(z.coerce.date(), ({ db, user }, day) => {
        if (db.days.get(user)) throw new Refused('taken');
        db.days.set(user, day);
      });
      const cluster = new AppCluster(app({ add }));
      await cluster.node('a').as('ann').command.add(structuredClone(new Date(5)));
      await expect(cluster.connect('ann').command.add(6)).rejects.toBeInstanceOf(Refused);
      expect(await cluster.node('b').read((db) => db.days.get('ann'))).toStrictEqual(new Date(5));
      await cluster.stop();
    }, 90000);`;
  const tests = {
    node: `${app}
      const { replica } = ${load}('rxraft/replica');
      test('dispatches', async () => {
        ${await replicaSource()}
        const command = [await new Response('{"a":[{}]}').json(), structuredClone(new Date(5))];
        expect(await node.dispatch(command).finally(node.stop)).toEqual([{ a: [{}] }, new Date(5)]);
      }, 90000);`,
    component: `/** ${pragma} jsdom */
      const { connect } = ${load}('rxraft/app/client');
      test('loads', () => expect(connect).toBeDefined());`,
    cluster: `/** ${pragma} ./jest.jsdom.cjs */\n${app}`,
  };
  for (const [name, code] of Object.entries(tests)) write(`${name}.test.${mode.type}`, code);
  const jest = `node_modules/jest/bin/jest.js test.${mode.type} -i --json --cacheDirectory cache`;
  const report = await node(`${mode.flag} ${jest}`.trim());
  expect(JSON.parse(report)).toMatchObject({ numPassedTests: 4 });
});

it('prints its events under PM2, and keeps its data through a reload', async () => {
  const [address = ''] = await freeAddresses(1);
  const pm2 = (args: string): Promise<string> => node(`node_modules/pm2/bin/pm2 ${args}`);
  // Without this file, the first command of PM2 checks for an update.
  mkdirSync(env.PM2_HOME);
  write('pm2/touch', '0');
  const script = 'node_modules/rxraft/dist/adapters/cli/main.js';
  const args = `node --id n1 --data data --listen ${address} --alone`;
  const app = {
    name: 'n1',
    script,
    args,
    out_file: 'n1.log',
    merge_logs: true,
    pmx: false,
    vizion: false,
  };
  write('apps.json', JSON.stringify({ apps: [app] }));
  onTestFinished(async () => {
    await pm2('kill');
  });
  const elections = () => readFileSync(join(project, 'n1.log'), 'utf8').match(/n1 leads/g);
  await pm2('start apps.json');
  await expect.poll(elections).toHaveLength(1);
  await node(`${script} put color blue --nodes ${address}`);
  await pm2('reload n1');
  await expect.poll(elections).toHaveLength(2);
  expect(await node(`${script} get color --nodes ${address}`)).toContain('blue');
});

it('serves the dashboard from a bundle', async () => {
  const contents = `import { replica } from 'rxraft/replica';
    ${await replicaSource()}
    node.started.then(async () => {
      for (const path of ['/', '/page.js', '/page.css']) {
        console.log(await (await fetch('http://' + options.nodes.a + path)).text());
      }
      await node.stop();
    });`;
  const [stdin, outfile] = [{ contents, resolveDir: project }, join(project, 'server.cjs')];
  await build({ stdin, outfile, bundle: true, platform: 'node' });
  const served = await node('server.cjs');
  for (const name of ['index.html', 'page.js', 'page.css']) {
    const text = readFileSync(join(root, 'dist/adapters/node/server/dashboard/page', name), 'utf8');
    expect(served.includes(text), name).toBe(true);
  }
});

it('frees the other texts of a value of which one is kept', async () => {
  write(
    'heap.mjs',
    `import { valueCodec } from 'rxraft/codec';
    const { encode, decode } = valueCodec();
    const bytes = encode(Array(50).fill('x'.repeat(100)));
    const heap = () => (gc(), process.memoryUsage().heapUsed);
    const before = heap();
    const kept = Array.from({ length: 2000 }, () => decode(bytes)[1]);
    console.log(String((heap() - before) / kept.length));`,
  );
  expect(Number(await node('--expose-gc heap.mjs'))).toBeLessThan(1000);
});
