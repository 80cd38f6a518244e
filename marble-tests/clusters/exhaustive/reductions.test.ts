/** The reductions lose nothing: on small bounds, a plain search gives the same results. */
import { describe, expect, it } from 'vitest';
import type { Bounds } from './bounds.js';
import { sharesOf } from './bounds.js';
import { appliedIndexOf, Cluster } from './cluster.js';
import type { Event } from './events.js';
import { markOf } from './events.js';
import type { Output } from './member.js';
import { Member } from './member.js';
import type { Scenario, ScenarioName } from './scenarios.js';
import { scenarios } from './scenarios.js';
import { search } from './search.js';
import { cached } from './steps.js';

const timeLimitMs = 120_000;

/** All fields, also those that the canonical form leaves out. */
const textOf = (member: Member): string =>
  JSON.stringify(member, (name, value: unknown) => {
    // `stall` counts repeated calls without end.
    if (name === 'outputs' || name === 'newest' || name === 'stall') return undefined;
    if (value instanceof Map || value instanceof Set) return [...value] as unknown[];
    return name === 'chunks' ? String(value).replace(/,+$/, '') : value;
  });

/** Takes each single step in each state. Returns each set of outputs with its shortest run. */
function plainSearch(cluster: Cluster, bounds: Bounds): Map<string, number> {
  const names = new Map<string, { number: number; id: string; events: Event[]; free: Event[] }>();
  const nodeOf = (member: Member, events: Event[]) =>
    cached(names, textOf(member), () => ({
      number: names.size,
      id: member.name,
      events,
      free: member.freeEvents,
    }));
  const steps = new Map<string, { next: ReturnType<typeof nodeOf>; texts: string[] }>();
  const nodes = [...cluster.nodes.values()].map(({ member, events }) => nodeOf(member, events));
  const first = [...cluster.facts, ...cluster.inFlight].map((each) => JSON.stringify(each));
  const queue = sharesOf(bounds, [...cluster.nodes.keys()], '').map((shares) => ({
    nodes,
    left: [...shares.values()],
    set: setOf(first),
    length: 0,
  }));
  const seen = new Set<string>();
  const numbers = new Map<string, number>();
  const shortest = new Map<string, number>();
  for (const state of queue) {
    cached(shortest, state.set, () => state.length);
    const known = state.set.split('\n').filter(Boolean);
    const outputs = known.map((text) => JSON.parse(text) as Output);
    for (const [place, node] of state.nodes.entries()) {
      const left = state.left[place] ?? '';
      const read = { type: 'read', after: appliedIndexOf(outputs) } as const;
      const events = [
        ...node.free,
        ...[...new Set(left.replaceAll('a', ''))].map((mark) => (mark === 'r' ? read : mark)),
        ...outputs.filter((each) => each.type === 'envelope' && each.to === node.id),
      ] as Event[];
      for (const event of events) {
        const { next, texts } = cached(steps, JSON.stringify([node.number, event]), () => {
          const member = cluster.memberAfter(node.id, node.events);
          const sent = member.perform(event).map((each) => JSON.stringify(each));
          return { next: nodeOf(member, [...node.events, event]), texts: sent };
        });
        const others = texts.filter((text) => !text.includes('appendEntriesCall'));
        const isReplaced = texts.some((text) => text.includes('"replaced"'));
        const kept = known.filter((text) => !isReplaced || !text.includes(`"to":"${node.id}"`));
        const added = (left.includes('a') ? texts : others).filter((each) => !kept.includes(each));
        const used = others.length < texts.length ? 'a' : '';
        const rest = left.replace(markOf(event) ?? '', '').replace(used, '');
        const after = {
          nodes: state.nodes.map((each, at) => (at === place ? next : each)),
          left: state.left.map((each, at) => (at === place ? rest : each)),
          set: added.length === 0 ? state.set : setOf([...kept, ...added]),
          length: state.length + 1,
        };
        const number = cached(numbers, after.set, () => numbers.size);
        const key = [...after.nodes.map((each) => each.number), ...after.left, number].join();
        if (!seen.has(key)) queue.push(after);
        seen.add(key);
      }
    }
  }
  return shortest;
}

const setOf = (texts: readonly string[]): string => [...new Set(texts)].sort().join('\n');

