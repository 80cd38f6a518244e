/**
 * Clusters commit under faults that last. `check.ts` has the rules.
 *
 *     fault                                        gate               npm run campaign -- progress
 *     links that drop everything in one direction  all 64 patterns    all 9,608 among five, with
 *                                                  among three nodes  the leader in each place
 *     such links with priorities, non-voters, a    80 samples each    600 each
 *     missed promotion, a joint configuration,
 *     or slow nodes
 *     round trips or writes of up to 2 s; large    2 seeds            20 seeds
 *     values on thin links, beside small commands
 *     and reads (`speeds` in scenarios.ts)
 */
import { describe, expect, it } from 'vitest';
import { seed, sized } from '../../search.js';
import { checkAll, checkWith } from './build.js';
import type { Scenario } from './check.js';
import type { SpeedName } from './scenarios.js';
import {
  amongThree,
  crossings,
  gateSamples,
  patternsOf,
  samplesOf,
  slowClusters,
  speeds,
} from './scenarios.js';

const check = await checkWith();

describe('broken links', () => {
  it('stop three nodes only if no two have links in both directions', () => {
    const scenarios = amongThree(seed);
    const { outcomes, failures } = checkAll(check, scenarios);
    expect(failures).toEqual([]);
    expect(new Set(outcomes.map(({ firstLeader }) => firstLeader))).toEqual(new Set('a'));
    const hasPair = ({ broken = '' }: Scenario): boolean =>
      [/ab|ba/, /ac|ca/, /bc|cb/].some((pair) => !pair.test(broken));
    expect(outcomes.map(({ mustProgress }) => mustProgress)).toEqual(scenarios.map(hasPair));
  });

  it.each(crossings)('let a cluster commit: samples with %s', (crossing) => {
    const count = sized({ gate: gateSamples, campaign: 600 });
    const { outcomes, failures } = checkAll(check, samplesOf(crossing, seed, count));
    expect(failures).toEqual([]);
    expect(outcomes.filter(({ mustProgress }) => mustProgress).length).toBeGreaterThan(count / 2);
  });

  it("let a cluster commit although four preferred nodes can't win", () => {
    const broken = 'ac ad ae ca da ea cd ce dc de ec ed';
    const outcome = check({ seed, voters: 'abcde', priorities: { b: 0 }, broken, isIdle: true });
    expect(outcome).toMatchObject({ mustProgress: true, violations: [] });
  });

  it.each([
    { change: { aheadMs: 300, missedBy: 'd' }, voters: ['abcd', 'abcd', 'abcd', 'abc'] },
    { change: { aheadMs: 1 }, voters: ['abc+abcd', 'abc', 'abc', 'abc'] },
    { change: { aheadMs: 4 }, voters: ['abc+abcd', 'abc+abcd', 'abc+abcd', 'abc+abcd'] },
  ])('interrupt a promotion with $change', ({ change, voters }) => {
    const { firstConfigs } = check({
      seed,
      voters: 'abc',
      nonVoters: 'd',
      change: { promoted: 'd', removed: '', ...change },
    });
    const names = firstConfigs.map((config) =>
      [config.voters.join(''), config.newVoters.join('')].filter(Boolean).join('+'),
    );
    expect(names).toEqual(voters);
  });

  // The numbers of directed graphs, and of those with one marked node.
  it.each([
    { ids: 'abc', alike: '', count: 64 },
    { ids: 'abcde', alike: 'abcde', count: 9608 },
    { ids: 'abcde', alike: 'bcde', count: 45_960 },
  ])('have $count patterns among $ids, if $alike are alike', ({ ids, alike, count }) => {
    expect(patternsOf(ids, alike)).toHaveLength(count);
  });
});

describe('Raft itself has no leader', () => {
  /** Only b has links in both directions to a majority. */
  const star = 'ab ac ad ae ba ca da ea cd ce dc de ec ed';

  it.each<[string, Partial<Scenario>, Partial<Scenario>]>([
    [
      'if no node has links in both directions to a majority',
      { broken: `${star} bc db` },
      { broken: `${star} bc` },
    ],
    [
      'if each node with such links needs the vote of a node with a newer log',
      { broken: star.replace('ac ad ', '') },
      { broken: star.replace('ac ad ', ''), isIdle: true },
    ],
    [
      "if each node with such links has the priority 'never'",
      { broken: star, priorities: { b: 'never' } },
      { broken: star, priorities: { b: 0 } },
    ],
    [
      'if the node with such links has missed its promotion',
      {
        voters: 'acde',
        nonVoters: 'b',
        broken: star,
        change: { promoted: 'b', removed: '', aheadMs: 300, missedBy: 'b' },
      },
      {
        voters: 'acde',
        nonVoters: 'b',
        broken: star,
        change: { promoted: 'b', removed: '', aheadMs: 300 },
      },
    ],
  ])('%s', (_, stuck, control) => {
    const { outcomes, failures } = checkAll(
      check,
      [stuck, control].map((fault) => ({ seed, voters: 'abcde', ...fault })),
    );
    expect(failures).toEqual([]);
    expect(outcomes).toMatchObject([
      { mustProgress: false, committedShare: 0 },
      { mustProgress: true },
    ]);
  });
});

describe('slow clusters commit', () => {
  it.each(Object.keys(speeds) as SpeedName[])('with %s', (name) => {
    const runs = Array.from({ length: sized({ gate: 2, campaign: 20 }) }, (_, at) => seed + at);
    const scenarios = runs.flatMap((runSeed) => slowClusters(name, runSeed));
    const { outcomes, failures } = checkAll(check, scenarios);
    expect(failures).toEqual([]);
    expect(outcomes.filter(({ mustProgress }) => !mustProgress)).toEqual([]);
  });
});
