/**
 * Connects the parts of a node: the consensus core, its adapters, the application, and the requests
 * of clients and other nodes. `replica`, `customReplica` and the key-value store use this class.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import {
  asyncScheduler,
  BehaviorSubject,
  catchError,
  defer,
  delay,
  delayWhen,
  EMPTY,
  identity,
  ignoreElements,
  lastValueFrom,
  merge,
  mergeWith,
  pipe,
  Subject,
  race,
  ReplaySubject,
  takeUntil,
  tap,
  timer,
} from 'rxjs';
import { uniqueNodes, validateNodeId } from '../../lib/cluster-config.js';
import { ConfigError, priorityOf } from '../../lib/config.js';
import type { Input, StateMachineInput } from '../../lib/input.js';
import { loop } from '../../lib/loop.js';
import type { LogIndex } from '../../lib/position.js';
import { clock } from '../clock/clock.js';
import { turnScheduler } from '../clock/turn-scheduler.js';
import { countTimeout, promiseOf } from '../clock/virtual-time.js';
import { maxDelayMs } from '../network/network.js';
import type { Failure } from '../rpc/protocol.js';
import type { StateMachine } from '../state-machine/state-machine.js';
import { stateMachine } from '../state-machine/state-machine.js';
import type { CommandReader, Store } from '../storage/store.js';
import { AddressBook } from './duties/address-book.js';
import { switchVersions } from './duties/version-switch.js';
import type { LogItem } from './requests/command-log.js';
import { expiryVersion, packBatch, sizeOfItem, unpackBatch } from './requests/command-log.js';
import { coreOf } from './operators/core.js';
import { LoadingPriority } from './duties/loading-priority.js';
import { LocalClient } from './requests/local-client.js';
import { NodeRequests } from './requests/node-requests.js';
import { StatusTracker } from './status.js';
import type { NodeIdentity, NodeOptions, ReplicaStore } from './options.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from './protocol.js';
import { RecentCommands } from './recent-commands.js';
import { HistoryNaming } from './state/history-naming.js';
import type { Note } from './state/notes.js';
import { historyNote } from './state/notes.js';
import { afterReplay } from './state/replay-check.js';
import { ReplicatedState } from './state/replicated-state.js';
import { rescueState } from './state/rescue.js';
import { expireSessions } from './duties/session-expiry.js';
import { SavedState, Snapshots } from './state/snapshots.js';
import { StateChecks } from './state/state-checks.js';
import type { Batch } from './operators/unloading.js';
import {
  loadOutgoingEntries,
  loadEntriesToApply,
  unloadWaitingEntries,
} from './operators/unloading.js';
import { answersTo } from './watch.js';

type Bytes = Uint8Array;
type NodeStateMachine<S> = StateMachine<ReplicatedState, LogItem, Bytes, Batch, S>;

/** A leader that stops waits at most this long for another node to take over. */
const handOverTimeoutMs = 1000;

export class ReplicaNode<S = Bytes> {
  readonly tracker: StatusTracker;
  readonly recent = new RecentCommands();
  readonly addresses: AddressBook;
  readonly scheduler: SchedulerLike;
  private readonly replicated: ReplicatedState;
  private readonly saved: SavedState<S>;
  private readonly stateMachine: NodeStateMachine<S>;
  readonly client: LocalClient;
  readonly requests: NodeRequests;
  private readonly checks: StateChecks;
  private readonly expiry$: Observable<never>;
  /** Null for a node without a port: its log has only what its program proposes. */
  private readonly naming: HistoryNaming | null;
  /** The identity of the history. Null until it is applied; then it never changes. */
  readonly history$ = new BehaviorSubject<string | null>(null);
  readonly timeoutMs: number;
  /** Emits when the node is asked to stop. */
  readonly stop$ = new ReplaySubject<void>(1);
  /** Resolves when the node has stopped; rejects with the error that ended it. */
  readonly ended: Promise<void>;
  private readonly input$ = new Subject<StateMachineInput<Bytes, S>>();
  private reader: CommandReader | undefined;
  private isStopping = false;
  private hasHandedOver = false;
  private isOver = false;
  /** The error that ended the node, if one did. */
  fault: Error | null = null;

