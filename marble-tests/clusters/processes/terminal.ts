/** Types the commands of a document into a shell, and compares what they print. */
import { exec } from 'node:child_process';
import { expect } from 'vitest';
import { program } from './cluster.js';

export function consoleBlocks(text: string): string[] {
  return Array.from(text.matchAll(/```console\n([^]*?)```/g), ([, block = '']) => block);
}

export function terminal(folder: string, listen: string) {
  function shell(line: string): Promise<{ code: unknown; stdout: string; stderr: string }> {
    const script = `rxraft() { "${process.execPath}" "${program}" "$@"; }; ${line}`;
    const options = { cwd: folder, env: { ...process.env, RXRAFT_NODES: listen } };
    return new Promise((resolve) => {
      exec(script, options, (error, stdout, stderr) =>
        resolve({ code: error ? error.code : 0, stdout, stderr }),
      );
    });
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
