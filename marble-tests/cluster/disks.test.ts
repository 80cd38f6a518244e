/**
 * Disks that are lost, or replaced by an older copy, while acknowledged writes depend on them. The
 * nodes print what "When a disk dies" in docs/RECOVERY.md says.
 */
import {
  cpSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { isCopy } from '../../adapters/storage/disk/copy-detection.js';
import { freeAddresses } from '../free-addresses.js';
import { cleanUp, isReady, Run, temporaryFolder, until } from './cluster.js';
import { Load } from './load.js';
import { NodeProcess, Nodes } from './nodes.js';

afterEach(cleanUp);

const manual = readFileSync(
  fileURLToPath(new URL('../../docs/RECOVERY.md', import.meta.url)),
  'utf8',
);

/** The lines that the manual shows for n2, for a node and its folder. */
function shownLines(id: string, folder: string): RegExp[] {
  const [, shown = ''] = /## When a disk dies\n[^]*?```\n([^]*?)\n```/.exec(manual) ?? [];
  const escaped = shown.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
  return escaped
    .split('\n')
    .map((line) => line.replace('n2', id).replace('/var/lib/n2', folder))
    .map((line) => new RegExp(`^${line.replace(/\b\d+/, '\\d+')}$`, 'm'));
}

/** Leaves out the lock: a socket can't be copied. */
function copyFiles(from: string, to: string): void {
  cpSync(from, to, { recursive: true, filter: (path) => !path.includes('lock-') });
}

/** A new file system has a folder `lost+found`. */
function lose({ folder }: NodeProcess): void {
  rmSync(folder, { recursive: true });
  mkdirSync(join(folder, 'lost+found'), { recursive: true });
}

async function waitUntilFull({ id, folder, run }: NodeProcess): Promise<void> {
  const lines = shownLines(id, folder);
  expect(lines).toHaveLength(2);
  for (const line of lines) await run.waitForOutput(line);
}

async function put({ address }: NodeProcess, key: string): Promise<number> {
  return (await fetch(`http://${address}/kv/${key}`, { method: 'PUT', body: 'paid' })).status;
}

async function statusOf({ address }: NodeProcess) {
  const response = await fetch(`http://${address}/status`);
  return (await response.json()) as { verdict: string; leader: string | null };
}

const verdict = async (node: NodeProcess) => (await statusOf(node)).verdict;

async function leaderOf(three: Nodes): Promise<number> {
  const leader = await vi.waitUntil(async () => (await statusOf(three.at(0))).leader, 60_000);
  return Number(leader.slice(1)) - 1;
}

it('a node with an empty disk is found by the others when all of them have moved', async () => {
  const three = await Nodes.start();
  const moved = await freeAddresses(2);
  for (const at of [1, 2]) {
    await three.stop('SIGKILL', [at]);
    three.at(at).address = moved[at - 1] ?? '';
    await three.at(at).start();
  }
  await three.stop('SIGKILL', [0]);
  lose(three.at(0));
  // Its command line has the old addresses.
  three.at(0).launch();
  await waitUntilFull(three.at(0));
});

it('a node that moves before it has its data again is found by the leader', async () => {
  const three = await Nodes.start();
  const leader = await leaderOf(three);
  const other = (leader + 1) % 3;
  await three.stop('SIGKILL', [other]);
  lose(three.at(other));
  await until('a write without it', async () => (await put(three.at(leader), 'barrier')) === 204);
  const status = await fetch(`http://${three.addresses[leader]}/status`);
  const { term, commit } = (await status.json()) as { term: number; commit: number };
  // As if it had been killed after it began to get its data.
  writeFileSync(join(three.at(other).folder, `lost-${term}-${commit}`), '');
  [three.at(other).address = ''] = await freeAddresses(1);
  await three
    .at(other)
    .launch()
    .waitForOutput(new RegExp(` has all data up to entry ${commit}, and is a voter$`, 'm'));
});

describe('an empty disk', () => {
  it('does not vote before a leader is found: a write that one node has is not lost', async () => {
    const three = await Nodes.start();
    await three.stop('SIGKILL', [2]);
    await until('a write without n3', async () => (await put(three.at(0), 'order')) === 204);
    await three.stop('SIGKILL', [0, 1]);
    lose(three.at(1));
    three.at(1).launch();
    three.at(2).launch();
    await three.at(1).run.waitForOutput(/n2 waits for the leader of the other nodes: .*n2 lacks/);
    const areReady = await Promise.all([1, 2].map((at) => isReady(three.addresses[at])));
    expect(areReady).toEqual([false, false]);
    three.at(0).launch();
    await three.ready(0, 1, 2);
    expect((await fetch(`http://${three.addresses[1]}/kv/order`)).status).toBe(200);
    await waitUntilFull(three.at(1));
  });

  it('of a follower, then of the leader, is filled while writes go on', async () => {
    const three = await Nodes.start();
    const load = new Load(three.addresses, 'a', 4, 2);
    const leader = await leaderOf(three);
    const follower = (leader + 1) % 3;
    for (const at of [follower, leader]) {
      await three.stop('SIGKILL', [at]);
      lose(three.at(at));
      three.at(at).launch();
      await waitUntilFull(three.at(at));
    }
    await three.ready(0, 1, 2);
    // Both must be voters now.
    await three.stop('SIGKILL', [3 - leader - follower]);
    await load.more(50);
    await load.stop();
    three.at(3 - leader - follower).launch();
    await three.ready(0, 1, 2);
    expect(await load.check()).toEqual([]);
  });
});

it('an older copy of a disk is recognized, and a second node with the same id ends', async () => {
  const three = await Nodes.start();
  await three.stop('SIGKILL', [1]);
  const copy = temporaryFolder();
  copyFiles(three.at(1).folder, copy);
  three.at(1).launch();
  await three.ready(1);
  const [elsewhere = ''] = await freeAddresses(1);
  const second = await new NodeProcess('n2', elsewhere, three.at(1).flags).launch().ended;
  expect(second.code).toBe(1);
  const both = `one runs at ${three.addresses[1]}, and this one at ${elsewhere}`;
  expect(second.stderr).toContain(`two nodes have the id n2: ${both}`);
  expect(await isReady(three.addresses[1])).toBe(true);

  await three.stop('SIGKILL', [1]);
  lose(three.at(1));
  copyFiles(copy, three.at(1).folder);
  three.at(1).launch();
  await three.at(1).run.waitForOutput(/n2 gets its data .*n2 is out of date/);
  await three.at(1).run.waitForOutput(/n2 has all data up to entry \d+/);
});

it('restored files do not vote while the node that knows a newer state is down (G11)', async () => {
  const three = await Nodes.start();
  const leader = await leaderOf(three);
  const [restored, behind] = [(leader + 1) % 3, (leader + 2) % 3];
  await three.stop('SIGKILL', [behind]);
  three.at(restored).run.kill('SIGSTOP');
  const copy = temporaryFolder();
  copyFiles(three.at(restored).folder, copy);
  three.at(restored).run.kill('SIGCONT');
  await until('a write', async () => (await put(three.at(leader), 'order')) === 204);
  await three.stop('SIGKILL', [leader, restored]);
  lose(three.at(restored));
  copyFiles(copy, three.at(restored).folder);
  three.at(behind).launch();
  await three
    .at(restored)
    .launch()
    .waitForOutput(/waits for n\d.* may be an old copy/);
  expect(await isReady(three.addresses[behind])).toBe(false);
  three.at(leader).launch();
  await three.ready(0, 1, 2);
  expect((await fetch(`http://${three.addresses[restored]}/kv/order`)).status).toBe(200);
});

/** Moves n2 to a copy of its folder, writes without n3, kills all, and brings the original back. */
async function undoMove(three: Nodes): Promise<void> {
  const original = join(temporaryFolder(), 'original');
  // If n3 led, it would note how long the log of the copy is, and n2 would wait for another reason.
  await until('n1 leads', async () => {
    return (await new Run(['transfer', 'n1', '--nodes', three.addresses.join()]).ended).code === 0;
  });
  await three.stop('SIGKILL', [1]);
  renameSync(three.at(1).folder, original);
  copyFiles(original, three.at(1).folder);
  three.at(1).launch();
  await three.ready(0, 1, 2);
  await three.stop('SIGTERM', [2]);
  for (const key of ['a', 'b', 'c', 'd', 'order']) {
    await until('a write', async () => (await put(three.at(0), key)) === 204);
  }
  await three.stop('SIGTERM', [0, 1]);
  rmSync(three.at(1).folder, { recursive: true });
  renameSync(original, three.at(1).folder);
}

it('the folder from before a move does not vote against later writes (G11)', async () => {
  const three = await Nodes.start();
  await undoMove(three);
  await three
    .at(2)
    .launch()
    .waitForOutput(/listens/);
  // It waits for the leader if n3 has won an election meanwhile, as it can on a busy machine.
  await three
    .at(1)
    .launch()
    .waitForOutput(/waits for (n1|the leader)/);
  await until('a verdict', async () => /^No quorum: .* Start n1/.test(await verdict(three.at(2))));
  three.at(0).launch();
  await three.ready(0, 1, 2);
  expect((await fetch(`http://${three.addresses[1]}/kv/order`)).status).toBe(200);
});

it('a node reports that the others have lost committed entries', async () => {
  const three = await Nodes.start();
  await undoMove(three);
  // Now the disk of n2 has the newest incarnation, and n3 knows nothing else about it.
  writeFileSync(join(three.at(1).folder, 'incarnation-1000000'), '');
  for (const name of readdirSync(three.at(2).folder)) {
    if (/^(acknowledged|identity)/.test(name)) rmSync(join(three.at(2).folder, name));
  }
  for (const at of [1, 2]) three.at(at).launch();
  await three.ready(1, 2);
  // The new leader needs a later term than that of n1.
  for (let term = 0; term < 3; term += 1) {
    await new Run(['transfer', '--nodes', three.addresses.slice(1).join()]).ended;
  }
  await three
    .at(0)
    .launch()
    .waitForOutput(/n1 has committed entries that the leader lacks/);
  expect(await verdict(three.at(1))).toContain('n1 has committed entries that the leader lacks');
});

it('after rxraft resync, a node with a damaged log gets the data of the others', async () => {
  const three = await Nodes.start();
  await until('a write', async () => (await put(three.at(1), 'order')) === 204);
  const resync = () => new Run(['resync', '--data', three.at(1).folder]).ended;
  expect((await resync()).stderr).toContain('another process');
  await three.stop('SIGKILL', [1]);
  writeFileSync(join(three.at(1).folder, 'log-0000000001'), 'damaged');
  expect((await three.at(1).launch().ended).stderr).toContain(
    `rxraft resync --data ${three.at(1).folder}`,
  );
  const kept =
    String((await resync()).stdout)
      .trim()
      .split('\n')
      .at(-1) ?? '';
  expect(readFileSync(join(kept, 'log-0000000001'), 'utf8')).toBe('damaged');
  expect(await isCopy(kept)).toBe(true);
  three.at(1).launch();
  await waitUntilFull(three.at(1));
  expect((await fetch(`http://${three.addresses[1]}/kv/order?stale`)).status).toBe(200);
});

it('rxraft resync can be undone as it says, if the others are no majority', async () => {
  const three = await Nodes.start();
  await three.stop('SIGKILL', [1, 2]);
  const output = String((await new Run(['resync', '--data', three.at(1).folder]).ended).stdout);
  await three
    .at(1)
    .launch()
    .waitForOutput(/waits for the leader/);
  await three.stop('SIGKILL', [1]);
  expect(output).toContain('delete identity-*');
  const kept = output.trim().split('\n').at(-1) ?? '';
  for (const name of readdirSync(kept)) if (name.startsWith('identity-')) rmSync(join(kept, name));
  three.at(1).folder = kept;
  three.at(1).launch();
  await three.ready(0, 1);
});

it('rxraft resync refuses the folder of a node that has no others', async () => {
  const [address = ''] = await freeAddresses(1);
  const node = new NodeProcess('n1', address);
  await node.start();
  await node.stop();
  expect((await new Run(['resync', '--data', node.folder]).ended).stderr).toContain(
    'it must keep its data',
  );
});
