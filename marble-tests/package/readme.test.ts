/**
 * Compiles the TypeScript of documents as a user would, and runs the diagram and the nodes of the
 * README. `quick-start.test.ts` runs its first commands.
 */
import { spawn } from 'node:child_process';
import { dirname } from 'node:path';
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { program } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { Snippets } from '../snippets.js';

it.each(['README.md', 'docs/guides/rooms.md', 'docs/guides/testing.md'])(
  'the programs of %s compile',
  (file) => {
    const page = new Snippets(file, 'readme');
    const errors = page.compileErrors();
    page.remove();
    expect(page.programs).not.toEqual([]);
    expect(errors).toEqual([]);
  },
);

describe('the diagram of the README', async () => {
  const page = new Snippets('README.md', 'readme-diagram');
  const [diagram = ''] = page.programs;
  // The diagram throws where it differs; vitest requires an assertion.
  beforeEach(() => expect(diagram).toContain('expectObservable'));
  afterAll(() => page.remove());
  await page.start(diagram, 'diagram');
});

it('the nodes of the README count their leaders, also after a kill', async () => {
  const page = new Snippets('README.md', 'readme-loop');
  const [address = ''] = await freeAddresses(1);
  const text = page.text.replace('127.0.0.1:8081', address);
  const [, source = '', commands = ''] =
    /```js\n([^]*?)```[^]*?```sh\n([^]*?)\n```/.exec(text) ?? [];
  const cwd = dirname(page.write(source, 'node', 'mjs'));
  const [relay, ...nodes] = commands.split('\n').map((line) => {
    const command = line.replace('npx rxraft relay', `node ${program} relay --listen ${address}`);
    const terminal = { child: spawn('sh', ['-c', `exec ${command}`], { cwd }), output: '' };
    for (const stream of [terminal.child.stdout, terminal.child.stderr]) {
      stream.on('data', (part) => (terminal.output += String(part)));
    }
    onTestFinished(() => void terminal.child.kill('SIGKILL'));
    return terminal;
  });
  onTestFinished(() => page.remove());
  const last = (output: string, pattern: RegExp) => output.match(pattern)?.at(-1);
  const countOf = ({ output }: { output: string }) => Number(last(output, /(?<=count )\d+/g));
  const leaderOf = () => nodes.find(({ output }) => last(output, /^[a-z]+$/gm) === 'leader');

  await expect.poll(() => relay?.output).toContain(address);
  await expect.poll(() => nodes.map((node) => countOf(node) >= 1)).toEqual([true, true, true]);
  const leader = await vi.waitUntil(leaderOf, 60_000);
  leader.child.kill('SIGKILL');
  const others = nodes.filter((node) => node !== leader);
  await expect.poll(() => Math.min(...others.map(countOf))).toBeGreaterThan(countOf(leader));
  // A busy machine may have further elections.
  const leaders = nodes.flatMap(({ output }) => output.match(/^leader$/gm) ?? []);
  expect(Math.min(...others.map(countOf))).toBeLessThanOrEqual(leaders.length);
});
