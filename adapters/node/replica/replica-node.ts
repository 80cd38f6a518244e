/**
 * The door of a node. Programs and clients use it from the first moment, while the start rules may
 * take minutes to open the store. Their requests wait here, and `start` then builds the node once.
 */
import type { SchedulerLike } from 'rxjs';
import { noop, pipe, ReplaySubject } from 'rxjs';
import { ensure, priorityOf, validateNodeId } from '../../../lib/internal.js';
import { ConfigError } from '../../../lib/index.js';
import type { LogIndex, NodeId } from '../../../lib/index.js';
import {
  captureContext,
  nodeClock,
  nodeTime,
  patienceAdvice,
  patienceText,
  promiseOf,
  warnOfPatience,
  warnOfWaiting,
} from '../../clock/internal.js';
import { maxDelayMs } from '../../network/internal.js';
import type { Failure } from '../rpc/protocol.js';
import type { Addresses } from './duties/address-book.js';
import type { Extensions } from './extensions.js';
import type { NodeParts, StopMode } from './node-parts.js';
import type { Members } from './formats.js';
import type { RunningNode } from './node.js';
import { withStore } from './operators/with-store.js';
import { LocalClient } from './requests/local-client.js';
import { NodeRequests } from './requests/node-requests.js';
import { StatusTracker } from './status.js';
import type { Timing } from './timing.js';
import { timingOf } from './timing.js';
import type { NodeOptions, OpenDevices } from './options.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from './protocol.js';
import type { RecentCommands } from './recent-commands.js';
import { ReplicatedState } from './state/replicated-state.js';
import { NotLeader } from '../../errors.js';
import { buildNode } from './node.js';
import { askMembers, noAnswer, noConnection } from './peers.js';
import { validateStateOptions } from './state/node-state.js';
import { membersOf, nodeStatusOf } from './status-report.js';
import { Admission } from '../rpc/admission.js';

type Bytes = Uint8Array;

export interface StartedNode {
  readonly node: ReplicaNode;
  /** Resolves when the node and all around it have stopped. Rejects with what ended them. */
  readonly ended: Promise<void>;
}

export class ReplicaNode {
  readonly tracker: StatusTracker;
  /** Runs its work in the async context in which the node was created. */
  readonly scheduler: SchedulerLike;
  /** See `NodeTime`. */
  readonly upkeep: SchedulerLike;
  readonly timeoutMs: number;
  readonly timing: Timing;
  readonly admission: Admission;
  readonly client: LocalClient;
  readonly requests: NodeRequests;
  /** Emits when the node is asked to stop. */
  readonly stop$ = new ReplaySubject<StopMode>(1);
  private readonly runInContext = captureContext();
  private readonly parts: NodeParts;
  /** Null until the store is open. */
  private running: RunningNode | null = null;

  /** Throws a ConfigError. */
  constructor(
    readonly options: NodeOptions,
    private readonly extensions: Extensions = {},
  ) {
    const timing = (this.timing = timingOf(options));
    const { id, machine, timeoutMs = timing.scaled(5000), priority = 1 } = options;
    // Throws a ConfigError now, not when the core starts.
    priorityOf({ priority });
    const fault = validateNodeId(id);
    if (fault !== null) throw new ConfigError('id', fault);
    if (!(timeoutMs >= 0 && timeoutMs <= maxDelayMs)) {
      throw new ConfigError('timeoutMs', `${timeoutMs} is not from 0 to ${maxDelayMs}`);
    }
    validateStateOptions(options);
    const { connect = noConnection } = options;
    const { scheduler, upkeep } = nodeTime(options.scheduler);
    this.scheduler = scheduler;
    this.upkeep = upkeep;
    this.timeoutMs = timeoutMs;
    const health = extensions.healthOf?.(id, priority ?? 1, timing.scaled);
    const tracker = (this.tracker = new StatusTracker(id, priority, health));
    const { stop$ } = this;
    const recent = extensions.watches && new extensions.watches.RecentCommands();
    const replicated = new ReplicatedState(machine, recent);
    const appliedIndex = (): LogIndex => this.appliedIndex;
    const requests = (this.requests = new NodeRequests({
      id,
      connect,
      timeoutMs,
      tracker,
      replicated,
      scheduler: upkeep,
      status: () => this.status(),
      running: () => this.running,
    }));
    this.parts = {
      scheduler,
      upkeep,
      timing,
      tracker,
      recent,
      replicated,
      addresses: extensions.addresses ?? addressesIn(replicated),
      connect,
      stop$,
      options: { ...options, scheduler: options.scheduler === null ? null : scheduler },
      clock: pipe(
        // A room has no option for its timeouts.
        warnOfPatience(() =>
          machine.warn(`${id} ${options.steering ? patienceText : patienceAdvice}`),
        ),
        // A room and the start rules of a node with a port say for whom they wait.
        warnOfWaiting(options.steering || options.identity ? noop : (text) => machine.warn(text)),
        nodeClock({ ...timing, scheduler, timeoutMs }, () => stop$.next('halt'), options.clock),
      ),
      commitAwaited$: requests.commitAwaited$,
    };
    const admission = (this.admission = new Admission(options.limits));
    this.client = new LocalClient({ ...this.parts, admission, requests, timeoutMs, appliedIndex });
  }

