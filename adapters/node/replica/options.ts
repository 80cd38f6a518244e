/** The options of a node, and the devices on which it runs. */
import type { Observable, OperatorFunction, SchedulerLike } from 'rxjs';
import type {
  ClockAction,
  ClockInput,
  Input,
  Limits,
  NetworkAction,
  NetworkInput,
  NodeId,
  Priority,
  Recovered,
} from '../../../lib/index.js';
import type { ElectionTimeout } from '../../clock/internal.js';
import type { SnapshotStore } from '../../codec/internal.js';
import type { Connection } from '../rpc/connection.js';
import type { Failure } from '../rpc/protocol.js';
import type { Measure } from './requests/local-request.js';
import type { SnapshotPolicy, StateMachineLimits } from '../../state-machine/internal.js';
import type { CommandReader } from '../../storage/internal.js';
import type { Store } from '../../storage/index.js';
import type { Duty } from './duties/duty.js';
import type { OwnView } from './duties/own-view.js';
import type { LogArchiver } from './log-archiver.js';
import type { Machine } from './machine.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from './protocol.js';
import type { Batch } from './operators/unloading.js';

type Bytes = Uint8Array;

export interface ReadOptions {
  /**
   * `linearizable`: the state has everything that was acknowledged to any client before the call;
   * the leader confirms it by a round of heartbeats. `stale`: the state of this node, as soon as
   * it has `started`. Default `linearizable`.
   */
  readonly consistency?: 'linearizable' | 'stale';
}

/** Answers other nodes and clients, over a transport of your own. */
export interface NodeEndpoint {
  answer(request: NodeRequest, isForwarded: boolean): Promise<NodeAnswer | Failure>;
  watch(request: NodeRequest, signal: AbortSignal): AsyncIterable<NodeAnswer> | null;
}

/** The options that a program can give to any node, wherever it runs. */
export interface CommonOptions {
  readonly id: NodeId;
  /** When to take a snapshot. Default 65,536 entries, 64 MiB. */
  readonly snapshotEvery?: SnapshotPolicy;
  /**
   * Receives advice about a reducer that is slow, and about one that calls a clock or a random
   * function, once each, and the error that ends the node. Default `console.warn`.
   */
  readonly onWarning?: (text: string) => void;
  /** See `StateMachineLimits`. */
  readonly limits?: Partial<StateMachineLimits>;
  /**
   * How long a request waits for a leader, with all its tries, in milliseconds, from 0 to 2^31 - 1.
   * Default 5,000, or 12.5 times a longer `electionTimeoutMs`. In an app, a value that you give
   * also limits the wait behind other commands.
   */
  readonly timeoutMs?: number;
  /**
   * For slow networks and disks: an election begins after one to two times this many milliseconds
   * without a leader. Above the default of 400, a leader's wait for its quorum and the waits for
   * other nodes grow in proportion. Heartbeats stay at 75 ms, so nodes with different values work
   * together. It also takes `{ minimum, jitter }`. The `clock` of a `customReplica` replaces it.
   */
  readonly electionTimeoutMs?: ElectionTimeout;
  /**
   * Receives a line for each event of the protocol, before other nodes can see its effect. The
   * format is that of `traced`; `traceFile({ path }).write` keeps the lines in a file. An error
   * that it throws ends the node.
   */
  readonly trace?: (line: string) => void;
  /**
   * Receives the inputs of the core as a line of JSON about every 200 ms. `rxraft replay` and the
   * lab read these lines: see `Recorder`. `traceFile({ path }).write` keeps the lines in a file. If
   * it throws, the recording ends.
   */
  readonly record?: (line: string) => void;
  /** The recording also has each command of up to 4 KiB, which may be secret. Default false. */
  readonly recordValues?: boolean;
  /**
   * A leader hands over to a voter of a higher priority (thesis §3.10). An integer from 0.
   * Default 1.
   *
   * With 0, `isLeader$` stays false, and `whileLeader` and the recipes built on it never run here.
   * The node takes the role of the leader only if no other can, to pass on its entries.
   *
   * With `'never'` the node never leads. If it has newer entries than the other running nodes, the
   * cluster can stay without a leader until you restart the node with priority 0.
   */
  readonly priority?: Priority;
}

