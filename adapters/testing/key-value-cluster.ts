/** A key-value store in memory, for the tests of programs that use one. */
import { asyncScheduler } from 'rxjs';
import type { NodeId } from '../../lib/position.js';
import { extendDiagramTo, inBackground } from '../clock/diagram-end.js';
import { wallClockOf } from '../clock/turn-scheduler.js';
import { KeyValueApplication } from '../store/store.js';
import { expireKeys } from '../store/expiry/deadlines.js';
import type { KeyValueNode } from '../key-value/local.js';
import { localTransport } from '../key-value/local.js';
import type { Transport } from '../key-value/methods.js';
import { storeMethods } from '../key-value/methods.js';
import type { KeyValueCodecs } from '../key-value/typed-transactions.js';
import { handleOf } from '../replica/handle.js';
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
    const application = new KeyValueApplication(options.maxStateBytes, console.warn, now);
    application.upgrade.isDone = true;
    const node = this.startNode(id, options, application, [expireKeys(application)]);
    const local = localTransport(node, application);
    const nextExpiry = (): number => application.loaded?.nextDeadline ?? Infinity;
    const transport: Transport = {
      ...local,
      upkeep: (ttlMs) => inBackground(node.scheduler, ttlMs),
      watch$: (request) => local.watch$(request).pipe(extendDiagramTo(nextExpiry, node.scheduler)),
    };
    const methods = storeMethods(transport, options);
    this.nodes.set(id, { ...methods, ...handleOf(node), requests: node });
    return this.node(id);
  }
}
