/** Nodes of `loop` on folders, which add up their commands. */
import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import { valueCodec } from '../../../adapters/codec/values.js';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import type {
  CommandPosition,
  StateMachine,
} from '../../../adapters/state-machine/state-machine.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import type { ClusterConfig, NodeId } from '../../../lib/index.js';
import { ReducerNodes } from '../../clusters/reducer-nodes.js';
import { newFolder } from './history.js';

const times = { electionTimeoutMs: { minimum: 150, jitter: 150 }, heartbeatMs: 30 };
const patience = { timeout: 30_000, interval: 20 };

const program = {
  initialState: 0,
  reducer: (sum: number, by: number, at: CommandPosition) => ({ state: sum + by, result: at }),
};

type Machine = StateMachine<number, number, CommandPosition, never, never>;

export class LoopNodes extends ReducerNodes<number, number, CommandPosition> {
  private readonly base = newFolder();

  constructor(
    private readonly initialVoters: readonly NodeId[],
    private readonly network = memoryNetwork<never, never>(),
  ) {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    // These hooks run in reverse order, so the nodes stop first.
    onTestFinished(() => warn.mockRestore());
    super('loop');
  }

  folder(name: string): string {
    return join(this.base, name);
  }

  open(node: NodeId, folder = this.folder(node)) {
    const codecs = { commands: valueCodec<readonly number[]>(), snapshots: valueCodec<number>() };
    return diskStore({ ...codecs, cluster: 'c', node, folder });
  }

  /** Opens the folder of a stopped node only to read it. */
  async recovered(node: NodeId) {
    const store = await this.open(node);
    await store.close();
    return store.recovered;
  }

  async start(...ids: NodeId[]): Promise<void> {
    for (const id of ids) {
      this.launch(id, program, {
        initialVoters: this.initialVoters,
        store: (await this.open(id)) as never,
        network: this.network.node(id),
        clock: clock(times),
      });
    }
  }

  /** Replaces the folder of a stopped node with a copy of another folder, or of itself. */
  putCopy(id: NodeId, source: string = id): void {
    cpSync(this.folder(source), this.folder('copy'), { recursive: true, preserveTimestamps: true });
    rmSync(this.folder(id), { recursive: true, force: true });
    renameSync(this.folder('copy'), this.folder(id));
  }

  machine(id: NodeId): Machine {
    return this.of(id).machine as Machine;
  }

  /** Tries each node until one of them succeeds. */
  onLeader<T>(request: (machine: Machine) => Promise<T>): Promise<T> {
    return vi.waitFor(() => this.askAll(request), patience);
  }

  /** Raises the sum to `sum`, also if a try has an unknown outcome. */
  async reach(sum: number): Promise<void> {
    await this.onLeader(async (machine) => machine.dispatch(sum - (await machine.read())));
  }

  async change(config: ClusterConfig): Promise<void> {
    await this.onLeader((machine) => machine.changeConfig(config));
  }

  async expectSum(sum: number, ...ids: NodeId[]): Promise<void> {
    const sums = () => ids.map((id) => this.of(id).run.error ?? this.machine(id).state);
    await expect.poll(sums, patience).toEqual(ids.map(() => sum));
  }

  async expectWaiting(id: NodeId): Promise<void> {
    const { run } = this.of(id);
    await expect.poll(() => run.error ?? run.isWaiting, patience).toBe(true);
  }

  async expectEnd(id: NodeId, text: string): Promise<void> {
    await expect.poll(() => this.of(id).run.error?.message, patience).toContain(text);
    await this.stop(id);
  }
}
