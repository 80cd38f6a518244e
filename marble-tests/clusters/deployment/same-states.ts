/** At one index of one history, all runs of all nodes must have the same records and sessions. */
import { createHash } from 'node:crypto';
import { ReplicatedState } from '../../../adapters/node/replica/state/replicated-state.js';
import { allKeys } from '../../../adapters/data/store/keys.js';
import type { Records } from '../../../adapters/data/store/records.js';
import { Store } from '../../../adapters/data/store/store.js';
import type { Cluster } from './cluster.js';
import { inspect } from './page-file.js';
import type { Process } from './system.js';

/** Reading all records is slow, so only these entries do it. */
const everyEntries = 16;

/** `historyOf`: any object that the nodes of one history share. */
export function compareStates(cluster: Cluster, historyOf: (process: Process) => unknown): void {
  const { system } = cluster;
  const histories = new Map<unknown, Map<string, string>>();
  const compare = (what: string, digest: string): void => {
    const history = historyOf(system.current);
    const digests = histories.get(history) ?? new Map<string, string>();
    const first = digests.get(what) ?? digest;
    cluster.hold(digest === first, `${system.current.id} has other ${what}: ${digest}, ${first}`);
    histories.set(history, digests.set(what, first));
  };
  const isNode = (): boolean => historyOf(system.current) !== undefined;
  const applyItem = Reflect.get(ReplicatedState.prototype, 'apply');
  system.replace(ReplicatedState.prototype, {
    apply(this: ReplicatedState, ...[item, at]: Parameters<typeof applyItem>) {
      if (isNode() && at.offset === 0 && 'command' in item)
        compare(`sessions before entry ${at.index}`, digestOf(this.sessions.pieces()));
      return applyItem.call(this, item, at);
    },
  });
  const apply = Reflect.get(Store.prototype, 'apply');
  system.replace(Store.prototype, {
    apply(this: Store, ...args: Parameters<typeof apply>) {
      if (!isNode()) return apply.call(this, ...args);
      const [, { index, offset }] = args;
      const { keys, timers } = this.keyspace;
      const place = `before command ${offset} of entry ${index}`;
      compare(`sizes ${place}`, [keys.size, keys.bytes, timers.size, timers.bytes].join());
      if (offset === 0 && index % everyEntries === 0)
        compare(`records ${place}`, [keys, timers].map(contentOf).join());
      const applied = apply.call(this, ...args);
      compare(`results ${place}`, digestOf([applied.result]));
      return applied;
    },
  });
}

function contentOf(records: Records): string {
  return inspect(() => `${records.count(allKeys)} ${digestOf(records.scan(allKeys))}`);
}

function digestOf(pieces: Iterable<Uint8Array>): string {
  const hash = createHash('sha1');
  for (const piece of pieces) hash.update(piece);
  return hash.digest('hex').slice(0, 12);
}
