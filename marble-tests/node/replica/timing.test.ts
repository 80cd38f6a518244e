/** The option `electionTimeoutMs` of nodes, in virtual time. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BehaviorSubject, map, noop, pipe, VirtualTimeScheduler } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { defineApp } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import type { ElectionTimeout } from '../../../adapters/clock/clock.js';
import { clock } from '../../../adapters/clock/clock.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { latency, memoryNetwork, partition } from '../../../adapters/network/memory-network.js';
import type {
  CustomReplica,
  CustomReplicaOptions,
} from '../../../adapters/node/reducer/custom-replica.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { replica } from '../../../adapters/node/reducer/replica.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { ConfigError } from '../../../lib/config.js';
import { freeAddresses } from '../../free-addresses.js';
import { advance } from '../../stepped-time.js';

type Counter = CustomReplica<number, number, number>;
type Options = Partial<CustomReplicaOptions<number, number, number>>;

const counter = {
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
  initialState: 0,
};

class Cluster {
  readonly time = new VirtualTimeScheduler();
  readonly cut$ = new BehaviorSubject<string | null>(null);
  readonly nodes = new Map<string, Counter>();
  /** The leader that each node knows, and how often any node has reported another or none. */
  readonly leaders = new Map<string, string | null>();
  changes = 0;
  private readonly disks = new Map<string, MemoryDisk<Uint8Array, Uint8Array>>();
  private readonly network = memoryNetwork<Uint8Array, Uint8Array>({
    link: (from, to) =>
      pipe(
        partition(this.cut$.pipe(map((id) => id === from || id === to))),
        latency({ minimumMs: 1, scheduler: this.time }),
      ),
  });

  constructor(
    options: Readonly<Record<string, Options>>,
    private readonly writeMs = 1,
  ) {
    for (const [id, each] of Object.entries(options)) this.start(id, each);
  }

  start(id: string, options: Options): void {
    const { time: scheduler } = this;
    const disk = this.disks.get(id) ?? new MemoryDisk<Uint8Array, Uint8Array>();
    const node = customReplica({
      ...counter,
      id,
      scheduler,
      initialVoters: ['a', 'b', 'c'],
      store: memoryStore(disk, { scheduler, writeMs: () => this.writeMs }),
      network: this.network.node(id),
      ...options,
    });
    node.leader$.subscribe((leader) => {
      this.leaders.set(id, leader);
      this.changes += 1;
    });
    this.disks.set(id, disk);
    this.nodes.set(id, node);
  }

  node(id: string): Counter {
    return this.nodes.get(id) as Counter;
  }

  /** Runs for a minute, in which all nodes keep this leader, and apply one command. */
  expectCalm(leader: string): void {
    const { changes } = this;
    const sum = this.node(leader).state + 1;
    this.node(leader).dispatch$(1).subscribe();
    advance(this.time, 60_000);
    expect([...this.leaders.values()]).toEqual([leader, leader, leader]);
    expect(this.changes).toBe(changes);
    expect([...this.nodes.values()].map(({ state }) => state)).toEqual([sum, sum, sum]);
  }
}

const all = (options: Options): Record<string, Options> => ({
  a: { ...options, priority: 2 },
  b: options,
  c: options,
});

