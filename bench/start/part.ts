/** Measures how long a node takes to start with a long log, and how long a failover takes. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { WebSocket } from 'ws';
import { keyValueClient } from '../../adapters/data/key-value/client.js';
import { catchUp, freeAddresses, eventually } from '../cluster/node-process.js';
import { inFolder } from '../cluster/part.js';
import type { RxraftNode } from '../cluster/rxraft.js';
import { leaderOf, startNode, startNodes, statusOf } from '../cluster/rxraft.js';
import type { Context, Part } from '../part.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import { fillLog } from './fill-log.js';

const longLog = 1_000_000;

export const startPart: Part = {
  name: 'start',
  about: 'start with a long log, failover after kill -9 of the leader, and a rolling restart',
  run: (context) =>
    inFolder(async (folder) => [
      await startUp(folder, context),
      await failover(folder, context),
      await rollingRestart(folder, context),
    ]),
};

async function startUp(folder: string, { effort, progress }: Context): Promise<Row> {
  const entries = Math.round(longLog * effort.share);
  const [address = ''] = await freeAddresses(1);
  const members = new Map([['n1', address]]);
  const times: number[] = [];
  const rounds = Math.min(effort.rounds, 5);
  for (let round = 1; round <= rounds; round += 1) {
    progress(`start-up: round ${round} of ${rounds}`);
    // The node takes a snapshot after its start, so each round needs a new log.
    rmSync(join(folder, 'n1'), { recursive: true, force: true });
    await fillLog(join(folder, 'n1'), entries);
    const begin = performance.now();
    const flags = ['--cluster', 'bench'];
    const node = startNode('n1', members, folder, { flagsOf: () => flags });
    await eventually(async () => {
      const status = await statusOf(address);
      return status !== null && status.applied >= entries ? true : null;
    }, 120_000);
    times.push(performance.now() - begin);
    node.process.kill();
    await node.process.ended;
  }
  const name = `start-up with ${entries.toLocaleString('en-US')} entries, until all are applied`;
  return rowOf({ part: 'start', case: name, unit: 'ms' }, times);
}

async function failover(folder: string, { effort, progress }: Context): Promise<Row> {
  const times: number[] = [];
  const rounds = Math.min(effort.rounds, 7);
  for (let round = 1; round <= rounds; round += 1) {
    progress(`failover: round ${round} of ${rounds}`);
    const nodes = await startNodes(join(folder, `failover-${round}`));
    try {
      const leader = await leaderOf(nodes);
      await writeTo(leader);
      const begin = performance.now();
      leader.process.kill();
      const others = nodes.filter((node) => node !== leader);
      await eventually(() => Promise.any(others.map(writeTo)));
      times.push(performance.now() - begin);
    } finally {
      for (const node of nodes) node.process.kill();
      await Promise.all(nodes.map((node) => node.process.ended));
    }
  }
  return rowOf({ part: 'start', case: 'failover after kill -9 of the leader', unit: 'ms' }, times);
}

/** Restarts each node with SIGTERM, while four clients write 50 times a second. */
export async function rollingRestart(parent: string, { effort, progress }: Context): Promise<Row> {
  const folder = join(parent, 'rolling');
  const nodes = await startNodes(folder);
  const members = new Map(nodes.map(({ id, address }) => [id, address]));
  const store = keyValueClient([...members.values()], { webSocket: WebSocket });
  let [longestMs, failed] = [0, 0];
  const done = new AbortController();
  const write = async (key: string): Promise<void> => {
    while (!done.signal.aborted) {
      const begin = performance.now();
      await store.put(key, 'value').catch(() => (failed += 1));
      longestMs = Math.max(longestMs, performance.now() - begin);
      await setTimeout(20);
    }
  };
  try {
    await leaderOf(nodes);
    for (const key of 'abcd') void write(key);
    await setTimeout(1000);
    const times: number[] = [];
    while (times.length < effort.rounds) {
      progress(`rolling restart: round ${times.length + 1} of ${effort.rounds}`);
      longestMs = 0;
      for (const [at, node] of nodes.entries()) {
        process.kill(node.process.pid, 'SIGTERM');
        await node.process.ended;
        nodes[at] = startNode(node.id, members, folder);
        const leader = await leaderOf(nodes);
        await catchUp(
          async () => (await statusOf(leader.address))?.commit ?? NaN,
          async () => (await statusOf(node.address))?.applied ?? NaN,
        );
      }
      times.push(longestMs);
    }
    const more = { 'longest of all rounds, ms': Math.max(...times), 'failed writes': failed };
    return rowOf(
      { part: 'start', case: 'longest write of a rolling restart', unit: 'ms', more },
      times,
    );
  } finally {
    done.abort();
    store.close();
    for (const node of nodes) node.process.kill();
  }
}

/** Rejects if the write fails. */
async function writeTo({ address }: RxraftNode): Promise<true> {
  const { put, close } = keyValueClient([address], { webSocket: WebSocket });
  await put('k', 'v').finally(close);
  return true;
}
