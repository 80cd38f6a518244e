/** What `/metrics` reports, and that the files for Prometheus and Grafana use these names. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics';
import { describe, expect, it } from 'vitest';
import type { NodeStatus } from '../../../../adapters/node/replica/protocol.js';
import { NodeMetrics } from '../../../../adapters/node/server/monitoring/metrics.js';
import type { Meter } from '../../../../adapters/node/server/monitoring/open-telemetry.js';
import type { Action } from '../../../../lib/action.js';
import { clusterOf } from '../../../../lib/cluster-config.js';
import { emptyEntries } from '../../../../lib/entries.js';
import type { Message } from '../../../../lib/message.js';
import { marbles } from '../../../marbles.js';

const status: NodeStatus = {
  id: 'n1',
  cluster: 'x',
  address: 'h:1',
  pid: 1,
  role: 'leader',
  term: 2,
  leader: 'n1',
  commit: 70,
  applied: 69,
  keys: 5,
  bytes: 1234,
  members: {},
  voters: ['n1'],
  nonVoters: [],
  archive: { revision: 4095, behindMs: 0, gaps: 0 },
  triggers: [
    { name: 'feed', table: 'orders', phase: 'active', hasMissed: true },
    {
      name: 'sum',
      table: 'orders',
      phase: 'passing',
      hasMissed: false,
      pass: { done: 3, total: 8, hasFailed: true },
    },
  ],
};

type NodeAction = Parameters<NodeMetrics['onAction']>[0];

/** A node whose clock is set by the test. */
function node(meter?: Meter) {
  const clock = { ms: 0 };
  const loads: [number, boolean][] = [];
  const log = { last: { term: 2, index: 70 }, snapshot: 60, entries: [] };
  const metrics = new NodeMetrics({
    known: () => ({ status, log, snapshotFault: null }),
    resources: () => ({
      warnings: { audit: 'stopped', disk: undefined },
      budget: { bytes: 90, maxBytes: 100 },
      disk: { freeBytes: 7, totalBytes: 10 },
      tls: { validUntil: new Date(5000), authorityValidUntil: new Date(9000) },
    }),
    procedures: () => [],
    now: () => clock.ms,
    meter,
    onAnswered: (...load) => loads.push(load),
  });
  const text = (): Promise<string> => metrics.text();
  return { clock, loads, metrics, text };
}

const persist = (sequence: number): NodeAction => ({
  type: 'persist',
  sequence,
  hardState: null,
  entries: null,
  snapshot: null,
});

const heartbeat = (round: number): Message<Uint8Array> => ({
  type: 'appendEntriesCall',
  from: 'n1',
  term: 2,
  round,
  commitIndex: 1,
  entries: emptyEntries(),
});

const reply = (from: string, round: number): Message<Uint8Array> => ({
  type: 'appendEntriesReply',
  from,
  term: 2,
  round,
  generation: 1,
  priority: 1,
  refused: false,
  lastPosition: { term: 2, index: 1 },
});

const done = { type: 'result', result: new Uint8Array() } as const;
const dispatch = { type: 'dispatch', requestId: null, command: new Uint8Array() } as const;
const refused = { type: 'refused', reason: 'noLeader', text: '' } as const;

