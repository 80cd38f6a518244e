/**
 * The replicated state machine (§2): applies a reducer to the log, and sends the commands and reads
 * of clients to the core.
 */
import type { Observable, OperatorFunction } from 'rxjs';
import type { StateMachineAction } from '../../lib/action.js';
import type { ClusterConfig } from '../../lib/cluster-config.js';
import type { StateMachineInput } from '../../lib/input.js';
import type { LogIndex, LogPosition, NodeId } from '../../lib/position.js';
import type { AppliedEvent } from './applied-events.js';
import { withGuardedBatches } from './batches.js';
import type { Returning, StateMachineOptions } from './options.js';
import { stateMachineSettings } from './options.js';
import type { Requests } from './requests.js';
import { withSnapshotData } from './snapshot-data.js';

export { ConfigError } from '../../lib/config.js';
export {
  CommandFailed,
  CommandTooLarge,
  RequestError,
  NotApplied,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  Refused,
  ReplayDiffers,
  StateDiffers,
  StateFull,
} from '../errors.js';
export type { Outcome } from '../errors.js';
export type { AppliedEvent } from './applied-events.js';
export type { SnapshotPolicy } from './options.js';
export type {
  CommandPosition,
  StateMachineLimits,
  StateMachineOptions,
  Reducer,
  Returning,
} from './options.js';

/** Can be destructured: `const { dispatch, state$ } = stateMachine(…)`. */
export interface StateMachine<State, Command, Result, Batch = readonly Command[], Data = State> {
  /** The adapter for `loop`. It can be subscribed once; a second subscription errors. */
  readonly adapter: OperatorFunction<
    StateMachineAction<Batch, Data>,
    StateMachineInput<Batch, Data>
  >;
  /**
   * Proposes a command. Resolves with the reducer's result when the command is committed, durable
   * and applied on this node. Rejects with a RequestError: certainly not applied (NotLeader,
   * Overloaded, StateFull, CommandTooLarge, Refused, NotApplied), applied without effect
   * (CommandFailed), or OutcomeUnknown. A leader that loses its majority steps down after some
   * heartbeats, which ends all pending requests. But it stays pending while a follower that the
   * leader needs answers heartbeats and can't write, as with a hung disk. For a deadline, put
   * `timeout` on `dispatch$`.
   */
  readonly dispatch: (command: Command) => Promise<Result>;
  /**
   * `dispatch` as a cold Observable, which proposes the command as it was at the call. The result
   * follows the `state$` that has the command. It uses no promise, so it runs in a marble diagram.
   *
   * Each outcome that it delivers stands for one command. Unsubscribing does not undo a command: if
   * a subscription ends before its outcome, the next subscription to the same Observable takes over
   * that command. So `timeout` with `retry` applies it once. A subscription after a result or an
   * error, or beside a running one, proposes a new command, so do not retry an `OutcomeUnknown`. A
   * refusal can come at once, so give `retry` a `delay` or a `count`.
   *
   *     subscription        -^---!
   *     actions             -----a---      a: apply, with the command
   *     state$              s----s'--
   *     dispatch$(command)  -----(r|)      r: the reducer's result
   *
   * @example
   * ```ts
   * import { concatMap, of } from 'rxjs';
   * import type { StateMachine } from 'rxraft/state-machine';
   *
   * declare const counter: StateMachine<number, number, number>;
   *
   * of(1, 2, 3).pipe(concatMap(counter.dispatch$)).subscribe(console.log); // 1, 3, 6
   * ```
   */
  readonly dispatch$: (command: Command) => Observable<Result>;
  /**
   * A linearizable read: the state contains every command that was acknowledged to any client
   * before the call. Rejects with NotLeader, Overloaded or NotApplied. It is safe to try again.
   */
  readonly read: () => Promise<State>;
  /**
   * `read` as a cold Observable: each subscription reads once.
   *
   *     subscription        -^---!
   *     actions             -----r---      r: readReady, when a majority has answered the leader
   *     read$()             -----(s|)      s: the state
   *
   * @example
   * ```ts
   * import { retry } from 'rxjs';
   * import type { StateMachine } from 'rxraft/state-machine';
   *
   * declare const counter: StateMachine<number, number, number>;
   *
   * counter.read$().pipe(retry({ count: 5, delay: 200 })).subscribe(console.log);
   * ```
   */
  readonly read$: () => Observable<State>;
  /**
   * `dispatch` and `read` without a promise: the receiver gets the outcome in the same turn.
   * `hold` makes larger batches, for example while the disk is busy.
   */
  readonly requests: Pick<
    Requests<State, Command, Result, Batch, Data>,
    'dispatch' | 'read' | 'hold' | 'release'
  >;
  /**
   * Resolves with the position of the configuration when it is committed; see `toJointConsensus`.
   * Build each try on the latest configuration: a change that was built on an older one is refused.
   */
  readonly changeConfig: (config: ClusterConfig) => Promise<LogPosition>;
  /**
   * Hands the leadership over to a voter, or to the one that is ready soonest if `target` is null.
   * Resolves with the next leader. Rejects with NotLeader or Refused. Until then `dispatch` and
   * `changeConfig` reject with Refused, and no request that was accepted before is lost. If a round
   * trip takes about an election timeout, the target may still take over after a rejection.
   */
  readonly transferLeadership: (target: NodeId | null) => Promise<NodeId>;
  /** Resolves when the new cluster has a leader and has committed this configuration. */
  readonly createCluster: (voters: readonly NodeId[]) => Promise<LogPosition>;
  /**
   * The current state, and the state after each batch of commands. Works on every node; followers
   * lag behind. Completes when the node stops.
   *
   *     actions             -apply(a,b)---apply(c)--|
   *     state$              s-s'------------s"------|
   */
  readonly state$: Observable<State>;
  /**
   * Takes a snapshot of the current state, and returns the index of its last log entry. The
   * snapshot is durable once the core has persisted it. The core drops it if it has this one
   * already or is just writing another one. No snapshot is taken if no node runs or `save` returns
   * undefined. A `diskStore` first writes a large state, while commands go on. It is safe to call
   * this again.
   */
  readonly takeSnapshot: () => LogIndex;
  /** The latest value of `state$`. */
  readonly state: State;
  /** The index of the last log entry that is applied to the state. */
  readonly appliedIndex: LogIndex;
  /** The same, with its term. */
  readonly appliedPosition: LogPosition;
  /** Each change of `appliedIndex`, after `state$`. Completes when the node stops. */
  readonly appliedIndex$: Observable<LogIndex>;
  /**
   * Each command that this node applies, in order, with its result or with what the reducer threw.
   * The commands follow the `state$` that has them, and precede the result of `dispatch$`. A batch
   * ends with the entry that brings it to 1,024 commands. Without a subscriber, nothing is kept.
   *
   *     actions             -apply(a,b)---restore---apply(c)--|
   *     state$              -s------------s'--------s"--------|
   *     applied$            -(mab)--------m---------c---------|      m: a marker with the state
   *
   * Each subscription begins with a marker: at once, or when the node first applies something. A
   * leader's snapshot gives another marker. A restarted node begins at its latest snapshot, so it
   * emits the commands after that one again. Completes when the node stops.
   *
   * @example
   * ```ts
   * import type { StateMachine } from 'rxraft/state-machine';
   *
   * declare const counter: StateMachine<number, number, number>;
   *
   * counter.applied$.subscribe((event) => {
   *   if ('isSnapshot' in event) console.log(`the sum is ${event.state}`);
   *   else if ('error' in event) console.error(`${event.command} has failed`, event.error);
   *   else console.log(`added ${event.command} at index ${event.at.index}`);
   * });
   * ```
   */
  readonly applied$: Observable<AppliedEvent<State, Command, Result>>;
}