  constructor(readonly options: NodeOptions<S>) {
    const { id, application, timeoutMs = 5000, priority = 1 } = options;
    // Throws a ConfigError now, not when the core starts.
    priorityOf({ priority });
    const fault = validateNodeId(id);
    if (fault !== null) throw new ConfigError('id', fault);
    if (!(timeoutMs >= 0 && timeoutMs <= maxDelayMs)) {
      throw new ConfigError('timeoutMs', `${timeoutMs} is not from 0 to ${maxDelayMs}`);
    }
    this.timeoutMs = timeoutMs;
    const { scheduler = turnScheduler } = options;
    this.scheduler = scheduler ?? asyncScheduler;
    this.tracker = new StatusTracker(id, priority);
    this.replicated = new ReplicatedState(application, this.recent, (at) => this.checks.begin(at));
    this.saved = new SavedState(this.replicated, (fault) => {
      if (this.isOver) return;
      this.tracker.onSnapshot(fault);
      if (fault !== null) this.requests.snapshots?.onFailed(fault);
    });
    const { nodes = {}, contacts = [], askStatus = noAnswer } = options.addresses ?? {};
    this.addresses = new AddressBook({
      ...{ ...options.addresses, id, nodes, contacts, askStatus },
      cluster: () => this.identity.cluster,
      applied: () => this.replicated.addresses,
      appliedIndex: () => this.appliedIndex,
      ledMembers: () =>
        this.tracker.leader$.value === id ? uniqueNodes(this.tracker.current.config) : [],
      logAddress: (item) => this.stateMachine.dispatch(item),
    });
    this.stateMachine = this.makeStateMachine();
    // A loaded snapshot replaces the state here, so that state, index and recent commands match.
    this.stateMachine.state$.subscribe(() => {
      if (this.saved.replace()) this.recent.reset(this.appliedIndex);
    });
    this.stateMachine.appliedIndex$.subscribe((index) => {
      const history = this.history$.value === null ? this.notes.get(historyNote) : undefined;
      if (history !== undefined) this.history$.next(history);
      this.tracker.onApplied(index, application.versions?.active);
      this.recent.notify();
      this.addresses.logMoves();
    });
    const connect = options.connect ?? (() => Promise.reject(new Error('no way to other nodes')));
    this.requests = new NodeRequests(this, {
      ...{ id, timeoutMs, application, stateMachine: this.stateMachine, askStatus, connect },
      scheduler: this.scheduler,
      state: this.replicated,
      saved: this.saved,
    });
    this.client = new LocalClient(this);
    const { versions } = application;
    const { tracker } = this;
    const parts = {
      tracker,
      connect,
      dispatch: this.stateMachine.dispatch,
      scheduler: this.scheduler,
    };
    if (versions !== undefined) switchVersions({ ...parts, versions, status$: tracker.status$ });
    this.checks = new StateChecks({ ...parts, application });
    this.expiry$ = expireSessions({ ...parts, state: this.replicated });
    this.naming = options.identity ? new HistoryNaming({ ...parts, node: this }) : null;
    this.ended = this.run();
    // `status$` has the error as well: `stop()` need not be called to learn of it.
    this.ended.catch(() => undefined);
  }

  get appliedIndex(): LogIndex {
    return this.stateMachine.appliedIndex;
  }

  /** The notes of the applied log. */
  get notes(): ReadonlyMap<string, string> {
    return this.replicated.notes;
  }

  /** As the leader: resolves when the note is applied. Rejects as the state machine does. */
  logNote(note: Note): Promise<unknown> {
    return this.stateMachine.dispatch(note);
  }

  /** Answers a client or, with `isForwarded`, another node. Never rejects. */
  answer(request: NodeRequest, isForwarded: boolean): Promise<NodeAnswer | Failure> {
    return promiseOf(
      (receiver) =>
        this.requests.answer(request, isForwarded, (answer) => receiver.resolve(answer)),
      this.scheduler,
    );
  }

