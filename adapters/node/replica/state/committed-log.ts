/** What an archiver reads of a running node: its snapshot, and the applied entries after it. */
import { merge } from 'rxjs';
import { origin } from '../../../../lib/index.js';
import type { Duty } from '../duties/duty.js';
import { onEach } from '../duties/duty.js';
import type { NodeParts } from '../node-parts.js';
import type { Core } from '../operators/core.js';
import { loadEntries } from '../operators/unloading.js';
import type { CommittedLog, LogArchiver } from '../log-archiver.js';
import type { ReplicaStore } from '../options.js';
import type { NodeState } from './node-state.js';
import { initialSnapshot } from './snapshot-head.js';

/** A read ends at either limit, so that it blocks the node only briefly. */
const maxRead = { entries: 1024, bytes: 512 << 10 };

export function archiveDuty<S>(
  archiver: LogArchiver,
  { options, tracker, upkeep }: NodeParts,
  { recovered, reader, snapshots: files }: ReplicaStore<S>,
  state: NodeState<S>,
  core: Core<S>['node'],
): Duty<S> {
  let stored = recovered.snapshot;
  const log: CommittedLog = {
    id: options.id,
    cluster: options.identity?.().cluster ?? '',
    scheduler: upkeep,
    applied$: state.log.appliedIndex$,
    get history() {
      return tracker.history$.value;
    },
    get index() {
      return Math.max(state.log.appliedIndex, stored?.position.index ?? 0);
    },
    get compactedIndex() {
      return core.compactedIndex;
    },
    get snapshot() {
      if (stored === null) return { position: origin, bytes: 0, pieces: () => initialSnapshot };
      const { position, data } = stored;
      return { position, bytes: files.describe(data).bytes, pieces: () => files.read(data) };
    },
    mayReach: (index) => core.role !== 'leader' || index <= core.log.lastPosition.index,
    termAt: (index) => core.log.positionAt(index)?.term ?? null,
    takeSnapshot: () => state.snapshots.take(),
    read: (after, upTo) => {
      if (after < core.compactedIndex) return Promise.resolve(null);
      const { length, commands } = core.log.slice(after, Math.min(upTo, after + maxRead.entries));
      let count = 0;
      for (let bytes = 0; count < length && bytes < maxRead.bytes; count += 1) {
        bytes += commands?.[count]?.length ?? 0;
      }
      return loadEntries(core.log.slice(after, after + count), reader);
    },
  };
  return ({ action$ }) =>
    merge(
      onEach(action$, (action) => {
        if (action.type === 'persist') stored = action.snapshot ?? stored;
      }),
      archiver.duty(log),
    );
}
