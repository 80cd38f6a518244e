/** Lost and copied disks together with a second event: a move, or other nodes that are down. */
import { readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { freeAddresses } from '../../free-addresses.js';
import { cleanUp, isReady, Run, temporaryFolder, until } from './cluster.js';
import { Nodes } from './nodes.js';
import { copyFiles, leaderOf, lose, put, verdict, waitUntilFull } from './disks.js';

afterEach(cleanUp);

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
