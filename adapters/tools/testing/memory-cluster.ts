/** Nodes of any kind, with their disks and their network in memory. */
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
import type { NodeId } from '../../../lib/index.js';
import type { ClockOptions } from '../../clock/index.js';
import type { ElectionTimeout } from '../../clock/internal.js';
import { clock } from '../../clock/index.js';
import { extendDiagram, observablePromise } from '../../clock/internal.js';
import { ConnectionLost } from '../../errors.js';
import type { MemoryNetworkOptions } from '../../network/memory-network.js';
import { memoryNetwork, partition } from '../../network/memory-network.js';
import type { CustomReplica } from '../../node/reducer/internal.js';
import type {
  CustomNodeOptions,
  Machine,
  NodeAnswer,
  NodeOptions,
  NodeRequest,
  ReplicaNode,
  StartedNode,
} from '../../node/replica/internal.js';
import {
  clientExtensions,
  largeData,
  nodeProtocol,
  startCustomNode,
} from '../../node/replica/internal.js';
import type { Store } from '../../storage/index.js';
import type { Connection } from '../../node/rpc/internal.js';
import {
  decodeAnswer,
  decodeRequests,
  encodeAnswer,
  encodeRequest,
} from '../../node/rpc/internal.js';
import { MemoryDisk, memoryStore } from '../../storage/memory-store.js';

type Bytes = Uint8Array;

export interface MemoryClusterOptions
  extends
    Pick<NodeOptions, 'snapshotEvery' | 'limits' | 'timeoutMs' | 'priority'>,
    Pick<ClockOptions, 'heartbeatMs'>,
    Pick<MemoryNetworkOptions<Bytes, Bytes>, 'link'> {
  /** As for `clock`. */
  readonly electionTimeoutMs?: ElectionTimeout;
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

export type Member = Pick<CustomReplica<unknown, never, unknown>, 'requests' | 'stop'>;

interface Devices extends Pick<CustomNodeOptions, 'id' | 'initialVoters' | 'network'> {
  readonly store: Store<Bytes, Bytes>;
  readonly clock: ReturnType<typeof clock>;
  readonly connect: NonNullable<NodeOptions['connect']>;
  readonly scheduler: SchedulerLike;
}

export class MemoryCluster<Node extends Member> {
  readonly ids: readonly NodeId[];
  /** A disk can be held, so that no write completes: see `MemoryDisk`. */
  readonly disks = new Map<NodeId, MemoryDisk<Bytes, Bytes>>();
  protected readonly nodes = new Map<NodeId, Node>();
  /**
   * These nodes reach only each other. In a diagram:
   * `cold('-a--h', { a: ['a'], h: [] }).subscribe(cluster.cut$)`.
   */
  readonly cut$ = new BehaviorSubject<readonly NodeId[]>([]);
  /** Called when a follower sends a request of its clients to the leader. */
  onForwarded: () => void = () => undefined;
  private readonly network;
  private readonly started = new Map<NodeId, ReplicaNode>();

  constructor(options: MemoryClusterOptions) {
    const { ids = ['a', 'b', 'c'], link = () => identity } = options;
    this.ids = ids;
    this.cut$.pipe(extendDiagram(options.scheduler ?? asyncScheduler)).subscribe();
    this.network = memoryNetwork<Bytes, Bytes>({
      link: (from, to) => pipe(partition(this.isCut$(from, to)), link(from, to)),
    });
  }

  /** Throws if there is no such node. */
  readonly node = (id: NodeId): Node => {
    const node = this.nodes.get(id);
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  };

  /** Stops all nodes. */
  async stop(): Promise<void> {
    await Promise.allSettled([...this.nodes.values()].map((node) => node.stop()));
  }

  protected devicesOf(id: NodeId, options: MemoryClusterOptions): Devices {
    const { electionTimeoutMs, heartbeatMs, writeMs = {}, scheduler = asyncScheduler } = options;
    const disk = this.disks.get(id) ?? new MemoryDisk<Bytes, Bytes>();
    this.disks.set(id, disk);
    const delayMs = writeMs[id];
    const place = [...this.disks.keys()].indexOf(id);
    return {
      id,
      scheduler,
      initialVoters: this.ids.includes(id) ? this.ids : [],
      store: memoryStore(disk, { scheduler, ...(delayMs && { writeMs: () => delayMs }) }),
      network: this.network.node(id),
      clock: clock({
        scheduler,
        random: () => place / (place + 1),
        ...(electionTimeoutMs && { electionTimeoutMs }),
        ...(heartbeatMs && { heartbeatMs }),
      }),
      connect: (to) => observablePromise(defer(() => of(this.connectNodes(id, to)))),
    };
  }

  protected startNode(id: NodeId, options: MemoryClusterOptions, machine: Machine): StartedNode {
    const devices = this.devicesOf(id, options);
    const started = startCustomNode({
      ...options,
      ...devices,
      machine,
      store: () => devices.store,
      duties: [],
      extensions: { ...clientExtensions, largeData },
      isDown: (peer) => this.started.get(peer)?.tracker.phase === 'ended',
    });
    this.started.set(id, started.node);
    return started;
  }

  private isCut$(from: NodeId, to: NodeId): Observable<boolean> {
    const isCut = (cut: readonly NodeId[]): boolean => cut.includes(from) !== cut.includes(to);
    return this.cut$.pipe(map(isCut), distinctUntilChanged());
  }

  /** Throws a ConnectionLost if a partition separates the nodes. */
  private connectNodes(from: NodeId, to: NodeId): Connection<NodeRequest, NodeAnswer> {
    const protocol = nodeProtocol();
    const lost$ = new Subject<never>();
    let isOpen = true;
    const close = (cause = 'closed'): void => {
      isOpen = false;
      lost$.error(new ConnectionLost(to, cause));
    };
    const cut$ = this.isCut$(from, to).pipe(filter(Boolean), take(1));
    const watch = cut$.subscribe(() => close('cut'));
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
      close: (cause) => {
        watch.unsubscribe();
        close(cause);
      },
    };
  }
}