describe('a node with electionTimeoutMs', () => {
  const timeouts: readonly (readonly [Options, minimumMs: number])[] = [
    [{}, 400],
    [{ electionTimeoutMs: 100 }, 100],
    [{ electionTimeoutMs: 4000 }, 4000],
    [{ electionTimeoutMs: { minimum: 4000, jitter: 1000 } }, 4000],
  ];

  it.each(timeouts)('%o waits that long for a leader', (options, minimumMs) => {
    const cluster = new Cluster(all(options));
    advance(cluster.time, 60_000);
    cluster.cut$.next('b');
    advance(cluster.time, 0.8 * minimumMs);
    expect(cluster.leaders.get('b')).toBe('a');
    advance(cluster.time, 1.3 * minimumMs);
    expect(cluster.leaders.get('b')).toBe(null);
  });

  it.each(timeouts)('%o waits nearly twice as long for its quorum', (options, minimumMs) => {
    const cluster = new Cluster(all(options));
    advance(cluster.time, 60_000);
    cluster.cut$.next('a');
    advance(cluster.time, 1.6 * minimumMs);
    expect(cluster.leaders.get('a')).toBe('a');
    advance(cluster.time, 0.6 * minimumMs);
    expect(cluster.leaders.get('a')).toBe(null);
  });

  const requests: readonly (readonly [string, (time: VirtualTimeScheduler) => Options, number])[] =
    [
      ['a longer one', () => ({ electionTimeoutMs: 2000 }), 25_000],
      ['a shorter one', () => ({ electionTimeoutMs: 100 }), 5000],
      ['a timeoutMs', () => ({ electionTimeoutMs: 2000, timeoutMs: 1000 }), 1000],
      ['a clock', (scheduler) => ({ electionTimeoutMs: 2000, clock: clock({ scheduler }) }), 5000],
    ];
  it.each(requests)('ends a request without a leader, with %s', (_, optionsOf, expectedMs) => {
    const cluster = new Cluster({});
    cluster.start('a', optionsOf(cluster.time));
    let endedAt = NaN;
    const error = (): void => void (endedAt = cluster.time.now());
    cluster.node('a').dispatch$(1).subscribe({ error });
    advance(cluster.time, 60_000);
    expect(endedAt).toBe(expectedMs);
  });

  it('keeps its leader on disks that take 3 s for a write', () => {
    const cluster = new Cluster(all({ electionTimeoutMs: 15_000 }), 3000);
    advance(cluster.time, 600_000);
    cluster.expectCalm('a');
  });
});

describe('nodes with different values keep their leader', () => {
  it.each([
    [5000, 400, 400],
    [5000, 5000, 400],
    [60_000, 400, 400],
    [400, 5000, 5000],
    [100, 400, 5000],
    [5000, 100, 100],
  ])('a leader with %i, and followers with %i and %i', (a, b, c) => {
    const cluster = new Cluster({
      a: { electionTimeoutMs: a, priority: 2 },
      b: { electionTimeoutMs: b },
      c: { electionTimeoutMs: c },
    });
    advance(cluster.time, 60_000);
    cluster.expectCalm('a');
  });

  it.each([
    [400, 5000],
    [5000, 400],
  ])('after each restart of a rolling change from %i to %i', async (before, after) => {
    const cluster = new Cluster(all({ electionTimeoutMs: before }));
    advance(cluster.time, 60_000);
    for (const id of ['a', 'b', 'c']) {
      const stopped = cluster.node(id).stop();
      advance(cluster.time, 1000);
      await stopped;
      cluster.start(id, all({ electionTimeoutMs: after })[id] ?? {});
      advance(cluster.time, 10_000);
      cluster.expectCalm('a');
    }
  });
});

describe('a bad electionTimeoutMs', () => {
  const app = defineApp({ user: z.string(), tables: {} }).app({});
  const kinds = { replica, keyValueNode, startApp: (options: object) => startApp(app, options) };
  const values = [0, '2000', { minimum: 2000 }] as readonly ElectionTimeout[];

  it.each(Object.keys(kinds))('is refused by %s before it touches a file', async (kind) => {
    const parent = mkdtempSync(join(tmpdir(), 'rxraft-'));
    onTestFinished(() => rmSync(parent, { recursive: true }));
    const [address] = await freeAddresses(1);
    const [folder, audit] = [join(parent, 'a'), join(parent, 'audit')];
    const options = { id: 'a', nodes: { a: address }, folder, audit, onWarning: noop };
    const start = Reflect.get(kinds, kind) as (options: object) => unknown;
    for (const electionTimeoutMs of values) {
      const given = { ...options, ...(kind === 'replica' && counter), electionTimeoutMs };
      expect(() => start(given)).toThrow(ConfigError);
      expect(() => start(given)).toThrow(/^electionTimeoutMs/);
    }
    expect([folder, audit].filter((path) => existsSync(path))).toEqual([]);
  });

  it.each(values)('is refused by customReplica: %o', (electionTimeoutMs) => {
    expect(() => new Cluster({ a: { electionTimeoutMs } })).toThrow(/^electionTimeoutMs/);
  });
});
