/**
 * Measures a node, for `/metrics` and for the verdict on its cluster. Names and buckets are those
 * of etcd where the thing is the same.
 */
import { getHeapStatistics } from 'node:v8';
import { collectDefaultMetrics, Counter, exponentialBuckets, Gauge, Registry } from 'prom-client';
import type { Observable, SchedulerLike } from 'rxjs';
import { defer, finalize, ignoreElements, interval, tap } from 'rxjs';
import type { Action, Input, NodeId } from '../../../../lib/index.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from '../../replica/protocol.js';
import type { Batch } from '../../replica/operators/unloading.js';
import type { Measure } from '../../replica/requests/local-request.js';
import type { Failure } from '../../rpc/protocol.js';
import { isCertain, isFailure } from '../../rpc/protocol.js';
import type { SnapshotFile } from '../../../storage/disk/disk-store.js';
import type { Budget } from '../../../state-machine/internal.js';
import type { Warnings } from '../notices.js';
import type { Certificates } from '../security/certificates.js';
import type { DiskSpace } from './disk-space.js';
import type { Meter } from './open-telemetry.js';
import { ReportedHistogram, reportTo } from './open-telemetry.js';
import type { ProcedureFigures } from '../../replica/procedure-figures.js';
import { addProcedureMetrics } from './procedure-metrics.js';
import { RecentTimes, RoundTrips } from './recent-times.js';
import { addTriggerMetrics } from './trigger-metrics.js';
import type { StatusReport } from '../../replica/status-report.js';

/** What the node knows without measuring. */
type Known = Pick<StatusReport, 'status' | 'log' | 'snapshotFault'>;

/** What can expire, fill up or stop. */
interface Resources {
  readonly warnings: Warnings;
  readonly budget: Budget | undefined;
  readonly disk: DiskSpace | undefined;
  readonly tls: Pick<Certificates, 'validUntil' | 'authorityValidUntil'> | undefined;
}

export interface MetricsOptions {
  readonly resources: () => Resources;
  readonly known: () => Known;
  /** What an app has measured of its code. */
  readonly procedures?: (() => readonly ProcedureFigures[]) | undefined;
  /** Called for each read and write of a client, with its time. */
  readonly onAnswered?: (elapsedMs: number, isFailed: boolean) => void;
  /** Gets the metrics of the node, but not those of the process. Default: none. */
  readonly meter?: Meter | undefined;
  /** A monotonic clock in milliseconds. Default: `performance`. */
  readonly now?: () => number;
}

/** The time between two looks at the event loop. */
const tickMs = 50;

/** Shorter pauses have no effect on other nodes. */
const minPauseMs = 100;

/** The metrics of the process: its nodes share them. Null until they are first asked for. */
let processRegistry: Registry | null = null;

export class NodeMetrics {
  private readonly registry = new Registry();
  private readonly now: () => number;
  private readonly recent: RecentTimes;
  private readonly roundTrips: RoundTrips;
  private readonly disk = this.histogram(
    'disk_wal_fsync_duration_seconds',
    'Time until a write to the log was durable.',
    exponentialBuckets(0.001, 2, 14),
  );
  private readonly requests = this.histogram(
    'server_request_duration_seconds',
    'Time to answer a request of a client.',
    exponentialBuckets(0.0005, 2, 15),
    'type',
  );
  private readonly peers = this.histogram(
    'network_peer_round_trip_time_seconds',
    'Time until a node acknowledged a heartbeat of this leader.',
    exponentialBuckets(0.0001, 2, 16),
    'To',
  );
  private readonly refused = this.counter(
    'server_requests_refused_total',
    'Requests of clients without a result.',
    'reason',
  );
  private readonly failedWrites = this.counter(
    'server_proposals_failed_total',
    'Writes of clients that were refused, or have an unknown outcome.',
  );
  private readonly leaderChanges = this.counter(
    'server_leader_changes_seen_total',
    'Changes of the leader.',
  );
  private readonly contradictions = this.counter(
    'server_safety_violations_total',
    'Messages of a second leader in one term, or in conflict with committed entries.',
  );
  private readonly paused = this.counter(
    'event_loop_paused_seconds_total',
    'Total time of event loop pauses over 0.1 seconds.',
  );
  private pendingWrites = 0;
  private leader: NodeId | null = null;
  snapshotBytes = 0;
  /** The number of the last `persist`. */
  private sequence = 0;
  /** When the write in flight began. Null: there is none. */
  private diskBegan: number | null = null;

