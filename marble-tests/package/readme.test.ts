/**
 * Compiles the TypeScript of documents as a user would, checks the diagram and the first program of
 * the README, and runs its nodes. `quick-start.test.ts` runs its first commands.
 */
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { program } from '../clusters/processes/cluster.js';
import { startCommand } from '../clusters/processes/terminal.js';
import { freeAddresses } from '../free-addresses.js';
import { Snippets } from '../snippets.js';

const read = (file: string) => readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8');

it.each(['docs/guides/raft.md', 'docs/guides/rooms.md', 'docs/guides/testing.md'])(
  'the programs of %s compile',
  (file) => {
    const page = new Snippets(file, 'readme');
    const errors = page.compileErrors();
    page.remove();
    expect(page.programs).not.toEqual([]);
    expect(errors).toEqual([]);
  },
);

it('the diagram of the README has the marbles that operator-tutorial.test.ts runs', () => {
  const drawn = read('README.md').matchAll(/^(?:node )?(\w+\$?) +([-(]\S{40,})/gm);
  const tested = read('docs/guides/operator-tutorial.md').matchAll(
    /const (\w+\$?) = (?:hot\()?' *([-(][^']{40,})'/g,
  );
  const [lines = [], expected] = [drawn, tested].map((all) => [...all].map((row) => row.slice(1)));
  expect(lines.map(([name]) => name)).toEqual(['cut$', 'add$', 'a', 'b', 'c']);
  expect(lines).toEqual(expected);
});

it('the first program of the README is examples/three-nodes.mjs', () => {
  const [, source] = /```js\n([^]*?)```/.exec(read('README.md')) ?? [];
  expect(source).toBe(read('examples/three-nodes.mjs').replace(/^\/\*\*.*\n/, ''));
});

it('the nodes of the README count their leaders, also after a kill', async () => {
  const page = new Snippets('README.md', 'readme-loop');
  const [address = ''] = await freeAddresses(1);
  const text = page.text.slice(page.text.indexOf('## Three processes'));
  const [, source = '', commands = ''] =
    /```js\n([^]*?)```[^]*?```sh\n([^]*?)\n```/.exec(text) ?? [];
  const cwd = dirname(page.write(source.replace('127.0.0.1:8081', address), 'node', 'mjs'));
  const [relay, ...nodes] = commands.split('\n').map((line) => {
    const command = line.replace('npx rxraft relay', `node ${program} relay --listen ${address}`);
    return startCommand(command, { folder: cwd });
  });
  onTestFinished(() => page.remove());
  const last = (output: string, pattern: RegExp) => output.match(pattern)?.at(-1);
  const countOf = ({ output }: { output: string }) => Number(last(output, /(?<=count )\d+/g));
  const leaderOf = () => nodes.find(({ output }) => last(output, /^[a-z]+$/gm) === 'leader');

  await expect.poll(() => relay?.output).toContain(address);
  await expect.poll(() => nodes.map((node) => countOf(node) >= 1)).toEqual([true, true, true]);
  const leader = await vi.waitUntil(leaderOf, 60_000);
  leader.kill('SIGKILL');
  const others = nodes.filter((node) => node !== leader);
  await expect.poll(() => Math.min(...others.map(countOf))).toBeGreaterThan(countOf(leader));
  // A busy machine may have further elections.
  const leaders = nodes.flatMap(({ output }) => output.match(/^leader$/gm) ?? []);
  expect(Math.min(...others.map(countOf))).toBeLessThanOrEqual(leaders.length);
});
