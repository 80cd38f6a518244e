/**
 * Follows a replicated state from outside of its cluster, for pages and services. It runs the same
 * reducer on the same commands, checks each state against the node's digest before it shows it,
 * and reconnects when a node is lost.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import {
  BehaviorSubject,
  defer,
  finalize,
  mergeAll,
  share,
  ReplaySubject,
  startWith,
  tap,
} from 'rxjs';
import { currentScheduler } from '../../clock/internal.js';
import type { LogIndex } from '../../../lib/index.js';
import { findImmutable, freeze } from '../../codec/internal.js';
import { StateDigest } from '../replica/state/state-digest.js';
import { errorMessage, ReducerVersionError } from '../../errors.js';
import type { WebSocketClass } from '../rpc/connection.js';
import { webDialer } from '../rpc/connection.js';
import type { FollowOptions, Reader } from '../rpc/follow.js';
import { follow } from '../rpc/follow.js';
import type { HistoryCheck } from '../rpc/followed-history.js';
import { FollowedHistory } from '../rpc/followed-history.js';
import { backoffMs } from '../../network/internal.js';
import type { EntriesUpdate, NodeAnswer, NodeRequest, ReplicaUpdate } from '../replica/protocol.js';
import { nodeProtocol } from '../replica/protocol.js';
import type { CommandBatch } from '../replica/recent-commands.js';
import type { ReplicaCodecs } from './codecs.js';
import { codecsOf } from './codecs.js';
import type { Select } from './select.js';
import { selectFrom } from './select.js';
import { type StateDecoder, stateDecoder } from './state/decode-state.js';
import type { Returning } from '../../state-machine/internal.js';
import type { VersionedReducer } from './state/versions.js';
import { VersionedState } from './state/versions.js';

/** `reducer`, `version`, `migrate`, `previous`: the same as those of the nodes. */
export interface ObserveOptions<State, Command, Result> extends Omit<
  VersionedReducer<State, Command, Result>,
  'initialState'
> {
  /**
   * `state$` starts with this value. Default: it waits for the first state of a node. Required if
   * the state has collections of the package `immutable`.
   */
  readonly initialState?: State;
  /** The codecs of the nodes. */
  readonly codecs?: Partial<ReplicaCodecs<Command, Result>>;
  /** Name of the cluster. Nodes of another cluster refuse the connection. Default: any cluster. */
  readonly cluster?: string;
  /** Default: the global `WebSocket`. */
  readonly webSocket?: WebSocketClass;
  /**
   * Delay before a reconnect. It doubles with each failure in a row, from `minimum` to `maximum`,
   * and is then shortened by a random factor between 0.5 and 1. A state that must be loaded again
   * within a minute counts as such a failure. Default 100 to 5,000.
   */
  readonly reconnectDelayMs?: { readonly minimum: number; readonly maximum: number };
  /**
   * Reconnect if a node sends nothing for this time. An idle node sends an update every 5 seconds.
   * Default 15,000.
   */
  readonly idleTimeoutMs?: number;
  /**
   * If all nodes are behind the last seen index for this time, or have an unrelated history, accept
   * their state. Default 10,000.
   */
  readonly rollbackTimeoutMs?: number;
  /** Returns a number from 0 to below 1. Default `Math.random`. */
  readonly random?: () => number;
  /** For all timers. Default: real time. */
  readonly scheduler?: SchedulerLike;
}

export interface ObserverStatus {
  /**
   * `waiting`: between two connections. `idle`: `state$` has no subscriber. `outdated`: the nodes
   * run a version of the reducer that this program lacks. `state$` keeps the state before it; load
   * the new program.
   */
  readonly phase: 'idle' | 'connecting' | 'live' | 'waiting' | 'outdated';
  /** The current or last node. */
  readonly url: string | null;
  /** The last log index that is applied to the state. Null: there is no state yet. */
  readonly index: LogIndex | null;
  /** Why the last connection ended. Null: it is open. */
  readonly error: string | null;
}

export interface Observed<State> {
  /**
   * The latest state and all later ones. Connects with the first subscriber and disconnects after
   * the last. Never errors or completes. The states are frozen.
   *
   *     updates          --s-e-e---x....e--      s: snapshot, e: entries, x: lost
   *     state$           --a-b-c--------d--
   */
  readonly state$: Observable<State>;
  readonly status$: Observable<ObserverStatus>;
  /** A part of the state, when it has changed: `select('users', id)`, or `select(selector)`. */
  readonly select: Select<State>;
}

