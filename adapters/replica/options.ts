/** The interface of a replica, its options, and those of its node. */
import type { Observable, OperatorFunction, SchedulerLike } from 'rxjs';
import type { Priority, Recovered } from '../../lib/config.js';
import type { ClockAction, NetworkAction, Role } from '../../lib/action.js';
import type { ClockInput, NetworkInput } from '../../lib/input.js';
import type { NodeId } from '../../lib/position.js';
import type { SnapshotStore } from '../codec/snapshot-store.js';
import type { Connection } from '../rpc/node-connection.js';
import type { Failure } from '../rpc/protocol.js';
import type { SnapshotPolicy, StateMachineLimits } from '../state-machine/options.js';
import type { VersionedReducer } from '../reducer/state/versions.js';
import type { CommandReader, Store } from '../storage/store.js';
import type { AddressBookOptions } from './duties/address-book.js';
import type { Application, ReplicaCodecs } from '../reducer/machine.js';
import type { ReplicaStatus } from './status.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from './protocol.js';
import type { Select } from '../reducer/select.js';
import type { Batch } from './operators/unloading.js';

type Bytes = Uint8Array;

export interface DispatchOptions {
  /**
   * A text of 1 to 128 characters that no other command has, such as a UUID. The command is applied
   * once, however often and on whichever node it is dispatched; each promise gets the first result.
   * Set it only if the program repeats a command after its own restart. By default each call gets
   * its own id, and is retried with that id for up to `timeoutMs` when a node is lost. The nodes
   * drop an id after a day, or earlier beyond 10,000 ids or 16 MiB of results. A command that is
   * repeated after that is applied again.
   */
  readonly requestId?: string;
}

export interface ReadOptions {
  /**
   * `linearizable`: the state has everything that was acknowledged to any client before the call;
   * the leader confirms it by a round of heartbeats. `stale`: the state of this node, as soon as
   * it has `started`. Default `linearizable`.
   */
  readonly consistency?: 'linearizable' | 'stale';
}

/** A replicated reducer. Its functions need no `this`: `const { dispatch } = replica(…)`. */
export interface Replica<State, Command, Result> {
  readonly id: NodeId;
  /**
   * The time of this node, for timers: that of the event loop, or virtual in tests. `now()` is
   * monotonic.
   */
  readonly scheduler: SchedulerLike;
  /**
   * Resolves when the node has its port and its store, and `state` has the stored data. With an
   * empty store it does not wait for other nodes. Rejects with the error that prevented the start.
   */
  readonly started: Promise<void>;
  /**
   * The state now, and after each batch of commands, on every node; a follower is a little behind
   * the leader. It begins when the node has `started`. Completes when the node has stopped, errors
   * when something has ended it.
   *
   *     applied          -a--------bc----|
   *     state$           sa--------c-----|
   */
  readonly state$: Observable<State>;
  /** The newest value of `state$`. Await `started` first: until then it lacks the stored data. */
  readonly state: State;
  readonly role$: Observable<Role>;
  /** The leader, as this node knows it. */
  readonly leader$: Observable<NodeId | null>;
  /**
   * Whether this node leads. For a few heartbeats, two nodes can lead. The older one can't commit,
   * but its effects outside of the log need the term as a fencing token. The state of a new leader
   * can still lack commands: `whileLeader` of `rxraft/recipes` waits for them. Always false with
   * `priority: 0`.
   */
  readonly isLeader$: Observable<boolean>;
  readonly status$: Observable<ReplicaStatus>;
  /**
   * A part of the state, whenever it has changed: `select('users', id)`, or `select(selector)`.
   * For many subscribers use keys, because each selector runs for each new state.
   *
   *     state$           s--s'--s"---|      s and s' have the same part
   *     select           p------q----|
   */
  readonly select: Select<State>;
  /**
   * Proposes a command from any node, and resolves with the reducer's result when it is committed,
   * durable and in the `state` of this node. It waits for a leader up to `timeoutMs`. Rejects with
   * a RequestError, whose `outcome` is `notApplied` (NotLeader, Overloaded, NotApplied), `failed`
   * (CommandFailed: the reducer threw, on all nodes alike), or `unknown` (OutcomeUnknown: no answer
   * came in time, so read the state). The promise also works in virtual time if an operator such as
   * `switchMap` subscribes to it.
   */
  readonly dispatch: (command: Command, options?: DispatchOptions) => Promise<Result>;
  /**
   * The same as a stream: one command for each subscription. Unsubscribing does not undo it.
   *
   *     dispatch$        ---(r|)
   */
  readonly dispatch$: (command: Command, options?: DispatchOptions) => Observable<Result>;
  /** A part of the state, from any node. Rejects with a RequestError; a retry is always safe. */
  readonly read: <Part>(selector: (state: State) => Part, options?: ReadOptions) => Promise<Part>;
  /**
   * Makes these nodes the voters, from any node, and removes all others (§6). A new node first
   * receives the log, and votes when it has caught up; until then the cluster decides as before.
   * Resolves when the change is complete, also when it was made before. Rejects with a
   * ChangeRefused that says why, or with a RequestError; a retry is always safe.
   *
   * A new node must run, with `initialVoters: []` on an empty store, and the others must be able to
   * reach it. A removed node sees `isRemoved` in `status$`, and may be stopped. A `customReplica`
   * whose log is lost needs a new id or `startRules`: otherwise it could vote twice in a term.
   */
  readonly changeVoters: (voters: readonly NodeId[]) => Promise<void>;
  /**
   * Ends the node when its writes are finished; pending requests reject. Resolves when nothing of
   * it is left. Rejects with the error that ended the node before, if one did.
   */
  readonly stop: () => Promise<void>;
}

