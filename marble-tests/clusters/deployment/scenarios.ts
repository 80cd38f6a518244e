/**
 * Simulates a deployment: `replica()` with its disk store, its server and its WebSockets. Only the
 * operating system is replaced. A scenario and a seed determine the run.
 */
import { errorMessage } from '../../../adapters/errors.js';
import { addAgain } from './added-again.js';
import { changes } from './changes.js';
import { Cluster } from './cluster.js';
import { resize } from './operator.js';
import { withOutsiders } from './outsiders.js';
import { breakSafety, restores } from './restores.js';
import type { Cut } from './snapshot-cuts.js';
import { cuts } from './snapshot-cuts.js';
import { System } from './system.js';
import { votes } from './votes.js';

const ofThree = {
  ...changes,
  'a node that is added again': addAgain,
  'a majority that was rolled back': breakSafety,
};

/** These run on three or five nodes, with the recipes, a `client` and an observer. */
const ofAnySize = { ...votes, ...restores };

type Fault = keyof typeof ofThree | keyof typeof ofAnySize | keyof typeof cuts;

/** `mixed`: some faults of any kind, one after the other. A list: these faults. */
export type Scenario = Fault | 'mixed' | readonly Fault[];

export const faults = Object.keys({ ...ofThree, ...ofAnySize, ...cuts }) as Fault[];

const isCut = (fault: Fault): fault is keyof typeof cuts => fault in cuts;
const hasAnySize = (fault: Fault): fault is keyof typeof ofAnySize => fault in ofAnySize;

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
  const { random } = system;
  const mixed = () => Array.from({ length: 8 }, () => random.pick(faults) as Fault);
  const steps = (scenario === 'mixed' ? mixed() : [scenario].flat()).map((fault) => ({
    fault,
    size: hasAnySize(fault) ? random.oneOf(3, 5) : 3,
  }));
  const cluster = new Cluster(system, steps[0]?.size ?? 3);
  return simulate(cluster, seed, async () => {
    await cluster.recover();
    await cluster.ask({ type: 'snapshot' }, ...cluster.members);
    for (const { fault, size } of steps) {
      await resize(cluster, size);
      cluster.note(`== ${fault}`);
      if (hasAnySize(fault)) await withOutsiders(cluster, () => ofAnySize[fault](cluster));
      else if (!isCut(fault)) await ofThree[fault](cluster);
      else if (scenario === 'mixed') await cuts[fault](cluster, random.below(2 * pieces));
      else await cutAtEachStep(cluster, cuts[fault]);
      await cluster.recover();
    }
  });
}

/** Runs a scenario, and gives Node its timers and sockets back. */
export async function simulate(
  cluster: Cluster,
  seed: number,
  scenario: () => Promise<void>,
): Promise<string> {
  const { system } = cluster;
  try {
    await scenario();
    return system.digest.text;
  } catch (cause) {
    const lines = [
      errorMessage(cause),
      `RXRAFT_SEED=${seed}`,
      ...cluster.lines.filter((line, at, all) => at >= all.length - 80 || line.includes('==')),
      ...cluster.members.map(({ status, events }) => JSON.stringify([status, ...events.slice(-4)])),
    ];
    throw new Error(lines.join('\n'), { cause });
  } finally {
    await cluster.sockets.finish();
    system.restore();
  }
}
