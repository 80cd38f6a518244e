/**
 * The steps that a node adds for data that takes long to load, or that does not fit into memory:
 * a store with a `reader`, and a machine with a `file`, a `loader` or ranks.
 */
import { startPriority } from './duties/loading-priority.js';
import { priorities } from './duties/loading.js';
import { openStateFile } from './file/checkpoint.js';
import { filedState } from './file/filed-state.js';
import { checkSnapshot } from './file/snapshot-check.js';
import { unloadWaitingEntries } from './operators/unloading.js';
import { loadStoredState } from './state/stored-state.js';

export const largeData = {
  openStateFile,
  loadStoredState,
  filedState,
  checkSnapshot,
  startPriority,
  priorities,
  unloadWaitingEntries,
};

export type LargeData = typeof largeData;
