/** Writes a new file for a running node, from its snapshot and its log. */
import type { LogEntries } from '../../../lib/entries.js';
import { lastPosition, positionedEntries } from '../../../lib/entries.js';
import type { CommandReader } from '../../storage/store.js';
import type { Machine, Pieces } from '../machine.js';
import type { Batch } from '../operators/unloading.js';
import { loadEntriesToApply } from '../operators/unloading.js';
import { ReplicatedState } from '../state/replicated-state.js';
import type { Checkpoint } from './checkpoint.js';
import { checkpointOf } from './checkpoint.js';
import { readAhead, stepsOf } from './entry-steps.js';
import { Pace } from './pace.js';
import type { StateFile } from './state-file.js';

export interface Source {
  readonly snapshot: Pieces;
  /** Those after the snapshot. */
  readonly entries: LogEntries<Batch>;
  readonly reader: CommandReader | undefined;
}

/** The state stays hidden, because clients have seen a later one. */
export async function rebuild(
  machine: Machine,
  file: StateFile,
  { snapshot, entries, reader }: Source,
): Promise<Checkpoint> {
  const state = new ReplicatedState(machine);
  const pace = new Pace();
  file.unseen(await state.restore(snapshot));
  state.recent.reset(entries.prevPosition.index);
  for (const step of stepsOf(entries, 0)) {
    const loaded = (await loadEntriesToApply(step, reader)) as LogEntries<Uint8Array>;
    await readAhead(file, loaded, pace);
    for (const each of positionedEntries(loaded)) {
      file.unseen(() => state.replay(each));
      await file.makeRoom();
      if (pace.isDue) await pace.pause();
    }
  }
  return checkpointOf(state, lastPosition(entries), Infinity);
}
