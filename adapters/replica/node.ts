/**
 * Connects the parts of a node: the consensus core, its adapters, the application, and the requests
 * of clients and other nodes. `replica`, `customReplica` and the key-value store use this class.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import {
  asyncScheduler,
  catchError,
  defer,
  delay,
  delayWhen,
  EMPTY,
  endWith,
  exhaustMap,
  filter,
  finalize,
  identity,
  ignoreElements,
  interval,
  lastValueFrom,
  map,
  merge,
  pipe,
  race,
  ReplaySubject,
  take,
  takeUntil,
  tap,
  timer,
} from 'rxjs';
import type { Action } from '../../lib/action.js';
import { uniqueNodes, validateNodeId } from '../../lib/cluster-config.js';
import { ConfigError, priorityOf } from '../../lib/config.js';
import { loop } from '../../lib/loop.js';
import type { LogIndex } from '../../lib/position.js';
import { raft } from '../../lib/raft.js';
import { clock } from '../clock/clock.js';
import { turnScheduler } from '../clock/turn-scheduler.js';
import type { Receiver } from '../clock/virtual-time.js';
import { converting, countTimeout, promiseOf } from '../clock/virtual-time.js';
import type { RequestError } from '../errors.js';
import { ChangeRefused, errorMessage, NotApplied, OutcomeUnknown } from '../errors.js';
import { maxDelayMs } from '../network/network.js';
import type { Identity } from '../rpc/identity.js';
import type { Failure } from '../rpc/protocol.js';
import { failureError, isFailure } from '../rpc/protocol.js';
import { defaultLimits } from '../state-machine/options.js';
import { AdmissionLimit } from '../state-machine/pending.js';
import type { StateMachine } from '../state-machine/state-machine.js';
import { stateMachine } from '../state-machine/state-machine.js';
import { Recorder } from '../trace/recorder.js';
import { traced } from '../trace/trace.js';
import { AddressBook } from './address-book.js';
import { describeBatch } from './application.js';
import { switchVersions } from './version-switch.js';
import type { LogItem } from './command-log.js';
import { packBatch, sizeOfItem, unpackBatch } from './command-log.js';
import { batchCommitNotifications } from './commit-batching.js';
import { NodeRequests } from './node-requests.js';
import { StatusTracker } from './node-status.js';
import type { NodeIdentity, NodeOptions, ReplicaStore } from './options.js';
import type { MembershipChange, NodeAnswer, NodeRequest, NodeStatus } from './protocol.js';
import { RecentCommands } from './recent-commands.js';
import { ReplicatedState } from './replicated-state.js';
import { sessionExpiryMs } from './sessions.js';
import { SavedState, Snapshots } from './snapshots.js';
import { StateChecks } from './state-checks.js';
import { answersTo } from './watch.js';

type Bytes = Uint8Array;
type NodeStateMachine<S> = StateMachine<ReplicatedState, LogItem, Bytes, Bytes, S>;

/** A recording costs little because its lines are written in bulk. */
const recordingDelayMs = 200;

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
  private readonly requests: NodeRequests;
  private readonly checks: StateChecks;
  private readonly admission: AdmissionLimit;
  private readonly timeoutMs: number;
  private readonly priority: number;
  /** Emits when the node is asked to stop. */
  readonly stop$ = new ReplaySubject<void>(1);
  /** Resolves when the node has stopped; rejects with the error that ended it. */
  readonly ended: Promise<void>;
  private isStopping = false;
  private hasHandedOver = false;
  private isOver = false;
  /** The error that ended the node, if one did. */
  private fault: Error | null = null;

  constructor(private readonly options: NodeOptions<S>) {
    const { id, application, timeoutMs = 5000 } = options;
    const fault = validateNodeId(id);
    if (fault !== null) throw new ConfigError('id', fault);
    if (!(timeoutMs >= 0 && timeoutMs <= maxDelayMs)) {
      throw new ConfigError('timeoutMs', `${timeoutMs} is not from 0 to ${maxDelayMs}`);
    }
    this.priority = priorityOf({ priority: options.priority ?? 1 });
    this.timeoutMs = timeoutMs;
    const { scheduler = turnScheduler } = options;
    this.scheduler = scheduler ?? asyncScheduler;
    this.admission = new AdmissionLimit({ ...defaultLimits, ...options.limits });
    this.tracker = new StatusTracker(id);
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
      this.tracker.onApplied(index, application.versions?.active);
      this.recent.notify();
      this.addresses.logMoves();
    });
    const connect = options.connect ?? (() => Promise.reject(new Error('no way to other nodes')));
    this.requests = new NodeRequests(this, {
      ...{ id, timeoutMs, application, stateMachine: this.stateMachine, askStatus, connect },
      scheduler: this.scheduler,
      memberAddresses: () => this.replicated.addresses,
    });
    const { versions } = application;
    if (versions !== undefined) {
      const { status$ } = this.tracker;
      switchVersions({ versions, status$, connect, dispatch: this.stateMachine.dispatch });
    }
    this.checks = new StateChecks({
      ...{ application, tracker: this.tracker, connect, dispatch: this.stateMachine.dispatch },
      scheduler: this.scheduler,
    });
    this.ended = this.run();
    // `status$` has the error as well: `stop()` need not be called to learn of it.
    this.ended.catch(() => undefined);
  }

  get appliedIndex(): LogIndex {
    return this.stateMachine.appliedIndex;
  }

  /** Answers a client or, with `isForwarded`, another node. Never rejects. */
  answer(
    request: NodeRequest,
    isForwarded: boolean,
    who?: Identity,
  ): Promise<NodeAnswer | Failure> {
    const onAnswer = isForwarded ? undefined : this.options.onRequest?.(request);
    return promiseOf(({ resolve }) => {
      const onEnd = (answer: NodeAnswer | Failure): void => {
        onAnswer?.(answer);
        resolve(answer);
      };
      this.requests.answer(request, isForwarded, onEnd, who);
    }, this.scheduler);
  }

  /** The answers to a request that has many: `watch`, `subscribe`, `backup`. Null for others. */
  watch(request: NodeRequest, signal: AbortSignal): AsyncIterable<NodeAnswer> | null {
    const { application } = this.options;
    const backup = (): Iterable<Bytes> => this.replicated.snapshot();
    return answersTo(request, { node: this, application, backup }, signal);
  }

  get hasLeader(): boolean {
    return this.tracker.leader$.value !== null;
  }

  /** Applies a command on all nodes. Rejects with a RequestError. */
  dispatch(command: Bytes, requestId: string | null, receiver: Receiver<Bytes>): void {
    const result = converting(receiver, (answer: NodeAnswer) => {
      if (answer.type === 'result') return answer.result;
      throw new OutcomeUnknown('unexpected answer: run the same version on all nodes');
    });
    this.ask({ type: 'dispatch', requestId, command }, result);
  }

  /** Resolves when the state has everything that was acknowledged before the call. */
  read(receiver: Receiver<null>): void {
    const resolve = (answer: NodeAnswer): void => {
      if (answer.type === 'readIndex') this.reach(answer.index, receiver);
      else receiver.resolve(null);
    };
    this.ask({ type: 'readIndex' }, { resolve, reject: receiver.reject });
  }

  /** The loaded part of the snapshot that is being loaded, from 0 to 1. Null if there is none. */
  get loaded(): number | null {
    return this.saved.loaded;
  }

  /** As the leader: resolves when a majority has confirmed it. */
  confirm(): Promise<unknown> {
    return this.stateMachine.read();
  }

  /** Says what is wrong with the command of a client, or null. */
  validate(command: Bytes): string | null {
    return this.options.application.validate?.(command) ?? null;
  }

  async change(change: MembershipChange): Promise<void> {
    const answer = await promiseOf<NodeAnswer>((receiver) => this.ask(change, receiver));
    if (answer.type === 'changeRefused') throw new ChangeRefused(answer.reason, answer.text);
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
      ...{ voters, nonVoters: [...config.nonVoters], members: Object.fromEntries(members) },
      ...(versions !== undefined && versions.newest > 1 && { reducer: versions.status }),
      ...(this.checks.newest !== null && { state: this.checks.newest }),
    };
  }

  private get identity(): NodeIdentity {
    return this.options.identity ?? { cluster: '', address: '', pid: 0 };
  }

  private makeStateMachine(): NodeStateMachine<S> {
    const { scheduler = turnScheduler, limits, snapshotEvery } = this.options;
    return stateMachine<ReplicatedState, LogItem, Bytes, Bytes, S>({
      reducer: (state, item, at) => ({ state, result: state.apply(item, at) }),
      initialState: this.replicated,
      pack: (items) => packBatch(items, this.options.pool),
      unpack: unpackBatch,
      save: () => this.saved.save(),
      load: (snapshot) => this.saved.load(snapshot).then(() => this.replicated),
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
    const { id, initialVoters, network, scheduler = turnScheduler } = this.options;
    const { onAction, onInput, trace, record: write, recordValues, application } = this.options;
    const { recovered } = store;
    this.saved.store = store.snapshots;
    this.addresses.readLog(recovered.entries);
    const snapshots = new Snapshots({ stateMachine: this.stateMachine, store });
    this.requests.snapshots = snapshots;
    this.tracker.applied$.subscribe((index) => store.noteCommitted?.(index));
    const sizeOf = (batch: Bytes): number => batch.length;
    const voters = initialVoters.length > 0 ? { initialVoters } : {};
    const config = { ...recovered, id, ...voters, sizeOf, priority: this.priority };
    const valuesOf = (batch: Bytes): string[] => describeBatch(application, batch);
    const recorder =
      write &&
      new Recorder({ write, delayMs: recordingDelayMs, ...(recordValues && { valuesOf }) });
    const core = pipe(
      raft<Bytes, S>(config, scheduler ?? undefined, recorder?.create),
      map((action) => (this.isStopping ? withLowestPriority(action) : action)),
    );
    const observed = traced(
      scheduler === null ? core : batchCommitNotifications(core, scheduler),
      trace ? { ...config, write: trace, now: Date.now } : null,
    );
    const action$ = loop(pipe(takeUntil(this.stop$), observed), {
      // A node that still loads its state must not lead: commands and reads would wait for it.
      clock: pipe(
        this.options.clock ?? clock({ scheduler: this.scheduler }),
        tap(() => {
          if (!countTimeout()) this.stop$.next();
        }),
        delayWhen(() => this.saved.ready$),
      ),
      storage: pipe(
        snapshots.storage,
        tap((input) => onInput?.(input)),
      ),
      network: pipe(
        network,
        tap((input) => {
          this.tracker.onInput(input);
          onInput?.(input);
        }),
      ),
      stateMachine: this.stateMachine.adapter,
    });
    const end$ = action$.pipe(
      tap((action) => {
        this.tracker.onAction(action);
        onAction?.(action);
      }),
      ignoreElements(),
      takeUntil(merge(this.checks.run$, this.expireSessions())),
      finalize(() => recorder?.flush()),
    );
    const ended = lastValueFrom(end$, { defaultValue: undefined });
    // The operator keeps its configuration, which would keep these entries after a snapshot.
    config.entries = null;
    return ended;
  }

  private expireSessions(): Observable<never> {
    return this.tracker.whileLeader(interval(sessionExpiryMs, this.scheduler)).pipe(
      exhaustMap(() => this.stateMachine.dispatch({ expire: true }).catch(() => undefined)),
      ignoreElements(),
    );
  }

  private ask(request: NodeRequest, receiver: Receiver<NodeAnswer>): void {
    if (this.isOver || this.hasHandedOver) return receiver.reject(this.over());
    const bytes = request.type === 'dispatch' ? sizeOfItem(request) : 0;
    // The limits of the state machine do not count requests that wait for a leader.
    const onAnswer = this.options.onRequest?.(request);
    const isAdmitted = this.admission.admit(bytes, receiver, (pending) => {
      this.requests.answer(request, false, (answer) => {
        onAnswer?.(answer);
        if (isFailure(answer)) pending.reject(this.errorOf(answer));
        else pending.resolve(answer);
      });
    });
    if (!isAdmitted) onAnswer?.({ type: 'refused', reason: 'overloaded', text: '' });
  }

  private errorOf(failure: Failure): RequestError {
    // The error that ended the node says more than the lack of a leader.
    const hasNoLeader = failure.type === 'refused' && failure.reason === 'noLeader';
    if (hasNoLeader && this.fault !== null) return this.over();
    return failureError(failure, this.tracker.leader$.value);
  }

  private over(): NotApplied {
    const { fault } = this;
    if (fault === null) return new NotApplied('the node has stopped');
    return new NotApplied(`the node has ended: ${errorMessage(fault)}`, { cause: fault });
  }

  /** Resolves when the state has everything up to `index`. */
  private reach(index: LogIndex, { resolve, reject }: Receiver<null>): void {
    if (this.appliedIndex >= index) return resolve(null);
    const reached$ = this.tracker.applied$.pipe(filter((applied) => applied >= index));
    const late$ = timer(this.timeoutMs, this.scheduler).pipe(map(() => null));
    // `applied$` completes with the node.
    const outcome$ = merge(reached$.pipe(endWith(null)), late$).pipe(take(1));
    outcome$.subscribe((reached) => {
      if (reached !== null) return resolve(null);
      const progress = `${this.options.id} has applied entry ${this.appliedIndex}`;
      reject(new NotApplied(`${progress}, but the read needs entry ${index}: try again`));
    });
  }
}

/** Keeps the next leader from handing over to a node that is stopping. */
function withLowestPriority<S>(action: Action<Bytes, S>): Action<Bytes, S> {
  if (action.type !== 'sendMessage' || action.message.type !== 'appendEntriesReply') return action;
  return { ...action, message: { ...action.message, priority: 0 } };
}

function noAnswer(): Promise<null> {
  return Promise.resolve(null);
}
