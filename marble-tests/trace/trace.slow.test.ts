/**
 * Replays traces of clusters in virtual time with the model, as one trace and as merged traces of
 * single nodes.
 */
import { map } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import type { Profile } from '../../adapters/tools/testing/simulation/profile.js';
import { clusterOf, toJointConsensus } from '../../lib/cluster-config.js';
import type { Line } from './line.js';
import { parseLine } from './line.js';
import { replay } from './model.js';
import { replayNodes } from './replay.js';
import { Violation } from './rules.js';
import type { Simulation } from './simulation.js';
import { randomRun, scriptedRun } from './simulation.js';
import { sized } from '../search.js';

type Count = (event: Line['event']) => number;

/** Replays a trace as a whole, and split by node. */
function accepted({ lines, violation }: Simulation): Count {
  expect(violation).toBeNull();
  const { events } = replay(lines);
  expect(replayNodes(byNode(lines))).toEqual({ lines: lines.length, events });
  return (event) => events.get(event) ?? 0;
}

function byNode(lines: readonly string[]): string[][] {
  const nodes = new Map<string, string[]>();
  for (const line of lines) {
    const { node } = JSON.parse(line) as { node: string };
    const known = nodes.get(node);
    if (known === undefined) nodes.set(node, [line]);
    else known.push(line);
  }
  // The order of the files must not matter.
  return [...nodes.values()].reverse();
}

function proposeMany(cluster: Simulation, id: string, count: number): void {
  for (let number = 0; number < count; number += 1) {
    cluster.propose(id);
    cluster.advance(20);
  }
}

/** The state of a node, with the number and a hash of its commands. */
function applied(cluster: Simulation, id: string): { readonly count: number } {
  return cluster.member(id).running?.machine.state ?? expect.fail(`${id} is down`);
}

const ways: [string, Partial<Profile>][] = [
  ['at once', {}],
  ['by turns', { batchesTurns: true }],
  [
    'with windows of one entry',
    { limits: { trailingEntries: 1, entriesPerMessage: 1, entriesInFlight: 1 } },
  ],
  ['with loss and slow disks', { drop: 0.1, duplicate: 0.2, jitterMs: 30, writeMs: 50 }],
];

describe.each(ways)('the trace of a cluster, %s', (_, profile) => {
  it('that elects a leader and replicates', () => {
    const cluster = scriptedRun({ profile });
    proposeMany(cluster, cluster.leader(), 10);
    cluster.advance(2000);
    const count = accepted(cluster);
    for (const id of cluster.initialVoters)
      expect(applied(cluster, id).count, id).toBeGreaterThan(5);
    expect(count('becomeCandidate')).toBeGreaterThan(0);
    expect(count('becomeLeader')).toBeGreaterThan(0);
    expect(count('receive')).toBeGreaterThan(20);
    expect(count('apply')).toBeGreaterThan(10);
  });

  it('whose isolated leader has uncommitted entries that are replaced', () => {
    const cluster = scriptedRun({ profile, seed: 2 });
    const old = cluster.leader();
    proposeMany(cluster, old, 2);
    cluster.isolate(old);
    for (let count = 0; count < 5; count += 1) cluster.propose(old);
    cluster.advance(3000);
    const next = cluster.leader();
    expect(next).not.toBe(old);
    proposeMany(cluster, next, 5);
    cluster.network.cut.clear();
    cluster.advance(4000);
    accepted(cluster);
    const lines = cluster.lines.map(parseLine).filter(({ node }) => node === old);
    const isCut = (line: Line, at: number): boolean =>
      line.event === 'append' && line.entries.after.index < (lines[at - 1]?.last.index ?? 0);
    expect(lines.some(isCut)).toBe(true);
    expect(applied(cluster, old)).toEqual(applied(cluster, next));
  });

  it('that compacts its logs, and sends a snapshot', () => {
    const cluster = scriptedRun({ profile: { ...profile, snapshotEntries: 4 }, seed: 3 });
    const leader = cluster.leader();
    const away = cluster.initialVoters.find((id) => id !== leader) ?? '';
    cluster.member(away).crash();
    proposeMany(cluster, leader, 20);
    cluster.advance(1000);
    cluster.member(away).start();
    cluster.advance(4000);
    const count = accepted(cluster);
    expect(applied(cluster, away).count).toBeGreaterThan(10);
    expect(count('snapshot')).toBeGreaterThan(3);
    expect(count('receiveSnapshot')).toBeGreaterThan(0);
    expect(count('restore')).toBeGreaterThan(0);
  });

  it('whose members change, also the leader', () => {
    const cluster = scriptedRun({ profile, seed: 4 });
    const leader = cluster.leader();
    proposeMany(cluster, leader, 5);
    const config = { ...clusterOf(cluster.initialVoters), nonVoters: ['d'] };
    cluster.member('d').start();
    cluster.clients.changeConfig(leader, config);
    cluster.advance(2000);
    const removed = cluster.leader();
    cluster.clients.changeConfig(removed, toJointConsensus(config, ['d'], [removed]));
    cluster.advance(6000);
    proposeMany(cluster, cluster.leader(), 5);
    cluster.advance(2000);
    const count = accepted(cluster);
    expect(count('configuration')).toBeGreaterThan(8);
    expect(cluster.lines.some((line) => line.includes('"removalNotice"'))).toBe(true);
    expect(applied(cluster, 'd').count).toBeGreaterThan(5);
  });

  it('whose leader counts an acknowledgement of a node that has lost its disk since then', () => {
    const cluster = scriptedRun({ profile, seed: 5 });
    const leader = cluster.leader();
    proposeMany(cluster, leader, 5);
    cluster.advance(1000);
    const [away = '', other = ''] = cluster.initialVoters.filter((id) => id !== leader);
    cluster.member(away).crash();
    const commits = (): Line[] =>
      cluster.lines
        .filter((line) => line.includes('"event":"commit"'))
        .map(parseLine)
        .filter(({ node }) => node === leader);
    const before = commits().length;
    cluster.propose(leader);
    while (commits().length === before) cluster.advance(1);
    const [{ term, commit: index }] = commits().slice(-1) as [Line];
    cluster.member(other).loseDisk();
    cluster.member(other).replaceDisk({ term, index });
    cluster.advance(2000);
    cluster.member(away).start();
    cluster.advance(4000);
    accepted(cluster);
    expect(applied(cluster, other).count).toBeGreaterThan(5);
  });

  it('that adds a node and a command in one turn', () => {
    // Calls are sent in the order of ids, so `a` gets the first one.
    const ids = ['b', 'c', 'd', 'a'];
    const cluster = scriptedRun({ profile: { ...profile, batchesTurns: true }, seed: 6, ids });
    const leader = cluster.leader();
    proposeMany(cluster, leader, 3);
    cluster.member('a').start();
    cluster.clients.changeConfig(leader, { ...clusterOf(cluster.initialVoters), nonVoters: ['a'] });
    for (let count = 0; count < 3; count += 1) cluster.propose(leader);
    cluster.advance(4000);
    accepted(cluster);
    expect(applied(cluster, 'a')).toEqual(applied(cluster, leader));
  });

  it('that is created by hand, crashes and restarts', () => {
    const cluster = scriptedRun({ profile: { ...profile, createsCluster: true }, seed: 5 });
    cluster.clients.createCluster('a', ['a', 'b', 'c']);
    for (let round = 0; round < 3; round += 1) {
      proposeMany(cluster, cluster.leader(), 5);
      for (let count = 0; count < 5; count += 1) cluster.propose(cluster.leader());
      for (const id of ['a', 'b', 'c']) cluster.member(id).crash();
      for (const id of ['a', 'b', 'c']) cluster.member(id).start();
    }
    cluster.advance(3000);
    expect(accepted(cluster)('start')).toBe(12);
    expect(applied(cluster, 'a').count).toBeGreaterThan(5);
  });
});

