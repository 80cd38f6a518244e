/** A key-value store in memory, for the tests of programs that use one. */
import { asyncScheduler } from 'rxjs';
import type { NodeId } from '../../../lib/index.js';
import { extendDiagramTo, inBackground, wallClockOf } from '../../clock/internal.js';
import type { KeyValueCodecs, KeyValueNode, Transport } from '../../data/key-value/internal.js';
import { keyValueMachine, localTransport, storeMethods } from '../../data/key-value/internal.js';
import { handleOf } from '../../node/replica/internal.js';
import { Store } from '../../data/store/internal.js';
import type { Member, MemoryClusterOptions } from './memory-cluster.js';
import { MemoryCluster } from './memory-cluster.js';

export interface KeyValueClusterOptions<Key, Value>
  extends MemoryClusterOptions, Partial<KeyValueCodecs<Key, Value>> {
  /** Default: no limit. */
  readonly maxStateBytes?: number;
}

/** Like `ReplicaCluster`. Each node has the methods of the store, and keys expire in its time. */
export class KeyValueCluster<Key = string, Value = string> extends MemoryCluster<
  KeyValueNode<Key, Value> & Member
> {
  constructor(private readonly options: KeyValueClusterOptions<Key, Value> = {}) {
    super(options);
    for (const id of this.ids) this.start(id);
  }

  /** Starts a voter again, after its `stop()`, or a node that will be added. */
  start(id: NodeId): KeyValueNode<Key, Value> {
    const { options } = this;
    const now = wallClockOf(options.scheduler ?? asyncScheduler);
    const store = new Store({ maxStateBytes: options.maxStateBytes, now, hasTransactions: true });
    const started = this.startNode(id, options, keyValueMachine(store, console.warn));
    const { node } = started;
    const local = localTransport(node, store);
    const nextExpiry = (): number => store.nextDeadline;
    const transport: Transport = {
      ...local,
      upkeep: (ttlMs) => inBackground(node.scheduler, ttlMs),
      watch$: (request) => local.watch$(request).pipe(extendDiagramTo(nextExpiry, node.scheduler)),
    };
    const methods = storeMethods(transport, options);
    this.nodes.set(id, { ...methods, ...handleOf(started), requests: node });
    return this.node(id);
  }
}
