/** Three processes, each of which runs either version. */
import { onTestFailed } from 'vitest';
import type { Run } from '../cluster/cluster.js';
import { temporaryFolder, untilReady } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Version } from './versions.js';

export class MixedCluster {
  readonly folders: string[];
  private readonly runs: Run[] = [];

  private constructor(
    private readonly program: string,
    readonly addresses: readonly string[],
  ) {
    this.folders = addresses.map(temporaryFolder);
    onTestFailed(() => console.log(this.runs.map(({ output }) => output.slice(-2000)).join('\n')));
  }

  static async start(program: string, version: Version): Promise<MixedCluster> {
    const cluster = new MixedCluster(program, await freeAddresses(3));
    await cluster.start(version);
    return cluster;
  }

  /** Starts these nodes, and waits until all three are voters that have caught up. */
  async start(version: Version, nodes: readonly number[] = [0, 1, 2]): Promise<void> {
    for (const at of nodes) this.launch(version, at);
    await untilReady(this.addresses);
  }

  launch(version: Version, at: number): Run {
    const { addresses, folders } = this;
    const peers = addresses.map((address, at) => `n${at}=${address}`).join();
    const node = ['--id', `n${at}`, '--data', folders[at] ?? '', '--listen', addresses[at] ?? ''];
    const args = ['node', ...node, '--peers', peers, '--snapshot-every', '20'];
    return (this.runs[at] = version.start(args, this.program));
  }

  async stop(signal: NodeJS.Signals, nodes: readonly number[] = [0, 1, 2]): Promise<void> {
    const runs = this.runs.filter((_, at) => nodes.includes(at));
    for (const run of runs) run.kill(signal);
    await Promise.all(runs.map(({ ended }) => ended));
  }
}
