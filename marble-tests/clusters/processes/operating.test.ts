/** Runs the commands of docs/guides/production.md and the other pages for operators. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { keyValueClient, OutcomeUnknown } from '../../../adapters/data/key-value/client.js';
import { cleanUp, Cluster, program, Run, until, untilReady } from './cluster.js';
import { Nodes } from './nodes.js';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const guides = ['production', 'security', 'monitoring', 'recovery', 'key-value'];
const pages = [...guides.map((page) => `guides/${page}`), 'reference/limits'];
const manual = pages.map((page) => readFileSync(`${root}docs/${page}.md`, 'utf8')).join('\n');

afterEach(cleanUp);

it('has the right status for each curl command', async () => {
  const cluster = await Cluster.start();
  await untilReady(cluster.nodes);
  const lines = [...manual.matchAll(/^curl (.*?) +# (\d+)$/gm)];
  expect(lines.length).toBeGreaterThan(10);
  for (const [line, args = '', status] of lines) {
    const here = args.replace(
      /127\.0\.0\.1:710(\d)/,
      (_, n: string) => cluster.nodes[Number(n) - 1] ?? '',
    );
    const command = `curl -s -o /dev/null -w '%{http_code}' ${here}`;
    const code = execFileSync('sh', ['-c', command], { cwd: root, encoding: 'utf8' });
    expect(code, line).toBe(status);
  }
});

it('prints the status that the guide on monitoring shows', async () => {
  const cluster = await Cluster.start();
  const guide = readFileSync(`${root}docs/guides/monitoring.md`, 'utf8');
  const [, command = '', shown = ''] =
    /```sh\nrxraft (.*)\n```\s+```text\n([^`]*)/.exec(guide) ?? [];
  const args = command.replace('127.0.0.1:7101', cluster.nodes[0] ?? '').split(' ');
  const formOf = (text: string): string =>
    text.replace(/leader|follower|\d\d+|(?<= {2})\d/g, '_').replace(/ +/g, ' ');
  // On a busy machine, the status may first report a slow disk.
  await expect
    .poll(async () => formOf((await new Run(args).ended).stdout.toString()))
    .toBe(formOf(shown));
});

it('backs up, verifies, restores and recovers with the commands as they are written', async () => {
  const cluster = await Cluster.start();
  expect((await cluster.client(['put', 'color', 'blue'])).code).toBe(0);
  const help = (await new Run(['backup', '--help']).ended).stdout.toString();
  const [, nightly = 'false'] = /^ +0 3 \* \* \* (.*)$/m.exec(help) ?? [];
  const line = nightly
    .replace('/backup/', `${cluster.folder}/`)
    .replace('\\%', '%')
    .replace('rxraft', `"${process.execPath}" "${program}"`);
  const env = { ...process.env, RXRAFT_NODES: cluster.nodes.join() };
  // Twice, because a file of the week before is replaced.
  for (let nights = 0; nights < 2; nights += 1) execFileSync('sh', ['-c', line], { env });
  // recovery-guide.test.ts runs the commands for the archive, and erasure.ts the one with --force.
  const form = /^rxraft ((backup|verify|restore|recover) (?!\S+\/shop|--force).*?)( +#.*)?$/gm;
  const commands = [...manual.matchAll(form)];
  expect(commands.map(([, , name]) => name)).toEqual(['backup', 'verify', 'restore', 'recover']);
  let stdout = '';
  for (const [, command = '', name = ''] of commands) {
    const args = command.replaceAll(/\/(backup|var\/lib)\//g, `${cluster.folder}/`).split(' ');
    if (name === 'backup') args.push('--nodes', cluster.nodes.join());
    if (name === 'recover') args.push('--yes');
    const ran = await new Run(args).ended;
    expect([ran.code, ran.stderr], command).toEqual([0, '']);
    stdout = ran.stdout.toString();
  }
  await cluster.stop();
  const [address = ''] = cluster.nodes;
  const [, start = ''] = /^ {2}rxraft (node .*--alone.*)$/m.exec(stdout) ?? [];
  await new Run(start.replace('HOST:PORT', address).split(' ')).waitForOutput(/leads/);
  expect((await cluster.client(['get', 'color'])).stdout.toString()).toBe('blue');
});

it('restarts one node after the other without losing a write', async () => {
  const nodes = await Nodes.start();
  const store = keyValueClient(nodes.addresses, { webSocket: WebSocket });
  const written: string[] = [];
  const upgrade = new AbortController();
  const writing = (async () => {
    for (let at = 0; !upgrade.signal.aborted; at += 1) {
      // Unknown: the connection to a node that stopped was lost before its answer.
      await store.put(`key ${at}`, 'x').then(
        () => written.push(`key ${at}`),
        (error: unknown) => expect(error).toBeInstanceOf(OutcomeUnknown),
      );
    }
  })();
  for (const at of [0, 1, 2]) {
    const wanted = written.length + 40;
    await nodes.at(at).stop();
    await nodes.at(at).start();
    await until('more writes', async () => written.length >= wanted);
  }
  upgrade.abort();
  await writing;
  expect(written.length).toBeGreaterThan(100);
  for (const key of written) expect(await store.get(key)).toBe('x');
  store.close();
});

it('names only existing commands', async () => {
  const { stdout } = await new Run(['--help']).ended;
  const names = [...manual.matchAll(/rxraft (\w+)/g)].map(([, name]) => name ?? '');
  expect(new Set(names).size).toBeGreaterThan(6);
  for (const name of new Set(names))
    expect(stdout.toString()).toMatch(new RegExp(`^ +${name}`, 'm'));
});
