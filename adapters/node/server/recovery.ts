/**
 * Recovers a cluster from the folder of one node. Reducers see the position of each command, so the
 * old log must be applied as it is, and only the node's own program can do that. `rxraft recover`
 * therefore only writes the file `recovery`. The next start applies the log, and restores the
 * resulting state like a backup. It removes the file last, so an interrupted start is repeated.
 */
import { open, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { asyncScheduler, identity } from 'rxjs';
import * as v from 'valibot';
import type { Machine, Pieces } from '../replica/machine.js';
import { ReplicatedState } from '../replica/state/replicated-state.js';
import {
  fileMode,
  readAcknowledged,
  removeRecordsFile,
  renameFile,
  storeErrorOf,
  syncFolder,
  writeWhole,
} from '../../storage/disk/internal.js';
import { rejectOtherOwner } from '../../storage/internal.js';
import { StoreError } from '../../storage/index.js';
import type { NewCluster, StoppedNode } from './new-cluster.js';
import { keepOldFiles, removeReplaced, withStoppedNode, writeNewCluster } from './new-cluster.js';

const fileName = 'recovery';
const maxStepMs = 5;

const planSchema = v.object({
  cluster: v.string(),
  afterIndex: v.optional(v.pipe(v.number(), v.safeInteger())),
});

type RecoveryPlan = v.InferOutput<typeof planSchema>;

/** The caller has the lock of the folder. Resolves with the subfolder that keeps the old files. */
export async function planRecovery(folder: string, plan: RecoveryPlan): Promise<string | null> {
  const path = join(folder, fileName);
  try {
    const { copy } = await keepOldFiles(folder);
    await removeRecordsFile(folder);
    const file = await open(`${path}.part`, 'w', fileMode);
    try {
      await writeWhole(file, Buffer.from(JSON.stringify(plan)), 0);
      await file.sync();
    } finally {
      await file.close();
    }
    await renameFile(`${path}.part`, path);
    await syncFolder(folder);
    return copy;
  } catch (error) {
    throw storeErrorOf(folder, error);
  }
}

/** Rejects with a StoreError. */
export async function plannedRecovery(folder: string): Promise<RecoveryPlan | null> {
  const path = join(folder, fileName);
  const bytes = await readFile(path).catch((error: unknown) => {
    // Opening the store explains a folder that can't be used.
    const { code = '' } = error as NodeJS.ErrnoException;
    if (['ENOENT', 'ENOTDIR', 'EISDIR'].includes(code)) return null;
    throw storeErrorOf(folder, error);
  });
  try {
    return bytes && v.parse(planSchema, JSON.parse(bytes.toString()));
  } catch (cause) {
    throw new StoreError('failed', path, 'it is damaged: run rxraft recover again', { cause });
  }
}

export async function removeRecoveryPlan(folder: string): Promise<void> {
  await rm(join(folder, fileName), { force: true });
  await syncFolder(folder);
}

/**
 * Completes a planned recovery, if there is one. Call it before the store is opened. If the
 * machine can't apply the log, it rejects as a node would end, and leaves the folder unchanged.
 */
export async function completeRecovery(
  { folder, cluster, id }: Pick<NewCluster, 'folder' | 'cluster' | 'id'>,
  machine: Machine,
  change: (pieces: Pieces) => Pieces = identity,
): Promise<void> {
  if ((await plannedRecovery(folder)) === null) return;
  await withStoppedNode(folder, async (node) => {
    // Another process may have completed it before this one got the lock.
    const plan = await plannedRecovery(folder);
    if (plan === null) return;
    rejectOtherOwner(
      { cluster: plan.cluster, node: node.id },
      { cluster, node: id, where: folder },
    );
    if (node.cluster !== cluster) {
      const source = {
        index: node.last.index,
        term: node.term,
        time: node.writtenAt.toISOString(),
      };
      const { marks: saved = null } = await readAcknowledged(folder);
      machine.replay.open({ saved, note: () => undefined }, asyncScheduler);
      await withFile(machine, folder, async () => {
        const pieces = change((await replay(node, machine)).snapshot());
        await writeNewCluster({ ...plan, folder, id, source, pieces });
      });
    }
    await removeReplaced(folder);
    await removeRecoveryPlan(folder);
  });
}

/** Removes the machine's file afterwards. If the file fails, rejects with the cause. */
async function withFile(
  { file }: Machine,
  folder: string,
  use: () => Promise<void>,
): Promise<void> {
  if (file === undefined) return use();
  let fault: unknown;
  const watch = file.fault$.subscribe((error) => (fault ??= error));
  try {
    await use();
  } catch (error) {
    throw fault ?? error;
  } finally {
    watch.unsubscribe();
    await file.close();
    await removeRecordsFile(folder);
  }
}

/** Applies all entries: the lost nodes may have committed those that this one has not. */
async function replay(node: StoppedNode, machine: Machine): Promise<ReplicatedState> {
  const { pieces, entries } = node.state;
  const state = new ReplicatedState(machine);
  (await state.restore(pieces))();
  machine.replay.onRestored(node.state.position.index);
  let resumedAt = performance.now();
  for await (const { position, entry } of entries) {
    state.replay({ position, entry });
    await machine.file?.makeRoom();
    await machine.replay.verify(position.index);
    if (performance.now() - resumedAt < maxStepMs) continue;
    await setImmediate();
    resumedAt = performance.now();
  }
  return state;
}
