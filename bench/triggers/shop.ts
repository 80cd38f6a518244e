/** Runs three processes of `node.ts`, and sends actions to their leader. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { lineProcess } from '../line-process.js';
import type { RunningProcess } from '../line-process.js';
import type { Actions, Settings } from './node.js';

const program = fileURLToPath(new URL('node.js', import.meta.url));
const ownBuild = new URL('../../', import.meta.url).href;

export class Shop {
  private readonly processes: readonly RunningProcess[];

  constructor(
    folder: string,
    addresses: readonly string[],
    { hasTrigger = false, build = ownBuild }: Partial<Omit<Settings, 'options'>> = {},
  ) {
    const nodes = Object.fromEntries(addresses.map((address, at) => [`n${at + 1}`, address]));
    this.processes = Object.keys(nodes).map((id) => {
      const options = { id, nodes, folder: join(folder, id) };
      const settings: Settings = { build, hasTrigger, options };
      return lineProcess(process.execPath, [program, JSON.stringify(settings)]);
    });
  }

  /** All nodes catch up first, so that no measurement pays for the one before it. */
  async ask<Name extends keyof Actions>(
    ...action: [Name, ...Parameters<Actions[Name]>]
  ): Promise<readonly number[]> {
    for (;;) {
      const answers = await Promise.all(this.processes.map((each) => each.ask('["leads"]')));
      const leader = this.processes[answers.findIndex(([leads]) => leads === 1)];
      if (leader !== undefined) return leader.ask(JSON.stringify(action));
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.processes.map((each) => each.kill('SIGKILL')));
  }
}
