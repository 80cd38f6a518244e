/** `changes$` emits each change, or ends with an error. */
import { filter } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import type { AppError } from '../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import type { LocalApp } from '../../../adapters/data/app/local.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { askNode } from '../../../adapters/node/server/ask-node.js';
import type { MemoryDisk } from '../../../adapters/storage/memory-store.js';
import type { AppClusterOptions } from '../../../adapters/tools/testing/app-cluster.js';
import { freeAddresses } from '../../free-addresses.js';
import { newFolder } from './served.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const { command, app } = defineApp({
  user: z.string(),
  tables: { prices: table(z.number()), files: table(z.string()) },
});
const shop = app({
  set: command.internal(z.number(), ({ db }, price) => db.prices.set('tea', price)),
  fill: command.internal(({ db }) => db.files.set('file', 'x'.repeat(900_000))),
});
type Cluster = SteppedCluster<typeof shop>;

async function started(options: AppClusterOptions = {}): Promise<Cluster> {
  const cluster = new SteppedCluster(shop, options);
  await set(cluster, 0);
  return cluster;
}

async function set(cluster: Cluster, price: number, id = 'a'): Promise<void> {
  await cluster.settle(cluster.node(id).command.set(price));
  await cluster.pass(2000);
}

function pricesOn(node: LocalApp<typeof shop>): unknown[] {
  const seen: unknown[] = [];
  node.changes$('prices').subscribe({
    next: ({ after }) => seen.push(after),
    error: (error: unknown) => seen.push((error as AppError).code),
  });
  return seen;
}

it('emits the write of each command of a turn', async () => {
  const cluster = await started();
  const seen = pricesOn(cluster.node('b'));
  await cluster.settle(Promise.all(upTo(50).map((at) => cluster.node('a').command.set(at))));
  await cluster.pass(500);
  expect(seen).toEqual(upTo(50));
});

it.each([1, 5])('gives each change of a key a higher revision, with %d clients', async (count) => {
  const cluster = await started();
  const revisions: number[] = [];
  cluster
    .node('b')
    .changes$('prices')
    .subscribe(({ revision }) => revisions.push(revision));
  await cluster.settle(
    Promise.all(
      upTo(50).map((at) =>
        cluster
          .node('a')
          .as(`${at % count}`)
          .command.set(at),
      ),
    ),
  );
  await cluster.pass(500);
  expect(revisions.filter((revision, at) => revision > (revisions[at - 1] ?? 0))).toHaveLength(50);
});

it('emits the changes that replace the end of the stored log', async () => {
  const cluster = await started();
  cluster.cut$.next(['a']);
  for (const user of upTo(8)) {
    const { command } = cluster.node('a').as(`${user}`);
    command.set(-1).catch(() => undefined);
    await cluster.pass(20);
  }
  const seen = pricesOn(await cluster.deploy(shop, ['a']));
  await set(cluster, 1, 'b');
  cluster.cut$.next([]);
  await set(cluster, 2, 'b');
  expect(seen).toEqual([1, 2]);
});

it('emits a change that was stored before a restart, and committed after it', async () => {
  let isMute = false;
  const cluster = await started({ link: (from) => filter(() => from === 'a' || !isMute) });
  isMute = true;
  const { command } = cluster.node('a');
  command.set(1).catch(() => undefined);
  await cluster.pass(40);
  const seen = pricesOn(await cluster.deploy(shop, ['c']));
  isMute = false;
  await set(cluster, 2);
  expect(seen).toEqual([1, 2]);
});

it('does not repeat the log that a node replays from its folder', async () => {
  const [listen = ''] = await freeAddresses(1);
  const options = { listen, folder: newFolder(), timeoutMs: 50_000 };
  const before = startApp(shop, options);
  await before.command.set(1);
  await askNode(listen, { type: 'snapshot' }, 50_000);
  await before.command.set(2);
  await before.stop();
  const node = startApp(shop, options);
  onTestFinished(node.stop);
  const seen = pricesOn(node);
  await node.command.set(3);
  await expect.poll(() => seen).toContain(3);
  expect(seen).toEqual([3]);
});

describe('at a snapshot', () => {
  const options = { snapshotEvery: { entries: 2 } };

  /** The log keeps 16 MiB before a snapshot. */
  async function outrun(cluster: Cluster): Promise<void> {
    await set(cluster, 1);
    for (let round = 0; round < 24; round += 1) {
      await cluster.settle(cluster.node('a').command.fill());
      await cluster.pass(500);
    }
  }

  it.each(['runs', 'starts'])('errors on a node that %s without a leader', async (how) => {
    const cluster = await started(options);
    cluster.cut$.next(['c']);
    const seen = pricesOn(how === 'runs' ? cluster.node('c') : await cluster.deploy(shop, ['c']));
    await outrun(cluster);
    cluster.cut$.next([]);
    await set(cluster, 2, 'c');
    expect(seen).toEqual(['rxraft/unavailable']);
  });

  it("begins after the snapshot that a node starts with: the leader's, or its own", async () => {
    const cluster = await started(options);
    await cluster.settle(cluster.node('c').stop());
    await outrun(cluster);
    for (const price of [2, 3]) {
      const seen = pricesOn(await cluster.deploy(shop, ['c']));
      await cluster.pass(2000);
      await set(cluster, price, 'c');
      expect(seen).toEqual([price]);
    }
  });
});

it('errors when its node fails', async () => {
  const cluster = await started();
  const seen = pricesOn(cluster.node('c'));
  vi.spyOn(cluster.disks.get('c') as MemoryDisk, 'write').mockImplementation(() => {
    throw new Error('the disk is broken');
  });
  await set(cluster, 1);
  expect(seen).toEqual(['rxraft/unavailable']);
});
