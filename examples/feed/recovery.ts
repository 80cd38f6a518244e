/** Backups, and new clusters: an empty one, one from a backup, and one from a surviving node. */
import { randomBytes } from 'node:crypto';
import { mkdir, readFile, rename, symlink, writeFile } from 'node:fs/promises';
import { comparePositions, lastPosition, origin, type LogPosition } from 'rxraft';
import { valueCodec } from 'rxraft/codec';
import { seedStore, type Store } from 'rxraft/storage';
import { ownerOf } from 'rxraft/storage/disk';
import { ask } from './admin.js';
import { currentCluster, home, ids, openStore } from './place.js';
import { leader, running } from './processes.js';

const backups = valueCodec<{ position: LogPosition; data: Uint8Array }>();

export async function backUp(file: string): Promise<void> {
  const backup = await ask((await leader()).id, 'backup');
  await writeFile(`${file}.new`, backups.encode(backup), { flush: true });
  await rename(`${file}.new`, file);
  console.log(`${file} has the state at entry ${backup.position.index}`);
}

function decodeBackup(file: string, content: Uint8Array) {
  try {
    const { position, data } = backups.decode(content);
    if (!(data instanceof Uint8Array)) throw new Error('it has no data');
    return { position, data };
  } catch (error) {
    throw new Error(`${file} is not a backup, or is incomplete: ${String(error)}`);
  }
}

export async function restore(file: string, voters: string[]): Promise<void> {
  const source = decodeBackup(file, await readFile(file));
  await requireStopped();
  await createCluster(voters, (store) => seedStore(store, source, voters));
}

export async function recover(survivor: string, voters: string[]): Promise<void> {
  const ends = await logEnds();
  const end = ends.get(survivor);
  if (end === undefined) throw new Error(`${survivor} has no data`);
  for (const [id, other] of ends) {
    if (comparePositions(other, end) > 0) throw new Error(`${id} has a newer log: recover from it`);
  }
  const source = await openStore(currentCluster(), survivor);
  await createCluster(voters, (store) => seedStore(store, source, voters));
  await source.close();
}

/** Where the log of each node on this machine ends. */
export async function logEnds(): Promise<Map<string, LogPosition>> {
  await requireStopped();
  const ends = new Map<string, LogPosition>();
  for (const id of ids) {
    if ((await ownerOf(`${home}/current/${id}`)) === null) continue;
    const store = await openStore(currentCluster(), id);
    const { entries, snapshot } = store.recovered;
    ends.set(id, entries ? lastPosition(entries) : (snapshot?.position ?? origin));
    await store.close();
  }
  return ends;
}

/** The folders of the old cluster stay, and `current` changes last. */
export async function createCluster(
  voters: string[],
  seed?: (store: Store<Uint8Array, Uint8Array>) => Promise<unknown>,
): Promise<void> {
  const cluster = `feed-${randomBytes(4).toString('hex')}`;
  await mkdir(`${home}/${cluster}`, { recursive: true });
  for (const id of voters) {
    const store = await openStore(cluster, id);
    await (seed ? seed(store) : store.close());
  }
  if (seed) console.log(`The old cluster stays in ${home}/${currentCluster()}`);
  await symlink(cluster, `${home}/${cluster}.link`);
  await rename(`${home}/${cluster}.link`, `${home}/current`);
  console.log(`The new cluster ${cluster} has the voters ${voters.join(', ')}`);
}

async function requireStopped(): Promise<void> {
  const [node] = await running();
  if (node !== undefined) throw new Error(`${node.id} still runs: stop all nodes first`);
}
