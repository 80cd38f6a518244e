/**
 * The command line, with a process for each call. The exit code is 0 for done, 1 for refused or not
 * found, and 3 for unknown. The text tells a missing key from a refusal.
 */
import type { ProcessResult } from '../../processes/cluster.js';
import { Run } from '../../processes/cluster.js';
import type {
  ClientRequest,
  ClientConnection,
  ClientOptions,
  Outcome,
  ClientInterface,
} from './client-interface.js';
import { timeoutMs } from './client-interface.js';

/** Fewer calls, because each starts a process. */
export const commandLine: ClientInterface = {
  name: 'command line',
  sequences: 1,
  maxConcurrent: 1,
  maxPauseMs: 500,
  open: (options) => new CommandLineConnection(options),
};

/** For the whole process. Its own timeout only begins with the first request. */
const processTimeoutMs = 60_000;

class CommandLineConnection implements ClientConnection {
  private nodeIndex: number;
  private readonly running = new Set<Run>();

  constructor(private readonly options: ClientOptions) {
    this.nodeIndex = options.first;
  }

  async send(request: ClientRequest): Promise<Outcome> {
    const nodes = this.options.nodes();
    const at = this.nodeIndex++ % nodes.length;
    const list = [...nodes.slice(at), ...nodes.slice(0, at)].join();
    const flags = ['--nodes', list, '--timeout', String(timeoutMs / 1000)];
    return outcomeOf(request, await this.run([...argumentsOf(request), ...flags]));
  }

  disconnect(): void {
    for (const each of this.running) each.kill('SIGKILL');
    this.nodeIndex += 1;
  }

  private run(args: readonly string[]): Promise<ProcessResult> {
    const run = new Run(args, { program: this.options.program });
    this.running.add(run);
    const late = setTimeout(() => run.kill('SIGKILL'), processTimeoutMs);
    return run.ended.finally(() => {
      clearTimeout(late);
      this.running.delete(run);
    });
  }
}

export function argumentsOf({ op, key, value, expected, isStale }: ClientRequest): string[] {
  const condition = typeof expected === 'string' ? ['--if', expected] : [];
  if (op === 'get') return ['get', key, ...(isStale === true ? ['--stale'] : [])];
  if (op === 'delete') return ['delete', key, ...condition];
  return ['put', key, value ?? '', ...(expected === null ? ['--if-absent'] : condition)];
}

export function outcomeOf(
  { op, key, expected }: ClientRequest,
  { code, stdout, stderr }: Omit<ProcessResult, 'signal'>,
): Outcome {
  if (code === null || code === 3) return { outcome: 'unknown' };
  if (code === 0) {
    return op === 'get' ? { outcome: 'ok', result: stdout.toString() } : { outcome: 'ok' };
  }
  if (code !== 1) throw new Error(`unexpected answer to a ${op}: exit code ${code}, ${stderr}`);
  const mayMiss = op === 'get' || (op === 'delete' && expected === undefined);
  const isMissing = mayMiss && stderr.trim() === `${key}: not found`;
  return isMissing ? { outcome: 'ok', result: null } : { outcome: 'fail' };
}
