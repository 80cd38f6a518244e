/** Nodes of `loop` on folders, which add up their commands. */
import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import { valueCodec } from '../../../adapters/codec/values.js';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import { stateMachine } from '../../../adapters/state-machine/state-machine.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import type { ClusterConfig, NodeId } from '../../../lib/index.js';
import { loop, raft } from '../../../lib/index.js';
import { newFolder } from './history.js';

const times = { electionTimeoutMs: { minimum: 150, jitter: 150 }, heartbeatMs: 30 };
const patience = { timeout: 30_000, interval: 20 };

const newMachine = () =>
  stateMachine({
    initialState: 0,
    reducer: (sum: number, by: number, at) => ({ state: sum + by, result: at }),
  });

export type Machine = ReturnType<typeof newMachine>;

export class LoopNodes {
  /** Why nodes have ended. */
  readonly errors = new Map<NodeId, Error>();
  /** The nodes that have reported that they wait for others. */
  readonly waiting = new Set<NodeId>();
  private readonly running = new Map<NodeId, { machine: Machine; stop: () => Promise<void> }>();
  private readonly base = newFolder();

  constructor(
    private readonly initialVoters: readonly NodeId[],
    readonly network = memoryNetwork<readonly number[], number>(),
  ) {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    onTestFinished(async () => {
      await this.stop(...this.running.keys());
      warn.mockRestore();
    });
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
      this.errors.delete(id);
      this.waiting.delete(id);
      const store = await this.open(id);
      const machine = newMachine();
      const core = raft({ id, initialVoters: this.initialVoters, ...store.recovered });
      const subscription = loop(core, {
        clock: clock(times),
        storage: store.storage,
        network: this.network.node(id),
        stateMachine: machine.adapter,
      }).subscribe({
        next: (action) => 'waiting' in action && action.waiting && this.waiting.add(id),
        error: (error: unknown) => this.errors.set(id, error as Error),
      });
      this.running.set(id, { machine, stop: () => (subscription.unsubscribe(), store.close()) });
    }
  }

  async stop(...ids: NodeId[]): Promise<void> {
    await Promise.all(ids.map(async (id) => this.running.get(id)?.stop()));
    for (const id of ids) this.running.delete(id);
  }

  /** Replaces the folder of a stopped node with a copy of another folder, or of itself. */
  putCopy(id: NodeId, source: string = id): void {
    cpSync(this.folder(source), this.folder('copy'), { recursive: true, preserveTimestamps: true });
    rmSync(this.folder(id), { recursive: true, force: true });
    renameSync(this.folder('copy'), this.folder(id));
  }

  machine(id: NodeId): Machine {
    return this.running.get(id)?.machine as Machine;
  }

  /** Tries each node until one of them succeeds. */
  onLeader<T>(request: (machine: Machine) => Promise<T>): Promise<T> {
    const machines = [...this.running.values()].map(({ machine }) => machine);
    return vi.waitFor(() => Promise.any(machines.map(request)), patience);
  }

  /** Raises the sum to `sum`, also if a try has an unknown outcome. */
  async reach(sum: number): Promise<void> {
    await this.onLeader(async (machine) => machine.dispatch(sum - (await machine.read())));
  }

  async change(config: ClusterConfig): Promise<void> {
    await this.onLeader((machine) => machine.changeConfig(config));
  }

  async expectSum(sum: number, ...ids: NodeId[]): Promise<void> {
    const sums = () => ids.map((id) => this.errors.get(id) ?? this.machine(id).state);
    await expect.poll(sums, patience).toEqual(ids.map(() => sum));
  }

  async expectWaiting(id: NodeId): Promise<void> {
    await expect.poll(() => this.errors.get(id) ?? this.waiting.has(id), patience).toBe(true);
  }

  async expectEnd(id: NodeId, text: string): Promise<void> {
    await expect.poll(() => this.errors.get(id)?.message, patience).toContain(text);
    await this.stop(id);
  }
}
