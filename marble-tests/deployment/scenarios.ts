/**
 * Simulates a deployment: `replica()` with its disk store, its server and its WebSockets. Only the
 * operating system is replaced. A scenario and a seed determine the run.
 */
import { errorMessage } from '../../adapters/errors.js';
import { changes } from './changes.js';
import { Cluster } from './cluster.js';
import type { Cut } from './snapshot-cuts.js';
import { cuts } from './snapshot-cuts.js';
import { System } from './system.js';

type Fault = keyof typeof changes | keyof typeof cuts;

/** `mixed`: some faults of any kind, one after the other. A list: these faults. */
export type Scenario = Fault | 'mixed' | readonly Fault[];

export const faults = Object.keys({ ...changes, ...cuts }) as Fault[];

const isCut = (fault: Fault): fault is keyof typeof cuts => fault in cuts;

/** A snapshot has at least this many. */
const pieces = 5;

async function cutAtEachStep(cluster: Cluster, cut: Cut): Promise<void> {
  let step = 0;
  while (await cut(cluster, step)) cluster.note(`step ${(step += 1)}`);
  cluster.hold(step >= pieces, `the snapshot was cut at ${step} steps only`);
}

/** Resolves with the digest of the run. Rejects with the violation, and the events before it. */
export async function simulateDeployment(scenario: Scenario, seed: number): Promise<string> {
  const system = new System(seed);
  const cluster = new Cluster(system);
  const { random } = system;
  const mixed = () => Array.from({ length: 8 }, () => random.pick(faults) as Fault);
  try {
    await cluster.recover();
    await cluster.ask({ type: 'snapshot' }, ...cluster.members);
    for (const fault of scenario === 'mixed' ? mixed() : [scenario].flat()) {
      cluster.note(`== ${fault}`);
      if (!isCut(fault)) await changes[fault](cluster);
      else if (scenario === 'mixed') await cuts[fault](cluster, random.below(2 * pieces));
      else await cutAtEachStep(cluster, cuts[fault]);
      await cluster.recover();
    }
    return system.digest.text;
  } catch (cause) {
    const lines = [errorMessage(cause), `seed ${seed}`, ...cluster.lines.slice(-60)];
    throw new Error(lines.join('\n'), { cause });
  } finally {
    system.restore();
  }
}
