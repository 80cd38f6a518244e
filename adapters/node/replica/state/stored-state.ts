/** Decides how a start reaches the state that the node has stored. */
import type { OperatorFunction } from 'rxjs';
import { identity } from 'rxjs';
import type { StateMachineAction } from '../../../../lib/index.js';
import { emptyEntries, lastPosition, truncate } from '../../../../lib/index.js';
import type { Checkpoint } from '../file/checkpoint.js';
import { bytesUpTo } from '../file/entry-steps.js';
import { rebuildSaved } from '../file/rebuild.js';
import type { Machine } from '../machine.js';
import type { Batch } from '../operators/unloading.js';
import type { ReplicaStore } from '../options.js';
import { storedCommitIndex } from './log-indexes.js';
import type { Rewritten } from './resumption.js';
import { resumeAt, Resumption } from './resumption.js';
import type { SavedState } from './snapshots.js';

/**
 * A node continues from the checkpoint of its file. Without one, a machine with a `loader` loads
 * snapshot and log as a whole. Any other machine gets the actions of the core as they are.
 */
export function loadStoredState<S>(
  { file, loader }: Machine,
  { recovered, reader }: ReplicaStore<S>,
  saved: SavedState<S>,
  checkpoint: Checkpoint | null,
): OperatorFunction<StateMachineAction<Batch, S>, Rewritten<S>> {
  // A node that has nothing on a disk may run in a marble diagram, which can't wait for a load.
  if (file === undefined && (loader === undefined || reader === undefined)) return identity;
  const { snapshot } = recovered;
  const log = recovered.entries ?? emptyEntries(snapshot?.position);
  const start = snapshot?.position.index ?? 0;
  const end = checkpoint?.position.index ?? storedCommitIndex(recovered);
  const backlog = { entries: end - start, bytes: bytesUpTo(log, end) - bytesUpTo(log, start) };
  if (checkpoint === null && (loader === undefined || backlog.bytes === 0)) return identity;
  const entries = truncate(log, end - log.prevPosition.index);
  const prepare = async (): Promise<Checkpoint> =>
    checkpoint ?? rebuildSaved(saved, snapshot, entries, reader);
  saved.onLost();
  const position = checkpoint?.position ?? lastPosition(entries);
  return resumeAt(position, new Resumption<S>(snapshot?.data ?? null, backlog, prepare));
}
