/** Runs the processes of tests: the built `rxraft`, other programs of Node, and shell scripts. */
import type { ChildProcess, ChildProcessWithoutNullStreams } from 'node:child_process';
import { spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { onTestFailed, TestRunner } from 'vitest';
import type { ClusterReport, NodeReport } from '../../../adapters/tools/cli/cluster/status.js';
import { clusterReport } from '../../../adapters/tools/cli/cluster/status.js';
import { freeAddresses } from '../../free-addresses.js';

export const program = fileURLToPath(
  new URL('../../../dist/adapters/cli/main.js', import.meta.url),
);

/** All running processes. `cleanUp` ends them, also after a failed test. */
const running = new Set<ChildProcess>();
const groups = new WeakSet<ChildProcess>();
const folders: string[] = [];

function sendSignal(child: ChildProcess, signal: NodeJS.Signals): void {
  if (!groups.has(child)) return void child.kill(signal);
  try {
    if (running.has(child)) process.kill(-Number(child.pid), signal);
  } catch {
    // All processes of the group have ended.
  }
}

function killAll(): void {
  for (const each of running) sendSignal(each, 'SIGKILL');
}

process.on('exit', killAll);

export async function cleanUp(): Promise<void> {
  killAll();
  await until('everything has ended', async () => running.size === 0);
  for (const folder of folders.splice(0)) {
    // The nodes of a killed `start` may still add files. Unlike `rmSync`, this lists them anew.
    await rm(folder, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 });
  }
}

export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-'));
  folders.push(folder);
  return folder;
}

export async function freePorts(count: number): Promise<number[]> {
  const addresses = await freeAddresses(count);
  return addresses.map((address) => Number(address.split(':')[1]));
}

/** Polls until the condition is true. Rejects after the timeout. */
export async function until(
  what: string,
  holds: () => Promise<boolean>,
  timeoutMs = 60_000,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(`timeout after ${timeoutMs} ms: ${what}`);
    await sleep(50);
  }
}

export interface ProcessResult {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: Buffer;
  readonly stderr: string;
}

/** The arguments of a program of Node, or a script for the shell that stops at its first error. */
type Command = readonly string[] | string;

export interface RunOptions {
  /** Default: the built `rxraft`. */
  readonly program?: string;
  readonly folder?: string;
  /** `open`: the test writes to the standard input later. */
  readonly input?: Uint8Array | 'open';
  /** The limit for each file, in blocks of 512 or 1,024 bytes. It simulates a full disk. */
  readonly fileBlocks?: number;
  /** Is added to the variables of this process. `undefined` removes one. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** The number of files and connections that the program may have open. */
  readonly openFiles?: number;
  readonly nodeFlags?: readonly string[];
  /** A shell command that runs before the limits apply. */
  readonly before?: string;
  /** Signals also reach its children, as in a terminal. */
  readonly isGroup?: boolean;
}

/** Starts a program that ends with `cleanUp`, or with this process. The caller reads its output. */
export function startProcess(
  args: Command,
  options: RunOptions = {},
): ChildProcessWithoutNullStreams {
  const isScript = typeof args === 'string';
  const command = isScript
    ? ['sh', '-ec', args]
    : [process.execPath, ...(options.nodeFlags ?? []), options.program ?? program, ...args];
  const { fileBlocks = 'unlimited', openFiles, before = 'true', isGroup = false } = options;
  const files = openFiles === undefined ? '' : `ulimit -n ${openFiles} && `;
  const limits = `${before} && ${files}ulimit -f ${fileBlocks} && exec "$0" "$@"`;
  const child = spawn('sh', ['-c', limits, ...command], {
    cwd: options.folder ?? tmpdir(),
    detached: isGroup,
    env: {
      ...process.env,
      // Node would parse these certificates at each start. Only npm, in a script, needs them.
      ...(!isScript && { NODE_EXTRA_CA_CERTS: '' }),
      RXRAFT_NODES: '',
      NO_COLOR: '1',
      ...options.env,
    },
  });
  running.add(child);
  if (isGroup) groups.add(child);
  child.on('close', () => running.delete(child));
  child.stdin.on('error', () => undefined);
  return child;
}

/** A started program and its output so far. */
export class Run {
  readonly process: ChildProcessWithoutNullStreams;
  readonly ended: Promise<ProcessResult>;
  /** The standard output and error, as a terminal shows them. */
  output = '';
  hasEnded = false;

