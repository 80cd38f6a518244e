/**
 * Follows the tutorial for the operator in an empty folder, with the packed package. Only the port
 * of the relay differs, and the id and process number of the leader.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it, vi } from 'vitest';
import { cleanUp, Run, temporaryFolder } from '../clusters/processes/cluster.js';
import { runScript, userEnv } from '../clusters/processes/terminal.js';
import { freeAddresses } from '../free-addresses.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const [address = ''] = await freeAddresses(1);
const text = readFileSync(join(root, 'docs/guides/operator-tutorial.md'), 'utf8')
  .replaceAll('127.0.0.1:8081', address)
  .replace('npx rxraft relay', `npx rxraft relay --listen ${address}`);

const cwd = temporaryFolder();
const options = { folder: cwd, env: { ...userEnv, npm_config_prefer_offline: 'true' } };
const shell = (script: string) => runScript(script, options);

afterAll(cleanUp);

/** Saves the programs of a step. Returns its commands, and the outputs that it shows. */
function step(number: number): { commands: string; shown: string[] } {
  const section = text.split(/^## /m).find((each) => each.startsWith(`${number}. `)) ?? '';
  const blocks = (language: string): string[] =>
    section.match(new RegExp(`(?<=\`\`\`${language}\n)[^]*?(?=\n\`\`\`)`, 'g')) ?? [];
  for (const code of blocks('ts')) {
    writeFileSync(join(cwd, code.slice('// '.length, code.indexOf('\n'))), code);
  }
  return { commands: blocks('sh').join('\n'), shown: blocks('text') };
}

/** A command that keeps running. */
class Terminal extends Run {
  constructor(line: string) {
    super(line, { ...options, isGroup: true });
  }

  get sums(): number[] {
    return (this.output.match(/(?<=: )\d+$/gm) ?? []).map(Number);
  }

  get role(): string | undefined {
    return this.output.match(/follower|candidate|leader/g)?.at(-1);
  }

  /** Whether it has printed such lines in this order, with any id and any numbers. */
  shows(lines = 'missing'): boolean {
    const pattern = lines.replace(/^[abc]\b/gm, '[abc]').replace(/\d+/g, '\\d+');
    return new RegExp(pattern.replaceAll('\n', '\n[^]*?')).test(this.output);
  }
}

const poll = <T>(read: () => T) => expect.poll(read, { interval: 100 });

it(
  'leads from a diagram to three processes, a kill and replicas',
  { timeout: 400_000 },
  async () => {
    await shell(`cd ${root} && npm pack --silent --ignore-scripts --pack-destination ${cwd}`);
    await shell(step(1).commands);

    const election = step(2);
    expect(await shell(election.commands)).toContain(election.shown.join());
    const file = join(cwd, 'election.test.ts');
    writeFileSync(file, readFileSync(file, 'utf8').replace('-s-v', '-s--'));
    await expect(shell(election.commands)).rejects.toThrow('the stream differs from its diagram');

    expect(step(3).commands).toBe('');
    const processes = step(4);
    const [relay, ...nodes] = processes.commands.split('\n').map((line) => new Terminal(line));
    await poll(() => relay?.output).toContain(address);
    await poll(() => nodes.map(({ sums }) => Math.max(...sums) >= 2)).toEqual([true, true, true]);
    await poll(() => nodes.some((node) => node.shows(processes.shown[0]))).toBe(true);

    const partition = step(5);
    expect(await shell(partition.commands)).toContain(partition.shown.join());

    const { commands, shown } = step(6);
    const [kill = '', restart = '', ...unread] = commands.split('\n');
    expect(unread).toEqual([]);
    const leader = await vi.waitUntil(() => nodes.find(({ role }) => role === 'leader'), 60_000);
    const [, id = '', pid = ''] = /(\w) is process (\d+)/.exec(leader.output) ?? [];
    await shell(kill.replace('4242', pid));
    await poll(() => leader.hasEnded).toBe(true);
    const last = Math.max(...leader.sums);
    const others = nodes.filter((node) => node !== leader);
    await poll(() => Math.min(...others.map(({ sums }) => Math.max(...sums)))).toBeGreaterThan(
      last,
    );
    await poll(() => others.some((node) => node.shows(shown[0]))).toBe(true);

    const returned = new Terminal(restart.replace('main.ts a', `main.ts ${id}`));
    await poll(() => returned.sums.at(-1) ?? 0).toBeGreaterThan(last);
    await poll(() => returned.shows(shown[1])).toBe(true);
    expect(returned.sums[0], 'the sum from its folder').toBeGreaterThan(0);
    for (const { sums, output } of [...nodes, returned]) {
      expect(sums, output).toEqual(sums.toSorted((a, b) => a - b));
    }

    for (const node of [...others, returned]) node.kill('SIGINT');
    const lines = step(7).commands.split('\n');
    const replicas = lines.map((line) => new Terminal(line));
    await poll(() => replicas.map(({ sums }) => Math.max(...sums) >= 12)).toEqual([
      true,
      true,
      true,
    ]);
    // A follower that could not forward would report each of its commands.
    const failures = () => replicas.map(({ output }) => output.match(/: [A-Z]\w+$/gm)?.length ?? 0);
    const [before, sum] = [failures(), Math.max(...(replicas[0]?.sums ?? []))];
    await poll(() => Math.max(...(replicas[0]?.sums ?? []))).toBeGreaterThan(sum + 15);
    expect(failures()).toEqual(before);

    // An editor shows no error.
    await shell(`${root}node_modules/.bin/tsc --noEmit`);
  },
);
