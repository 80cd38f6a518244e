/** The versions of the package that this suite compares. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inject } from 'vitest';
import { Run } from '../cluster/cluster.js';

export const commandLine = 'dist/adapters/cli/main.js';

export class Version {
  /** The built file of each import, such as `rxraft/client`. */
  readonly entryPoints = new Map<string, string>();

  constructor(readonly folder: string) {
    const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as {
      exports: Record<string, string | { readonly default: string }>;
    };
    for (const [path, target] of Object.entries(exports)) {
      if (typeof target === 'string') continue;
      this.entryPoints.set(`rxraft${path.slice(1)}`, join(folder, target.default));
    }
  }

  async import<Module>(name: string): Promise<Module> {
    const file = this.entryPoints.get(name);
    if (file === undefined) throw new Error(`${this.folder} does not export ${name}`);
    return (await import(file)) as Module;
  }

  start(args: readonly string[], program = commandLine): Run {
    return new Run(args, { program: join(this.folder, program) });
  }

  /** Returns the output of a command. Rejects if it fails. */
  async rxraft(...args: string[]): Promise<string> {
    const run = this.start(args);
    const { code, stdout } = await run.ended;
    if (code !== 0) throw new Error(`rxraft ${args.join(' ')} exits with ${code}: ${run.output}`);
    return stdout.toString();
  }
}

export const first = new Version(inject('firstFolder'));
export const release = new Version(inject('releaseFolder'));
export const current = new Version(fileURLToPath(new URL('../../', import.meta.url)));
