/** Builds the state from snapshot and log: at a start, or in place of a damaged file. */
import type { LogEntries, LogIndex, Snapshot } from '../../../../lib/index.js';
import { lastPosition, positionedEntries } from '../../../../lib/index.js';
import type { CommandReader } from '../../../storage/internal.js';
import type { Machine, Pieces } from '../machine.js';
import type { Batch } from '../operators/unloading.js';
import { loadEntriesToApply } from '../operators/unloading.js';
import { RecentCommands } from '../recent-commands.js';
import type { Loader, Pause } from '../state/loader.js';
import { ReplicatedState } from '../state/replicated-state.js';
import { initialSnapshot } from '../state/snapshot-head.js';
import type { SavedState } from '../state/snapshots.js';
import type { Checkpoint } from './checkpoint.js';
import { checkpointOf } from './checkpoint.js';
import { readAhead, stepsOf } from './entry-steps.js';
import { Pace } from './pace.js';

interface Source {
  readonly snapshot: Pieces;
  /** Of the snapshot. 0: it is the initial state. */
  readonly index: LogIndex;
  readonly entries: LogEntries<Batch>;
  readonly reader: CommandReader | undefined;
}

/** Prepares a Resumption at the last of the entries, for a machine with a file or a loader. */
export function rebuildSaved<S>(
  saved: SavedState<S>,
  base: Snapshot<S> | null,
  entries: LogEntries<Batch>,
  reader: CommandReader | undefined,
): Promise<Checkpoint> {
  const { state, pause } = saved;
  const loader = saved.loader as Loader;
  const snapshot = base === null ? initialSnapshot : saved.read(base.data);
  const source = { snapshot, index: base?.position.index ?? 0, entries, reader };
  return loader.load(() => rebuild(state.machine, loader, source, pause), pause);
}

/** The state stays hidden, because clients may have seen a later one. */
async function rebuild(
  machine: Machine,
  loader: Loader,
  { snapshot, index, entries, reader }: Source,
  pause: Pause,
): Promise<Checkpoint> {
  const recent = new RecentCommands();
  const state = new ReplicatedState(machine, recent);
  let pace = new Pace();
  const { file } = machine;
  loader.unseen(await state.restore(snapshot));
  state.hasData = index > 0;
  recent.reset(index);
  for (const step of stepsOf(entries, index)) {
    const loaded = (await loadEntriesToApply(step, reader)) as LogEntries<Uint8Array>;
    if (file) await readAhead(file, loaded, pace);
    for (const each of positionedEntries(loaded)) {
      loader.unseen(() => state.replay(each));
      await file?.makeRoom();
      if (!pace.isDue) continue;
      await pause();
      pace = new Pace();
    }
  }
  return checkpointOf(state, lastPosition(entries), Infinity);
}
