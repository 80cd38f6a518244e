/** A cluster of replicas in memory, for the tests of programs that use them. */
import type { Observable, SchedulerLike } from 'rxjs';
import {
  asyncScheduler,
  BehaviorSubject,
  defer,
  distinctUntilChanged,
  filter,
  identity,
  map,
  merge,
  NEVER,
  of,
  pipe,
  Subject,
  take,
} from 'rxjs';
import type { NodeId } from '../../lib/position.js';
import type { ClockOptions } from '../clock/clock.js';
import { clock } from '../clock/clock.js';
import { extendDiagram } from '../clock/diagram-end.js';
import { observablePromise } from '../clock/virtual-time.js';
import { ConnectionLost } from '../errors.js';
import type { MemoryNetworkOptions } from '../network/memory-network.js';
import { memoryNetwork, partition } from '../network/memory-network.js';
import type { CustomReplica, CustomReplicaOptions } from '../replica/custom-replica.js';
import { customReplica } from '../replica/custom-replica.js';
import type { NodeAnswer, NodeRequest } from '../replica/protocol.js';
import { nodeProtocol } from '../replica/protocol.js';
import type { Connection } from '../rpc/node-connection.js';
import { decodeAnswer, decodeRequests, encodeAnswer, encodeRequest } from '../rpc/protocol.js';
import { MemoryDisk, memoryStore } from '../storage/memory-store.js';

type Bytes = Uint8Array;
type Given = 'reducer' | 'initialState' | 'id' | 'store' | 'scheduler';

export interface ReplicaClusterOptions<State, Command, Result>
  extends
    Pick<CustomReplicaOptions<State, Command, Result>, 'reducer' | 'initialState'>,
    Partial<Omit<CustomReplicaOptions<State, Command, Result>, Given>>,
    Pick<ClockOptions, 'electionTimeoutMs' | 'heartbeatMs'>,
    Pick<MemoryNetworkOptions<Bytes, Bytes>, 'link'> {
  /** The voters. Default a, b and c. The first one asks for votes first. */
  readonly ids?: readonly NodeId[];
  /** How long each write to the disk of a node takes, in milliseconds. Default: no time. */
  readonly writeMs?: Readonly<Record<NodeId, number>>;
  /**
   * The time of all nodes, and of the recipes on them. Default `asyncScheduler`: its time is
   * virtual in a marble diagram, and follows the fake timers of test runners.
   */
  readonly scheduler?: SchedulerLike;
}

/**
 * Starts replicas that share a network in memory. Commands, messages and snapshots are encoded as
 * on a real network.
 *
 *     it('has a leader', diagram(({ expectObservable }) => {
 *       const { node } = new ReplicaCluster({ reducer, initialState: 0 });
 *       expectObservable(node('a').isLeader$).toBe('f 399ms t', { f: false, t: true });
 *     }));
 *
 * In a diagram no promise settles, so an async function has no result; with fake timers it has one:
 * see `record`. The nodes run until 1,000 heartbeats after the last marble or long timer of the
 * test. A diagram that goes on after that fails.
 */
export class ReplicaCluster<State, Command, Result> {
  readonly ids: readonly NodeId[];
  /** A disk can be held, so that no write completes: see `MemoryDisk`. */
  readonly disks = new Map<NodeId, MemoryDisk<Bytes, Bytes>>();
  protected readonly nodes = new Map<NodeId, CustomReplica<State, Command, Result>>();
  /**
   * These nodes reach only each other. In a diagram:
   * `cold('-a--h', { a: ['a'], h: [] }).subscribe(cluster.cut$)`.
   */
  readonly cut$ = new BehaviorSubject<readonly NodeId[]>([]);
  /** Called when a follower sends a request of its clients to the leader. */
  onForwarded: () => void = () => undefined;
  private readonly network;

  constructor(private readonly options: ReplicaClusterOptions<State, Command, Result>) {
    const { ids = ['a', 'b', 'c'], link = () => identity } = options;
    this.ids = ids;
    this.cut$.pipe(extendDiagram(options.scheduler ?? asyncScheduler)).subscribe();
    this.network = memoryNetwork<Bytes, Bytes>({
      link: (from, to) => pipe(partition(this.isCut$(from, to)), link(from, to)),
    });
    for (const id of ids) this.start(id);
  }

  /**
   * Starts a voter again, after its `stop()`, or a node that will be added. `changed`: options that
   * only this node has, such as another version of the reducer.
   */
  start(
    id: NodeId,
    changed: Partial<ReplicaClusterOptions<State, Command, Result>> = {},
  ): CustomReplica<State, Command, Result> {
    const {
      electionTimeoutMs,
      heartbeatMs,
      writeMs = {},
      ...options
    } = {
      ...this.options,
      ...changed,
    };
    const { scheduler = asyncScheduler } = options;
    const disk = this.disks.get(id) ?? new MemoryDisk<Bytes, Bytes>();
    this.disks.set(id, disk);
    const delayMs = writeMs[id];
    const place = [...this.disks.keys()].indexOf(id);
    const node = customReplica<State, Command, Result>({
      initialVoters: this.ids.includes(id) ? this.ids : [],
      store: memoryStore(disk, { scheduler, ...(delayMs && { writeMs: () => delayMs }) }),
      network: this.network.node(id),
      clock: clock({
        ...{ scheduler, random: () => place / (place + 1) },
        ...(electionTimeoutMs && { electionTimeoutMs }),
        ...(heartbeatMs && { heartbeatMs }),
      }),
      connect: (to) => observablePromise(defer(() => of(this.connect(id, to)))),
      ...{ ...options, id, scheduler },
    });
    this.nodes.set(id, node);
    return node;
  }

  /** Throws if there is no such node. */
  readonly node = (id: NodeId): CustomReplica<State, Command, Result> => {
    const node = this.nodes.get(id);
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  };

  /** Stops all nodes. */
  async stop(): Promise<void> {
    await Promise.allSettled([...this.nodes.values()].map((node) => node.stop()));
  }

  private isCut$(from: NodeId, to: NodeId): Observable<boolean> {
    const isCut = (cut: readonly NodeId[]): boolean => cut.includes(from) !== cut.includes(to);
    return this.cut$.pipe(map(isCut), distinctUntilChanged());
  }

  /** Throws a ConnectionLost if a partition separates the nodes. */
  private connect(from: NodeId, to: NodeId): Connection<NodeRequest, NodeAnswer> {
    const protocol = nodeProtocol();
    const lost$ = new Subject<never>();
    let isOpen = true;
    const close = (cause = 'closed'): void => {
      isOpen = false;
      lost$.error(new ConnectionLost(to, cause));
    };
    const cut$ = this.isCut$(from, to).pipe(filter(Boolean), take(1));
    cut$.subscribe(() => close('cut'));
    if (!isOpen) throw new ConnectionLost(to, 'cut', false);
    return {
      address: to,
      get isOpen() {
        return isOpen;
      },
      ask: (request) => {
        const frame = encodeRequest(protocol, { id: 1, forwarded: true, request });
        const [received] = decodeRequests(protocol, frame);
        if (!isOpen || received === undefined) {
          return Promise.reject(new ConnectionLost(to, 'closed', false));
        }
        this.onForwarded();
        const answer$ = defer(() => this.node(to).requests.answer(received.asked.request, true));
        const decoded$ = answer$.pipe(
          map((answer) => decodeAnswer(protocol, encodeAnswer(protocol, 1, answer)).answer),
        );
        return observablePromise(merge(decoded$, lost$).pipe(take(1)));
      },
      answers: () => NEVER,
      close,
    };
  }
}
