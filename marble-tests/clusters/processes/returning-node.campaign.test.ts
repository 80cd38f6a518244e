/**
 * Three processes run "A node from its parts" of the operator's guide, with a reducer that counts.
 * One misses 2,500 commands of 200 kB. The test prints the time of its return, and the peak memory.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { freeAddresses } from '../../free-addresses.js';
import { Snippets } from '../../snippets.js';

const driver = `
const [id, folder, addresses] = process.argv.slice(2);
const { counter } = await startNode(id, folder, JSON.parse(addresses));
process.on('message', async (count) => {
  const send = () => counter.dispatch('x'.repeat(200_000));
  for (let done = 0; done < count; done += 10) await Promise.all(Array.from({ length: 10 }, send));
  const leads = await counter.read().then(() => true, () => false);
  const peakMb = Math.round(process.resourceUsage().maxRSS / 1024);
  process.send({ leads, count: counter.state, term: counter.appliedPosition.term, peakMb });
});
process.send('started');`;

type Status = { leads: boolean; count: number; term: number; peakMb: number };

it('a node that has missed 500 MB of commands returns without an election, in a heap of 256 MB', async () => {
  const guide = new Snippets('docs/guides/operator.md', 'returning-node');
  const wiring = guide.programs.find((text) => text.includes('function startNode')) ?? '';
  const file = guide.compile(wiring.replaceAll('sum + by', 'sum + 1') + driver, 'node');
  const base = mkdtempSync(join(tmpdir(), 'rxraft-'));
  onTestFinished(() => (guide.remove(), rmSync(base, { recursive: true })));
  const [a, b, c] = await freeAddresses(3);
  const start = async (id: string) => {
    const args = [id, join(base, id), JSON.stringify({ a, b, c })];
    const child = fork(file, args, { execArgv: ['--max-old-space-size=256'] });
    const ended = once(child, 'exit');
    const kill = async () => {
      child.kill('SIGKILL');
      await ended;
    };
    onTestFinished(kill);
    await once(child, 'message');
    const ask = async (commands = 0) => (
      child.send(commands),
      (await once(child, 'message'))[0] as Status
    );
    return { id, ask, kill };
  };
  const nodes = await Promise.all(['a', 'b', 'c'].map(start));
  const findLeader = async () =>
    nodes[(await Promise.all(nodes.map((node) => node.ask()))).findIndex(({ leads }) => leads)];
  const leader = await vi.waitUntil(findLeader, 60_000);
  const [lost, follower] = nodes.filter((node) => node !== leader) as [
    typeof leader,
    typeof leader,
  ];
  await lost.kill();
  const { term } = await leader.ask(2500);

  const begin = performance.now();
  const late = await start(lost.id);
  await vi.waitUntil(async () => (await late.ask()).count === 2500, 60_000);
  const ms = Math.round(performance.now() - begin);

  await leader.ask(10);
  const all = await Promise.all([leader, follower, late].map((node) => node.ask()));
  console.log(
    `back after ${ms} ms; peak MB of leader, follower and that node: ${all.map(({ peakMb }) => peakMb).join(', ')}`,
  );
  expect(all[0]).toMatchObject({ leads: true, term, count: 2510 });
});
