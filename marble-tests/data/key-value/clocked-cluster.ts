/** A store under fake timers, whose nodes have their own time of day. */
import { onTestFinished, vi } from 'vitest';
import { keyValueMachine } from '../../../adapters/data/key-value/machine.js';
import type { Store } from '../../../adapters/data/store/internal.js';
import { createStore } from '../../../adapters/data/store/internal.js';
import type { KeyValueNode } from '../../../adapters/data/key-value/local.js';
import { localTransport } from '../../../adapters/data/key-value/local.js';
import { storeMethods } from '../../../adapters/data/key-value/methods.js';
import { handleOf } from '../../../adapters/node/replica/handle.js';
import type { ReplicaNode } from '../../../adapters/node/replica/replica-node.js';
import type { MemoryClusterOptions } from '../../../adapters/tools/testing/memory-cluster.js';
import { MemoryCluster } from '../../../adapters/tools/testing/memory-cluster.js';
import { settle } from '../../stepped-time.js';

export interface Node extends KeyValueNode<string, string> {
  readonly requests: ReplicaNode;
  readonly application: Store;
}

interface Options extends MemoryClusterOptions {
  readonly maxBytes?: number;
  readonly now?: (id: string) => number;
}

export function checksumOf({ application }: Node): number | null | undefined {
  return [...application.checksums()].at(-1);
}

export class ClockedCluster extends MemoryCluster<Node> {
  constructor(private readonly options: Options = {}) {
    vi.useFakeTimers();
    super(options);
    for (const id of this.ids) this.start(id);
    onTestFinished(async () => {
      if (vi.isFakeTimers()) await settle(this.stop());
      vi.useRealTimers();
    });
  }

  start(id: string): void {
    const { maxBytes, now = () => Date.now() } = this.options;
    const application = createStore({
      maxStateBytes: maxBytes,
      now: () => now(id),
      hasTransactions: true,
    });
    const { node, ended } = this.startNode(id, this.options, keyValueMachine(application));
    const methods = storeMethods<string, string>(localTransport(node, application), {});
    this.nodes.set(id, { ...methods, ...handleOf({ node, ended }), requests: node, application });
  }

  async restart(id: string): Promise<void> {
    await settle(this.node(id).stop());
    this.start(id);
  }
}
