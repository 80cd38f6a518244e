/** What a campaign runs on its nodes: a program, its clients, and the checks of their results. */
import type { ChaosCluster } from './chaos-cluster.js';
import { keys } from './client.js';
import type { Fault } from './fault.js';
import type { HistoryFile } from './history-file.js';
import type { MemberStatus } from './wait-for-leader.js';
import { leaderMs } from './wait-for-leader.js';

export interface Workload {
  readonly name: string;
  readonly program: string;
  /** Whether the program has the flag `--on-disk`. */
  readonly hasRecords?: boolean;
  /** Besides those of nodes and links. `changes`: whether nodes are added and removed. */
  faults(changes: boolean): readonly Fault[];
  /** Default: all faults of processes, disks and files. */
  readonly nodeFaults?: readonly Fault[];
  /** Of all nodes that answer. */
  statuses(cluster: ChaosCluster): Promise<readonly MemberStatus[]>;
  start(cluster: ChaosCluster, seed: number, history: HistoryFile): Promise<RunningWorkload>;
}

export interface RunningWorkload {
  /** Ends the load that would slow down the recovery. */
  ease?(): Promise<void>;
  /**
   * After the faults, with a leader: waits until clients and nodes agree, and stops the clients.
   */
  finish(): Promise<void>;
  /** Stops the clients of a broken cluster. */
  abort(): Promise<unknown>;
  /** Reports violations to the cluster. Returns lines for the summary. */
  check(): readonly string[];
}

interface LastCall {
  readonly op: 'get' | 'put';
  readonly key: string;
  readonly value?: string;
}

interface LastClient {
  call(request: LastCall): Promise<{ readonly outcome: string } | null>;
  close(): void;
}

/**
 * Writes on every node, and reads every key. These calls belong to the history, so they must show
 * all acknowledged writes. A failed one is repeated: the leader may change on a busy machine.
 */
export async function lastCalls(
  cluster: ChaosCluster,
  open: (address: string, at: number) => LastClient,
): Promise<void> {
  const last = 'the last';
  const reads = [...keys, last].map((key): LastCall => ({ op: 'get', key }));
  for (const [at, address] of cluster.addresses.entries()) {
    const client = open(address, at);
    for (const call of [{ op: 'put', key: last, value: `of ${at}` } as const, ...reads]) {
      const isDone = async (): Promise<boolean> => (await client.call(call))?.outcome === 'ok';
      await cluster.expect(`${call.op} ${call.key} on ${address}`, isDone, leaderMs);
    }
    client.close();
  }
}
