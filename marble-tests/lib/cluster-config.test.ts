/** Configurations and quorums (§6). */
import { array, assert, constantFrom, integer, property, uniqueArray } from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sameConfig, validateConfig, validateNodeId } from '../../lib/cluster-config.js';
import type { ClusterConfig } from '../../lib/index.js';
import { clusterOf, toFinalConfig, toJointConsensus, uniqueNodes } from '../../lib/index.js';
import { hasQuorum, quorumValue } from '../../lib/quorum.js';

const ids = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
const some = uniqueArray(constantFrom(...ids));
const voters = uniqueArray(constantFrom(...ids), { minLength: 1 });

describe('toJointConsensus', () => {
  it('adds and removes voters, and promotes non-voters (S17)', async () => {
    const changed = property(voters, some, some, (old, adding, removing) => {
      const nonVoters = ids.filter((id) => !old.includes(id) && id > 'd');
      const from = { voters: old, newVoters: [], nonVoters };
      const joint = toJointConsensus(from, adding, removing);
      const newVoters = ids.filter(
        (id) => (old.includes(id) || adding.includes(id)) && !removing.includes(id),
      );
      const rest = nonVoters.filter((id) => !newVoters.includes(id));
      expect(sameConfig(joint, { voters: old, newVoters, nonVoters: rest })).toBe(true);
      expect(validateConfig(joint)).toBeNull();
      expect(toFinalConfig(joint)).toEqual({ ...joint, voters: joint.newVoters, newVoters: [] });
      expect(uniqueNodes(joint)).toEqual(
        ids.filter((id) => [...old, ...newVoters, ...rest].includes(id)),
      );
    });
    await assert(changed);
  });
});

describe('a configuration is invalid with', () => {
  it.each<[string, Partial<ClusterConfig>, RegExp]>([
    ['no voter', { voters: [], nonVoters: ['a'] }, /at least one voter/],
    ['a repeated voter', { voters: ['a', 'b', 'a'] }, /twice/],
    ['a repeated new voter', { newVoters: ['b', 'b'] }, /twice/],
    ['a repeated non-voter', { nonVoters: ['b', 'b'] }, /twice/],
    ['a voter that is also a non-voter', { nonVoters: ['a'] }, /"a" is both/],
    ['a new voter that is also a non-voter', { newVoters: ['b'], nonVoters: ['b'] }, /"b" is both/],
    ['an invalid id', { voters: [''] }, /"" is not a node id/],
  ])('%s', (_, wrong, reason) => {
    expect(validateConfig({ ...clusterOf(['a']), ...wrong })).toMatch(reason);
  });
});

describe('a node id', () => {
  it.each(['a', '0', 'node 1', 'ü', '__proto__', 'x'.repeat(64)])('%s is valid', (id) => {
    expect(validateNodeId(id)).toBeNull();
  });

  const circular: unknown[] = [];
  circular.push(circular);

  it.each([
    ['an empty string', '', '""'],
    ['65 characters', 'x'.repeat(65), `"${'x'.repeat(65)}"`],
    ['half a surrogate pair', 'n\ud800', '"n\\ud800"'],
    ['null', null, 'null'],
    ['a number', 7, '7'],
    ['a bigint', 7n, '7'],
    ['a symbol', Symbol('a'), 'Symbol(a)'],
    ['a function', () => 'a', 'an object'],
    ['a circular list', circular, 'an object'],
    ['a megabyte', 'x'.repeat(1 << 20), `"${'x'.repeat(80)}"`],
  ])('%s is invalid', (_, id, shown) => {
    expect(validateNodeId(id)).toBe(`${shown} is not a node id: use 1 to 64 characters`);
  });
});

describe('a quorum', () => {
  /** With two digits and more: sorted as text, 10 would come before 9. */
  const values = array(integer({ min: 0, max: 120 }), { minLength: 7, maxLength: 7 });
  const valueIn =
    (list: readonly number[]) =>
    (id: string): number =>
      list[ids.indexOf(id)] ?? 0;

  /** The greatest value that more than half of the voters have reached. */
  function bruteForce(of: readonly string[], valueOf: (id: string) => number): number {
    const reached = (value: number): number => of.filter((id) => valueOf(id) >= value).length;
    return Math.max(0, ...of.map(valueOf).filter((value) => 2 * reached(value) > of.length));
  }

  it.each([
    [[7, 7, 3, 3], 3],
    [[7, 3], 3],
    [[7], 7],
    [[], 0],
    [[1, 10, 9], 9],
    [[5, 4, 3, 2, 1], 3],
    [[100, 20, 3], 20],
  ])('A14: of voters with %j has %i', (list, expected) => {
    expect(quorumValue(clusterOf(ids.slice(0, list.length)), valueIn(list))).toBe(expected);
  });

  it('B16, D6: of a joint configuration has the lower value of its two majorities (§6)', async () => {
    const counted = property(voters, some, values, (old, next, list) => {
      const valueOf = valueIn(list);
      const nonVoters = ids.filter((id) => ![...old, ...next].includes(id));
      const config = { voters: old, newVoters: next, nonVoters };
      const both = [old, ...(next.length > 0 ? [next] : [])].map((each) =>
        bruteForce(each, valueOf),
      );
      const value = Math.min(...both);
      expect(quorumValue(config, valueOf)).toBe(value);
      expect(hasQuorum(config, (id) => valueOf(id) >= 60)).toBe(value >= 60);
    });
    await assert(counted, { numRuns: 500 });
  });
});
