/** Injects faults into the processes, disks, links and members of a cluster, chosen by a seed. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { Fault } from './fault.js';
import { shuffled } from './fault.js';
import type { ChaosCluster } from './chaos-cluster.js';
import { fileFaults } from './file-faults.js';
import { linkFaults } from './link-faults.js';
import { nodeFaults } from './node-faults.js';

/** Three sequences of faults run at once: of nodes, of links and of the membership. */
export class Nemesis {
  /** How often each fault has occurred. */
  readonly counts = new Map<string, number>();
  /** The current faults. */
  readonly current = new Set<string>();
  private readonly stopping = new AbortController();
  private readonly running: Promise<unknown>;

  constructor(
    private readonly cluster: ChaosCluster,
    seed: number,
    /** Empty: the membership stays the same. */
    memberFaults: readonly Fault[],
    ofNodes: readonly Fault[] = cluster.isMixed ? [...nodeFaults, ...fileFaults] : nodeFaults,
  ) {
    const all = [ofNodes, linkFaults, memberFaults].filter((faults) => faults.length > 0);
    const sequences = all.map(async (faults, at) =>
      this.injectFaults(faults, new Random((seed + at) * 31 + cluster.members.length)).catch(
        (error: unknown) => cluster.reportViolation(String(error)),
      ),
    );
    this.running = Promise.all(sequences);
  }

  /** Resolves when all faults have been undone. */
  async stop(): Promise<void> {
    this.stopping.abort();
    await this.running;
  }

  private async injectFaults(faults: readonly Fault[], random: Random): Promise<void> {
    const { cluster } = this;
    const { signal } = this.stopping;
    const pause = async (leastMs: number, mostMs: number): Promise<void> => {
      const ms = random.between(leastMs, mostMs);
      await sleep(ms, undefined, { signal }).catch(() => undefined);
    };
    let upcoming: Fault[] = [];
    for (;;) {
      await pause(500, 3000);
      if (signal.aborted) return;
      // Each fault occurs once before any is repeated.
      if (upcoming.length === 0) upcoming = shuffled(faults, random);
      const fault = upcoming.pop();
      if (fault === undefined) return;
      const { name } = fault;
      this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
      this.current.add(name);
      await fault.run({ cluster, random, pause, isStopped: () => signal.aborted });
      this.current.delete(name);
      cluster.log(`${name}: over`);
    }
  }
}
