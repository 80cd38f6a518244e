/** Types the commands of a document into a shell, and compares what they print. */
import { expect, onTestFinished } from 'vitest';
import type { RunOptions } from './cluster.js';
import { program, Run } from './cluster.js';

const ofTestRunner = Object.keys(process.env).filter((name) =>
  /^(VITEST|TEST$|NODE_ENV|npm_config_local_prefix)/.test(name),
);

/** The variables of a user's terminal. Better Auth skips some checks under a test runner. */
export const userEnv = {
  ...Object.fromEntries(ofTestRunner.map((name) => [name, undefined])),
  npm_config_audit: 'false',
};

/** Returns the standard output of a script. Rejects with all its output if a command fails. */
export async function runScript(script: string, options: RunOptions): Promise<string> {
  const run = new Run(script, options);
  const { code, stdout } = await run.ended;
  if (code !== 0) throw new Error(`the script has failed with ${code}:\n${run.output}`);
  return stdout.toString();
}

/** Starts a command that keeps running until the end of the test. */
export function startCommand(line: string, options: RunOptions): Run {
  const run = new Run(line, { input: 'open', isGroup: true, ...options });
  onTestFinished(() => run.stop().then(() => undefined));
  return run;
}

export function consoleBlocks(text: string): string[] {
  return Array.from(text.matchAll(/```console\n([^]*?)```/g), ([, block = '']) => block);
}

export function terminal(folder: string, listen: string) {
  async function shell(line: string): Promise<{ code: unknown; stdout: string; stderr: string }> {
    const script = `set +e; rxraft() { "${process.execPath}" "${program}" "$@"; }; ${line}`;
    const { code, stdout, stderr } = await new Run(script, {
      folder,
      env: { RXRAFT_NODES: listen },
    }).ended;
    return { code, stdout: stdout.toString(), stderr };
  }

  /** Returns the exit codes. */
  async function type(block: string): Promise<unknown[]> {
    const codes: unknown[] = [];
    for (const step of block.split(/^\$ /m).slice(1)) {
      const [line = '', ...shown] = step.split('\n');
      const { code, stdout, stderr } = await shell(line);
      for (const part of shown.join('\n').split('…\n')) expect(stdout, stderr).toContain(part);
      codes.push(code);
    }
    return codes;
  }

  return { shell, type };
}