/**
 * Follows the state of a reducer from outside of its cluster. It loads the state once, and then
 * runs the reducer on each command, so give it the nodes' `version`, `migrate` and `previous` too.
 * If its reducer throws or makes another state than theirs, as in a tab that was opened before a
 * deploy, it shows none of that, and loads the state again. To disconnect, unsubscribe from
 * `state$`.
 *
 * `urls`: the nodes, as `host:port` or URLs. Follows one of them at a time. Throws a TypeError if
 * an address is invalid, and a ConfigError for an invalid reducer.
 */
export function observe<
  State,
  Command,
  Result,
  Returned extends { readonly result: unknown } = { readonly result: Result },
>(
  urls: readonly string[],
  options: ObserveOptions<State, Command, Result | Returned['result']> &
    Returning<State, Command, Returned>,
): Observed<State> {
  return followState<State, Command, Result | Returned['result']>(urls, options);
}

function followState<State, Command, Result>(
  urls: readonly string[],
  options: ObserveOptions<State, Command, Result>,
): Observed<State> {
  const { reconnectDelayMs = { minimum: 100, maximum: 5000 }, random = Math.random } = options;
  const following: FollowOptions = {
    ...options,
    urls,
    dialer: webDialer(urls, options),
    retryDelayMs: (failures) => backoffMs(failures, { reconnectDelayMs, random }),
  };
  const status$ = new BehaviorSubject<ObserverStatus>({
    phase: 'idle',
    url: null,
    index: null,
    error: null,
  });
  const versions = new VersionedState({ initialState: undefined as State, ...options });
  const { initialState } = options;
  let newest = initialState as State;
  const followed$ = defer(() => new Follower(following, options, versions, status$).state$).pipe(
    tap({ next: (state) => (newest = state), finalize: () => (newest = initialState as State) }),
    share({ connector: () => new ReplaySubject<State>(1), resetOnRefCountZero: true }),
  );
  const state$ = initialState === undefined ? followed$ : followed$.pipe(startWith(initialState));
  return {
    state$,
    status$: status$.asObservable(),
    select: selectFrom(state$, () => newest),
  };
}

/** A state that has lasted this long resets the delay before the next reload. */
const lastingMs = 60_000;

class Follower<State, Command, Result> implements Reader<NodeRequest, NodeAnswer, State[]> {
  readonly state$: Observable<State>;
  private readonly codecs: ReplicaCodecs<Command, Result>;
  private readonly scheduler: SchedulerLike;
  private seen: LogIndex | null = null;
  private behindSince: number | null = null;
  private history = this.anyHistory();
  /** Of the snapshot that is arriving. */
  private decoder: StateDecoder | null = null;
  /** The commands that wait for the last piece of a snapshot, or for a digest. */
  private backlog: EntriesUpdate[] = [];
  private digest = new StateDigest();
  private shown: State | undefined;
  private loadedAt = 0;
  /** How often in a row the reducer has failed to follow the nodes. */
  private reloads = 0;

  constructor(
    following: FollowOptions,
    private readonly options: ObserveOptions<State, Command, Result>,
    private readonly versions: VersionedState<State, Command, Result>,
    private readonly status$: BehaviorSubject<ObserverStatus>,
  ) {
    this.codecs = codecsOf(options.codecs);
    this.scheduler = options.scheduler ?? currentScheduler();
    const retryDelayMs = (failures: number): number =>
      following.retryDelayMs(Math.max(failures, this.seen === null ? this.reloads : 0));
    this.state$ = follow(nodeProtocol(), this, { ...following, retryDelayMs }).pipe(
      mergeAll(),
      finalize(() => this.updateStatus({ phase: 'idle', error: null })),
    );
  }

  private anyHistory(): FollowedHistory {
    return new FollowedHistory(() => (this.seen = this.behindSince = null));
  }

  private newDecoder(): StateDecoder {
    const options = { immutable: findImmutable(this.versions.initialStates) };
    return stateDecoder(options, this.codecs.states);
  }

  position(): LogIndex | null {
    return this.seen;
  }

  isCaughtUp(): boolean {
    return this.decoder === null && this.backlog.length === 0;
  }