  constructor(private readonly options: MetricsOptions) {
    this.now = options.now ?? (() => performance.now());
    this.recent = new RecentTimes(this.now);
    this.roundTrips = new RoundTrips(this.now, {
      onRoundTrip: (id, seconds) => this.peers.record(seconds, { To: id }),
      onRemoved: (id) => this.peers.remove(id),
    });
    this.addGauges();
    this.addWarnings();
    if (options.procedures) {
      addProcedureMetrics(this.registry, options.procedures);
      addTriggerMetrics(this.registry, () => options.known().status.triggers ?? []);
    }
    this.addIndex('server_proposals_committed_total', 'Committed log entries.', 'commit');
    this.addIndex('server_proposals_applied_total', 'Applied log entries.', 'applied');
  }

  /** Measures pauses of the event loop, and reports to the meter, while subscribed. Never emits. */
  watch(scheduler?: SchedulerLike): Observable<never> {
    return defer(() => {
      const { meter } = this.options;
      const stop = meter && reportTo(meter, this.registry, this.options.known().status.id);
      let last = this.now();
      return interval(tickMs, scheduler).pipe(
        tap(() => {
          const now = this.now();
          this.onTick(now - last);
          last = now;
        }),
        ignoreElements(),
        finalize(() => stop?.()),
      );
    });
  }

  /** See `NodeStatus`. */
  get pausedPart(): number {
    return this.recent.paused;
  }

  /** See `NodeStatus`. */
  get writeMs(): number {
    const inFlightMs = this.diskBegan === null ? 0 : this.now() - this.diskBegan;
    return Math.round(Math.max(this.recent.writeMs, inFlightMs));
  }

  /** Measures requests of a client, until the returned function has got their answers. */
  measure({ type }: NodeRequest, count = 1): Measure {
    const begin = this.startRequest(type, count);
    return (answer, answered) => this.onAnswer(type, begin, answer, answered);
  }

  /** Starts a measurement. Pass the returned time to `onAnswer`. */
  startRequest(type: NodeRequest['type'], count = 1): number {
    if (type === 'dispatch') this.pendingWrites += count;
    return this.now();
  }

  onAnswer(
    type: NodeRequest['type'],
    begin: number,
    answer: NodeAnswer | Failure,
    count = 1,
  ): void {
    const isWrite = type === 'dispatch';
    if (!isWrite && type !== 'query' && type !== 'readIndex') return;
    const elapsedMs = this.now() - begin;
    const labels = { type: isWrite ? 'write' : 'read' };
    const isFailed = isFailure(answer);
    if (isWrite) this.pendingWrites -= count;
    if (isWrite && !isCertain(answer)) this.failedWrites.inc(count);
    if (isFailed) {
      this.refused.inc({ reason: answer.type === 'refused' ? answer.reason : 'unknown' }, count);
    }
    // Neither prom-client nor OpenTelemetry takes a value with a weight.
    for (let left = count; left > 0; left -= 1) {
      this.requests.record(elapsedMs / 1000, labels);
      this.options.onAnswered?.(elapsedMs, isFailed);
    }
  }

  /** Counts a request that was refused before it reached the node. */
  readonly onRefused = (reason: string): void => this.refused.inc({ reason });

  onAction(action: Action<Batch, SnapshotFile>): void {
    switch (action.type) {
      case 'persist':
        // One write at a time: this one begins now, or when the one before it ends.
        this.diskBegan ??= this.now();
        this.sequence = action.sequence;
        if (action.snapshot !== null) this.snapshotBytes = action.snapshot.data.bytes;
        return;
      case 'sendMessage':
        return this.roundTrips.onSend([action.to], action.message);
      case 'broadcastMessage':
        return this.roundTrips.onSend(action.to, action.message);
      case 'restore':
        this.snapshotBytes = action.snapshot.data.bytes;
        return;
      case 'dropped':
        if (action.reason === 'contradiction') this.contradictions.inc();
        return;
      case 'configChanged':
        return this.roundTrips.onConfig(action.config);
      case 'roleChanged':
        if (action.leaderId !== null && action.leaderId !== this.leader) this.leaderChanges.inc();
        this.leader = action.leaderId;
        return;
      default:
        return;
    }
  }

  onInput(input: Input<Batch, SnapshotFile>): void {
    if (input.type === 'received') this.roundTrips.onReceived(input.message);
    else if (input.type === 'persisted') this.onPersisted(input.sequence);
  }

  /** The text for Prometheus. */
  text(): Promise<string> {
    return Registry.merge([this.registry, (processRegistry ??= newProcessRegistry())]).metrics();
  }

  private onPersisted(sequence: number): void {
    if (this.diskBegan === null) return;
    const now = this.now();
    const elapsedMs = now - this.diskBegan;
    this.disk.record(elapsedMs / 1000);
    this.recent.onWrite(elapsedMs);
    this.diskBegan = sequence < this.sequence ? now : null;
  }

  private onTick(elapsedMs: number): void {
    const pauseMs = elapsedMs - tickMs;
    const isPause = pauseMs >= minPauseMs;
    if (isPause) this.paused.inc(pauseMs / 1000);
    this.recent.onTick(isPause ? pauseMs : 0);
  }

