/** Starts and ends processes, and measures their CPU time. */
import type { SpawnOptions } from 'node:child_process';
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';

export interface NodeProcess {
  readonly pid: number;
  /** Resolves when the process has ended. */
  readonly ended: Promise<void>;
  /** The CPU time of all threads in milliseconds. NaN if the system does not report it. */
  cpuMs(): number;
  /** The peak of the resident memory so far. NaN if the system does not report it. */
  peakMB(): number;
  kill(): void;
}

/** Ignores the standard output. `ended` rejects with the standard error if the process fails. */
export function nodeProcess(
  command: string,
  args: readonly string[],
  options: Pick<SpawnOptions, 'cwd' | 'uid' | 'gid'> = {},
): NodeProcess {
  const child = spawn(command, args, { ...options, stdio: ['ignore', 'ignore', 'pipe'] });
  let errorOutput = '';
  let killed = false;
  child.stderr.on(
    'data',
    (data: Buffer) => (errorOutput = `${errorOutput}${data.toString()}`.slice(-4000)),
  );
  const ended = new Promise<void>((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code, signal) => {
      if (killed || code === 0) resolve();
      else
        reject(
          new Error(`${command} ${args[0] ?? ''} ended with ${signal ?? code}: ${errorOutput}`),
        );
    });
  });
  ended.catch(() => undefined);
  const { pid = 0 } = child;
  return {
    pid,
    ended,
    cpuMs: () => cpuMsOf(pid),
    peakMB: () => memoryMBOf(pid, 'VmHWM'),
    kill: () => {
      killed = true;
      child.kill('SIGKILL');
    },
  };
}

/** Linux reports CPU times in hundredths of a second. */
const tickMs = 10;

export function cpuMsOf(pid: number): number {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // After the name, which may have spaces and parentheses.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return (Number(fields[11]) + Number(fields[12])) * tickMs;
  } catch {
    return NaN;
  }
}

/** `RssAnon` leaves out mapped files. NaN if the system does not report it. */
export function memoryMBOf(pid: number, field: 'VmHWM' | 'RssAnon'): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    const [, kB] = new RegExp(`${field}:\\s*(\\d+)`).exec(status) ?? [];
    return (Number(kB) * 1024) / 1e6;
  } catch {
    return NaN;
  }
}

/** What all threads have written so far. NaN if the system does not report it. */
export function writtenMBOf(pid: number): number {
  try {
    return Number(/wchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]) / 1e6;
  } catch {
    return NaN;
  }
}

/** Free addresses on this machine. */
export async function freeAddresses(count: number): Promise<string[]> {
  const servers = Array.from({ length: count }, () => createServer());
  const ports = await Promise.all(
    servers.map(
      (server) =>
        new Promise<number>((resolve, reject) => {
          server.once('error', reject);
          server.listen(0, '127.0.0.1', () => {
            const address = server.address();
            resolve(typeof address === 'object' && address !== null ? address.port : 0);
          });
        }),
    ),
  );
  await Promise.all(servers.map((server) => new Promise((done) => server.close(done))));
  return ports.map((port) => `127.0.0.1:${port}`);
}

/** Repeats `ask` until it returns a value. Rejects after the timeout. */
export async function eventually<T>(ask: () => Promise<T | null>, timeoutMs = 120_000): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const answer = await ask().catch(() => null);
    if (answer !== null) return answer;
    if (performance.now() > deadline) throw new Error(`no answer within ${timeoutMs} ms`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Resolves when a node has applied what the leader had committed a moment before. */
export async function catchUp(
  committed: () => Promise<number>,
  applied: () => Promise<number>,
): Promise<void> {
  await eventually(async () => {
    const target = await committed();
    await new Promise((resolve) => setTimeout(resolve, 100));
    return (await applied()) >= target ? true : null;
  }, 300_000);
}
