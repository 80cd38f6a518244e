/** What nodes with real sockets and folders do about damage, lag and broken safety. */
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { filter, firstValueFrom, map, NEVER, timer } from 'rxjs';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { clusterReport } from '../../../../adapters/tools/cli/cluster/status.js';
import { inlineSnapshots } from '../../../../adapters/codec/snapshot-store.js';
import { byteCodec } from '../../../../adapters/codec/values.js';
import { websocketNetwork } from '../../../../adapters/network/websocket/websocket-network.js';
import { askNode } from '../../../../adapters/node/server/ask-node.js';
import type { Replica, ReplicaOptions } from '../../../../adapters/node/reducer/replica.js';
import { replica } from '../../../../adapters/node/reducer/replica.js';
import { emptyEntries } from '../../../../lib/entries.js';
import { freeAddresses } from '../../../free-addresses.js';

type Counter = Replica<number, string, null>;

const patiently = { timeout: 30_000 };

let folder: string;
let nodes: Record<'a' | 'b' | 'c', string>;
let running: Counter[];

function start(id: string, options: Partial<ReplicaOptions<number, string, null>> = {}): Counter {
  const node = replica<number, string, null>({
    id,
    nodes,
    folder: join(folder, id),
    initialState: 0,
    timeoutMs: 20_000,
    reducer: (count) => ({ state: count + 1, result: null }),
    onEvent: () => undefined,
    ...options,
  });
  running.push(node);
  return node;
}

const verdict = async (): Promise<string> => (await clusterReport([nodes.a])).verdict;
const page = async (path: string): Promise<string> =>
  (await fetch(`http://${nodes.a}/${path}`)).text();

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'faults-'));
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  nodes = { a, b, c };
  running = [];
});
afterEach(async () => {
  await Promise.all(running.map((node) => node.stop().catch(() => undefined)));
  await rm(folder, { recursive: true, force: true });
});

async function flipBit(path: string): Promise<void> {
  const bytes = await readFile(path);
  const at = Math.min(bytes.length >> 1, 50_000);
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  await writeFile(path, bytes, { flag: 'r+' });
}

const alone = { initialVoters: ['a'] };

async function fileOf(prefix: string): Promise<string> {
  const names = await readdir(join(folder, 'a'));
  return join(folder, 'a', names.find((name) => name.startsWith(prefix)) ?? prefix);
}

/** Makes the leader read its old data, and rejects with the error that ends it. */
function addFollower(leader: Counter): Promise<void> {
  leader.changeVoters(['a', 'b']).catch(() => undefined);
  return leader.status$.forEach(() => undefined);
}

it.each([
  ['damaged', flipBit],
  ['missing', rm],
])(
  'a leader whose snapshot is %s saves its state before it ends, so a restart is enough',
  async (reason, harm) => {
    const first = start('a', { nodes: { a: nodes.a } });
    await first.dispatch('x');
    await askNode(nodes.a, { type: 'snapshot' }, 20_000);
    await first.stop();
    const [a, b] = [start('a', alone), start('b', { initialVoters: [] })];
    await a.dispatch('x');
    await harm(await fileOf('snapshot-'));
    await expect(addFollower(a)).rejects.toMatchObject({ reason });
    await expect(a.stop()).rejects.toThrow('rxraft resync');
    expect(await start('a', alone).read((count) => count)).toBe(2);
    await firstValueFrom(b.state$.pipe(filter((count) => count === 2)));
  },
);

it('a leader whose log is damaged ends', async () => {
  const a = start('a', { ...alone, nodes: { a: nodes.a, b: nodes.b } });
  start('b', { initialVoters: [] });
  for (let count = 0; count < 8; count += 1) await a.dispatch('x'.repeat(100_000));
  await flipBit(await fileOf('log-'));
  await expect(addFollower(a)).rejects.toMatchObject({ reason: 'damaged' });
});

it('a voter that waits for a snapshot does not count', async () => {
  const [a, b, c] = [start('a'), start('b'), start('c')];
  await expect.poll(verdict, patiently).toMatch(/^Healthy/);
  await c.stop();
  await a.dispatch('x');
  await b.read((count) => count);
  for (const address of [nodes.a, nodes.b]) await askNode(address, { type: 'snapshot' }, 20_000);
  await Promise.all([a.stop(), b.stop()]);
  for (const id of ['a', 'b', 'c']) start(id, { maxSnapshotBytesPerSecond: 1 });
  const text = /c is behind.*the loss of 1 more node stops it/;
  await expect.poll(verdict, patiently).toMatch(text);
  await expect.poll(() => page('status'), patiently).toMatch(text);
});

it('reports a second leader of its term, also after the next commit', async () => {
  const events: string[] = [];
  const a = start('a', { onEvent: ({ type }) => events.push(type) });
  const [b] = [start('b', { priority: 'never' }), start('c', { priority: 'never' })];
  await a.dispatch('x');
  await b.stop();
  const { term } = await firstValueFrom(a.status$);
  const call = { from: 'b', term, round: 1, commitIndex: 0, entries: emptyEntries() };
  const message = { type: 'appendEntriesCall', ...call } as const;
  const rival = timer(0, 50)
    .pipe(
      map(() => ({ type: 'sendMessage', to: 'a', message }) as const),
      websocketNetwork({
        cluster: 'replica',
        id: 'b',
        sockets: NEVER,
        peers: () => nodes.a,
        commands: byteCodec,
        snapshots: inlineSnapshots,
      }),
    )
    .subscribe();
  onTestFinished(() => rival.unsubscribe());
  await expect.poll(() => events, patiently).toContain('logConflict');
  rival.unsubscribe();
  await a.dispatch('x');
  expect(await verdict()).toMatch(/^Unsafe: a .*two leaders in one term/);
  expect(await page('metrics')).toMatch(/^rxraft_server_safety_violations_total [1-9]/m);
});
