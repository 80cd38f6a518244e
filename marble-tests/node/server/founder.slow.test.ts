/** Real nodes: a founder that lists further nodes, and `isReady` in each status. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { distinctUntilChanged, firstValueFrom, map } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { replica } from '../../../adapters/node/reducer/replica.js';
import { parseStatus } from '../../../adapters/node/replica/node-status.js';
import { freeAddresses } from '../../free-addresses.js';

/** `a` is the only initial voter, and all nodes list a, b and c. */
async function newCluster() {
  const base = mkdtempSync(join(tmpdir(), 'founder-'));
  onTestFinished(() => rmSync(base, { recursive: true, force: true }));
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  const nodes = { a, b, c };
  const start = (id: keyof typeof nodes, folder: string = id) => {
    const warnings: string[] = [];
    const node = replica({
      id,
      nodes,
      initialVoters: id === 'a' ? ['a'] : [],
      folder: join(base, folder),
      initialState: 0,
      reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
      timeoutMs: 60_000,
      onWarning: (text) => warnings.push(text),
    });
    onTestFinished(node.stop);
    const get = (path: string) => fetch(`http://${nodes[id]}${path}`);
    const readiness = async () => [
      (await firstValueFrom(node.status$)).isReady,
      parseStatus(await (await get('/status')).text()).isReady,
      (await get('/readyz')).status,
    ];
    return { node, warnings, readiness };
  };
  return start;
}

it('a founder on a new disk says for whom it waits, and then gets the data', async () => {
  const start = await newCluster();
  const before = [start('a'), start('b'), start('c')] as const;
  await before[0].node.dispatch(40);
  await before[0].node.changeVoters(['a', 'b', 'c']);
  for (const { node } of before) await node.read((sum) => sum);
  await Promise.all(before.map(({ node }) => node.stop()));

  const a = start('a', 'new');
  const sum = a.node.dispatch(2);
  const waits = 'a waits for b and c: a new cluster begins when all its nodes run';
  await expect.poll(() => a.warnings).toEqual([waits]);
  expect(await a.readiness()).toEqual([false, false, 503]);
  start('b');
  start('c');
  expect(await sum).toBe(42);
  await expect.poll(a.readiness).toEqual([true, true, 200]);
  expect(a.warnings.filter((text) => text === waits)).toHaveLength(1);
});

it('a node is ready from when it votes until it stops', async () => {
  const start = await newCluster();
  const [a, b] = [start('a'), start('b'), start('c')];
  const changes: boolean[] = [];
  b.node.status$
    .pipe(
      map(({ isReady }) => isReady),
      distinctUntilChanged(),
    )
    .subscribe((isReady) => changes.push(isReady));
  await expect.poll(a.readiness).toEqual([true, true, 200]);
  await expect.poll(b.readiness).toEqual([false, false, 503]);
  expect(changes).toEqual([false]);
  await a.node.changeVoters(['a', 'b', 'c']);
  await expect.poll(b.readiness).toEqual([true, true, 200]);
  await b.node.stop();
  expect(changes.slice(-2)).toEqual([true, false]);
});