  /** The answers to a request that has many: `watch`, `subscribe`, `backup`. Null for others. */
  watch(
    request: NodeRequest,
    signal: AbortSignal,
    acceptsBacklog = false,
  ): AsyncIterable<NodeAnswer> | null {
    const { application } = this.options;
    const backup = (): Iterable<Bytes> => this.replicated.snapshot();
    const answers = answersTo(request, { node: this, application, backup, acceptsBacklog }, signal);
    // A backup waits for a read, which has a time limit and comes after the replay.
    return answers && application.replay && request.type !== 'backup'
      ? afterReplay(application.replay, answers, signal)
      : answers;
  }

  get hasLeader(): boolean {
    return this.tracker.leader$.value !== null;
  }

  get acceptsRequests(): boolean {
    return !this.isOver && !this.hasHandedOver;
  }

  /** The progress of loading a snapshot, from 0 to 1. Null if none is being loaded. */
  get loaded(): number | null {
    return this.saved.loaded;
  }

  /** Resolves when a majority has confirmed that this node leads. */
  confirm(): Promise<unknown> {
    return this.stateMachine.read();
  }

  /** Says what is wrong with the command of a client, or null. */
  validate(command: Bytes): string | null {
    return this.options.application.validate?.(command) ?? null;
  }

  /**
   * Ends the node after its writes. A leader first hands over to another voter, so that the others
   * need no election. Rejects with the error that ended the node before, if one did.
   */
  stop(): Promise<void> {
    const end = (): void => {
      if (!this.isOver) this.tracker.retire();
      this.stop$.next();
    };
    const { role, config } = this.tracker.current;
    if (role !== 'leader' || config.voters.length < 2 || this.isStopping) end();
    else this.handOver().subscribe({ complete: end });
    this.isStopping = true;
    return this.ended;
  }

  /** Completes when another node leads, or if none takes over in time. */
  private handOver(): Observable<unknown> {
    const { followAfterHandOverMs: followMs = 0 } = this.options;
    // The next leader must not hand over to this node.
    this.input$.next({ type: 'priorityChanged', priority: 0 });
    const transferred$ = defer(() => this.stateMachine.transferLeadership(null)).pipe(
      tap(() => (this.hasHandedOver = true)),
      followMs > 0 ? delay(followMs, this.scheduler) : identity,
    );
    return race(transferred$, timer(handOverTimeoutMs, this.scheduler)).pipe(
      catchError(() => EMPTY),
    );
  }

  status(): NodeStatus {
    const { addresses, appliedIndex: applied, options, identity: own } = this;
    const { current } = this.tracker;
    const { id, role, term, leaderId: leader, commitIndex: commit, config } = current;
    const voters = uniqueNodes({ ...config, nonVoters: [] });
    const ids = voters.length > 0 ? uniqueNodes(config) : addresses.known;
    const members = new Map([[id, addresses.addressOf(id) ?? own.address]]);
    for (const each of ids) {
      const address = addresses.addressOf(each);
      if (address !== undefined) members.set(each, address);
    }
    const { keys, bytes, versions } = options.application;
    return {
      ...{ ...own, id, address: members.get(id) ?? own.address, role, term, commit, applied },
      ...{ leader, ...(keys !== undefined && { keys }), ...(bytes !== undefined && { bytes }) },
      health: this.tracker.health.report(this.saved.isLoading),
      ...{ voters, nonVoters: [...config.nonVoters], members: Object.fromEntries(members) },
      ...(versions !== undefined && versions.newest > 1 && { reducer: versions.status }),
      ...(this.checks.newest !== null && { state: this.checks.newest }),
      ...(this.history$.value !== null && { history: this.history$.value }),
      logFormat: expiryVersion,
      keepsNotes: true,
    };
  }

  private get identity(): NodeIdentity {
    return this.options.identity?.() ?? { cluster: '', address: '', pid: 0 };
  }

