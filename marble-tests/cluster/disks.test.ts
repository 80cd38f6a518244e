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
import { afterEach, describe, expect, it } from 'vitest';
import { isCopy } from '../../adapters/storage/disk/copy-detection.js';
import { freeAddresses } from '../free-addresses.js';
import { cleanUp, Run, stopAll, temporaryFolder, until } from './cluster.js';
import { Load } from './load.js';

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

const isReady = async (address = ''): Promise<boolean> =>
  fetch(`http://${address}/ready`).then(
    ({ ok }) => ok,
    () => false,
  );

/** Leaves out the lock: a socket can't be copied. */
function copyFiles(from: string, to: string): void {
  cpSync(from, to, { recursive: true, filter: (path) => !path.includes('lock-') });
}

/** Three processes, each with its command line. */
class Three {
  readonly folder = temporaryFolder();
  readonly runs: Run[] = [];

  private constructor(readonly addresses: readonly string[]) {}

  static async start(): Promise<Three> {
    const three = new Three(await freeAddresses(3));
    for (const at of [0, 1, 2]) three.start(at);
    await three.ready(0, 1, 2);
    return three;
  }

  disk(at: number): string {
    return join(this.folder, `n${at + 1}`);
  }

  start(at: number, address = this.addresses[at] ?? '', data = this.disk(at)): Run {
    const peers = this.addresses
      .map((each, other) => `n${other + 1}=${each}`)
      .filter((_, other) => other !== at);
    const node = ['node', '--id', `n${at + 1}`, '--data', data, '--listen', address];
    const run = new Run([...node, '--peers', peers.join()]);
    if (data === this.disk(at)) this.runs[at] = run;
    return run;
  }

  async kill(...which: readonly number[]): Promise<void> {
    for (const at of which) this.runs[at]?.kill('SIGKILL');
    for (const at of which) await this.runs[at]?.ended;
  }

  /** A new file system has a folder `lost+found`. */
  lose(at: number): void {
    rmSync(this.disk(at), { recursive: true });
    mkdirSync(join(this.disk(at), 'lost+found'), { recursive: true });
  }

  async waitUntilFull(at: number): Promise<void> {
    const lines = shownLines(`n${at + 1}`, this.disk(at));
    expect(lines).toHaveLength(2);
    for (const line of lines) await this.runs[at]?.waitForOutput(line);
  }

  async ready(...which: readonly number[]): Promise<void> {
    for (const at of which) await until('ready', () => isReady(this.addresses[at]));
  }

  async put(at: number, key: string): Promise<number> {
    const options = { method: 'PUT', body: 'paid' };
    return (await fetch(`http://${this.addresses[at]}/kv/${key}`, options)).status;
  }

  async verdict(at: number): Promise<string> {
    const response = await fetch(`http://${this.addresses[at]}/status`);
    return ((await response.json()) as { readonly verdict: string }).verdict;
  }

  async leader(): Promise<number> {
    const status = (await (await fetch(`http://${this.addresses[0]}/status`)).json()) as {
      readonly leader: string;
    };
    return Number(status.leader.slice(1)) - 1;
  }
}

it('a node with an empty disk is found by the others when all of them have moved', async () => {
  const three = await Three.start();
  const moved = await freeAddresses(2);
  for (const at of [1, 2]) {
    await three.kill(at);
    three.start(at, moved[at - 1]);
    await until('it is ready', () => isReady(moved[at - 1]));
  }
  await three.kill(0);
  three.lose(0);
  // Its command line has the old addresses.
  three.start(0);
  await three.waitUntilFull(0);
});

it('a node that moves before it has its data again is found by the leader', async () => {
  const three = await Three.start();
  const leader = await three.leader();
  const other = (leader + 1) % 3;
  await three.kill(other);
  three.lose(other);
  await until('a write without it', async () => (await three.put(leader, 'barrier')) === 204);
  const status = await fetch(`http://${three.addresses[leader]}/status`);
  const { term, commit } = (await status.json()) as { term: number; commit: number };
  // As if it had been killed after it began to get its data.
  writeFileSync(join(three.disk(other), `lost-${term}-${commit}`), '');
  const [moved] = await freeAddresses(1);
  await three
    .start(other, moved)
    .waitForOutput(new RegExp(` has all data up to entry ${commit}, and is a voter$`, 'm'));
});