/** The part of the status that a node does not know by itself. */
export type NodeIdentity = Pick<
  NodeStatus,
  | 'cluster'
  | 'address'
  | 'pid'
  | 'paused'
  | 'writeMs'
  | 'activePeers'
  | 'timesDeposed'
  | 'notice'
  | 'history'
  | 'archive'
>;

/** The log, and the snapshots to which it refers. */
export interface ReplicaStore<S> extends Omit<Store<Bytes, S>, 'recovered'> {
  /** May have placeholders if there is a `reader`. */
  readonly recovered: Recovered<Batch, S>;
  readonly snapshots: SnapshotStore<S>;
  /** Default: the log stays in memory. */
  readonly reader?: CommandReader;
}

/** `S` is the reference to a snapshot that the log contains: see `SnapshotStore`. */
export interface Devices<S = Bytes> {
  /** The node closes it when it has stopped. */
  readonly store: ReplicaStore<S>;
  /**
   * Give `channelNetwork` or `websocketNetwork` the `initialVoters` that the cluster began with.
   * Otherwise a node of another cluster with the same name can connect, although its log is
   * different.
   */
  readonly network: OperatorFunction<NetworkAction<Bytes, S>, NetworkInput<Bytes, S>>;
  readonly duties: readonly Duty<S>[];
}

/** Null: the node was stopped before it had a store. Without a promise the node starts at once. */
export type OpenDevices<S = Bytes> = () => Promise<Devices<S> | null> | Devices<S>;

/** Lets a room manage the members of its cluster, and the life of its node. */
interface Steering {
  /** Adds, promotes and removes the members. */
  readonly duty: (node: OwnView) => Observable<never>;
  readonly limits: Partial<Limits>;
  /** Further inputs for the core. */
  readonly input$: Observable<Input<never, never>>;
  /** Ends the node at once, without its pending writes. */
  readonly crash$: Observable<unknown>;
}

export interface NodeOptions {
  readonly id: NodeId;
  readonly machine: Machine;
  /**
   * After its handover, a stopping leader stays a follower this long, and forwards requests. Both
   * together take at most a second. Default 0.
   */
  readonly followAfterHandOverMs?: number;
  /**
   * The voters of a new cluster, the same on each of them: see `raft`. `[]` on a node that will be
   * added to an existing cluster.
   */
  readonly initialVoters: readonly NodeId[];
  /** Default: a `clock` that follows `electionTimeoutMs`. */
  readonly clock?: OperatorFunction<ClockAction, ClockInput> | undefined;
  /**
   * The time of the node; commands of one turn share a log entry. Default `turnScheduler`. Null:
   * each command has its own entry, and the time is that of `asyncScheduler`, which is not
   * monotonic outside of tests.
   */
  readonly scheduler?: SchedulerLike | null | undefined;
  /**
   * Connects to another node. Default: over the network, if it is one of rxraft. On another
   * network, requests to a follower reject with NotLeader, and only a cluster of one node can
   * activate a new `version`: a larger one refuses it.
   */
  readonly connect?: ((leader: NodeId) => Promise<Connection<NodeRequest, NodeAnswer>>) | undefined;
  /** Ends the `patienceMs` for a leader. Default: whether the connection to it has closed. */
  readonly isDown?: (id: NodeId) => boolean;
  /** Added to the status of this node. */
  readonly identity?: () => NodeIdentity;
  readonly snapshotEvery?: SnapshotPolicy | undefined;
  readonly limits?: Partial<StateMachineLimits> | undefined;
  readonly timeoutMs?: number | undefined;
  readonly electionTimeoutMs?: ElectionTimeout | undefined;
  readonly trace?: ((line: string) => void) | null | undefined;
  readonly record?: ((line: string) => void) | undefined;
  readonly recordValues?: boolean | undefined;
  readonly priority?: Priority | undefined;
  readonly archiver?: LogArchiver | undefined;
  readonly steering?: Steering | undefined;
  /** Observes `count` local requests like this one, by default one. */
  readonly onRequest?: (request: NodeRequest, count?: number) => Measure;
}