  private addGauges(): void {
    const add = (name: string, help: string, read: (known: Known) => number | undefined): void => {
      const { known } = this.options;
      const collect = function (this: Gauge): void {
        const value = read(known());
        if (value === undefined) this.remove();
        else this.set(value);
      };
      new Gauge({ name: `rxraft_${name}`, help, registers: [this.registry], collect });
    };
    const isLeader = ({ role }: NodeStatus): boolean => role === 'leader';
    add('server_has_leader', '1 if the node knows a leader.', ({ status }) =>
      status.leader === null ? 0 : 1,
    );
    add('server_is_leader', '1 if the node leads.', ({ status }) => (isLeader(status) ? 1 : 0));
    add('server_proposals_pending', 'Writes of clients in progress.', () => this.pendingWrites);
    add(
      'server_commit_index',
      'The last log entry that is known to be committed.',
      ({ status }) => status.commit,
    );
    add('server_applied_index', 'The last applied log entry.', ({ status }) => status.applied);
    add('state_keys', 'Keys in the store.', ({ status }) => status.keys);
    add('state_size_bytes', 'Keys and values in the store.', ({ status }) => status.bytes);
    add('snapshot_size_bytes', 'The last snapshot.', () => this.snapshotBytes);
    add(
      'snapshot_failing',
      '1 if the last snapshot failed. The log grows until one succeeds.',
      ({ snapshotFault }) => (snapshotFault === null ? 0 : 1),
    );
    add('log_entries', 'Log entries on disk after the last snapshot.', ({ log }) =>
      log === null ? undefined : log.last.index - log.snapshot,
    );
    add(
      'archive_revision',
      'The last archived revision.',
      ({ status }) => status.archive?.revision,
    );
    add(
      'archive_behind_seconds',
      'The age of the oldest applied write that is not archived, or 0.',
      ({ status: { archive } }) => archive && archive.behindMs / 1000,
    );
    add(
      'archive_gaps',
      'Ranges of writes that the archive lacks within its retention.',
      ({ status }) => status.archive?.gaps,
    );
    const { resources } = this.options;
    const seconds = (date?: Date | null): number | undefined =>
      date ? date.getTime() / 1000 : undefined;
    add('state_usage_ratio', 'The used part of the limit of the state.', () => {
      const { budget } = resources();
      return budget && budget.bytes / budget.maxBytes;
    });
    add('state_limit_bytes', 'The limit of the state.', () => resources().budget?.maxBytes);
    add('disk_free_bytes', 'Free space for the data folder.', () => resources().disk?.freeBytes);
    add('certificate_expiry_timestamp_seconds', 'When the certificate expires.', () =>
      seconds(resources().tls?.validUntil),
    );
    add(
      'authority_expiry_timestamp_seconds',
      'When the first authority of the certificate expires.',
      () => seconds(resources().tls?.authorityValidUntil),
    );
  }

  private addWarnings(): void {
    const { resources } = this.options;
    new Gauge({
      name: 'rxraft_warning',
      help: '1 while the status has a warning of this kind.',
      labelNames: ['kind'],
      registers: [this.registry],
      collect(): void {
        for (const [kind, text] of Object.entries(resources().warnings)) {
          this.set({ kind }, text === undefined ? 0 : 1);
        }
      },
    });
  }

  private counter<Label extends string = never>(
    name: string,
    help: string,
    ...labelNames: Label[]
  ): Counter<Label> {
    const registers = [this.registry];
    return new Counter({ name: `rxraft_${name}`, help, labelNames, registers });
  }

  /** Holds the index, as in etcd, so that members can be compared. */
  private addIndex(name: string, help: string, field: 'commit' | 'applied'): void {
    const { known } = this.options;
    const collect = function (this: Counter): void {
      this.reset();
      this.inc(known().status[field]);
    };
    new Counter({ name: `rxraft_${name}`, help, registers: [this.registry], collect });
  }

  private histogram(
    name: string,
    help: string,
    buckets: number[],
    ...labelNames: string[]
  ): ReportedHistogram {
    const registers = [this.registry];
    return new ReportedHistogram({ name: `rxraft_${name}`, help, buckets, labelNames, registers });
  }
}

function newProcessRegistry(): Registry {
  const register = new Registry();
  collectDefaultMetrics({ register });
  // `promtool check metrics` rejects gauges with the names of counters.
  for (const name of ['handles', 'requests', 'resources']) {
    register.removeSingleMetric(`nodejs_active_${name}_total`);
  }
  const collect = function (this: Gauge): void {
    this.set(getHeapStatistics().heap_size_limit);
  };
  const help = 'The size limit of the V8 heap.';
  new Gauge({ name: 'nodejs_heap_size_limit_bytes', help, registers: [register], collect });
  return register;
}