describe('an empty disk', () => {
  it('does not vote before a leader is found: a write that one node has is not lost', async () => {
    const three = await Three.start();
    await three.kill(2);
    await until('a write without n3', async () => (await three.put(0, 'order')) === 204);
    await three.kill(0, 1);
    three.lose(1);
    three.start(1);
    three.start(2);
    await three.runs[1]?.waitForOutput(/n2 waits for the leader of the other nodes: .*n2 lacks/);
    const areReady = await Promise.all([1, 2].map((at) => isReady(three.addresses[at])));
    expect(areReady).toEqual([false, false]);
    three.start(0);
    await three.ready(0, 1, 2);
    expect((await fetch(`http://${three.addresses[1]}/kv/order`)).status).toBe(200);
    await three.waitUntilFull(1);
  });

  it('of a follower, then of the leader, is filled while writes go on', async () => {
    const three = await Three.start();
    const load = new Load(three.addresses, 'a', 4, 2);
    const leader = await three.leader();
    const follower = (leader + 1) % 3;
    for (const at of [follower, leader]) {
      await three.kill(at);
      three.lose(at);
      three.start(at);
      await three.waitUntilFull(at);
    }
    await three.ready(0, 1, 2);
    // Both must be voters now.
    await three.kill(3 - leader - follower);
    const begin = performance.now();
    await until('a write', async () => load.acknowledgedAt > begin + 100);
    await load.stop();
    three.start(3 - leader - follower);
    await three.ready(0, 1, 2);
    expect(load.acknowledged.size).toBeGreaterThan(50);
    expect(await load.check()).toEqual([]);
  });
});

it('an older copy of a disk is recognized, and a second node with the same id ends', async () => {
  const three = await Three.start();
  await three.kill(1);
  copyFiles(three.disk(1), join(three.folder, 'copy'));
  three.start(1);
  await three.ready(1);
  const [elsewhere = ''] = await freeAddresses(1);
  const second = await three.start(1, elsewhere, join(three.folder, 'other')).ended;
  expect(second.code).toBe(1);
  const both = `one runs at ${three.addresses[1]}, and this one at ${elsewhere}`;
  expect(second.stderr).toContain(`two nodes have the id n2: ${both}`);
  expect(await isReady(three.addresses[1])).toBe(true);

  await three.kill(1);
  three.lose(1);
  copyFiles(join(three.folder, 'copy'), three.disk(1));
  three.start(1);
  await three.runs[1]?.waitForOutput(/n2 gets its data .*n2 is out of date/);
  await three.runs[1]?.waitForOutput(/n2 has all data up to entry \d+/);
});

it('restored files do not vote while the node that knows a newer state is down (G11)', async () => {
  const three = await Three.start();
  const leader = await three.leader();
  const [restored, behind] = [(leader + 1) % 3, (leader + 2) % 3];
  await three.kill(behind);
  three.runs[restored]?.kill('SIGSTOP');
  copyFiles(three.disk(restored), join(three.folder, 'copy'));
  three.runs[restored]?.kill('SIGCONT');
  await until('a write', async () => (await three.put(leader, 'order')) === 204);
  await three.kill(leader, restored);
  three.lose(restored);
  copyFiles(join(three.folder, 'copy'), three.disk(restored));
  three.start(behind);
  await three.start(restored).waitForOutput(/waits for n\d.* may be an old copy/);
  expect(await isReady(three.addresses[behind])).toBe(false);
  three.start(leader);
  await three.ready(0, 1, 2);
  expect((await fetch(`http://${three.addresses[restored]}/kv/order`)).status).toBe(200);
});

