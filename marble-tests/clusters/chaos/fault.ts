/** A fault is injected into a cluster, and undone later. */
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { ChaosCluster } from './chaos-cluster.js';

/** What a fault needs to run. */
export interface FaultContext {
  readonly cluster: ChaosCluster;
  readonly random: Random;
  /** The nemesis has been stopped. */
  readonly isStopped: () => boolean;
  /** Waits for a random time in this range, or until the nemesis is stopped. */
  readonly pause: (leastMs: number, mostMs: number) => Promise<void>;
}

export interface Fault {
  readonly name: string;
  /** Injects the fault. Undoes it before the promise resolves. */
  readonly run: (context: FaultContext) => Promise<void>;
}

export function shuffled<T>(list: readonly T[], random: Random): T[] {
  const rest = [...list];
  return list.flatMap(() => rest.splice(random.below(rest.length), 1));
}
