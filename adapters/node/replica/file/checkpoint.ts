/** What a node stores with the state in a file, and whether a start can continue from it. */
import { contains, origin } from '../../../../lib/index.js';
import type { LogPosition } from '../../../../lib/index.js';
import { samePosition } from '../../../../lib/internal.js';
import { pack, unpackList } from '../../../codec/internal.js';
import type { NodeOptions, ReplicaStore } from '../options.js';
import { OwnLog } from '../start/own-log.js';
import { lastDataIndex } from '../state/log-indexes.js';
import { historyNote } from '../state/notes.js';
import type { ReplicatedState } from '../state/replicated-state.js';
import { concat } from '../state/replicated-state.js';
import { headOf } from '../state/snapshot-head.js';
import type { StateFile } from './state-file.js';
import { damageOf, rebuildWarning } from './state-file.js';

export interface Checkpoint {
  /** Of the last applied entry. */
  readonly position: LogPosition;
  readonly hasData: boolean;
  /** The last changes, so that watches continue. */
  readonly recent: Uint8Array;
  /** See `ReplicatedState.ownPieces`. */
  readonly pieces: Iterable<Uint8Array>;
}

export function checkpointOf(
  state: ReplicatedState,
  position: LogPosition,
  recentBytes: number,
): Checkpoint {
  const recent = state.recent?.save(recentBytes) ?? pack([position.index]);
  return { position, hasData: state.hasData, recent, pieces: state.ownPieces() };
}

export function packCheckpoint(checkpoint: Checkpoint): Iterable<Uint8Array> {
  const { position, hasData, recent, pieces } = checkpoint;
  return concat([pack([position.term, position.index, Number(hasData)]), recent], pieces);
}

/** Null: the file is empty now, and the node loads snapshot and log. Rejects with a StoreError. */
export async function openStateFile<S>(
  file: StateFile,
  store: ReplicaStore<S>,
  { id, machine }: NodeOptions,
): Promise<Checkpoint | null> {
  const { recovered } = store;
  const opened = await file.open().catch(damageOf);
  const found = typeof opened === 'string' ? opened : await matchWithLog(opened, store);
  if (typeof found === 'string') {
    if (lastDataIndex(recovered) > 0) machine.warn(rebuildWarning(id, found));
  } else if (found.position.index > 0) {
    // Only committed entries are applied, and the store may have noted fewer.
    const commitIndex = Math.max(recovered.commitIndex ?? 0, found.position.index);
    Object.assign(recovered, { commitIndex });
    return found;
  }
  await file.clear();
  return null;
}

/** Within one history, logs with the same position have the same entries up to it (§5.3). */
async function matchWithLog<S>(
  [first, recent, ...pieces]: readonly Uint8Array[],
  store: ReplicaStore<S>,
): Promise<Checkpoint | string> {
  const [term, index, hasData] = unpackList(first as Uint8Array) as [number, number, number];
  const position = { term, index };
  const { entries, snapshot } = store.recovered;
  const base = snapshot?.position ?? origin;
  if (index < base.index) return 'is older than the snapshot';
  const isInLog = entries === null ? samePosition(base, position) : contains(entries, position);
  if (!isInLog) return 'has entries that the log lacks';
  const log = new OwnLog();
  log.onOpened({ ...store.recovered, commitIndex: index }, await notesOf(store));
  const history = headOf(pieces[0] as Uint8Array).notes.get(historyNote) ?? null;
  if (history !== log.storedHistory) return 'is of another cluster';
  return { position, hasData: hasData === 1, recent: recent as Uint8Array, pieces };
}

/** Rejects if the snapshot is damaged. The file may then be the only copy, and must stay. */
async function notesOf<S>({ recovered, snapshots }: ReplicaStore<S>): Promise<Map<string, string>> {
  const pieces = recovered.snapshot === null ? [] : snapshots.read(recovered.snapshot.data);
  for await (const piece of pieces) return headOf(piece).notes;
  return new Map();
}
