/** The faults that the check of progress tries. */
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { Priority } from '../../../lib/index.js';
import type { Scenario } from './check.js';
import type { Speed } from './cluster.js';

const linksOf = (ids: string): string[] =>
  Array.from(ids).flatMap((from) =>
    Array.from(ids)
      .filter((to) => to !== from)
      .map((to) => from + to),
  );

function ordersOf(ids: string): string[] {
  if (ids === '') return [''];
  return Array.from(ids).flatMap((id) => ordersOf(ids.replace(id, '')).map((rest) => id + rest));
}

/**
 * All patterns of broken links among these nodes. Of the patterns that differ only by the names of
 * the nodes in `alike`, it returns one.
 */
export function patternsOf(ids: string, alike = ''): string[] {
  const links = linksOf(ids);
  const renamings = ordersOf(alike).map((order) =>
    links.map((link) => links.indexOf(link.replace(/./g, (id) => order[alike.indexOf(id)] ?? id))),
  );
  const seen = new Uint8Array(2 ** links.length);
  const patterns: string[] = [];
  for (let bits = 0; bits < seen.length; bits += 1) {
    if (seen[bits] === 1) continue;
    patterns.push(links.filter((_, at) => (bits >> at) & 1).join(' '));
    for (const renaming of renamings) {
      seen[renaming.reduce((renamed, to, at) => renamed | (((bits >> at) & 1) << to), 0)] = 1;
    }
  }
  return patterns;
}

/** Every pattern among three nodes, with and without commands when the links break. */
export function amongThree(seed: number): Scenario[] {
  return patternsOf('abc').flatMap((broken, at) =>
    [false, true].map((isIdle) => ({ seed: seed + at, voters: 'abc', broken, isIdle })),
  );
}

/** Every pattern among five nodes, with the leader `a` in each of its places. */
export function amongFive(seed: number): Scenario[] {
  return patternsOf('abcde', 'bcde').map((broken, at) => ({
    seed: seed + at,
    voters: 'abcde',
    broken,
    isIdle: Random.of(seed, at).chance(0.5),
  }));
}

/** Breaks single links, pairs of links, or most links of one node. */
function randomPattern(random: Random, ids: string): string {
  const share = random.oneOf(0.1, 0.25, 0.4);
  const victim = random.oneOf('', 'a', random.pick(Array.from(ids)));
  const links = linksOf(ids);
  const broken = links.filter((link) =>
    random.chance(victim && link.includes(victim) ? 0.6 : victim ? share / 2 : share),
  );
  if (random.chance(0.5)) return broken.join(' ');
  const isBroken = (link: string): boolean => broken.includes(Array.from(link).sort().join(''));
  return links.filter(isBroken).join(' ');
}

/** The nodes in `able` never get the priority `'never'`. */
function randomPriorities(random: Random, ids: string, able: string): Record<string, Priority> {
  const priorityOf = (id: string): Priority =>
    random.oneOf<Priority>(1, 1, 2, 3, 0, able.includes(id) ? 4 : 'never');
  return Object.fromEntries(Array.from(ids).map((id) => [id, priorityOf(id)]));
}

type Setup = Omit<Scenario, 'seed'>;

const setups = {
  'five voters': (): Setup => ({ voters: 'abcde' }),
  priorities: (random: Random): Setup => ({ voters: random.oneOf('abc', 'abcde', 'abcde') }),
  'non-voters': (random: Random): Setup =>
    random.oneOf(
      { voters: 'abc', nonVoters: 'd' },
      { voters: 'abc', nonVoters: 'de' },
      { voters: 'abcd', nonVoters: 'e' },
    ),
  'a missed promotion': (random: Random): Setup => ({
    voters: 'abc',
    nonVoters: 'de',
    change: {
      promoted: random.oneOf('d', 'de'),
      removed: '',
      aheadMs: 300,
      missedBy: random.oneOf('d', 'd', 'c'),
    },
  }),
  'a joint configuration': (random: Random): Setup => ({
    voters: 'abc',
    nonVoters: 'de',
    change: {
      promoted: random.oneOf('d', 'de', 'de'),
      removed: random.oneOf('', 'a', 'c', 'ac'),
      aheadMs: random.between(1, 4),
    },
  }),
  // The links break when the nodes have become patient.
  'slow links or disks': (random: Random): Setup => ({
    voters: random.oneOf('abc', 'abcde'),
    speed: random.oneOf<Partial<Speed>>({ roundTripMs: 900 }, { writeMs: 900 }),
    breaksAfterMs: 25_000,
  }),
};

export type Crossing = keyof typeof setups;

export const crossings = Object.keys(setups) as Crossing[];

/** The samples of each crossing in the gate. */
export const gateSamples = 80;

/** Random patterns. A third of those with non-voters also has priorities. */
export function samplesOf(crossing: Crossing, seed: number, count: number): Scenario[] {
  return Array.from({ length: count }, (_, at) => {
    const random = Random.of(seed, crossings.indexOf(crossing), at);
    const chosen = setups[crossing](random);
    const ids = chosen.voters + (chosen.nonVoters ?? '');
    const isRanked = crossing === 'priorities' || (ids !== chosen.voters && random.chance(1 / 3));
    return {
      seed: random.below(2 ** 31),
      ...chosen,
      ...(isRanked ? { priorities: randomPriorities(random, ids, 'b') } : {}),
      broken: randomPattern(random, ids),
      isIdle: random.chance(0.5),
    };
  });
}

/** Slow links and disks. No link breaks, so each row must commit. */
export const speeds = {
  'a round trip of 300 ms': { speed: { roundTripMs: 300 } },
  'a round trip of 600 ms': { speed: { roundTripMs: 600 } },
  'a round trip of 900 ms': { speed: { roundTripMs: 900 } },
  'a round trip of 2 s': { speed: { roundTripMs: 2000 } },
  'writes of 200 ms': { speed: { writeMs: 200 } },
  'writes of 450 ms': { speed: { writeMs: 450 } },
  'writes of 900 ms': { speed: { writeMs: 900 } },
  'writes of 2 s': { speed: { writeMs: 2000 } },
  'a round trip and writes of 600 ms': { speed: { roundTripMs: 600, writeMs: 600 } },
  '1 MB at 10 Mbit/s': { speed: { megabitsPerSecond: 10 }, largeBytes: 1_000_000 },
  '1 MB at 10 Mbit/s, only every 15 s': {
    speed: { megabitsPerSecond: 10 },
    largeBytes: 1_000_000,
    largeEveryMs: 15_000,
  },
  '2.5 MB at 10 Mbit/s, with a round trip of 40 ms': {
    speed: { megabitsPerSecond: 10, roundTripMs: 40 },
    largeBytes: 2_500_000,
  },
  '400 kB at 2 Mbit/s': { speed: { megabitsPerSecond: 2 }, largeBytes: 400_000 },
  '1 MB at 10 Mbit/s, with a round trip of 200 ms and writes of 100 ms': {
    speed: { megabitsPerSecond: 10, roundTripMs: 200, writeMs: 100 },
    largeBytes: 1_000_000,
  },
} satisfies Record<string, Partial<Scenario>>;

export type SpeedName = keyof typeof speeds;

/** One row of `speeds` on three and five nodes, with a leader that is killed and one that stays. */
export function slowClusters(name: SpeedName, seed: number): Scenario[] {
  return ['abc', 'abcde'].flatMap((voters) =>
    [false, true].map((killsLeader) => ({ seed, voters, killsLeader, ...speeds[name] })),
  );
}
