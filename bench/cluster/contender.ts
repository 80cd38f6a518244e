/** A cluster to measure under load. */
import type { Load, Measured } from './load.js';
import type { NodeProcess } from './node-process.js';

export interface ClusterContender {
  readonly name: string;
  readonly processes: readonly NodeProcess[];
  load(load: Load): Promise<Measured>;
  stop(): void;
}

/** A cluster that also elects leaders, takes snapshots, and replaces nodes. */
export interface RaftContender extends ClusterContender {
  /** The data of each node. */
  readonly folders: readonly string[];
  term(): Promise<number>;
  /** Resolves when all nodes have taken a snapshot. Null: the program decides when to take one. */
  readonly snapshot: (() => Promise<void>) | null;
  /** Kills a follower and starts it. Resolves with the milliseconds until it has caught up. */
  restart(disk: 'kept' | 'empty'): Promise<number>;
}
