/** Prints how long clusters of the baseline and of today take to replace a killed leader. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, it } from 'vitest';
import { clusterReport } from '../../adapters/tools/cli/cluster/status.js';
import { cleanUp, until } from '../clusters/processes/cluster.js';
import { Nodes } from '../clusters/processes/nodes.js';
import { baseline, current, type Version } from './versions.js';

afterEach(cleanUp);

const rounds = 31;

/** The milliseconds from the kill of the leader to the next commit. The node then runs again. */
async function failover(cluster: Nodes, version: Version): Promise<number> {
  let at = -1;
  await until('a leader', async () => {
    const { leader } = await clusterReport(cluster.addresses);
    at = [0, 1, 2].findIndex((each) => cluster.at(each).id === leader);
    return at >= 0;
  });
  const url = `http://${cluster.at((at + 1) % 3).address}/kv/key`;
  const begin = performance.now();
  await cluster.stop('SIGKILL', [at]);
  await until('a write', async () => (await fetch(url, { method: 'PUT', body: `${begin}` })).ok);
  const elapsedMs = performance.now() - begin;
  await cluster.start([at], version.runs());
  expect(await (await fetch(`http://${cluster.at(at).address}/kv/key`)).text()).toBe(`${begin}`);
  // Its connections to the other follower are open by then.
  await sleep(300);
  return Math.round(elapsedMs);
}

it('both versions commit after each kill of their leader', { timeout: 600_000 }, async () => {
  const runs = [];
  for (const version of [baseline, current]) {
    runs.push({ version, cluster: await Nodes.start(version.runs()), times: [] as number[] });
  }
  for (let round = 0; round < rounds; round += 1) {
    for (const { version, cluster, times } of runs) times.push(await failover(cluster, version));
  }
  for (const { version, times } of runs) {
    times.sort((a, b) => a - b);
    const figures = [0, rounds >> 1, rounds - 1].map((at) => times[at]).join(', ');
    console.log(`${version.number}: least, median and longest failover: ${figures} ms`);
  }
});
