/** Derives the status of a node from its actions and from the messages that it receives. */
import type { Observable } from 'rxjs';
import {
  AsyncSubject,
  BehaviorSubject,
  distinctUntilChanged,
  EMPTY,
  map,
  Subject,
  switchMap,
} from 'rxjs';
import type {
  Action,
  ClusterConfig,
  Input,
  LogIndex,
  NodeId,
  Priority,
  Role,
  StatusReport,
  Term,
} from '../../../lib/index.js';
import { isMember } from '../../../lib/index.js';
import { noCluster } from '../../../lib/internal.js';
import type { HealthTracker } from './health.js';

export interface ReplicaStatus {
  readonly id: NodeId;
  readonly role: Role;
  /** The option of the same name. */
  readonly priority: Priority;
  readonly term: Term;
  /** Null while the node knows no leader, or its leader has been silent for an election timeout. */
  readonly leaderId: NodeId | null;
  readonly commitIndex: LogIndex;
  /** The state has all log entries up to this index. */
  readonly appliedIndex: LogIndex;
  /** The active version of the reducer: see the option `version`. */
  readonly version: number;
  /** The members: the newest configuration in the log, committed or not (§6). */
  readonly config: ClusterConfig;
  /**
   * Why the last snapshot failed: the path and the kind of a value that it can't hold, or a state
   * that is too long. Until a snapshot succeeds the log grows. Else null.
   */
  readonly snapshotFault: string | null;
  /** The cluster has removed this node: it may be stopped. False again if it is added again. */
  readonly isRemoved: boolean;
  /**
   * The node is a voter with a leader, its disk works, and it has loaded its state. Use it for a
   * load balancer, and before you restart the next node.
   */
  readonly isReady: boolean;
}

/** The newest configuration in the log. */
export interface CurrentConfig {
  readonly config: ClusterConfig;
  readonly index: LogIndex;
  readonly isCommitted: boolean;
}

export interface StateChecksum {
  readonly index: LogIndex;
  readonly checksum: number;
  /** Unlike the checksum, it ignores the order of keys. Not every machine has one. */
  readonly fingerprint?: number | undefined;
}

/** Only an `open` node accepts requests of its program. */
type Phase = 'open' | 'handedOver' | 'ended';

/** Emits its value at once, and each later one. */
type Current<T> = Observable<T> & { readonly value: T };

/** The status for its readers: see `StatusTracker`. */
export interface TrackedStatus extends Readonly<
  Pick<StatusTracker, 'current' | 'phase' | 'whileLeader'>
> {
  readonly status$: Observable<ReplicaStatus>;
  readonly leader$: Current<NodeId | null>;
  readonly config$: Current<CurrentConfig>;
  readonly applied$: Observable<LogIndex>;
  readonly sender$: Observable<NodeId>;
  readonly phase$: Observable<Phase>;
  readonly isOutside$: Observable<boolean>;
}

/** What no action reports. */
interface CoreStatus {
  readonly isReady: () => boolean;
  readonly isLeaderAlive: () => boolean;
}

const loading = { isReady: false };
const stopped = { role: 'follower', leaderId: null, isReady: false } as const;
const retired = { ...stopped, peers: [] };

export class StatusTracker {
  /** Shows a stopped node as a follower without a leader, and ends with the error of the node. */
  readonly status$: BehaviorSubject<ReplicaStatus>;
  /** The last status of the running node. Reading `status$.value` throws once it has an error. */
  current: ReplicaStatus;
  /** Emits before `status$`. It follows `roleChanged`, and so can keep a silent leader. */
  readonly leader$ = new BehaviorSubject<NodeId | null>(null);
  /** That of the last `roleChanged`, also while the node stops. */
  lastLeader: NodeId | null = null;
  readonly applied$ = new Subject<LogIndex>();
  readonly config$ = new BehaviorSubject<CurrentConfig>({
    config: noCluster,
    index: 0,
    isCommitted: false,
  });
  /** The sender of each message. */
  readonly sender$ = new Subject<NodeId>();
  /** The commit index that the leader sent last: this node may still lack entries up to it. */
  private leaderCommitIndex: LogIndex = 0;
  /** The index of the newest committed configuration that is known to lack this node. */
  private removalIndex: LogIndex = 0;
  readonly phase$ = new BehaviorSubject<Phase>('open');
  /** The error that ended the node, if one did. */
  fault: Error | null = null;
  /** Whether the state has the data of the store. */
  isLoaded = false;
  /** Emits once: true when the state is loaded, or false if the node ends before. */
  readonly loaded$ = new AsyncSubject<boolean>();
  /** True while this node has no leader because it is not a member. */
  readonly isOutside$ = new BehaviorSubject(false);
  /** Of the last state check. Null: it is not known yet, or there was none. */
  checksum: StateChecksum | null = null;
  /** On a leader: the members that were too old for an upgrade, or silent, when it asked last. */
  upgradeAwaits: readonly NodeId[] = [];
  private core: CoreStatus = { isReady: () => false, isLeaderAlive: () => true };
  private saved: { readonly isLoading: boolean } = { isLoading: false };
  private isRetired = false;
  /** The core's last report, and what `takeStatusReport` has last corrected in it. */
  private report: StatusReport | undefined;
  private correction: object | null | undefined;
  /** The identity of the history. Null until it is applied; then it never changes. */
  readonly history$ = new BehaviorSubject<string | null>(null);

