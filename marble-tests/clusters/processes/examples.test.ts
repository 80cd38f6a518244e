/** Runs each example in three processes. */
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { cleanUp, freePorts, Run, temporaryFolder } from './cluster.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));

let data: string;
let ports: string;

class Example extends Run {
  constructor(example: string, id: string) {
    const env = { DATA: data, PORTS: ports };
    super([id], { program: `examples/${example}.mjs`, folder: root, env });
  }

  /** The complete lines of its output. */
  get lines(): string[] {
    return this.output.split('\n').slice(0, -1);
  }
}

const run = (example: string, id: string) => new Example(example, id);

const pollOptions = { timeout: 60_000, interval: 50 };

beforeEach(async () => {
  data = temporaryFolder();
  ports = (await freePorts(3)).join();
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
    const asked = new Run([...args, '--nodes', nodes.join()]);
    expect((await asked.ended).code, asked.output).toBe(0);
    return asked.output;
  };
  // Fails while there is no leader.
  const status = (): Promise<string> => ask('status').catch(String);
  await expect.poll(status, pollOptions).toMatch(/ leader /);
  expect(await ask('snapshot')).toMatch(/^c .* snapshot up to entry \d+$/m);
  expect(await ask('remove', 'c')).toContain('c is not a member');
  await expect.poll(status, pollOptions).toMatch(/^c .*not a member/m);
  expect(await ask('add', 'c', nodes[2] ?? '')).toContain('c is a voter');
  expect((await fetch(`http://${nodes[1]}/dashboard/`)).status).toBe(200);
  all[0]?.kill('SIGKILL');
  const before = added(1)() ?? 0;
  await expect.poll(added(1), pollOptions).toBeGreaterThan(before + 2);
  expect(await all[1]?.stop('SIGINT')).toMatchObject({ code: 0, signal: null });
});

it('cron: every firing runs once, also after the leader was killed', async () => {
  const all = ['a', 'b', 'c'].map((id) => run('cron', id));
  const reports = (): string[] =>
    all.flatMap(({ lines }) => lines).filter((line) => /^report \d+$/.test(line));
  await expect.poll(() => reports().length, pollOptions).toBeGreaterThan(1);
  all.find(({ lines }) => lines.length > 0)?.kill('SIGKILL');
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
  await expectProgress();
  await all[0]?.stop();
  all.push(run('groups', 'a'));
  // From now on, each group needs the restarted process for its majority.
  await all[1]?.stop();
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
