/** Deploys of a changed reducer, with real sockets and data folders. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { filter, firstValueFrom } from 'rxjs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { clusterReport, formatReport } from '../../../adapters/tools/cli/cluster/status.js';
import { observe } from '../../../adapters/node/reducer/client.js';
import type { WebSocketClass } from '../../../adapters/node/rpc/connection.js';
import type { Replica, ReplicaOptions } from '../../../adapters/node/reducer/replica.js';
import { replica } from '../../../adapters/node/reducer/replica.js';
import { freeAddresses } from '../../free-addresses.js';

type Program = Pick<
  ReplicaOptions<number, number, number>,
  'reducer' | 'initialState' | 'version' | 'previous'
>;

const v1: Program = {
  initialState: 0,
  reducer: (sum, by) => ({ state: sum + by, result: sum + by }),
};
const v2: Program = {
  version: 2,
  previous: v1,
  initialState: 0,
  reducer: (sum, by) => ({ state: sum + 2 * by, result: sum + 2 * by }),
};

let folder: string;
let nodes: Record<string, string>;
const running = new Map<string, Replica<number, number, number>>();

function start(id: string, program: Program): Replica<number, number, number> {
  const node = replica({
    id,
    nodes,
    folder: join(folder, id),
    timeoutMs: 20_000,
    snapshotEvery: { entries: 20 },
    ...program,
  });
  running.set(id, node);
  return node;
}

async function stop(id: string): Promise<void> {
  await running.get(id)?.stop();
}

const active = (id: string, version: number): Promise<unknown> =>
  firstValueFrom(
    (running.get(id) as Replica<number, number, number>).status$.pipe(
      filter((status) => status.version === version),
    ),
  );

const sums = (): Promise<number[]> =>
  Promise.all([...running.values()].map((node) => node.read((sum) => sum)));

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'deploy-'));
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  nodes = { a, b, c };
  for (const id of Object.keys(nodes)) start(id, v1);
});
afterEach(async () => {
  await Promise.all([...running.values()].map((node) => node.stop().catch(() => undefined)));
  running.clear();
  rmSync(folder, { recursive: true, force: true });
});

async function add(id: string, times: number): Promise<void> {
  for (let i = 0; i < times; i += 1) await running.get(id)?.dispatch(1);
}

it('one node after the other: all have the same state at all times', async () => {
  await add('b', 15);
  for (const id of ['a', 'c', 'b']) {
    await stop(id);
    start(id, v2);
    await add(id, 5);
    if (id !== 'c') continue;
    const report = await clusterReport(Object.values(nodes));
    expect(formatReport(report)).toContain(
      'Version 1 of the reducer is active\nVersion 2 waits for b (has version 1)\n',
    );
  }
  await active('b', 2);
  const [before = 0] = await sums();
  await add('a', 15);
  expect(await sums()).toEqual([before + 30, before + 30, before + 30]);
});

it('all at once: what was acknowledged stays as it was', async () => {
  await add('b', 30);
  await stop('a');
  await add('c', 27);
  for (const id of ['b', 'c']) await stop(id);
  for (const id of ['a', 'b', 'c']) start(id, v2);
  expect(await sums()).toEqual([57, 57, 57]);
  await active('a', 2);
  expect(await running.get('b')?.dispatch(1)).toBe(59);
});

it('a page with the old reducer keeps the last right state, and says that it is outdated', async () => {
  const webSocket = WebSocket as unknown as WebSocketClass;
  const old = observe(Object.values(nodes), { ...v1, webSocket });
  const current = observe(Object.values(nodes), { ...v2, webSocket });
  const seen: [number[], number[]] = [[], []];
  const following = [old, current].map(({ state$ }, at) =>
    state$.subscribe((sum) => seen[at]?.push(sum)),
  );
  await add('a', 3);
  await expect.poll(() => seen.map((all) => all.at(-1))).toEqual([3, 3]);
  for (const id of ['a', 'b', 'c']) {
    await stop(id);
    start(id, v2);
  }
  await active('a', 2);
  await running.get('a')?.dispatch(1);
  const { error } = await firstValueFrom(
    old.status$.pipe(filter(({ phase }) => phase === 'outdated')),
  );
  expect(error).toContain('needs version 2 of the reducer, and this program has version 1');
  await expect.poll(() => seen.map((all) => all.at(-1))).toEqual([3, 5]);
  for (const each of following) each.unsubscribe();
});
