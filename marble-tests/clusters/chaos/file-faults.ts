/** Faults of the file in which a node with `--on-disk` keeps its records. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { isRecordsFile, removeRecordsFile } from '../../../adapters/storage/disk/records-file.js';
import type { Fault, FaultContext } from './fault.js';
import type { Member } from './member.js';

/** The database and its write-ahead log. SQLite derives the shared memory from them. */
function pathsOf({ folder }: Member): string[] {
  return (existsSync(folder) ? readdirSync(folder) : [])
    .filter((name) => isRecordsFile(name) && !name.endsWith('-shm'))
    .map((name) => join(folder, name));
}

/** Skips the work if another fault has started the node again. */
async function whileDown(
  { random }: FaultContext,
  member: Member,
  work: () => unknown,
): Promise<void> {
  await (random.chance(0.5) ? member.crash() : member.stop());
  if (!member.isRunning) await work();
  await member.start();
}

async function damage({ random }: FaultContext, member: Member): Promise<void> {
  for (const path of pathsOf(member)) {
    // A running node deletes the file when it rebuilds.
    const file = await open(path, 'r+').catch(() => null);
    if (file === null) continue;
    const { size } = await file.stat();
    for (let left = size === 0 ? 0 : random.oneOf(1, 5, 50); left > 0; left -= 1) {
      const bytes = Buffer.alloc(random.oneOf(1, 512, 4096), random.oneOf(0, 0x5a));
      await file.write(bytes, 0, bytes.length, random.below(size));
    }
    await file.close();
  }
}

/** Sometimes the old database gets the newer write-ahead log. */
async function putOldCopy(context: FaultContext, member: Member): Promise<void> {
  const copies = new Map<string, Buffer>();
  await whileDown(context, member, () => {
    for (const path of pathsOf(member)) copies.set(path, readFileSync(path));
  });
  await context.pause(1000, 3000);
  await whileDown(context, member, async () => {
    if (context.random.chance(0.7)) await removeRecordsFile(member.folder);
    for (const [path, bytes] of copies) writeFileSync(path, bytes);
  });
}

/** Hits a node on disk. In half of all cases it prefers the leader. */
function ofFile(
  name: string,
  inject: (context: FaultContext, member: Member) => Promise<void>,
): Fault {
  return {
    name,
    run: async (context) => {
      const { cluster, random } = context;
      const all = cluster.members.filter(({ onDisk }) => onDisk);
      const leader = all.find(({ id }) => id === cluster.leader);
      const member = random.oneOf(leader, undefined) ?? random.pick(all);
      if (member === undefined) return;
      cluster.log(`${name} ${member.id}`);
      await inject(context, member);
    },
  };
}

export const fileFaults: readonly Fault[] = [
  // Two nodes swap their kinds, so that the cluster stays mixed.
  ofFile('change of kind', async (context, member) => {
    const other = context.random.pick(context.cluster.members.filter(({ onDisk }) => !onDisk));
    for (const each of other === undefined ? [member] : [member, other]) {
      await whileDown(context, each, () => (each.onDisk = !each.onDisk));
    }
  }),
  ofFile('deleted file', (context, member) =>
    whileDown(context, member, () => removeRecordsFile(member.folder)),
  ),
  ofFile('old copy of the file', putOldCopy),
  ofFile('damaged file', (context, member) =>
    whileDown(context, member, () => damage(context, member)),
  ),
  ofFile('damaged file of a running node', async (context, member) => {
    member.isFileDamaged = true;
    await damage(context, member);
    await context.pause(500, 2000);
    await member.start();
  }),
];
