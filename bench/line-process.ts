/**
 * A process that runs one round for each line on its standard input, and prints a line of numbers.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

export interface LineProcess {
  /** Rejects if the process ends, or prints something else. */
  ask(line: string): Promise<readonly number[]>;
  stop(): void;
}

export interface RunningProcess extends LineProcess {
  readonly pid: number;
  /** Resolves when the process has ended. */
  kill(signal: NodeJS.Signals): Promise<unknown>;
}

interface PendingRound {
  readonly resolve: (answer: readonly number[]) => void;
  readonly reject: (error: Error) => void;
}

export function lineProcess(command: string, args: readonly string[]): RunningProcess {
  const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const pending: PendingRound[] = [];
  let ended: Error | null = null;
  const end = (why: string): void => {
    ended ??= new Error(`${command}: ${why}`);
    for (const round of pending.splice(0)) round.reject(ended);
  };
  child.on('error', (error) => end(error.message));
  child.on('exit', (code, signal) => end(`ended with ${signal ?? code}`));
  child.stdin.on('error', (error) => end(error.message));
  createInterface({ input: child.stdout }).on('line', (line) => {
    const round = pending.shift();
    if (/^\d+(\.\d+)?( \d+(\.\d+)?)*$/.test(line)) round?.resolve(line.split(' ').map(Number));
    else round?.reject(new Error(`${command} answered ${JSON.stringify(line)}`));
  });
  const closed = new Promise((resolve) => child.once('close', resolve));
  return {
    pid: child.pid ?? 0,
    kill: (signal) => {
      child.kill(signal);
      return closed;
    },
    ask: (line) =>
      new Promise((resolve, reject) => {
        if (ended !== null) {
          reject(ended);
          return;
        }
        pending.push({ resolve, reject });
        child.stdin.write(`${line}\n`);
      }),
    stop: () => void child.kill(),
  };
}
