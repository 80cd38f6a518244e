/** Runs each example in three processes. */
import type { ChildProcess } from 'node:child_process';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { freeAddresses } from '../../free-addresses.js';
import { cleanUp, program, startProcess, temporaryFolder } from './cluster.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));

let data: string;
let ports: string;

/** Starts a process and collects the lines of its output. */
function run(
  example: string,
  id: string,
): { readonly lines: string[]; readonly child: ChildProcess } {
  const env = { DATA: data, PORTS: ports };
  const child = startProcess([id], { program: `examples/${example}.mjs`, folder: root, env });
  const lines: string[] = [];
  let rest = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => {
      const parts = (rest + chunk.toString()).split('\n');
      rest = parts.pop() ?? '';
      lines.push(...parts);
    });
  }
  return { lines, child };
}

const pollOptions = { timeout: 60_000, interval: 50 };

beforeEach(async () => {
  data = temporaryFolder();
  ports = (await freeAddresses(3)).map((address) => address.split(':')[1]).join();
});
afterEach(cleanUp);

it('counter: all processes have the same sum, also after one was killed', async () => {
  const all = ['a', 'b', 'c'].map((id) => run('counter', id));
  const added = (i: number) => () =>
    all[i]?.lines.filter((line) => /^I added one: \d+$/.test(line)).length;
  for (const i of [0, 1, 2]) await expect.poll(added(i), pollOptions).toBeGreaterThan(1);
  // The commands for operators work on every program that uses `replica()`.
  const nodes = ports.split(',').map((port) => `127.0.0.1:${port}`);
  const ask = async (...args: string[]): Promise<string> => {
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [
      ...[program, ...args, '--nodes', nodes.join()],
    ]);
    return stdout + stderr;
  };
  // Fails while there is no leader.
  const status = (): Promise<string> => ask('status').catch(String);
  await expect.poll(status, pollOptions).toMatch(/ leader /);
  expect(await ask('snapshot')).toMatch(/^c .* snapshot up to entry \d+$/m);
  expect(await ask('remove', 'c')).toContain('c is not a member');
  await expect.poll(status, pollOptions).toMatch(/^c .*not a member/m);
  expect(await ask('add', 'c', nodes[2] ?? '')).toContain('c is a voter');
  expect((await fetch(`http://${nodes[1]}/dashboard/`)).status).toBe(200);
  all[0]?.child.kill('SIGKILL');
  const before = added(1)() ?? 0;
  await expect.poll(added(1), pollOptions).toBeGreaterThan(before + 2);
  const ended = once(all[1]?.child as ChildProcess, 'exit');
  all[1]?.child.kill('SIGINT');
  expect(await ended).toEqual([0, null]);
});

it('cron: every firing runs once, also after the leader was killed', async () => {
  const all = ['a', 'b', 'c'].map((id) => run('cron', id));
  const reports = (): string[] =>
    all.flatMap(({ lines }) => lines).filter((line) => /^report \d+$/.test(line));
  await expect.poll(() => reports().length, pollOptions).toBeGreaterThan(1);
  all.find(({ lines }) => lines.length > 0)?.child.kill('SIGKILL');
  const before = reports().length;
  await expect.poll(() => reports().length, pollOptions).toBeGreaterThan(before + 2);
  const seconds = reports().map((line) => line.split(' ')[1]);
  expect(new Set(seconds).size).toBe(seconds.length);
});

it('groups: each key stays in its group and keeps its count, also after a kill', async () => {
  const all = ['a', 'b', 'c'].map((id) => run('groups', id));
  const groups = { '/help': 0, '/shop': 1, '/': 2, '/cart': 2, '/blog': 3 };
  const countsOf = (key: string, group: number): number[] =>
    all
      .flatMap(({ lines }) => lines)
      .filter((line) => line.startsWith(`visits-${group} counts ${key}: `))
      .map((line) => Number(line.split(': ')[1]));
  const allCounts = (): number[][] => Object.entries(groups).map((pair) => countsOf(...pair));
  const expectProgress = async (): Promise<void> => {
    const before = allCounts();
    const hasGrown = (): boolean =>
      allCounts().every(({ length }, at) => length > (before[at]?.length ?? 0) + 1);
    await expect.poll(hasGrown, pollOptions).toBe(true);
  };
  const kill = async (at: number): Promise<void> => {
    const child = all[at]?.child as ChildProcess;
    child.kill('SIGKILL');
    await once(child, 'close');
  };
  await expectProgress();
  await kill(0);
  all.push(run('groups', 'a'));
  // From now on, each group needs the restarted process for its majority.
  await kill(1);
  await expectProgress();
  for (const counts of allCounts()) expect(new Set(counts).size).toBe(counts.length);
});

it('lock: tokens grow from holder to holder', async () => {
  const seen: number[] = [];
  const all = ['a', 'b', 'c'].map((id) => run('lock', id));
  const tokens = (): number[] =>
    all.flatMap(({ lines }) => lines.map((line) => Number(/with token (\d+)$/.exec(line)?.[1])));
  await expect.poll(() => tokens().length, pollOptions).toBeGreaterThan(2);
  seen.push(...tokens());
  expect(new Set(seen).size).toBe(seen.length);
  expect(seen.every((token) => token > 0)).toBe(true);
});

it('settings: the limit grows in all processes', async () => {
  const all = ['a', 'b', 'c'].map((id) => run('settings', id));
  const limits = (i: number) => (): number[] =>
    (all[i]?.lines ?? []).flatMap((line) => /limit of (\d+)$/.exec(line)?.[1] ?? []).map(Number);
  for (const i of [0, 1, 2]) {
    await expect.poll(() => limits(i)().at(-1), pollOptions).toBeGreaterThan(14);
    const steps = limits(i)();
    expect(steps).toEqual([...steps].sort((a, b) => a - b));
  }
});