  resume(url: string): { readonly request: NodeRequest; readonly history: HistoryCheck } {
    this.decoder = null;
    this.backlog = [];
    const isOutdated = this.status$.value.phase === 'outdated';
    this.updateStatus({ phase: isOutdated ? 'outdated' : 'connecting', url });
    const check = this.history.check(url);
    const onReported = (history: string): void => {
      check.onReported(history);
      if (history !== this.history.current) this.startOverIfDue();
    };
    return { request: { type: 'watch', after: this.seen }, history: { ...check, onReported } };
  }

  /** Returns one state or none: a state can be any value, so no value can mean "none". */
  onAnswer(answer: NodeAnswer): State[] {
    if (answer.type !== 'snapshot' && answer.type !== 'entries') {
      throw new Error('the node sent an unexpected answer');
    }
    if (!this.onUpdate(answer)) return [];
    this.shown = freeze(this.versions.migrated(), this.shown);
    return [this.shown];
  }

  /** Returns whether the state has changed. Throws if another node should be tried. */
  private onUpdate(update: ReplicaUpdate): boolean {
    if (update.type === 'entries') return this.onEntries(update);
    this.versions.require(update.version);
    if (this.decoder === null) this.backlog = [];
    const decoder = (this.decoder ??= this.newDecoder());
    decoder.add(update.piece);
    if (!update.isLast) return false;
    this.decoder = null;
    this.versions.replace(freeze(decoder.end()), update.version);
    this.digest = new StateDigest();
    this.loadedAt = this.scheduler.now();
    const last = this.backlog.at(-1);
    const isDue = last !== undefined && last.digest !== null;
    if (isDue) this.applyBacklog(update.index);
    this.onSeen((isDue ? last : update).index);
    return true;
  }

  private onEntries(update: EntriesUpdate): boolean {
    const { index, batches, digest } = update;
    if (batches.length > 0 || digest !== null) this.backlog.push(update);
    if (this.decoder !== null) return false;
    const before = this.seen;
    if (before === null || index < before) this.onBehind(index);
    const isChanged = digest !== null && this.applyBacklog(before, digest);
    this.onSeen(digest === null ? before : index);
    return isChanged;
  }

  private onSeen(index: LogIndex): void {
    this.seen = index;
    this.behindSince = null;
    this.updateStatus({ phase: 'live', index, error: null });
  }

  /** Returns whether there was a command. If it throws, the next connection loads the state. */
  private applyBacklog(seen: LogIndex, digest?: number): boolean {
    const batches = this.backlog.splice(0).flatMap((update) => update.batches);
    try {
      for (const batch of batches) if (batch.index > seen) this.apply(batch);
      if (digest !== undefined) this.check(digest);
    } catch (error) {
      this.seen = null;
      this.reloads = this.scheduler.now() - this.loadedAt < lastingMs ? this.reloads + 1 : 1;
      throw error;
    }
    return batches.some(({ commands }) => commands.some((command) => command !== null));
  }

  private apply({ term, index, commands }: CommandBatch): void {
    const { versions, codecs } = this;
    commands.forEach((bytes, offset) => {
      if (bytes === null) return;
      const { state } = versions.run(codecs.commands.decode(bytes), { term, index, offset });
      versions.state = freeze(state, versions.state);
    });
  }

  private check(digest: number): void {
    const slices = this.digest.update(this.versions.state);
    while (slices.next().done !== true);
    if (this.digest.value === digest) return;
    throw new Error(
      "this program's reducer makes another state than that of the nodes, so the state is loaded " +
        'again: load the program that has their reducer',
    );
  }

  private onBehind(index: LogIndex): never {
    this.startOverIfDue();
    throw new Error(`the node is at index ${index}, behind the last seen state`);
  }

  /** A node can't continue the state. If that lasts, the state of any node replaces it. */
  private startOverIfDue(): void {
    const now = this.scheduler.now();
    this.behindSince ??= now;
    if (now - this.behindSince < (this.options.rollbackTimeoutMs ?? 10_000)) return;
    this.seen = null;
    this.history = this.anyHistory();
  }

  onLost(error: unknown): State[] {
    const phase = error instanceof ReducerVersionError ? 'outdated' : 'waiting';
    this.updateStatus({ phase, error: errorMessage(error) });
    return [];
  }

  private updateStatus(change: Partial<ObserverStatus>): void {
    this.status$.next({ ...this.status$.value, ...change });
  }
}
