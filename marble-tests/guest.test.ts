/** The library runs in another program's process: it sets no V8 flag and forces no collection. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const sources = ['lib', 'adapters']
  .flatMap((root) =>
    readdirSync(root, { recursive: true, encoding: 'utf8' }).map((path) => `${root}/${path}`),
  )
  .filter((path) => path.endsWith('.ts'))
  .map((path) => ({ path, text: readFileSync(path, 'utf8') }));

it('imports only statistics from node:v8', () => {
  const lines = sources.flatMap(({ text }) => text.match(/^.*'(node:)?v8'.*$/gm) ?? []);
  expect(lines).not.toEqual([]);
  for (const line of lines)
    expect(line).toMatch(/^(import| *const) \{( getHeap\w*Statistics,?)+ \}/);
});

it('imports from node:vm only what the watchdog needs for a timeout', () => {
  const lines = sources.flatMap(({ text }) => text.match(/^.*'(node:)?vm'.*$/gm) ?? []);
  expect(lines).toEqual(["import { createContext, Script } from 'node:vm';"]);
});

it('opens no inspector session, and only asks whether a debugger can attach', () => {
  const uses = sources.flatMap(({ text }) => text.match(/'(node:)?inspector.*/g) ?? []);
  expect(uses).toEqual(["'node:inspector').url() !== undefined;"]);
});

it('makes one AsyncLocalStorage, for which this Node sets no promise hook', () => {
  const makers = sources.filter(({ text }) => /new .*AsyncLocalStorage/.test(text));
  expect(makers.map(({ path }) => path)).toEqual(['adapters/data/app/live/login-run.ts']);
  // A hook gives each promise an async id.
  const program = `const { AsyncLocalStorage, executionAsyncId } = require('node:async_hooks');
    new AsyncLocalStorage().run(1, async () => console.log(await '', executionAsyncId()));`;
  expect(spawnSync(process.execPath, ['-e', program], { encoding: 'utf8' }).stdout).toBe(' 0\n');
});

it.each([
  ['sets a flag', /setFlagsFromString|expose[-_]gc/],
  ['sets a promise hook or an async hook', /promiseHooks|createHook/],
  ['calls the collector', /\bgc(\?\.)?\(|\.gc\b|\{ gc \}/],
  ['provokes a collection with an unused buffer', /^\s*Buffer\.alloc\w*\([^()]*\);/m],
])('no file %s', (_, pattern) => {
  expect(sources.filter(({ text }) => pattern.test(text)).map(({ path }) => path)).toEqual([]);
});
