/** Runs `examples/feed` in a temporary folder, and types commands into its second terminal. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, readlinkSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts, program, temporaryFolder, until } from './cluster.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));

export const guide = readFileSync(join(root, 'docs/guides/operator-in-production.md'), 'utf8');

export const blocksOf = (language: string): string[] =>
  Array.from(
    guide.matchAll(new RegExp(`\`\`\`${language}\n([^]*?)\`\`\``, 'g')),
    (m) => m[1] ?? '',
  );

export type FeedExample = Awaited<ReturnType<typeof startFeedExample>>;

export async function startFeedExample() {
  const folder = temporaryFolder();
  for (const name of ['examples', 'package.json'])
    symlinkSync(join(root, name), join(folder, name));
  const [peers, pages] = [await freePorts(6), await freePorts(6)];
  const env = { ...process.env, PORTS: peers.join(), PAGES: pages.join() };
  const [, startCommand = '', alias = ''] = blocksOf('sh');
  let shells = 0;

  /** The output goes to a file, because nodes in the background would keep a pipe open. */
  function shell(script: string) {
    const file = join(folder, `output-${(shells += 1)}`);
    const output = openSync(file, 'a');
    const stdio = ['ignore' as const, output, output];
    const child = spawn('sh', ['-ec', script], { cwd: folder, env, stdio, detached: true });
    closeSync(output);
    groups.push(child.pid ?? NaN);
    return { child, exited: once(child, 'exit'), output: () => readFileSync(file, 'utf8') };
  }

  const groups: number[] = [];
  function signal(signalled: readonly number[], name: NodeJS.Signals): void {
    for (const group of signalled) {
      try {
        process.kill(-group, name);
      } catch {
        // All processes of the group have ended.
      }
    }
  }
  const kill = (): void => signal(groups.splice(0), 'SIGKILL');
  process.once('exit', kill);

  /** Returns the output. Rejects with it if a command fails. */
  async function type(commands: string): Promise<string> {
    const npx = `npx() { shift; node "${program}" "$@"; }`;
    const typed = commands.replaceAll(':3001/', `:${pages[0] ?? 0}/`);
    const { child, exited, output } = shell(`${npx}\n${alias}${typed}`);
    await exited;
    if (!/feed (start|replace)/.test(typed)) groups.splice(groups.indexOf(child.pid ?? NaN), 1);
    if (child.exitCode !== 0) throw new Error(`${commands} has failed:\n${output()}`);
    return output();
  }

  const first = shell(startCommand);
  await until('the example has started', async () => {
    if (first.child.exitCode !== null) throw new Error(first.output());
    return first.output().includes('Ctrl-C stops');
  });

  return {
    folder,
    type,
    kill,
    output: first.output,
    peerPorts: peers,
    /** Of the nodes a to f. */
    urls: pages.map((port) => `http://127.0.0.1:${port}`),
    cluster: () => readlinkSync(join(folder, 'data/feed/current')),
    pressCtrlC: () => signal(groups.slice(0, 1), 'SIGINT'),
  };
}
