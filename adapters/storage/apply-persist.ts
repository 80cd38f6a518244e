/** The effect of `persist` actions on the content of a store. */
import type { StorageAction } from '../../lib/action.js';
import type { Recovered } from '../../lib/config.js';
import { triedAfterOf } from '../../lib/config.js';
import { MutableLog } from './mutable-log.js';

/**
 * Returns what a store holds after one `persist`, or several in order. `saved` is `{}` for a new
 * store, and is not changed. Each call copies the list of entries once, so pass a whole batch or
 * journal. Throws a RangeError if an action does not fit the log.
 *
 * The `triedAfter` of a `hardState` is returned as a field of `entries`, where `raft` finds it.
 */
export function applyPersist<C, S>(
  saved: Partial<Recovered<C, S>>,
  actions: StorageAction<C, S> | Iterable<StorageAction<C, S>>,
): Recovered<C, S> {
  const { clusterId: savedId, triedAfter: savedTerm, ...kept } = saved;
  let { currentTerm = 0, votedFor = null, snapshot = null } = saved;
  let clusterId = savedId;
  let triedAfter = savedTerm ?? triedAfterOf(kept);
  const log = new MutableLog<C>();
  if (snapshot) log.compactTo(snapshot.position);
  if (saved.entries) log.replaceAfter(saved.entries);
  for (const action of Symbol.iterator in actions ? actions : [actions]) {
    if (action.snapshot) log.compactTo(action.snapshot.position);
    if (action.entries) log.replaceAfter(action.entries);
    if (action.hardState) ({ currentTerm, votedFor, clusterId, triedAfter } = action.hardState);
    snapshot = action.snapshot ?? snapshot;
  }
  const hardState = { currentTerm, votedFor, ...(clusterId !== undefined && { clusterId }) };
  // A release without the field would keep it beside `entries`, while it adds untried ones.
  const entries = { ...log.entries(), ...(triedAfter !== undefined && { triedAfter }) };
  return { generation: 0, ...kept, ...hardState, snapshot, entries };
}
