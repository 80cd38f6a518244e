/** Empties the folder of a stopped node, so that it gets the data of the others at its start. */
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { origin } from '../../../../lib/index.js';
import {
  hasReplicaMarks,
  lockFolder,
  markAsCopy,
  rejectUnmigrated,
  removeIdentities,
  removeRecordsFile,
  syncFolder,
  writeLostPosition,
} from '../../../storage/disk/internal.js';
import { StoreError } from '../../../storage/index.js';
import type { FolderKind } from '../../../node/server/internal.js';
import {
  keepOldFiles,
  noData,
  removeRecoveryPlan,
  withStoppedNode,
} from '../../../node/server/internal.js';

/**
 * Moves the files of a stopped node into a subfolder, and resolves with its path as `copy`. They
 * may be damaged. Rejects with a StoreError if the node runs, has no data, or is needed for a
 * majority.
 */
export async function setDataAside(folder: string): Promise<{ copy: string; kind: FolderKind }> {
  await rejectUnmigrated(folder);
  const names = existsSync(folder) ? await readdir(folder) : [];
  if (!names.some((name) => /^(log-|snapshot-|acknowledged)/.test(name))) throw noData(folder);
  const node = await withStoppedNode(folder, async (each) => ({
    ...each,
    kind: await each.kind(),
  })).catch(() => null);
  if (node?.config.voters.includes(node.id) === true && node.config.voters.length < 3) {
    const text = 'the cluster has no majority without this node, so it must keep its data';
    throw new StoreError('failed', folder, text);
  }
  const kind = node?.kind ?? ((await hasReplicaMarks(folder)) ? 'replica' : 'unknown');
  const lock = await lockFolder(folder);
  try {
    const { old, copy } = await keepOldFiles(folder);
    if (copy === null) throw noData(folder);
    // If this is interrupted, the node must not vote with the files that are left.
    await writeLostPosition(folder, origin);
    await markAsCopy(folder);
    await removeRecoveryPlan(folder);
    await removeRecordsFile(folder);
    for (const name of old) if (!/^(lost|identity)-/.test(name)) await rm(join(folder, name));
    await syncFolder(folder);
    await removeIdentities(folder);
    return { copy, kind };
  } finally {
    await lock.release();
  }
}