export interface CustomReplica<State, Command, Result> extends Replica<State, Command, Result> {
  /** Answers other nodes and clients, over a transport of your own. */
  readonly requests: {
    answer(request: NodeRequest, isForwarded: boolean): Promise<NodeAnswer | Failure>;
    watch(request: NodeRequest, signal: AbortSignal): AsyncIterable<NodeAnswer> | null;
  };
}

/** The options that every replica has, wherever it runs. */
export interface ReducerOptions<State, Command, Result> extends VersionedReducer<
  State,
  Command,
  Result
> {
  readonly id: NodeId;
  /** Default: `valueCodec()` for each. Commands and results are plain structured values. */
  readonly codecs?: Partial<ReplicaCodecs<Command, Result>>;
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
   * Default 5,000.
   */
  readonly timeoutMs?: number;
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
  'cluster' | 'address' | 'pid' | 'paused' | 'writeMs' | 'notice' | 'history'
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
export interface NodeOptions<S = Bytes> {
  readonly id: NodeId;
  readonly application: Application;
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
  /**
   * Called once the options are valid. Null: the node was stopped before it had a store. The node
   * closes the store when it has stopped. Without a promise the node starts at once.
   */
  readonly store: () => Promise<ReplicaStore<S> | null> | ReplicaStore<S>;
  /**
   * `channelNetwork` and `websocketNetwork` take the voters that the cluster began with; give them
   * `initialVotersOf({ ...recovered, initialVoters })`. Otherwise a node of another cluster with
   * the same name can connect, although its log is different.
   */
  readonly network: OperatorFunction<NetworkAction<Bytes, S>, NetworkInput<Bytes, S>>;
  /** Default `clock({ scheduler })`. */
  readonly clock?: OperatorFunction<ClockAction, ClockInput> | undefined;
  /**
   * The time of the node; commands of one turn share a log entry. Default `turnScheduler`. Null:
   * each command has its own entry, and the time is that of `asyncScheduler`, which is not
   * monotonic outside of tests.
   */
  readonly scheduler?: SchedulerLike | null | undefined;
  /** For the timers that go on as long as the node runs. Default: the time of `scheduler`. */
  readonly upkeep?: SchedulerLike;
  /**
   * Connects to another node. Default: over the channels of a `channelNetwork`. On another
   * network, requests to a follower reject with NotLeader, and a new version of the reducer is
   * activated only in a cluster of one node.
   */
  readonly connect?: ((leader: NodeId) => Promise<Connection<NodeRequest, NodeAnswer>>) | undefined;
  /** Ends the `patienceMs` for a leader. Default: whether the connection to it has closed. */
  readonly isDown?: (id: NodeId) => boolean;
  /** Added to the status of this node. */
  readonly identity?: () => NodeIdentity;
  /** Where the node finds the addresses of other nodes. */
  readonly addresses?: Partial<
    Pick<AddressBookOptions, 'nodes' | 'contacts' | 'askStatus' | 'onUnreachable'>
  >;
  readonly snapshotEvery?: SnapshotPolicy | undefined;
  readonly limits?: Partial<StateMachineLimits> | undefined;
  readonly timeoutMs?: number | undefined;
  readonly trace?: ((line: string) => void) | null | undefined;
  readonly record?: ((line: string) => void) | undefined;
  readonly recordValues?: boolean | undefined;
  readonly priority?: Priority | undefined;
  /** Observes local requests. The returned function gets the answer. */
  readonly onRequest?: (request: NodeRequest) => (answer: NodeAnswer | Failure) => void;
}

export interface CustomReplicaOptions<State, Command, Result>
  extends
    ReducerOptions<State, Command, Result>,
    Pick<NodeOptions, 'initialVoters' | 'network' | 'clock' | 'connect' | 'scheduler'> {
  /** The node closes it when it has stopped. It holds each snapshot as one byte array. */
  readonly store: Store<Uint8Array, Uint8Array> | Promise<Store<Uint8Array, Uint8Array>>;
  /**
   * Set on all nodes, it lets a node whose store was lost return with its id: it votes only when it
   * has the data of the others. The old process must have ended. A new cluster then begins when all
   * its nodes run. It needs `connect` or a `channelNetwork`, and a store with `lostMark`, and does
   * not run in a marble diagram. `contacts`: members that are not among `initialVoters`. Default
   * false: an empty store can lose acknowledged writes.
   */
  readonly startRules?: boolean | { readonly contacts: readonly NodeId[] };
}
