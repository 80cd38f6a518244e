/** A cluster of replicas in memory, for the tests of programs that use them. */
import type { NodeId } from '../../../lib/index.js';
import type { CustomReplica, CustomReplicaOptions } from '../../node/reducer/custom-replica.js';
import { customReplica } from '../../node/reducer/custom-replica.js';
import type { MemoryClusterOptions } from './memory-cluster.js';
import { MemoryCluster } from './memory-cluster.js';
import type { Returning } from '../../state-machine/internal.js';

type Given =
  'electionTimeoutMs' | 'reducer' | 'initialState' | 'id' | 'store' | 'scheduler' | 'streams';

export interface ReplicaClusterOptions<State, Command, Result>
  extends
    Pick<CustomReplicaOptions<State, Command, Result>, 'reducer' | 'initialState'>,
    Partial<Omit<CustomReplicaOptions<State, Command, Result>, Given>>,
    Omit<MemoryClusterOptions, 'snapshotEvery' | 'limits' | 'timeoutMs' | 'priority'> {}

/**
 * Starts replicas that share a network in memory. Commands, messages and snapshots are encoded as
 * on a real network.
 *
 * In a diagram no promise settles, so an async function has no result; with fake timers it has one:
 * see `record`. The nodes run until 1,000 heartbeats after the last marble or long timer of the
 * test. A diagram that goes on after that fails.
 *
 * Some work of a node needs promises, and so does not happen in a diagram: snapshots, the
 * comparison of the nodes' states, the expiry of request ids, and changes of the members. (The
 * members of a room do change in a diagram, and a node with an empty disk rejoins.) A node that
 * fails gives the error to its streams, such as `status$`. Its warning follows after the diagram.
 *
 * Outside of a diagram, `await` works, and you call `stop()` of the cluster at the end. The cluster
 * follows fake timers if you turn them on before it starts.
 *
 * A new version of the reducer becomes active as it does in real time. To test a deploy, `stop()`
 * each node, and `start` it with the new options. A stopped node of this cluster still reports its
 * version, so use `cut$` for a member that does not answer.
 *
 * @example
 * ```ts
 * import { diagram, ReplicaCluster } from 'rxraft/testing';
 * import { it } from 'vitest';
 *
 * const reducer = (sum: number, by: number) => ({ state: sum + by, result: sum + by });
 *
 * it('has a leader', diagram(({ expectObservable }) => {
 *   const { node } = new ReplicaCluster({ reducer, initialState: 0 });
 *   expectObservable(node('a').isLeader$, '^ 1s !').toBe('f 399ms t', { f: false, t: true });
 * }));
 * ```
 */
export class ReplicaCluster<
  State,
  Command,
  Result,
  Returned extends { readonly result: unknown } = { readonly result: Result },
> extends MemoryCluster<CustomReplica<State, Command, Result | Returned['result']>> {
  constructor(
    private readonly options: ReplicaClusterOptions<State, Command, Result | Returned['result']> &
      Returning<State, Command, Returned>,
  ) {
    super(options);
    for (const id of this.ids) this.start(id);
  }

  /**
   * Starts a voter again, after its `stop()`, or a node that will be added. `changed`: options that
   * only this node has, such as another version of the reducer.
   */
  start(
    id: NodeId,
    changed: Partial<ReplicaClusterOptions<State, Command, Result | Returned['result']>> = {},
  ): CustomReplica<State, Command, Result | Returned['result']> {
    const options = { ...this.options, ...changed };
    const devices = this.devicesOf(id, options);
    const node = customReplica<State, Command, Result | Returned['result']>({
      ...devices,
      ...options,
      id,
      scheduler: devices.scheduler,
    });
    this.nodes.set(id, node);
    return node;
  }
}