const seeds = Number(process.env['RXRAFT_TRACES'] ?? sized({ gate: 10, campaign: 12 }));

describe('random traces', () => {
  it(`of ${seeds} runs with crashes, partitions, changes and snapshots are accepted`, async () => {
    const counts: Record<string, number> = {};
    for (let seed = 1; seed <= seeds; seed += 1) {
      const cluster = await randomRun(seed);
      try {
        const count = accepted(cluster);
        for (const event of ['becomeLeader', 'sendSnapshot', 'restore', 'configuration'] as const) {
          counts[event] = (counts[event] ?? 0) + count(event);
        }
      } catch (error) {
        throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
      }
    }
    expect(counts['becomeLeader']).toBeGreaterThan(20);
    expect(counts['sendSnapshot']).toBeGreaterThan(10);
    expect(counts['restore']).toBeGreaterThan(10);
    expect(counts['configuration']).toBeGreaterThan(80);
  });
});

describe('an invalid trace', () => {
  it('of disks that lose writes is rejected after a restart', () => {
    const empty = new MemoryDisk<Uint8Array, Uint8Array>();
    const cluster = scriptedRun({
      openStore: () => ({
        ...memoryStore(empty),
        storage: map(({ sequence }) => ({ type: 'persisted', sequence })),
      }),
    });
    proposeMany(cluster, cluster.leader(), 3);
    const { length } = cluster.lines;
    expect(replay(cluster.lines).lines).toBe(length);
    cluster.member('a').crash();
    cluster.member('a').start();
    expect(() => replay(cluster.lines)).toThrow(/^recovery: a begins with/);
  });

  it('of two nodes with the same id is rejected', () => {
    const [one, other] = [scriptedRun({ seed: 1 }), scriptedRun({ seed: 2 })];
    for (const cluster of [one, other]) proposeMany(cluster, cluster.leader(), 3);
    expect(() => replay([...one.lines, ...other.lines])).toThrow(/^recovery: a is in run 1 again/);
  });
});

describe('traces of single nodes', () => {
  it('are rejected if one is missing', () => {
    const cluster = scriptedRun();
    proposeMany(cluster, cluster.leader(), 3);
    const traces = byNode(cluster.lines);
    const shortened = traces.map((trace, at) => (at === 0 ? trace.slice(0, 8) : trace));
    expect(() => replayNodes(shortened)).toThrow(Violation);
  });
});