  constructor(args: Command, options: RunOptions = {}) {
    this.process = startProcess(args, options);
    const stdout: Buffer[] = [];
    const stderr: Buffer[] = [];
    const collect = (list: Buffer[]) => (chunk: Buffer) => {
      list.push(chunk);
      this.output += chunk.toString();
    };
    this.process.stdout.on('data', collect(stdout));
    this.process.stderr.on('data', collect(stderr));
    if (options.input !== 'open') this.process.stdin.end(options.input);
    this.ended = new Promise((resolve) =>
      this.process.on('close', (code, signal) => {
        const texts = { stdout: Buffer.concat(stdout), stderr: Buffer.concat(stderr).toString() };
        this.hasEnded = true;
        resolve({ code, signal, ...texts });
      }),
    );
    // A timeout does not say which process the test was waiting for.
    if (TestRunner.getCurrentTest() !== undefined) onTestFailed(() => this.explain(args));
  }

  private explain(args: Command): void {
    const end = this.process.exitCode ?? this.process.signalCode ?? 'still runs';
    if (end !== 0)
      console.log(`${[args].flat().join(' ').slice(0, 200)}: ${end}\n${this.output.slice(-1000)}`);
  }

  kill(signal: NodeJS.Signals): void {
    sendSignal(this.process, signal);
  }

  /** Sends the signal, and waits until all processes that share its output have ended. */
  stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<ProcessResult> {
    this.kill(signal);
    return this.ended;
  }

  async waitForOutput(text: RegExp, timeoutMs?: number): Promise<void> {
    const found = until(String(text), async () => text.test(this.output), timeoutMs);
    await found.catch((cause: unknown) => {
      throw new Error(`${text} is not in the output:\n${this.output}`, { cause });
    });
  }
}

/** Whether the node knows a leader and is caught up. */
export const isReady = (address = ''): Promise<boolean> =>
  fetch(`http://${address}/ready`).then(
    ({ ok }) => ok,
    () => false,
  );

export async function untilReady(addresses: readonly string[]): Promise<void> {
  for (const address of addresses) await until(`${address} is ready`, () => isReady(address));
}

/** Sends SIGTERM, and waits for the end. */
export async function stopAll(runs: readonly Run[]): Promise<void> {
  await Promise.all(runs.map((run) => run.stop('SIGTERM')));
}

export interface ClusterOptions {
  readonly folder?: string;
  readonly ports?: readonly number[];
  readonly snapshotEvery?: number;
  /** The web pages of this origin may use the nodes. */
  readonly allowOrigin?: string;
}

export type LiveNode = Extract<NodeReport, { reachable: true }>;

/** Three nodes, started by `rxraft start`. */
export class Cluster {
  private constructor(
    readonly run: Run,
    readonly folder: string,
    readonly ports: readonly number[],
  ) {}

  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const { folder = temporaryFolder(), snapshotEvery, allowOrigin } = options;
    const ports = options.ports ?? (await freePorts(3));
    const args = ['start', '--ports', ports.join(',')];
    if (snapshotEvery !== undefined) args.push('--snapshot-every', String(snapshotEvery));
    if (allowOrigin !== undefined) args.push('--allow-origin', allowOrigin);
    const cluster = new Cluster(new Run(args, { folder }), folder, ports);
    await cluster.run.waitForOutput(/Ctrl-C stops the cluster/);
    return cluster;
  }

  get nodes(): string[] {
    return this.ports.map((port) => `127.0.0.1:${port}`);
  }

  /** Runs a client command until it ends. */
  async client(args: readonly string[], input?: Uint8Array): Promise<ProcessResult> {
    const [command = '', ...rest] = args;
    const all = [command, '--nodes', this.nodes.join(','), ...rest];
    return new Run(all, input === undefined ? {} : { input }).ended;
  }

  /** What `rxraft status` prints, without the cost of a process. */
  report(): Promise<ClusterReport> {
    return clusterReport(this.nodes);
  }

  /** Waits until all three nodes answer and one of them leads. */
  async live(): Promise<{ leader: LiveNode; followers: LiveNode[] }> {
    let live: LiveNode[] = [];
    let leader: LiveNode | undefined;
    await until('three nodes and a leader', async () => {
      const report = await this.report();
      live = report.nodes.filter((node) => node.reachable);
      leader = live.find((node) => node.id === report.leader);
      return live.length === 3 && leader !== undefined;
    });
    if (leader === undefined) throw new Error('no leader');
    return { leader, followers: live.filter((node) => node !== leader) };
  }

  /** Sends SIGINT, as Ctrl-C does, and measures the time until the end. */
  async stop(): Promise<{ readonly ran: ProcessResult; readonly elapsedMs: number }> {
    const begin = performance.now();
    const ran = await this.run.stop('SIGINT');
    return { ran, elapsedMs: Math.round(performance.now() - begin) };
  }
}

/** Whether the process exists. */
export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
