/** The node that owns a store, as the options of the store name it. */
import { validateNodeId } from '../../lib/cluster-config.js';
import { ConfigError } from '../../lib/config.js';
import type { NodeId } from '../../lib/position.js';

/** `id` can stand for `node`, so that a node, its store and its network can share one object. */
export type WithId<Options> = Options | (Omit<Options, 'node'> & { readonly id: NodeId });

/** Throws a ConfigError, also without a `cluster`: such a store could not be opened again. */
export function ownerIn(
  options: WithId<{ readonly cluster: string; readonly node: NodeId }>,
): NodeId {
  const { id, node = id } = options as { readonly id: NodeId; readonly node?: NodeId };
  const fault = validateNodeId(node);
  if (fault !== null) throw new ConfigError('node' in options ? 'node' : 'id', fault);
  if (typeof options.cluster !== 'string') {
    throw new ConfigError('cluster', 'it must be the name of the cluster');
  }
  return node;
}
