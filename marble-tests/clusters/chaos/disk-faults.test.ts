/**
 * A node whose disk fails ends, and does not acknowledge the failed write. This also checks that
 * the chaos suite really injects disk faults.
 */
import { afterEach, expect, it } from 'vitest';
import { until } from '../processes/cluster.js';
import { get, LoadClient, put } from '../processes/load.js';
import { ChaosCluster } from './chaos-cluster.js';
import type { DiskFault } from './member.js';

let cluster: ChaosCluster;
let client: LoadClient;

afterEach(async () => {
  client.close();
  await cluster.close(false);
});

async function begin(): Promise<void> {
  cluster = await ChaosCluster.open(1, 1);
  client = new LoadClient(cluster.addresses);
  await until('it leads', async () => cluster.leader !== null);
}

async function valueOf(key: string): Promise<string> {
  const answer = await client.ask(get(key));
  return answer.type === 'value' ? Buffer.from(answer.value).toString() : answer.type;
}

it.each<[DiskFault, string]>([
  ['sync kept', 'before'],
  ['sync lost', 'before'],
  ['space', 'before'],
])('%s: the node ends, and keeps what it acknowledged', async (fault, value) => {
  await begin();
  const [member] = cluster.members;
  expect(await client.ask(put('key', 'before'))).toEqual({ type: 'done' });
  member?.setDiskFault(fault);
  // Two writes at once: after the first one fails, the node must not go on with the second.
  const answers = [client.ask(put('key', 'after')), client.ask(put('other', 'after'))];
  expect((await Promise.all(answers)).map(({ type }) => type)).toEqual(['unknown', 'unknown']);
  await member?.waitForDiskFailure(5000);
  expect([member?.isRunning, cluster.violations]).toEqual([false, []]);
  await member?.start();
  await until(`the value is "${value}"`, async () => (await valueOf('key')) === value);
});

it('stall: a write takes at least as long', async () => {
  await begin();
  const [member] = cluster.members;
  member?.setDiskFault('stall 300');
  const begun = performance.now();
  expect(await client.ask(put('key', 'value'))).toEqual({ type: 'done' });
  expect(performance.now() - begun).toBeGreaterThan(290);
  member?.setDiskFault('well');
  await until('writes are fast again', async () => {
    const again = performance.now();
    await client.ask(put('key', 'value'));
    return performance.now() - again < 290;
  });
});
