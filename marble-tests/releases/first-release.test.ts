/** Programs, imports, flags and routes of the first release work with today's package. */
import { cpSync, readFileSync } from 'node:fs';
import type { Server } from 'node:http';
import { join, relative } from 'node:path';
import { ignoreElements, type Subscription } from 'rxjs';
import ts from 'typescript';
import { afterAll, afterEach, describe, expect, inject, it, onTestFinished, vi } from 'vitest';
import { cleanUp, Run, temporaryFolder } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { Snippets } from '../snippets.js';
import { compile, exportsOf } from './compiler.js';
import { flagsOf, routesOf, valuesOf } from './surface.js';
import { current, Version } from './versions.js';
import { inCampaign } from '../search.js';

class FirstVersion extends Version {
  override start(args: readonly string[]): Run {
    return super.start(args, 'dist/adapters/key-value/command-line.js');
  }
}

const first = new FirstVersion('0.1', inject('releaseFolders')['0.1'] ?? '');
cpSync(
  join(current.folder, 'dist/adapters/server/dashboard/page'),
  join(first.folder, 'dist/adapters/page'),
  { recursive: true },
);
const snippetsOf = (page: string): Snippets =>
  new Snippets(relative(current.folder, join(first.folder, page)), 'first-release');
const [readme, cookbook] = [snippetsOf('README.md'), snippetsOf('docs/COOKBOOK.md')];
// In this folder, `rxraft` is today's package.
const examples = join(current.folder, 'tmp/first-release/examples');
cpSync(join(first.folder, 'examples'), examples, { recursive: true });

const ids = ['a', 'b', 'c'];
const patience = { timeout: 60_000, interval: 50 };

afterEach(cleanUp);
afterAll(() => readme.remove());

it('its values can be imported', async () => {
  const values = await valuesOf(current);
  expect((await valuesOf(first)).filter((name) => !values.includes(name))).toEqual([]);
});

const sourceOf = (file: string): string => file.replace(/(.*)\/dist\/(.*)js$/, '$1/$2ts');

it('each of its own paths is deprecated', () => {
  const isDeprecated = (file: string): boolean =>
    file.includes('/compat/') && readFileSync(sourceOf(file), 'utf8').includes('@deprecated');
  const paths = [...first.entryPoints.keys()].filter((path) => path.includes('/adapters/'));
  expect(paths).toHaveLength(31);
  expect(paths.filter((path) => !isDeprecated(current.entryPoints.get(path) ?? ''))).toEqual([]);
});

const builtByHand = `
  import { type Adapters, loop, type Message, origin, raft } from 'rxraft';
  import { ChangeRefused } from 'rxraft/adapters/replica';
  import { ignoreElements } from 'rxjs';
  const idle = ignoreElements();
  const adapters: Adapters = { clock: idle, storage: idle, network: idle, machine: idle };
  loop(raft({ id: 'a' }), adapters);
  const common = { from: 'b', term: 1, lastPosition: origin };
  export const messages: Message[] = [
    { type: 'requestVoteCall', ...common },
    { type: 'appendEntriesReply', ...common, round: 1, generation: 0, refused: false },
  ];
  export const isAway = (error: unknown) =>
    error instanceof ChangeRefused && (error.reason === 'silent' || error.reason === 'stranger');
`;

it('its programs compile, and so does an import of each name', () => {
  const old = ts.createProgram([...first.entryPoints.values()].map(sourceOf), {
    noResolve: true,
    noLib: true,
    types: [],
  });
  const imports = [...first.entryPoints].map(
    ([path, file]) =>
      `export type { ${[...exportsOf(old, sourceOf(file)).keys()].join()} } from '${path}';`,
  );
  expect(imports.join()).toContain('MachineAction');
  const files = [...imports, builtByHand, ...readme.programs, ...cookbook.programs]
    .map((text, at) => readme.write(text, `compiled-${at}`))
    .concat(join(examples, 'tabs/tab.ts'));
  const program = compile(files);
  const errors = files.flatMap((file) =>
    program.getSemanticDiagnostics(program.getSourceFile(file)),
  );
  expect(errors.map(({ messageText }) => messageText)).toEqual([]);
});

it.each([
  ['flags', flagsOf],
  ['routes', routesOf],
])('its %s are in the report of today', async (name, factsOf) => {
  const now = readFileSync(new URL(`report/${name}.txt`, import.meta.url), 'utf8').split('\n');
  const laterRoute = /^GET \/(livez|readyz|metrics|dashboard)/;
  const before = (await factsOf(first)).filter((fact) => !laterRoute.test(fact));
  expect(before.filter((fact) => !now.includes(fact))).toEqual([]);
});

it.each<[string, RegExp]>([
  ['counter', /I added one: \d/],
  ...inCampaign<[string, RegExp]>(
    ['cron', /report \d+ in term \d/],
    ['lock', /with token \d/],
    ['settings', /limit of 1[1-9]/],
    ['observe/tally', /says: [abc] leads/],
  ),
])('its example %s runs in three processes', async (name, expected) => {
  const ports = (await freeAddresses(3)).map((address) => address.split(':')[1]);
  const env = { DATA: temporaryFolder(), PORTS: ports.join() };
  const runs = ids.map((id) => new Run([id], { program: join(examples, `${name}.mjs`), env }));
  await expect.poll(() => runs.map(({ output }) => output).join('')).toMatch(expected);
});

// The third program of the README and the first of the cookbook draw elections without a pre-vote.
describe('its README', () => {
  const [replicas = '', composed = '', , parts = ''] = readme.programs;

  it('replicates a reducer', async () => {
    const addresses = await freeAddresses(3);
    const text = replicas
      .replace('./data', temporaryFolder())
      .replace(/127\.0\.0\.1:\d+/g, () => addresses.pop() ?? '');
    const run = current.start([], relative(current.folder, readme.compile(text, 'replicas')));
    await expect.poll(() => run.output, patience).toMatch(/the sum is 42[^]*^42$/m);
  });

  it('composes a loop', async () => {
    const log = vi.spyOn(console, 'log').mockReturnValue();
    onTestFinished(() => log.mockRestore());
    const { run } = await readme.start<{ run: (adapters: object) => () => void }>(composed, 'loop');
    const idle = ignoreElements();
    run({ clock: idle, storage: idle, network: idle, machine: idle })();
    expect(log).toHaveBeenCalledWith('follower');
  });

  it('runs three nodes on WebSockets and LevelDB', async () => {
    interface Node {
      readonly counter: { dispatch(by: number): Promise<number>; readonly state: number };
      readonly server: Server;
      readonly store: { close(): Promise<void> };
      readonly running: Subscription;
    }
    type Start = (id: string, folder: string, addresses: object) => Promise<Node>;
    const { startNode } = await readme.start<{ startNode: Start }>(parts, 'parts');
    const [a, b, c] = await freeAddresses(3);
    const nodes = await Promise.all(ids.map((id) => startNode(id, temporaryFolder(), { a, b, c })));
    await vi.waitFor(() => Promise.any(nodes.map(({ counter }) => counter.dispatch(7))), patience);
    await expect.poll(() => nodes.every(({ counter }) => counter.state >= 7), patience).toBe(true);
    for (const { running, server, store } of nodes) {
      running.unsubscribe();
      server.close();
      await store.close();
    }
  });
});

describe.each([1, 2, 3, 4])('program %i of its cookbook', async (at) => {
  await cookbook.start(cookbook.programs[at] ?? '', `cookbook-${at}`);
});
