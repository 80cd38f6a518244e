/** Builds the state from snapshot and log: at a start, or in place of a damaged file. */
import type { LogEntries } from '../../../lib/entries.js';
import { lastPosition, positionedEntries } from '../../../lib/entries.js';
import type { LogIndex } from '../../../lib/position.js';
import type { CommandReader } from '../../storage/store.js';
import type { Machine, Pieces } from '../machine.js';
import type { Batch } from '../operators/unloading.js';
import { loadEntriesToApply } from '../operators/unloading.js';
import type { Loader, Pause } from '../state/loader.js';
import { ReplicatedState } from '../state/replicated-state.js';
import type { Checkpoint } from './checkpoint.js';
import { checkpointOf } from './checkpoint.js';
import { readAhead, stepsOf } from './entry-steps.js';
import { Pace } from './pace.js';

export interface Source {
  readonly snapshot: Pieces;
  /** Of the snapshot. 0: it is the initial state. */
  readonly index: LogIndex;
  readonly entries: LogEntries<Batch>;
  readonly reader: CommandReader | undefined;
}

/** The state stays hidden, because clients may have seen a later one. */
export async function rebuild(
  machine: Machine,
  loader: Loader,
  { snapshot, index, entries, reader }: Source,
  pause: Pause,
): Promise<Checkpoint> {
  const state = new ReplicatedState(machine);
  let pace = new Pace();
  const { file } = machine;
  loader.unseen(await state.restore(snapshot));
  state.hasData = index > 0;
  state.recent.reset(index);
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
