/** Nodes as processes that a test starts, stops and kills. `cleanUp` ends them. */
import { join } from 'node:path';
import { freeAddresses } from '../../free-addresses.js';
import type { ProcessResult, RunOptions } from './cluster.js';
import { isReady, Run, temporaryFolder, until, untilReady } from './cluster.js';

export interface NodeOptions extends RunOptions {
  /** Further flags of `rxraft node`. */
  readonly flags?: readonly string[];
}

/** One node. A new address or folder counts from its next start. */
export class NodeProcess {
  /** The latest process. */
  run!: Run;

  constructor(
    readonly id: string,
    public address: string,
    readonly flags: readonly string[] = ['--alone'],
    public folder = join(temporaryFolder(), id),
  ) {}

  /** Starts a process, and does not wait for it. */
  launch({ flags = [], ...options }: NodeOptions = {}): Run {
    const place = ['--id', this.id, '--data', this.folder, '--listen', this.address];
    return (this.run = new Run(['node', ...place, ...this.flags, ...flags], options));
  }

  /** Starts a process, and waits until it knows a leader and has caught up. */
  async start(options?: NodeOptions): Promise<void> {
    const run = this.launch(options);
    await until(`${this.id} is ready`, async () => run.hasEnded || isReady(this.address));
    if (run.hasEnded) throw new Error(`${this.id} has ended:\n${run.output}`);
  }

  /** Waits for the end. Rejects if the node has failed. */
  async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    const { code } = await this.run.stop(signal);
    if (code !== (signal === 'SIGTERM' ? 0 : null)) {
      throw new Error(`${this.id} exits with ${code} after ${signal}:\n${this.run.output}`);
    }
  }

  /** Runs a client command against this node. */
  command(...args: string[]): Promise<ProcessResult> {
    return new Run([...args, '--nodes', this.address]).ended;
  }
}

const all = [0, 1, 2];

/** The nodes n1, n2 and n3 of one cluster. Methods name them by their positions 0, 1 and 2. */
export class Nodes {
  private readonly nodes: readonly NodeProcess[];

  private constructor(addresses: readonly string[], flags: readonly string[]) {
    const peers = addresses.map((address, at) => `n${at + 1}=${address}`);
    this.nodes = addresses.map((address, at) => {
      const others = peers.filter((_, other) => other !== at).join();
      return new NodeProcess(`n${at + 1}`, address, ['--peers', others, ...flags]);
    });
  }

  /** The flags also count for later starts. */
  static async start({ flags = [], ...options }: NodeOptions = {}): Promise<Nodes> {
    const nodes = new Nodes(await freeAddresses(3), flags);
    await nodes.start(all, options);
    return nodes;
  }

  get addresses(): string[] {
    return this.nodes.map(({ address }) => address);
  }

  at(position: number): NodeProcess {
    const node = this.nodes[position];
    if (node === undefined) throw new RangeError(`no node has the position ${position}`);
    return node;
  }

  /** Starts these nodes, and waits until all three are ready. */
  async start(positions: readonly number[], options?: NodeOptions): Promise<void> {
    await Promise.all(positions.map((at) => this.at(at).start(options)));
    await this.ready(...all);
  }

  ready(...positions: number[]): Promise<void> {
    return untilReady(positions.map((at) => this.at(at).address));
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL', positions: readonly number[] = all): Promise<void> {
    await Promise.all(positions.map((at) => this.at(at).stop(signal)));
  }
}