  private makeStateMachine(): NodeStateMachine<S> {
    const { scheduler = turnScheduler, limits, snapshotEvery } = this.options;
    const { batches = { pack: packBatch, unpack: unpackBatch } } = this.options;
    return stateMachine<ReplicatedState, LogItem, Bytes, Batch, S>({
      reducer: (state, item, at) => ({ state, result: state.apply(item, at) }),
      initialState: this.replicated,
      pack: (items) => batches.pack(items),
      unpack: (batch) => batches.unpack(batch as Bytes),
      loadEntries: (entries) => loadEntriesToApply(entries, this.reader),
      save: () => this.saved.save(),
      load: (snapshot) => this.saved.load(snapshot).then(() => this.replicated),
      check: this.options.application.replay,
      sizeOf: sizeOfItem,
      sizeOfSnapshot: (snapshot) => this.saved.sizeOf(snapshot),
      ...(limits && { limits }),
      ...(snapshotEvery !== undefined && { snapshotEvery }),
      ...(scheduler && { scheduler }),
    });
  }

  private async run(): Promise<void> {
    const fail = (error: unknown): never => {
      this.fault ??= error instanceof Error ? error : new Error(String(error));
      throw error;
    };
    try {
      const opening = this.options.store();
      const store = opening instanceof Promise ? await opening : opening;
      if (store === null) return;
      try {
        await this.runLoop(store).catch(fail);
      } finally {
        this.isOver = true;
        this.requests.close();
        await this.options.application.replay?.close();
        await store.close();
      }
    } catch (error) {
      fail(error);
    } finally {
      this.isOver = true;
      this.requests.close();
      this.recent.end();
      this.tracker.end(this.fault);
    }
  }

  private async runLoop(store: ReplicaStore<S>): Promise<unknown> {
    const { network, scheduler, onAction, onInput } = this.options;
    const { requests } = this.stateMachine;
    const { recovered, reader } = store;
    this.reader = reader;
    this.options.application.replay?.open(store.marks, this.scheduler);
    this.saved.open(store.snapshots, recovered.snapshot !== null);
    this.addresses.readLog(recovered.entries);
    this.naming?.onStored(recovered);
    const snapshots = new Snapshots({ stateMachine: this.stateMachine, store });
    this.requests.snapshots = snapshots;
    const loading =
      reader &&
      new LoadingPriority(this.options.priority ?? 1, recovered, (priority) => {
        if (!this.isStopping) this.input$.next({ type: 'priorityChanged', priority });
      });
    const priority = loading?.current ?? this.options.priority;
    this.tracker.applied$.subscribe((index) => {
      store.noteCommitted?.(index);
      loading?.onApplied(index);
    });
    const core = coreOf({ ...this.options, priority }, store, () => this.appliedIndex);
    const action$ = loop(pipe(takeUntil<Input<Batch, S>>(this.stop$), core), {
      // A node that still loads its state must not lead: commands and reads would wait for it.
      clock: pipe(
        this.options.clock ?? clock({ scheduler: this.scheduler }),
        tap(() => {
          // Stops a node that would otherwise run without end in virtual time.
          if (!countTimeout()) this.stop$.next();
        }),
        delayWhen(() => this.saved.ready$),
      ),
      storage: pipe(
        // Hold new commands until this write is durable: as one entry, they need fewer messages.
        tap(() => {
          if (scheduler !== null && this.tracker.current.role === 'leader') requests.hold();
        }),
        // The cast is safe: `persist` never contains placeholders.
        snapshots.storage as Store<Batch, S>['storage'],
        tap((input) => {
          onInput?.(input);
          requests.release();
        }),
      ),
      network: pipe(
        loadOutgoingEntries<S>(reader),
        network,
        rescueState(snapshots, this.saved, this.scheduler),
        tap((input) => {
          this.tracker.onInput(input);
          onInput?.(input);
        }),
      ),
      stateMachine: pipe(
        reader ? unloadWaitingEntries(() => this.appliedIndex) : identity,
        this.stateMachine.adapter,
        mergeWith(this.input$.pipe(takeUntil(this.stop$))),
      ),
    });
    const end$ = action$.pipe(
      tap((action) => {
        this.naming?.onAction(action);
        this.tracker.onAction(action);
        loading?.onAction(action);
        onAction?.(action);
      }),
      ignoreElements(),
      takeUntil(
        merge(
          this.checks.run$,
          this.expiry$,
          this.requests.promotions$,
          this.naming?.run$ ?? EMPTY,
        ),
      ),
    );
    return lastValueFrom(end$, { defaultValue: undefined });
  }
}

function noAnswer(): Promise<null> {
  return Promise.resolve(null);
}