describe('/metrics', () => {
  it('has the leader, the indexes and the sizes', async () => {
    const { metrics, text } = node();
    const leaders = [null, 'n2', 'n2', null, 'n2', 'n1'];
    for (const leaderId of leaders) {
      metrics.onAction({ type: 'roleChanged', role: 'follower', currentTerm: 1, leaderId });
    }
    expect(await text()).toContain('rxraft_server_leader_changes_seen_total 3\n');
    for (const line of [
      ...['server_has_leader 1', 'server_is_leader 1'],
      ...['server_commit_index 70', 'server_applied_index 69'],
      ...['state_keys 5', 'state_size_bytes 1234', 'log_entries 10', 'snapshot_failing 0'],
      ...['warning{kind="audit"} 1', 'warning{kind="disk"} 0', 'disk_free_bytes 7'],
      ...['state_usage_ratio 0.9', 'state_limit_bytes 100'],
      ...['certificate_expiry_timestamp_seconds 5', 'authority_expiry_timestamp_seconds 9'],
    ]) {
      expect(await text()).toContain(`\nrxraft_${line}\n`);
    }
  });

  it('ends only the names of counters with _total, as promtool demands', async () => {
    expect((await node().text()).match(/^# TYPE \w+_total (?!counter).*/gm)).toBe(null);
  });

  it('also counts the log entries of earlier runs, as etcd does', async () => {
    const { metrics, text } = node();
    const position = { term: 1, index: 60 };
    const data = { digest: '', pieces: 1, bytes: 99 };
    const snapshot = { position, config: clusterOf(['n1']), data };
    metrics.onAction({ type: 'restore', snapshot });
    expect(await text()).toContain('rxraft_server_proposals_committed_total 70\n');
    expect(await text()).toContain('rxraft_server_proposals_applied_total 69\n');
    expect(await text()).toContain('rxraft_snapshot_size_bytes 99\n');
  });

  it('has the requests of clients: pending, failed, refused, and their times', async () => {
    const { clock, loads, metrics, text } = node();
    const onAnswer = metrics.measure(dispatch);
    metrics.measure(dispatch)({ ...refused, reason: 'overloaded' });
    metrics.measure({ type: 'readIndex' })(refused);
    metrics.measure({ type: 'status' })({ type: 'status', status });
    expect(loads).toEqual([
      [0, true],
      [0, true],
    ]);
    expect(await text()).toContain('rxraft_server_proposals_pending 1\n');
    clock.ms = 3;
    onAnswer(done);
    expect(loads.at(-1)).toEqual([3, false]);
    for (const line of [
      ...['server_proposals_pending 0', 'server_proposals_failed_total 1'],
      'server_requests_refused_total{reason="overloaded"} 1',
      'server_requests_refused_total{reason="noLeader"} 1',
      'server_request_duration_seconds_count{type="read"} 1',
      'server_request_duration_seconds_count{type="write"} 2',
      'server_request_duration_seconds_bucket{le="0.002",type="write"} 1',
      'server_request_duration_seconds_bucket{le="0.004",type="write"} 2',
    ]) {
      expect(await text()).toContain(`\nrxraft_${line}\n`);
    }
  });

  it('does not count a command that the reducer refuses as a failed proposal', async () => {
    const { metrics, text } = node();
    metrics.measure(dispatch)({ ...refused, reason: 'failed' });
    expect(await text()).toContain('rxraft_server_proposals_failed_total 0\n');
  });

  it('has the time of each write to the disk, also of the one in flight', async () => {
    const { clock, metrics, text } = node();
    metrics.onAction(persist(1));
    clock.ms = 10;
    metrics.onAction(persist(2));
    metrics.onAction(persist(3));
    clock.ms = 30;
    metrics.onInput({ type: 'persisted', sequence: 1 });
    expect(metrics.writeMs).toBe(30);
    clock.ms = 40;
    metrics.onInput({ type: 'persisted', sequence: 3 });
    expect(metrics.writeMs).toBe(20);
    expect(await text()).toContain('rxraft_disk_wal_fsync_duration_seconds_count 2\n');
    expect(await text()).toContain('rxraft_disk_wal_fsync_duration_seconds_sum 0.04\n');
    clock.ms = 50;
    metrics.onAction(persist(4));
    clock.ms = 950;
    expect(metrics.writeMs).toBe(900);
  });

  it('has the round trips to the members', async () => {
    const { clock, metrics, text } = node();
    const send = (round: number): void =>
      metrics.onAction({ type: 'broadcastMessage', to: ['n2', 'n3'], message: heartbeat(round) });
    send(4);
    clock.ms = 1;
    metrics.onInput({ type: 'received', message: reply('n2', 3) });
    metrics.onInput({ type: 'received', message: reply('n2', 4) });
    clock.ms = 75;
    send(5);
    clock.ms = 80;
    metrics.onInput({ type: 'received', message: reply('n2', 5) });
    metrics.onInput({ type: 'received', message: reply('n3', 5) });
    const sum = 'rxraft_network_peer_round_trip_time_seconds_sum';
    expect(await text()).toContain(`${sum}{To="n2"} 0.006\n`);
    expect(await text()).toContain(`${sum}{To="n3"} 0.08\n`);
    metrics.onAction({ type: 'configChanged', config: clusterOf(['n1', 'n2']), index: 9 });
    expect(await text()).not.toContain('To="n3"');
  });

  it('has the time in which the process stood still', async () => {
    const { clock, metrics, text } = node();
    marbles((m) => {
      // It looks every 50 ms. Before the second time, the process stood still for 900 ms.
      const times = { a: 50, b: 1000, c: 1050 };
      m.hot('49ms a 49ms b 49ms c', times).subscribe((ms) => (clock.ms = ms));
      m.expect(metrics.watch(), '^ 160ms !').toBeObservable('-');
    })();
    expect(await text()).toContain('rxraft_event_loop_paused_seconds_total 0.9\n');
    expect(metrics.pausedPart).toBe(0.18);
  });
});

/** The metrics of a node that has met everything, by name. */
function metricsOfBusyNode(): Promise<string> {
  const { metrics, text } = node();
  metrics.measure(dispatch)(refused);
  metrics.onAction({ type: 'sendMessage', to: 'n2', message: heartbeat(1) } satisfies Action);
  metrics.onInput({ type: 'received', message: reply('n2', 1) });
  return text();
}

it('reports the missed changes and the pass of each trigger', async () => {
  expect((await node().text()).match(/(?<=^rxraft_app_trigger_).*/gm)).toEqual([
    'active{name="feed",table="orders"} 1',
    'active{name="sum",table="orders"} 0',
    'missed_changes{name="feed",table="orders"} 1',
    'missed_changes{name="sum",table="orders"} 0',
    'pass_failing{name="feed",table="orders"} 0',
    'pass_failing{name="sum",table="orders"} 1',
    'pass_done_records{name="sum",table="orders"} 3',
    'pass_records{name="sum",table="orders"} 8',
  ]);
});

describe('examples/monitoring', () => {
  const folder = fileURLToPath(new URL('../../../../examples/monitoring/', import.meta.url));

  it.each(['alerts.yml', 'grafana.json'])('%s uses only metrics that a node has', async (file) => {
    const text = readFileSync(folder + file, 'utf8');
    const names = text.match(/\b(?:rxraft|process|nodejs)_[a-z_]+/g) ?? [];
    const known = new Set((await metricsOfBusyNode()).match(/^[a-z_]+/gm));
    expect(names.filter((name) => !known.has(name))).toEqual([]);
    expect(names.length).toBeGreaterThan(5);
  });
});

describe('a meter of OpenTelemetry', () => {
  it('gets the values that /metrics has, until the node ends', async () => {
    const exporter = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
    const reader = new PeriodicExportingMetricReader({ exporter });
    const provider = new MeterProvider({ readers: [reader] });
    const { clock, metrics } = node(provider.getMeter('rxraft'));
    const watching = metrics.watch().subscribe();
    const onAnswer = metrics.measure(dispatch);
    clock.ms += 30;
    onAnswer(refused);
    const reported = async (): Promise<readonly (readonly [string, unknown, unknown])[]> => {
      exporter.reset();
      await reader.forceFlush();
      const all = exporter.getMetrics().flatMap(({ scopeMetrics }) => scopeMetrics);
      return all
        .flatMap((scope) => scope.metrics)
        .flatMap(({ descriptor, dataPoints }) =>
          dataPoints.map(({ attributes, value }) => [descriptor.name, attributes, value] as const),
        );
    };
    const values = await reported();
    expect(values).toContainEqual(['rxraft_server_commit_index', { node: 'n1' }, 70]);
    const refusals = [
      ...['rxraft_server_requests_refused_total', { node: 'n1', reason: 'noLeader' }, 1],
    ];
    expect(values).toContainEqual(refusals);
    const times = [
      ...['rxraft_server_request_duration_seconds', { node: 'n1', type: 'write' }],
      expect.objectContaining({ count: 1, sum: 0.03 }),
    ];
    expect(values).toContainEqual(times);
    watching.unsubscribe();
    metrics.measure(dispatch)(refused);
    const last = await reported();
    for (const value of [refusals, times]) expect(last).toContainEqual(value);
    await provider.shutdown();
  });
});