  constructor(
    private readonly id: NodeId,
    priority: Priority = 1,
    readonly health?: HealthTracker,
  ) {
    this.current = {
      id,
      priority,
      role: 'follower',
      term: 0,
      leaderId: null,
      commitIndex: 0,
      appliedIndex: 0,
      version: 1,
      config: noCluster,
      isRemoved: false,
      isReady: false,
      snapshotFault: null,
    };
    this.status$ = new BehaviorSubject(this.current);
  }

  get phase(): Phase {
    return this.phase$.value;
  }

  /** Unlike `current`, it waits for no action, and is false once the node has stopped. */
  get isReadyNow(): boolean {
    return this.leader$.value !== null && this.isReady(this.current);
  }

  /** The highest commit index that this node knows. It can be beyond the end of its log. */
  get knownCommitIndex(): LogIndex {
    return Math.max(this.leaderCommitIndex, this.current.commitIndex);
  }

  /** Subscribes to `source$` during each leadership of this node. */
  whileLeader<T>(source$: Observable<T>): Observable<T> {
    return this.leader$.pipe(
      map((leader) => leader === this.id),
      distinctUntilChanged(),
      switchMap((leads) => (leads ? source$ : EMPTY)),
    );
  }

  onAction(action: Action): void {
    this.health?.onAction(action);
    switch (action.type) {
      case 'roleChanged': {
        const { role, currentTerm: term, leaderId } = action;
        this.lastLeader = leaderId;
        if (leaderId !== this.leader$.value) this.leader$.next(leaderId);
        return this.set({ role, term, leaderId: this.liveLeader });
      }
      case 'configChanged': {
        const { config, index } = action;
        const isAdded = index > this.removalIndex && isMember(config, this.id);
        const isRemoved = this.current.isRemoved && !isAdded;
        this.set({ config, isRemoved });
        return this.onConfig({ config, index, isCommitted: index <= this.current.commitIndex });
      }
      case 'committed':
        return this.onCommitted(action.commitIndex);
      case 'statusChanged':
        this.report = action;
        this.correction = undefined;
        return;
      default:
        return this.refresh();
    }
  }

  /** The core's `statusChanged`, corrected to agree with `status$`. Null if nothing is new. */
  takeStatusReport(): StatusReport | null {
    const { report } = this;
    const correction = this.isRetired ? retired : this.hasState ? null : loading;
    if (!report || correction === this.correction) return null;
    this.correction = correction;
    if (!correction) return report;
    const isActiveLeader = report.isActiveLeader && !this.isRetired;
    return { ...report, status: { ...report.status, ...correction }, isActiveLeader };
  }

  /** Reads both at each action and each change of the status. */
  track(core: CoreStatus, saved: { readonly isLoading: boolean }): void {
    this.core = core;
    this.saved = saved;
  }

  refresh(): void {
    const { current, liveLeader } = this;
    if (this.isRetired) return;
    if (liveLeader !== current.leaderId || this.isReady(current) !== current.isReady) {
      this.set({ leaderId: liveLeader });
    }
  }

  onApplied(appliedIndex: LogIndex, version = 1): void {
    this.setProgress(Math.max(appliedIndex, this.current.commitIndex), appliedIndex, version);
    this.applied$.next(appliedIndex);
  }

  onLoaded(): void {
    this.isLoaded = true;
    this.refresh();
    this.loaded$.next(true);
    this.loaded$.complete();
  }

  onOutside(isOutside: boolean): void {
    if (isOutside !== this.isOutside$.value) this.isOutside$.next(isOutside);
  }

