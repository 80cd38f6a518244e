/** The handle of a node, for `replica`, `customReplica` and the key-value store. See `node.ts`. */
import type { Observable, SchedulerLike } from 'rxjs';
import {
  asyncScheduler,
  BehaviorSubject,
  filter,
  firstValueFrom,
  fromEvent,
  of,
  ReplaySubject,
  Subject,
  switchMap,
  takeUntil,
} from 'rxjs';
import { uniqueNodes, validateNodeId } from '../../lib/cluster-config.js';
import { ConfigError, priorityOf } from '../../lib/config.js';
import type { LogIndex } from '../../lib/position.js';
import { currentScheduler } from '../clock/turn-scheduler.js';
import { promiseOf } from '../clock/virtual-time.js';
import { maxDelayMs } from '../network/network.js';
import type { Failure } from '../rpc/protocol.js';
import { AddressBook } from './duties/address-book.js';
import { LocalClient } from './requests/local-client.js';
import { NodeRequests } from './requests/node-requests.js';
import { StatusTracker } from './status.js';
import type { NodeOptions } from './options.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from './protocol.js';
import { RecentCommands } from './recent-commands.js';
import { ReplicatedState } from './state/replicated-state.js';
import { answersTo } from './watch.js';
import { NotLeader } from '../errors.js';
import type { Duty } from './duties/duty.js';
import type { NodeParts, NodeView, StopMode } from './node-view.js';
import { runNode } from './node.js';
import { Patience } from './operators/patience.js';
import { noAnswer } from './peers.js';
import { validateStateOptions } from './state/node-state.js';
import type { StatusReport } from './status-report.js';
import { nodeStatusOf, reportOf } from './status-report.js';
import { Admission } from '../rpc/admission.js';

type Bytes = Uint8Array;

export class ReplicaNode<S = Bytes> {
  readonly tracker: StatusTracker;
  readonly recent = new RecentCommands();
  readonly addresses: AddressBook;
  readonly scheduler: SchedulerLike;
  readonly upkeep: SchedulerLike;
  readonly patience: Patience;
  readonly admission: Admission;
  readonly client: LocalClient;
  readonly requests: NodeRequests<S>;
  /** The identity of the history. Null until it is applied; then it never changes. */
  readonly history$ = new BehaviorSubject<string | null>(null);
  /** Emits when the node is asked to stop. */
  readonly stop$ = new ReplaySubject<StopMode>(1);
  /** Resolves when the node has stopped; rejects with the error that ended it. */
  readonly ended: Promise<void>;
  private readonly parts: NodeParts<S>;

  /** Starts the node. Throws a ConfigError. */
  constructor(
    readonly options: NodeOptions<S>,
    duties: readonly Duty<S>[] = [],
  ) {
    const { id, application, timeoutMs = 5000, priority = 1 } = options;
    // Throws a ConfigError now, not when the core starts.
    priorityOf({ priority });
    const fault = validateNodeId(id);
    if (fault !== null) throw new ConfigError('id', fault);
    if (!(timeoutMs >= 0 && timeoutMs <= maxDelayMs)) {
      throw new ConfigError('timeoutMs', `${timeoutMs} is not from 0 to ${maxDelayMs}`);
    }
    validateStateOptions(options);
    const { scheduler: turns = currentScheduler(), connect = noConnection } = options;
    const scheduler = (this.scheduler = turns ?? asyncScheduler);
    this.upkeep = options.upkeep ?? scheduler;
    const tracker = (this.tracker = new StatusTracker(id, priority));
    const { recent, history$, stop$ } = this;
    const check$ = new Subject<LogIndex>();
    const replicated = new ReplicatedState(application, recent, (index) => check$.next(index));
    const appliedIndex = (): LogIndex => this.appliedIndex;
    const { nodes = {}, contacts = [], askStatus = noAnswer } = options.addresses ?? {};
    const addresses = (this.addresses = new AddressBook({
      ...{ ...options.addresses, id, nodes, contacts, askStatus, appliedIndex },
      cluster: () => options.identity?.().cluster ?? '',
      applied: () => replicated.addresses,
      ledMembers: () => (tracker.leader$.value === id ? uniqueNodes(tracker.current.config) : []),
      logAddress: async (item) => this.view?.state.machine.dispatch(item),
    }));
    const requests = (this.requests = new NodeRequests<S>({
      ...{ id, connect, timeoutMs, tracker, application, status: () => this.status() },
      scheduler: this.upkeep,
    }));
    this.patience = new Patience(options, tracker, scheduler);
    this.parts = {
      ...{ scheduler, tracker, recent, replicated, addresses, connect, history$, check$, stop$ },
      options: { ...options, scheduler: turns },
      patience: this.patience,
      commitAwaited$: requests.commitAwaited$,
    };
    const admission = (this.admission = new Admission(options.limits));
    this.client = new LocalClient({ ...this.parts, admission, requests, timeoutMs, appliedIndex });
    this.ended = runNode(this.parts, [requests.serve, ...duties]);
    // `status$` has the error as well: `stop()` need not be called to learn of it.
    this.ended.catch(() => undefined);
  }

  get appliedIndex(): LogIndex {
    return this.view?.state.machine.appliedIndex ?? 0;
  }

  /** The notes of the applied log. */
  get notes(): ReadonlyMap<string, string> {
    return this.parts.replicated.notes;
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
    const backup = (): Iterable<Bytes> => this.parts.replicated.snapshot();
    const answers = answersTo(request, { node: this, application, backup, acceptsBacklog }, signal);
    // A backup waits for a read, which has a time limit and comes after the replay.
    if (answers === null || request.type === 'backup') return answers;
    if (this.tracker.isLoaded && application.replay === undefined) return answers;
    const shown$ = this.tracker.loaded$.pipe(
      filter(Boolean),
      switchMap(() => application.replay?.passed$ ?? of(null)),
    );
    return after(shown$, answers, signal);
  }

  get hasLeader(): boolean {
    return this.tracker.leader$.value !== null && !this.tracker.current.isRemoved;
  }

  /** The progress of loading a snapshot, from 0 to 1. Null if none is being loaded. */
  get loaded(): number | null {
    return this.view?.state.saved.loaded ?? null;
  }

  /** Resolves when a majority has confirmed that this node leads. */
  confirm(): Promise<unknown> {
    return this.view?.state.machine.read() ?? Promise.reject(new NotLeader(null));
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
    this.client.close(() => this.stop$.next('handOver'));
    return this.ended;
  }

  status(): NodeStatus {
    return nodeStatusOf(this.view ?? this.parts);
  }

  report(): StatusReport {
    return reportOf(this.view ?? this.parts);
  }

  private get view(): NodeView<S> | undefined {
    return this.requests.served?.node;
  }
}

function noConnection(): Promise<never> {
  return Promise.reject(new Error('no way to other nodes'));
}

/** Holds back the answers until `due$` emits. */
async function* after<T>(
  due$: Observable<unknown>,
  answers: AsyncIterable<T>,
  signal: AbortSignal,
): AsyncGenerator<T> {
  const wanted$ = due$.pipe(takeUntil(fromEvent(signal, 'abort')));
  if ((await firstValueFrom(wanted$, { defaultValue: 'ended' })) !== 'ended') yield* answers;
}
