/** The interface of a replica, and its options. */
import type { Observable } from 'rxjs';
import type { Action, NodeId } from '../../../lib/index.js';
import type { PeerStreams } from '../../network/internal.js';
import type { NodeHandle } from '../replica/handle.js';
import type { NodeOperations } from '../replica/operations.js';
import type {
  CommonOptions,
  Devices,
  NodeEndpoint,
  NodeOptions,
  ReadOptions,
} from '../replica/options.js';
import type { AppliedEvent } from '../../state-machine/internal.js';
import type { Store } from '../../storage/index.js';
import type { ReplicaCodecs } from './codecs.js';
import type { Select } from './select.js';
import type { VersionedReducer } from './state/versions.js';

export interface DispatchOptions {
  /**
   * A text of 1 to 128 characters that no other command has, such as a UUID. The command is applied
   * once, however often and on whichever node it is dispatched; each promise gets the first result.
   * Set it only if the program repeats a command after its own restart. By default each call gets
   * its own id, and is retried with that id for up to `timeoutMs` when a node is lost. The nodes
   * keep an id for at least ten minutes, and the latest 10,000 for a day, up to 16 MiB of results.
   * A command that is repeated after that is applied again. While the other ids and their results
   * take 64 MiB, which is about 400,000 UUIDs, a command with a new id rejects with `Overloaded`.
   * The nodes compare the bytes of the commands. With a codec that gives other bytes each time, a
   * repetition is not applied either, but rejects with `CommandFailed`: the id "belongs to another
   * command".
   */
  readonly requestId?: string;
}

/** A replicated reducer. Its functions need no `this`: `const { dispatch } = replica(…)`. */
export interface Replica<State, Command, Result> extends NodeHandle, NodeOperations {
  /**
   * The state now, and after each batch of commands, on every node; a follower is a little behind
   * the leader. It begins when the node has `started`. Completes when the node has stopped, errors
   * when something has ended it.
   *
   *     applied          -a--------bc----|
   *     state$           sa--------c-----|
   */
  readonly state$: Observable<State>;
  /**
   * The newest value of `state$`. Await `started` first: until then it lacks the stored data. On an
   * empty folder, it is `initialState` until the node has caught up. After some crashes, `started`
   * waits for a leader.
   */
  readonly state: State;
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
   * The same as an Observable. Each outcome that it delivers stands for one command. Unsubscribing
   * does not undo a command: if a subscription ends before its outcome, the next subscription to
   * the same Observable takes over that command. So `timeout` with `retry` applies it once. A
   * subscription after a result or an error, or beside a running one, sends a new command. To retry
   * after an `OutcomeUnknown`, give a `requestId`.
   *
   *     first subscription    ^--!
   *     second subscription       ^-(r|)      r: the result of the first one's command
   *
   * It sends the command as it was at the call. If that has changed since, the node warns once: to
   * send the current value, write `defer(() => dispatch$(form))`, and put `retry` inside `defer`.
   */
  readonly dispatch$: (command: Command, options?: DispatchOptions) => Observable<Result>;
  /** A part of the state, from any node. Rejects with a RequestError; a retry is always safe. */
  readonly read: <Part>(selector: (state: State) => Part, options?: ReadOptions) => Promise<Part>;
  /**
   * Each command that this node applies, in order, with its result or with what the reducer threw.
   * A command that was retried, or repeated with its `requestId`, appears once. The commands follow
   * the `state$` that has them. Without a subscriber, nothing is kept.
   *
   *     applied          -a---bc---S---d-|      S: a snapshot of the leader
   *     state$           -a---c----s---d-|
   *     applied$           ^m-(bc)-m---d-|      m: a marker with the state
   *
   * Each subscription begins with a marker, once the node has loaded and checked its stored log. A
   * marker also stands for a leader's snapshot, and for the activation of a new `version`. Until a
   * version is active, the commands and results are those of `previous`. The stream ends as
   * `state$` does.
   *
   * @example
   * ```ts
   * import type { Replica } from 'rxraft/replica';
   *
   * declare const counter: Replica<number, number, number>; // what replica(…) returns
   *
   * counter.applied$.subscribe((event) => {
   *   if ('isSnapshot' in event) console.log(`the sum is ${event.state}`);
   *   else if ('error' in event) console.error(`${event.command} has failed`, event.error);
   *   else console.log(`added ${event.command}, which makes ${event.result}`);
   * });
   * ```
   */
  readonly applied$: Observable<AppliedEvent<State, Command, Result>>;
  /**
   * The actions of this node's operator, for the selectors of `rxraft`. As with `shareNode`, a late
   * subscriber first gets the current role, members and commit index. Subscribing neither starts
   * nor stops the node, and the stream ends as `state$` does. Entries and snapshots are in the
   * replica's own format, so use `applied$` for the commands.
   *
   *     action$                  -F--C--L---a--F-      F, C, L: roleChanged, a: apply
   *     the same, subscribed later        L-a--F-
   *
   * @example
   * ```ts
   * import { selectStatus } from 'rxraft';
   * import type { Replica } from 'rxraft/replica';
   *
   * declare const counter: Replica<number, number, number>; // what replica(…) returns
   *
   * counter.action$.pipe(selectStatus()).subscribe(({ lastIndex, peers }) => {
   *   for (const peer of peers) console.log(`${peer.id} lags by ${lastIndex - peer.matchIndex}`);
   * });
   * ```
   */
  readonly action$: Observable<Action>;
}

/** What only `replica` and `customReplica` add to a node. A room has its own streams. */
export type AddedName = 'applied$' | 'action$' | keyof NodeOperations;

export interface CustomReplica<State, Command, Result> extends Replica<State, Command, Result> {
  /** Answers other nodes and clients, over a transport of your own. */
  readonly requests: NodeEndpoint;
}

/** The options that every replica has, wherever it runs. */
export interface ReducerOptions<State, Command, Result>
  extends VersionedReducer<State, Command, Result>, CommonOptions {
  /** Default: `valueCodec()` for each. Commands and results are plain structured values. */
  readonly codecs?: Partial<ReplicaCodecs<Command, Result>>;
}

export interface CustomReplicaOptions<State, Command, Result>
  extends
    ReducerOptions<State, Command, Result>,
    Pick<Devices, 'network'>,
    Pick<NodeOptions, 'initialVoters' | 'clock' | 'connect' | 'scheduler'> {
  /** The node closes it when it has stopped. It holds each snapshot as one byte array. */
  readonly store: Store<Uint8Array, Uint8Array> | Promise<Store<Uint8Array, Uint8Array>>;
  /**
   * Lets followers forward on a network that has operators around it. On all nodes, write
   * `network: pipe(tap(log), network), streams: network.streams`. Forwarded requests go around
   * those operators, also around one that filters or encrypts. Default: the `streams` of `network`.
   */
  readonly streams?: PeerStreams | undefined;
  /** Has no effect: a node whose store is empty or a copy always rejoins by itself. */
  readonly startRules?: boolean | { readonly contacts: readonly NodeId[] };
}