/** The sets that no other one contains. Each violation shows in one of them. */
function largest(sets: Iterable<string>): string[] {
  const all = [...new Set(sets)].map((set) => new Set(set.split('\n')));
  const isIn = (a: Set<string>, b: Set<string>) => a.size < b.size && [...a].every((x) => b.has(x));
  return all
    .filter((set) => !all.some((other) => isIn(set, other)))
    .map((set) => setOf([...set]))
    .sort();
}

function reducedSearch(cluster: Cluster, bounds: Bounds): string[] {
  const sets: string[] = [];
  const onState = (outputs: readonly Output[]) =>
    void sets.push(setOf(outputs.map((each) => JSON.stringify(each))));
  expect(search(cluster, { bounds, timeLimitMs, onState }).outcome).toBe('complete');
  return largest(sets);
}

it.each([
  ['a first election', { at: { a: 't', c: 'x' }, rounds: 0 }],
  ['a first election', { at: { a: 't' }, rounds: 1 }],
  ['a first election of all voters', { at: { a: 't', c: 'e' }, rounds: 0 }],
  ['commands and reads', { at: { a: 'pr', b: 'x' }, rounds: 1 }],
  ['commands and reads', { at: { a: 'pr' }, rounds: 2 }],
  ['a snapshot during a write', { at: { a: 'j', b: 'a' }, rounds: 0 }],
] as const)('%s, %j: both searches reach the same largest sets', (name, bounds) => {
  const { prepare } = scenarios[name];
  const expected = largest(plainSearch(prepare(), bounds).keys());
  expect(expected.length).toBeGreaterThan(1);
  expect(reducedSearch(prepare(), bounds)).toEqual(expected);
});

describe('symmetry', () => {
  it('keeps one order of the shares of alike nodes', () => {
    const shares = sharesOf({ anywhere: 'tx', rounds: 0 }, ['a', 'b', 'c'], 'bc');
    const texts = shares.map((each) => [...each.values()].join());
    expect(texts.sort()).toEqual([',tx,', ',x,t', 't,x,', 'tx,,', 'x,t,']);
  });

  const pairs = (Object.entries(scenarios) as [ScenarioName, Scenario][]).flatMap(
    ([name, { alike = '' }]) =>
      alike
        .split('')
        .slice(1)
        .map((other) => [name, alike.charAt(0), other] as const),
  );

  it.each(pairs)('%s: %s and %s have the same runs', (name, one, other) => {
    const swap = (set: string) =>
      set.replace(/"(id|to|from)":"(\w)"/g, (_, field: string, id: string) => {
        return `"${field}":"${{ [one]: other, [other]: one }[id] ?? id}"`;
      });
    const runsOf = (id: string) =>
      reducedSearch(scenarios[name].prepare(), { at: { [id]: 'ta' }, rounds: 0 });
    const swapped = runsOf(one).map((set) => setOf(swap(set).split('\n')));
    expect(swapped.sort()).toEqual(runsOf(other));
  });
});

describe('with a faulty member', () => {
  const bounds = { at: { a: 't' }, rounds: 1 };
  const clusterWith = (member: typeof Member) =>
    new Cluster('abc', { voters: ['a', 'b', 'c'], member }).settle('abc');

  it('the shortest run is as short as that of the plain search', () => {
    class NeverApplies extends Member {
      override perform(event: Event): Output[] {
        const broken = { type: 'broken', rule: 'applies' } as const;
        return super.perform(event).map((each) => (each.type === 'applied' ? broken : each));
      }
    }
    const lengths = [...plainSearch(clusterWith(NeverApplies), bounds)]
      .filter(([set]) => set.includes('broken'))
      .map(([, length]) => length);
    expect(
      search(clusterWith(NeverApplies), { bounds, timeLimitMs, isShortest: true }),
    ).toMatchObject({ rule: 'applies', run: { length: Math.min(...lengths) } });
  });

  it('silent steps without end make the search incomplete', () => {
    class Counts extends Member {
      count = 0;
      override perform(event: Event): Output[] {
        this.count += 1;
        return super.perform(event);
      }
    }
    const result = search(clusterWith(Counts), { bounds: { rounds: 0 }, timeLimitMs });
    expect(result).toMatchObject({ outcome: 'incomplete', limit: 'silent steps' });
  });
});
