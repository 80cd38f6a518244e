/**
 * After its first election, a fast cluster emits the same actions at the same frames of virtual
 * time as on the baseline. The comparison follows the changelog's step for the actions' reports.
 */
import { describe, expect, it } from 'vitest';
import { Random } from '../../adapters/tools/testing/simulation/faults.js';
import type { Action } from '../../lib/index.js';
import type { ClusterOptions, Product } from '../clusters/progress/cluster.js';
import { Cluster } from '../clusters/progress/cluster.js';
import { seed, sized } from '../search.js';
import type { Version } from './versions.js';
import { baseline, current } from './versions.js';

async function productOf(version: Version): Promise<Product> {
  const names = ['rxraft', 'rxraft/clock', 'rxraft/storage/memory'];
  const modules = await Promise.all(names.map((name) => version.import<object>(name)));
  return Object.assign({}, ...modules) as Product;
}

const released = await productOf(baseline);
const source = await productOf(current);

const endMs = 40_000;

/** Begins a fault, and returns the function that ends it. */
type Fault = (cluster: Cluster, random: Random) => () => void;

function restart(cluster: Cluster, ids: readonly string[]): () => void {
  for (const id of ids) cluster.kill(id);
  return () => ids.forEach((id) => cluster.start(id));
}

function cut(cluster: Cluster, isBroken: (from: string, to: string) => boolean): () => void {
  cluster.works = (from, to) => !isBroken(from, to);
  return () => (cluster.works = () => true);
}

const someOf = (cluster: Cluster, random: Random): string[] =>
  cluster.nodes.map(({ id }) => id).filter(() => random.chance(0.5));

const killLeader: Fault = (cluster) => restart(cluster, cluster.leader ? [cluster.leader.id] : []);

const killSome: Fault = (cluster, random) => restart(cluster, someOf(cluster, random));

const partition: Fault = (cluster, random) => {
  const side = someOf(cluster, random);
  return cut(cluster, (from, to) => side.includes(from) !== side.includes(to));
};

const isolateLeader: Fault = (cluster) => {
  const id = cluster.leader?.id;
  return cut(cluster, (from, to) => from === id || to === id);
};

const killFollowers: Fault = (cluster, random) =>
  restart(
    cluster,
    someOf(cluster, random)
      .filter((id) => id !== cluster.leader?.id)
      .slice(0, 1),
  );

const struck = new WeakSet<Cluster>();

/** Unlike the baseline, this version waits longer for a preferred leader that has failed again. */
const onceToLeader =
  (fault: Fault): Fault =>
  (cluster, random) => {
    if (struck.has(cluster)) return killFollowers(cluster, random);
    struck.add(cluster);
    return fault(cluster, random);
  };

interface Row extends Pick<ClusterOptions, 'priorities' | 'jitter'> {
  /** One of them at a time. */
  readonly faults: readonly [Fault, ...Fault[]];
  /** The range for the length of each fault, and of the pause after it. */
  readonly lastsMs: readonly [number, number];
}

const rows: Record<string, Row> = {
  'killed leaders': { faults: [killLeader], lastsMs: [500, 4000] },
  restarts: { faults: [killSome], lastsMs: [10, 2000] },
  partitions: { faults: [partition, isolateLeader], lastsMs: [2000, 12_000] },
  'flapping partitions': { faults: [partition, isolateLeader], lastsMs: [100, 1200] },
  'split votes': {
    faults: [killLeader, isolateLeader],
    lastsMs: [1000, 4000],
    jitter: (_, drawn) => (drawn < 0.8 ? 0 : 1),
  },
  priorities: {
    faults: [onceToLeader(killLeader), onceToLeader(isolateLeader)],
    lastsMs: [4000, 8000],
    priorities: { a: 0, b: 2, c: 3, e: 'never' },
  },
};

interface Emitted {
  readonly frame: number;
  readonly id: string;
  readonly action: Action;
}

function run(product: Product, ids: string, row: Row, runSeed: number): Emitted[] {
  const { faults, lastsMs, ...options } = row;
  const emitted: Emitted[] = [];
  let now = (): number => 0;
  const cluster = new Cluster(product, {
    ...options,
    seed: runSeed,
    ids,
    hasBegun: true,
    onAction: (id, action) => {
      if (action.type === 'logReported' || action.type === 'statusChanged') return;
      const compared = { ...action };
      Reflect.deleteProperty(compared, 'startedFrom');
      emitted.push({ frame: now(), id, action: compared });
    },
  });
  now = () => cluster.time.now();
  const random = Random.of(runSeed);
  for (let ms = 0; ms < endMs; ms += random.between(1, 600)) {
    const input = random.chance(0.7)
      ? ({ type: 'proposed', proposal: ms, commands: [ms] } as const)
      : ({ type: 'readRequested', reads: ms } as const);
    cluster.time.at(ms, () => cluster.request(input));
  }
  while (now() < endMs) {
    cluster.runUntil(now() + random.between(...lastsMs));
    const endFault = random.oneOf(...faults)(cluster, random);
    cluster.runUntil(now() + random.between(...lastsMs));
    endFault();
  }
  return emitted;
}

/** The first line that differs, with the lines before it. Empty if none differs. */
function firstDifference(lines: readonly string[], others: readonly string[]): string[] {
  const at = [...lines, ''].findIndex((line, index) => line !== (others[index] ?? ''));
  return at === -1 ? [] : lines.slice(Math.max(0, at - 10), at + 1);
}

const termsOf = (emitted: readonly Emitted[], role: string): number[] =>
  emitted.flatMap(({ action }) =>
    action.type === 'roleChanged' && action.role === role ? [action.currentTerm] : [],
  );

describe.each(['abc', 'abcde'])('the nodes %s keep the frames of the baseline', (ids) => {
  it.each(Object.entries(rows))('with %s', (name, row) => {
    const counts = { leaders: 0, splitVotes: 0 };
    const runs = sized({ gate: 4, campaign: 100 });
    for (let runSeed = seed; runSeed < seed + runs; runSeed += 1) {
      const emitted = run(released, ids, row, runSeed);
      const before = emitted.map((each) => JSON.stringify(each));
      const after = run(source, ids, row, runSeed).map((each) => JSON.stringify(each));
      expect(firstDifference(after, before), `seed ${runSeed}`).toEqual(
        firstDifference(before, after),
      );
      const won = termsOf(emitted, 'leader');
      counts.leaders += won.length;
      counts.splitVotes += termsOf(emitted, 'candidate').filter((at) => !won.includes(at)).length;
    }
    expect(counts.leaders).toBeGreaterThan(runs);
    if (name === 'split votes') expect(counts.splitVotes).toBeGreaterThan(0);
  });
});