  /** Resolves when the node has stopped and its store is closed. Rejects with what ended it. */
  start<S>(open: OpenDevices<S>): Promise<void> {
    const { parts, extensions } = this;
    return withStore(parts, extensions, open, (devices, checkpoint) => {
      this.running = buildNode(parts, extensions, devices, checkpoint);
      return this.running;
    });
  }

  /** The node had applied this index before it started. Infinity until the store is open. */
  get replayedIndex(): LogIndex {
    return this.running?.stored.commit ?? Infinity;
  }

  get appliedIndex(): LogIndex {
    return this.running?.log.appliedIndex ?? 0;
  }

  /** Only for a node with the extension `watches`. */
  get recent(): RecentCommands {
    const { recent } = this.parts;
    ensure(recent !== undefined, () => 'this node keeps no recent commands');
    return recent;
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
  watch(request: NodeRequest, signal: AbortSignal): AsyncIterable<NodeAnswer> | null {
    const { machine } = this.options;
    const backup = (): Iterable<Bytes> => this.parts.replicated.snapshot();
    const isLoaded = this.running !== null && this.tracker.isLoaded;
    const answering = { node: this, machine, backup, isLoaded };
    return this.extensions.watches?.answersTo(request, answering, signal) ?? null;
  }

  get hasLeader(): boolean {
    return this.tracker.leader$.value !== null && !this.tracker.current.isRemoved;
  }

  /** The progress of loading a snapshot, from 0 to 1. Null if none is being loaded. */
  get loaded(): number | null {
    return this.running?.saved.loaded ?? null;
  }

  /** The status of each other member. Never rejects. */
  askMembers(): Promise<Members> {
    return askMembers(this.tracker.current, this.parts.connect);
  }

  /** Resolves when a majority has confirmed that this node leads. */
  confirm(): Promise<unknown> {
    return this.running?.log.read() ?? Promise.reject(new NotLeader(null));
  }

  /** How much longer this node tolerates the silence of a peer, beyond its usual timeouts. */
  patienceMs(peer: NodeId): number {
    return this.running?.patience.remainingMs(peer) ?? 0;
  }

  /**
   * Ends the node after its writes. A leader first hands over to another voter, so that the others
   * need no election.
   */
  stop(): void {
    this.runInContext(() => this.client.close(() => this.stop$.next('handOver')));
  }

  status(): NodeStatus {
    return nodeStatusOf(this.parts, this.running);
  }

  members(): ReadonlyMap<NodeId, string> {
    return membersOf(this.parts);
  }

  /** For a view that only some nodes need, such as `reportOf`. */
  inspect<T>(view: (parts: NodeParts, running: RunningNode | null) => T): T {
    return view(this.parts, this.running);
  }
}

function addressesIn(replicated: ReplicatedState): Addresses {
  return {
    get known() {
      return [...replicated.addresses.keys()];
    },
    addressOf: (id) => replicated.addresses.get(id),
    askStatus: noAnswer,
  };
}
