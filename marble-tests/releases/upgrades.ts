/** Upgrades a cluster of the baseline node by node, and back, while commands succeed and fail. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { nodeProtocol } from '../../adapters/node/replica/protocol.js';
import { connect } from '../../adapters/node/server/node-connection.js';
import { temporaryFolder, untilReady } from '../clusters/processes/cluster.js';
import type { Nodes } from '../clusters/processes/nodes.js';
import { expectTriggerTotal, untilTriggerRuns } from './pages.js';
import { baseline, current } from './versions.js';
import { askAny, countDuring, expectCount, operatorWorkload, type Workload } from './workloads.js';

export interface Upgrade {
  readonly workload: Workload;
  readonly flags: readonly ('--on-disk' | '--trigger')[];
  /** The second node returns with an empty disk, in both directions. */
  readonly losesDisk?: boolean;
}

/** Resolves when the node itself reports that it leads. */
async function makeLeader(workload: Workload, cluster: Nodes, at: number): Promise<void> {
  const { id, address } = cluster.at(at);
  const transfer = async (): Promise<unknown> => {
    if (workload === operatorWorkload) {
      await askAny(cluster.addresses, `/transfer/${id}`);
    } else {
      const connection = await connect(address, nodeProtocol());
      await connection.ask({ type: 'transfer', to: id }).finally(() => connection.close());
    }
    return (await fetch(`http://${address}/status`)).json();
  };
  await expect.poll(transfer).toMatchObject({ leader: id });
}

/**
 * Each node leads before its stop and after its start, and the next node leads in between. So each
 * version leads the other one, takes over from it, and brings one of its nodes up to date.
 */
export async function expectUpgrade({ workload, flags, losesDisk }: Upgrade): Promise<void> {
  const cluster = await baseline.cluster(workload.program, flags);
  const { addresses } = cluster;
  if (flags.includes('--trigger')) await untilTriggerRuns(addresses);
  const counter = workload.connect(addresses);
  const seen: number[] = [];
  const following = counter.value$.subscribe((value) => seen.push(value));
  onTestFinished(() => following.unsubscribe());

  const count = await countDuring(counter, async (moreWrites) => {
    const writeUnder = async (at: number, steps = 5): Promise<void> => {
      await makeLeader(workload, cluster, at);
      await counter.fail?.();
      await moreWrites(steps);
      await counter.fail?.();
    };
    for (const version of [current, baseline]) {
      for (const at of [0, 1, 2]) {
        const node = cluster.at(at);
        await writeUnder(at);
        await node.stop();
        await writeUnder((at + 1) % 3, 30);
        if (losesDisk && at === 1) node.folder = temporaryFolder();
        const run = node.launch(version.runs(workload.program));
        await untilReady(addresses);
        await writeUnder(at);
        if (workload === operatorWorkload) expect(run.output).toContain('received a snapshot');
        expect(existsSync(join(node.folder, 'records.sqlite'))).toBe(flags.includes('--on-disk'));
        // A node that stops just after a snapshot can have an older file, in any version.
        expect(run.output).not.toMatch(/because their file (?!is older than the snapshot)/);
      }
    }
  });

  await expect.poll(() => seen.at(-1)).toBe(count);
  following.unsubscribe();
  expect(seen).toEqual([...seen].sort((a, b) => a - b));
  const writes = count * workload.writesPerStep;
  if (flags.includes('--trigger')) await expectTriggerTotal(addresses, writes);
  await expectCount(workload, addresses, count);
  console.log(`${[workload.name, ...flags].join(' ')}: ${writes} acknowledged writes, none lost`);
}