/**
 * Applies a reducer to the replicated log, each entry once and in order; a gap ends the node.
 * Entries without commands only advance `appliedIndex`. The state is in memory: after a restart it
 * is rebuilt from the latest snapshot and the log after it.
 *
 * When its actions complete, it settles all pending requests, completes `state$`, and completes.
 * Throws a ConfigError for invalid options.
 *
 * @example
 * ```ts
 * import { filter, firstValueFrom, switchMap } from 'rxjs';
 * import { loop, raft, selectRole } from 'rxraft';
 * import { clock } from 'rxraft/clock';
 * import { memoryNetwork } from 'rxraft/network/memory';
 * import { stateMachine } from 'rxraft/state-machine';
 * import { memoryStore } from 'rxraft/storage/memory';
 *
 * const counter = stateMachine({
 *   reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
 *   initialState: 40,
 * });
 * const { recovered, storage } = memoryStore<readonly number[], number>();
 * const network = memoryNetwork<readonly number[], number>().node('a');
 * const core = raft({ id: 'a', initialVoters: ['a'], ...recovered });
 * const adapters = { clock: clock(), storage, network, stateMachine: counter.adapter };
 * const sum$ = loop(core, adapters).pipe(
 *   selectRole(),
 *   filter((role) => role === 'leader'), // only the leader takes commands
 *   switchMap(() => counter.dispatch$(2)),
 * );
 * console.log(await firstValueFrom(sum$)); // 42
 * ```
 */
export function stateMachine<
  State,
  Command,
  Result,
  Batch = readonly Command[],
  Data = State,
  Returned extends { readonly result: unknown } = { readonly result: Result },
>(
  options: StateMachineOptions<State, Command, Result | Returned['result'], Batch, Data> &
    Returning<State, Command, Returned>,
): StateMachine<State, Command, Result | Returned['result'], Batch, Data> {
  const settings = stateMachineSettings<State, Command, Result | Returned['result'], Batch, Data>(
    options,
  );
  return withSnapshotData(options, withGuardedBatches(options, settings));
}
