/** Runs of the simulator that write traces and recordings. The same seed gives the same lines. */
import { pipe, tap } from 'rxjs';
import { expect } from 'vitest';
import type { Put, Registers } from '../../adapters/tools/testing/simulation/application.js';
import { registers } from '../../adapters/tools/testing/simulation/application.js';
import type { SimulatedMember } from '../../adapters/tools/testing/simulation/clients.js';
import type { ClusterPlan } from '../../adapters/tools/testing/simulation/cluster.js';
import { SimulatedCluster } from '../../adapters/tools/testing/simulation/cluster.js';
import { faultKinds } from '../../adapters/tools/testing/simulation/faults.js';
import type { Core } from '../../adapters/tools/testing/simulation/node.js';
import type { Profile } from '../../adapters/tools/testing/simulation/profile.js';
import { lostDataKinds } from '../../adapters/tools/testing/simulation/profile.js';
import { Recorder } from '../../adapters/trace/recorder.js';
import { traced } from '../../adapters/trace/trace.js';
import type { Action } from '../../lib/index.js';
import { raft } from '../../lib/index.js';

export interface Options extends Partial<ClusterPlan<Registers, Put, number>> {
  /** Default true. */
  readonly traced?: boolean;
  /** Whether lines have the virtual time, and nodes write recordings. Default false. */
  readonly withTimes?: boolean;
}

/**
 * No node sends the messages of 'far-term', so the model would reject them. It also rejects a node
 * that returns with less data and no `lostPosition`, and the messages of a second process.
 */
export const faults = faultKinds.filter((kind) => !['far-term', ...lostDataKinds].includes(kind));

/** The timeouts of a real cluster, with a fast network and fast disks. */
const calm: Partial<Profile> = {
  heartbeatMs: 75,
  electionTimeoutMs: { minimum: 400, jitter: 400 },
  priorities: [1],
  latencyMs: 1,
  jitterMs: 0,
  drop: 0,
  duplicate: 0,
  keepsOrder: false,
  writeMs: 1,
  hasSynchronousDisk: false,
  snapshotEntries: Infinity,
  batchesTurns: false,
  announceCommits: true,
  createsCluster: false,
  maxPending: 1000,
  maxBatchCommands: 1000,
  limits: { promotionLag: 5, trailingEntries: 1 },
};

export class Simulation extends SimulatedCluster<Registers, Put, number> {
  /** The trace of all nodes, in the order of their events. */
  readonly lines: string[] = [];
  readonly recordings = new Map<string, string[]>();
  readonly actions: (readonly [string, Action])[] = [];

  constructor(options: Options) {
    const core: Core = (config, turn) => {
      const now = options.withTimes === true ? () => this.world.time.now : undefined;
      const recording = this.recordings.get(config.id) ?? [];
      this.recordings.set(config.id, recording);
      const recorder = now && new Recorder({ now, write: (line) => void recording.push(line) });
      const write = (line: string): number => this.lines.push(line);
      const trace = options.traced === false ? null : { ...config, write, ...(now && { now }) };
      return pipe(
        traced(raft<Uint8Array, Uint8Array>(config, turn, recorder?.create), trace),
        tap((action) => this.actions.push([config.id, action])),
      );
    };
    super({
      seed: 1,
      nodes: 3,
      ids: ['a', 'b', 'c', 'd', 'e'],
      steps: 0,
      faults,
      without: [],
      keepsHistory: false,
      application: registers,
      core,
      openStore: null,
      ...options,
    });
  }

  /** Goes on after a violation, so that the traces show it. */
  advance(ms: number): void {
    const end = this.world.time.after(ms, () => undefined);
    while (end.work !== null && this.step()) this.checkSettled();
  }

  /** Advances until there is exactly one leader. */
  leader(): string {
    for (let count = 0; count < 200; count += 1) {
      const [leader, second] = this.world.checker.leaders;
      if (leader !== undefined && second === undefined) return leader.id;
      this.advance(50);
    }
    throw new Error('no leader in 10 seconds');
  }

  propose(id: string): void {
    const machine = this.member(id).running?.machine;
    if (machine) this.clients.write(id, machine, { key: id, value: 0 }, () => undefined);
  }

  isolate(id: string): void {
    for (const to of this.members.keys()) this.network.cut.add(`${id}>${to}`).add(`${to}>${id}`);
  }

  member(id: string): SimulatedMember<Registers, Put> {
    return this.members.get(id) ?? expect.fail(`there is no node ${id}`);
  }
}

/** Starts the voters. Requests, crashes and partitions come only from the test. */
export function scriptedRun(options: Options = {}): Simulation {
  const profile = { ...calm, ...options.profile };
  const cluster = new Simulation({ ...options, faults: ['drop', 'duplicate'], profile });
  for (const id of cluster.initialVoters) cluster.member(id).start();
  return cluster;
}

/** A whole run with random faults, requests and changes of members. */
export async function randomRun(seed: number): Promise<Simulation> {
  const nodes = [1, 3, 3, 3, 2][seed % 5] ?? 3;
  const profile: Partial<Profile> = {
    events: ['crash', 'partition', 'membership', 'transfer', 'timeout', 'burst'],
    eventGapMs: 200,
    snapshotEntries: [3, 10, 1000][seed % 3] ?? 3,
  };
  const cluster = new Simulation({ seed, nodes, profile, steps: 2500 });
  await cluster.run();
  return cluster;
}