  onChecksum(checksum: StateChecksum | null): void {
    this.checksum = checksum;
  }

  onUpgradeAwaits(members: readonly NodeId[]): void {
    this.upgradeAwaits = members;
  }

  onInput(input: Input): void {
    if (input.type !== 'received') return;
    const { message } = input;
    this.sender$.next(message.from);
    if (message.type === 'appendEntriesCall' && message.term >= this.current.term) {
      this.leaderCommitIndex = message.commitIndex;
      if (this.current.isRemoved && this.isCalledAfter(this.removalIndex)) {
        this.set({ isRemoved: false });
      }
    } else if (message.type === 'appendEntriesReply') {
      this.health?.onReply(message);
    } else if (message.type === 'removalNotice') {
      this.onRemovalNotice(message.position.index);
    }
  }

  /** `fault`: why a snapshot failed; null: it succeeded. */
  onSnapshot(fault: string | null): void {
    if (fault !== this.current.snapshotFault) this.set({ snapshotFault: fault });
  }

  /** The node stops: it neither leads nor follows. */
  retire(): void {
    this.isRetired = true;
    this.leader$.next(null);
    this.status$.next({ ...this.current, ...stopped });
  }

  /** `error`: what ended the node, or null. */
  end(error: Error | null): void {
    this.retire();
    this.leader$.complete();
    this.applied$.complete();
    this.loaded$.next(this.isLoaded);
    this.loaded$.complete();
    if (error === null) this.status$.complete();
    else this.status$.error(error);
  }

  /** The core is ahead of its actions, so it may have stepped down since `roleChanged`. */
  private get liveLeader(): NodeId | null {
    const leader = this.leader$.value;
    return leader === this.id || this.core.isLeaderAlive() ? leader : null;
  }

  private get hasState(): boolean {
    return this.isLoaded && !this.saved.isLoading;
  }

  private onCommitted(commitIndex: LogIndex): void {
    this.setProgress(commitIndex, this.current.appliedIndex, this.current.version);
    const { value } = this.config$;
    if (!value.isCommitted && value.index <= commitIndex) {
      this.onConfig({ ...value, isCommitted: true });
    }
  }

  private onConfig(current: CurrentConfig): void {
    this.config$.next(current);
    const { config, index, isCommitted } = current;
    // A leader may remove itself. A follower may just lack the later entry that adds it.
    const isLeader = this.status$.value.role === 'leader';
    if (isLeader && isCommitted && !isMember(config, this.id)) this.onRemoved(index);
  }

  /** A removed follower does not receive the entry that removes it, only this notice. */
  private onRemovalNotice(noticed: LogIndex): void {
    const { config, index } = this.config$.value;
    if (index === 0 || this.isCalledAfter(noticed)) return;
    if (noticed > index || (noticed === index && !isMember(config, this.id))) {
      this.onRemoved(noticed);
    }
  }

  private onRemoved(index: LogIndex): void {
    this.removalIndex = Math.max(this.removalIndex, index);
    this.set({ isRemoved: true });
  }

  /**
   * A leader calls only members. If it has committed the removal, it has added this node again, and
   * can make it a voter before that entry arrives here.
   */
  private isCalledAfter(removalIndex: LogIndex): boolean {
    return this.leaderCommitIndex >= removalIndex;
  }

  /** Runs twice for each batch. It lists all fields, because a spread is many times slower. */
  private setProgress(commitIndex: LogIndex, appliedIndex: LogIndex, version: number): void {
    const { id, priority, role, term, leaderId, config, isRemoved, snapshotFault } = this.current;
    this.publish({
      id,
      priority,
      role,
      term,
      leaderId,
      commitIndex,
      appliedIndex,
      version,
      config,
      isRemoved,
      isReady: this.isReady(this.current),
      snapshotFault,
    });
  }

  private set(change: Partial<ReplicaStatus>): void {
    const status = { ...this.current, ...change };
    this.publish({ ...status, isReady: this.isReady(status) });
  }

  /** The core is ahead of its actions, so the status must also show the leader and the member. */
  private isReady({ leaderId, config, isRemoved }: ReplicaStatus): boolean {
    const isFollowing = leaderId !== null && !isRemoved && isMember(config, this.id);
    return isFollowing && this.hasState && this.core.isReady();
  }

  private publish(status: ReplicaStatus): void {
    this.current = status;
    this.status$.next(this.isRetired ? { ...status, ...stopped } : status);
  }
}
