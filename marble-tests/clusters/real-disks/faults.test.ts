/**
 * Three nodes on real file systems lose power and run out of space. The seed chooses the order of
 * the moments, the nodes, the delays and the free space.
 *
 * The file systems are ext4 in image files, so the suite needs root on Linux. It does not model the
 * cache of a device.
 */
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, it } from 'vitest';
import { removeRecordsFile } from '../../../adapters/storage/disk/records-file.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { cleanUp, isReady, until } from '../processes/cluster.js';
import { freeAddresses } from '../../free-addresses.js';
import { seed, shareOf } from '../../search.js';
import { Image } from './image.js';
import { Ledger } from './ledger.js';
import { Member } from './member.js';

afterEach(cleanUp);

type Step = (member: Member, random: Random) => Promise<void>;

/** Each resolves when the node has reached that moment. */
const moments = {
  'under writes': (_, random) => sleep(random.below(3000)),
  'during a snapshot': async (member) => {
    let hasEnded = false;
    void member.snapshot().then(() => (hasEnded = true));
    await until('a snapshot begins', async () => hasEnded || member.hasFile(/^snapshot.*part$/));
  },
  'after a snapshot': async (member) => {
    expect(await member.snapshot()).toMatchObject({ type: 'snapshotTaken' });
  },
  'during a rebuild': async (member) => {
    await member.kill();
    await removeRecordsFile(member.folder);
    member.start();
    await member.run.waitForOutput(/rebuilds/);
  },
  'while an empty node loads': async (member, random) => {
    await member.kill();
    rmSync(member.folder, { recursive: true });
    member.start();
    const name = random.oneOf(/^snapshot/, /^snapshot-\w+$/);
    await until('a snapshot arrives', async () => member.hasFile(name));
  },
  'during the fill of an index': async (member) => {
    await member.kill();
    member.indexed = ['x', member.indexed.includes('y') ? 'z' : 'y'];
    member.start();
    await until('the fill begins', async () => {
      const reply = await fetch(`http://${member.address}/readyz`).catch(() => null);
      return reply !== null && ((await reply.text()).includes('rows.by_') || reply.ok);
    });
  },
} satisfies Record<string, Step>;

type Moment = keyof typeof moments;

async function losePower(member: Member): Promise<void> {
  await member.kill();
  await member.image.losePower();
}

/** Each leaves the node stopped. */
const faults = {
  'a power loss': losePower,
  'a full disk': async (member, random) => {
    const [freeBytes, losesPower] = [random.oneOf(0, random.below(2e6)), random.chance(0.5)];
    await member.image.fill(freeBytes);
    // A node without a leader writes nothing, and so does not end.
    await Promise.race([member.run.ended, sleep(5000)]);
    if (member.run.hasEnded) expect(member.run.output).toMatch(/has ended: .*(space|disk)/);
    await (losesPower ? losePower(member) : member.kill());
    await member.image.free();
  },
} satisfies Record<string, Step>;

async function untilAllReady(members: readonly Member[]): Promise<void> {
  for (const { id, address } of members) {
    const holds = (): Promise<boolean> => {
      expect(members.flatMap(({ run }) => (run.hasEnded ? run.output : []))).toEqual([]);
      return isReady(address);
    };
    // On a busy machine, the fill of an index takes more than a minute.
    await until(`${id} is ready`, holds, 300_000);
  }
}

async function startCluster(kind: string): Promise<Member[]> {
  const [a = '', b = '', c = '', ...controls] = await freeAddresses(6);
  const nodes = { a, b, c };
  const members: Member[] = [];
  for (const id of Object.keys(nodes)) {
    const control = controls.pop() as string;
    members.push(new Member(await Image.create(), { kind, id, nodes, control }));
  }
  await untilAllReady(members);
  return members;
}

it.each(
  shareOf<[string, keyof typeof faults]>([
    ['store', 'a power loss'],
    ['app', 'a power loss'],
    ['store', 'a full disk'],
    ['app', 'a full disk'],
  ]),
)('the %s keeps all acknowledged writes through %s', async (kind, fault) => {
  const random = new Random(seed);
  const members = await startCluster(kind);
  const ledger = new Ledger(members);
  await ledger.fill();
  // A restart drops the log before a snapshot, so an empty node will get a snapshot.
  await Promise.all(members.map((each) => each.snapshot()));
  await Promise.all(members.map((each) => each.kill().then(() => each.start())));
  await untilAllReady(members);

  const rounds = Object.keys(moments).filter((name) => kind === 'app' || !name.includes('index'));
  while (rounds.length > 0) {
    const [moment] = rounds.splice(random.below(rounds.length), 1) as [Moment];
    const member = random.pick(members) as Member;
    const struck = random.oneOf([member], members);
    const ids = struck.map(({ id }) => id).join();
    console.log(
      `${ledger.acknowledged.size} writes; ${fault} of ${ids}, ${moment} on ${member.id}`,
    );
    await ledger.during(async () => {
      await sleep(random.below(1500));
      await moments[moment](member, random);
      await sleep(random.below(random.oneOf(30, 400)));
      await Promise.all(struck.map((each) => faults[fault](each, random)));
      for (const each of struck) each.start();
      await untilAllReady(members);
    });
    for (const each of members) await ledger.check(each);
    if (moment === 'after a snapshot') expect(member.run.output).not.toContain('rebuilds');
  }
});