/** Moves n2 to a copy of its folder, writes without n3, kills all, and brings the original back. */
async function undoMove(three: Three): Promise<void> {
  const original = join(three.folder, 'original');
  // If n3 led, it would note how long the log of the copy is, and n2 would wait for another reason.
  await until('n1 leads', async () => {
    return (await new Run(['transfer', 'n1', '--nodes', three.addresses.join()]).ended).code === 0;
  });
  await three.kill(1);
  renameSync(three.disk(1), original);
  copyFiles(original, three.disk(1));
  three.start(1);
  await three.ready(0, 1, 2);
  await stopAll(three.runs.slice(2));
  for (const key of ['a', 'b', 'c', 'd', 'order']) {
    await until('a write', async () => (await three.put(0, key)) === 204);
  }
  await stopAll(three.runs.slice(0, 2));
  rmSync(three.disk(1), { recursive: true });
  renameSync(original, three.disk(1));
}

it('the folder from before a move does not vote against later writes (G11)', async () => {
  const three = await Three.start();
  await undoMove(three);
  await three.start(2).waitForOutput(/listens/);
  // It waits for the leader if n3 has won an election meanwhile, as it can on a busy machine.
  await three.start(1).waitForOutput(/waits for (n1|the leader)/);
  await until('a verdict', async () => /^No quorum: .* Start n1/.test(await three.verdict(2)));
  three.start(0);
  await three.ready(0, 1, 2);
  expect((await fetch(`http://${three.addresses[1]}/kv/order`)).status).toBe(200);
});

it('a node reports that the others have lost committed entries', async () => {
  const three = await Three.start();
  await undoMove(three);
  // Now the disk of n2 has the newest incarnation, and n3 knows nothing else about it.
  writeFileSync(join(three.disk(1), 'incarnation-1000000'), '');
  for (const name of readdirSync(three.disk(2))) {
    if (/^(acknowledged|identity)/.test(name)) rmSync(join(three.disk(2), name));
  }
  for (const at of [1, 2]) three.start(at);
  await three.ready(1, 2);
  // The new leader needs a later term than that of n1.
  for (let term = 0; term < 3; term += 1) {
    await new Run(['transfer', '--nodes', three.addresses.slice(1).join()]).ended;
  }
  await three.start(0).waitForOutput(/n1 has committed entries that the leader lacks/);
  expect(await three.verdict(1)).toContain('n1 has committed entries that the leader lacks');
});

it('after rxraft resync, a node with a damaged log gets the data of the others', async () => {
  const three = await Three.start();
  await until('a write', async () => (await three.put(1, 'order')) === 204);
  const resync = () => new Run(['resync', '--data', three.disk(1)]).ended;
  expect((await resync()).stderr).toContain('another process');
  await three.kill(1);
  writeFileSync(join(three.disk(1), 'log-0000000001'), 'damaged');
  expect((await three.start(1).ended).stderr).toContain(`rxraft resync --data ${three.disk(1)}`);
  const kept =
    String((await resync()).stdout)
      .trim()
      .split('\n')
      .at(-1) ?? '';
  expect(readFileSync(join(kept, 'log-0000000001'), 'utf8')).toBe('damaged');
  expect(await isCopy(kept)).toBe(true);
  three.start(1);
  await three.waitUntilFull(1);
  expect((await fetch(`http://${three.addresses[1]}/kv/order?stale`)).status).toBe(200);
});

it('rxraft resync can be undone as it says, if the others are no majority', async () => {
  const three = await Three.start();
  await three.kill(1, 2);
  const output = String((await new Run(['resync', '--data', three.disk(1)]).ended).stdout);
  await three.start(1).waitForOutput(/waits for the leader/);
  await three.kill(1);
  expect(output).toContain('delete identity-*');
  const kept = output.trim().split('\n').at(-1) ?? '';
  for (const name of readdirSync(kept)) if (name.startsWith('identity-')) rmSync(join(kept, name));
  three.start(1, undefined, kept);
  await three.ready(0, 1);
});

it('rxraft resync refuses the folder of a node that has no others', async () => {
  const [address = ''] = await freeAddresses(1);
  const data = ['--data', temporaryFolder()];
  const node = new Run(['node', '--alone', '--id', 'n1', '--listen', address, ...data]);
  await until('it is ready', () => isReady(address));
  node.kill('SIGTERM');
  await node.ended;
  expect((await new Run(['resync', ...data]).ended).stderr).toContain('it must keep its data');
});
