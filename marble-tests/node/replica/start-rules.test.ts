/** The start rules as a pure function, on single situations and on generated histories. */
import { describe, expect, it } from 'vitest';
import type { Standing } from '../../../adapters/node/replica/protocol.js';
import type { Answers, Peer, StartState } from '../../../adapters/node/replica/start/rules.js';
import { decide } from '../../../adapters/node/replica/start/rules.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { clusterOf } from '../../../lib/cluster-config.js';
import { comparePositions } from '../../../lib/position.js';

const voters = ['a', 'b', 'c'];
const last = { term: 2, index: 5 };
const longer = { term: 2, index: 6 };

function peer(id: string, standing: Partial<Standing> = {}, more: Partial<Peer> = {}): Peer {
  return {
    type: 'started',
    id,
    address: `${id}:1`,
    run: 1,
    generation: 1,
    term: 2,
    lastIndex: 5,
    isOutdated: false,
    knownAddress: null,
    ...more,
    standing: {
      knownIncarnation: 0,
      history: 'h',
      last,
      voters,
      ledTerm: 0,
      phase: 'running',
      ...standing,
    },
  };
}

function stepOf(
  changed: Partial<StartState>,
  peers: Peer[],
  more: Partial<Answers> = {},
  elapsedMs = 0,
) {
  const state: StartState = {
    id: 'a',
    config: clusterOf(voters),
    term: 2,
    last,
    incarnation: 0,
    disk: 'own',
    isCut: false,
    lastSilenceMs: 0,
    ...changed,
  };
  const answers = { peers, foreign: [], atTermZero: new Set<string>(), isPeerLoading: false };
  return decide(state, { ...answers, ...more }, elapsedMs).step;
}

const barrier = { type: 'askForBarrier' };

it.each<[string, Peer[], object]>([
  ['a voter is silent', [peer('b')], { ...barrier, reason: { missing: ['c'] } }],
  ['a voter still writes', [peer('b'), peer('c', { last: null })], barrier],
  ['a leader works', [peer('b'), peer('c', { phase: 'leading' })], barrier],
  ['a voter reports no log', [peer('b'), { ...peer('c'), standing: undefined } as never], barrier],
  ['all answer', [peer('b', { last: longer }), peer('c')], { term: 3, last: longer }],
  ['the last leader answers', [peer('b', { last: longer, ledTerm: 2 })], { last: longer }],
  ['an earlier leader answers', [peer('b', { ledTerm: 1 })], barrier],
  ['a non-voter has more', [peer('b'), peer('c'), peer('d', { last: longer })], { last }],
  [
    'the best log has a silent voter',
    [peer('b', { last: longer, voters: [...voters, 'd'] }), peer('c')],
    barrier,
  ],
])('a node with a cut tail, if %s', (_, peers, step) => {
  expect(stepOf({ isCut: true }, peers)).toMatchObject(step);
});

it.each(['own', 'copy', 'readmitted'] as const)(
  'a newer incarnation outdates a disk: %s',
  (disk) => {
    const peers = [peer('b', { knownIncarnation: 4 }), peer('c')];
    expect(stepOf({ disk, incarnation: 3 }, peers)).toEqual({ type: 'mark', as: 'outdated' });
    expect(stepOf({ disk, incarnation: 4 }, peers, {}, 10_000)).toEqual({ type: 'takePart' });
  },
);

it.each([
  ['leading', 9000, 'askForBarrier'],
  ['running', 9000, 'askForBarrier'],
  ['starting', 1000, 'askForBarrier'],
  ['starting', 3000, 'takePart'],
] as const)('a complete copy beside a %s node, after %i ms: %s', (phase, elapsedMs, type) => {
  const peers = [peer('b', { phase }), peer('c')];
  expect(stepOf({ disk: 'copy' }, peers, {}, elapsedMs)).toMatchObject({ type });
});

describe('an empty founder that lists further nodes', () => {
  const founder = { disk: 'empty', term: 0, config: clusterOf(['a']), listed: voters } as const;
  const empty = (id: string): Peer => peer(id, { history: null }, { term: 0, lastIndex: 0 });

  it.each<[string, Peer[], string[], object]>([
    ['all are silent', [], [], { ...barrier, reason: { missing: ['b', 'c'] } }],
    ['one is silent', [empty('b')], ['b'], { ...barrier, reason: { missing: ['c'] } }],
    ['one has data', [empty('b'), peer('c')], ['b'], { ...barrier, reason: { missing: [] } }],
    ['all are empty', [empty('b'), empty('c')], ['b', 'c'], { type: 'takePart' }],
  ])('if %s', (_, peers, unused, step) => {
    expect(stepOf(founder, peers, { atTermZero: new Set(unused) })).toMatchObject(step);
  });

  it('waits for none of them once it has data', () => {
    expect(stepOf({ ...founder, disk: 'own', term: 2 }, [])).toEqual({ type: 'takePart' });
  });
});

describe('beside nodes of another history', () => {
  it.each([
    [voters, ['b'], 'takePart'],
    [voters, ['b', 'c'], 'refuse'],
    [['a'], ['b'], 'refuse'],
  ])('a node with the voters %j, and foreign %j: %s', (ids, foreign, type) => {
    expect(stepOf({ config: clusterOf(ids) }, [], { foreign }).type).toBe(type);
  });

  it('an empty node joins neither', () => {
    const peers = [peer('b'), peer('c', { history: 'other' })];
    expect(stepOf({ disk: 'empty', term: 0 }, peers).type).toBe('wait');
  });
});

/** A log is the terms of its entries. */
interface Disk {
  readonly term: number;
  readonly log: readonly number[];
}

const endOf = ({ log }: Disk) => ({ term: log.at(-1) ?? 0, index: log.length });

/** Runs elections and replication with random subsets of the nodes. Keeps each write. */
function generate(random: Random) {
  const ids = random.oneOf(voters, [...voters, 'd', 'e']);
  const first: Disk = { term: 1, log: [1] };
  const nodes = ids.map((id) => ({ id, disk: first, before: first, ledTerm: 0, votedTerm: 0 }));
  type Node = (typeof nodes)[number];
  const write = (node: Node, disk: Disk) => Object.assign(node, { before: node.disk, disk });
  let committed = first.log;
  for (let steps = random.below(30); steps >= 0; steps -= 1) {
    const node = random.pick(nodes) as Node;
    const { disk } = node;
    const reached = nodes.filter((each) => each === node || random.chance(0.6));
    if (node.ledTerm === disk.term) {
      const log = [...disk.log, disk.term];
      const followers = reached.filter((each) => each.disk.term <= disk.term);
      for (const each of followers) write(each, { term: disk.term, log });
      if (followers.length > ids.length / 2) committed = log;
    } else if (random.chance(0.3)) {
      const term = disk.term + 1;
      const asked = reached.filter((each) => each.disk.term < term);
      for (const each of asked) write(each, { ...each.disk, term });
      const votes = asked.filter((each) => comparePositions(endOf(disk), endOf(each.disk)) >= 0);
      for (const each of votes) if (each !== node) each.votedTerm = term;
      if (votes.length > ids.length / 2) node.ledTerm = term;
    }
  }
  const [own, ...others] = nodes as [Node, ...Node[]];
  const peers = others
    .filter(() => random.chance(0.7))
    .map(({ id, disk, ledTerm }) =>
      peer(
        id,
        { voters: ids, last: endOf(disk), ledTerm },
        { term: disk.term, lastIndex: disk.log.length },
      ),
    );
  return { config: clusterOf(ids), own, others, peers, committed };
}

describe('after a generated history', () => {
  const histories = Array.from({ length: 3000 }, (_, seed) => ({
    seed,
    ...generate(Random.of(seed)),
  }));

  it('a node without its last write votes only for complete logs, and in new terms', () => {
    let admittedEarly = 0;
    for (const { seed, config, own, others, peers, committed } of histories) {
      const { before } = own;
      const step = stepOf({ config, term: before.term, last: endOf(before), isCut: true }, peers);
      const allAnswer = peers.length === others.length;
      if (!allAnswer && step.type === 'askForBarrier') continue;
      if (step.type !== 'markTail') expect.fail(`seed ${seed}: ${step.type}`);
      if (!allAnswer) admittedEarly += 1;
      const eligible = [before, ...others.map(({ disk }) => disk)].filter(
        (disk) => comparePositions(endOf(disk), step.last) >= 0,
      );
      expect(eligible.length, `seed ${seed}`).toBeGreaterThan(0);
      for (const { log } of eligible) {
        expect(log.slice(0, committed.length), `seed ${seed}`).toEqual(committed);
      }
      expect(step.term, `seed ${seed}`).toBeGreaterThan(own.votedTerm);
    }
    expect(admittedEarly).toBeGreaterThan(100);
  });

  it.each([
    ['empty', 'askForBarrier'],
    ['outdated', 'askForBarrier'],
    ['own', 'takePart'],
  ] as const)('a disk that is %s: %s, whichever nodes answer', (disk, type) => {
    const steps = histories.map(({ config, own, peers }) => {
      const stored = disk === 'empty' ? { term: 0, log: [] } : own.disk;
      return stepOf({ config, disk, term: stored.term, last: endOf(stored) }, peers).type;
    });
    expect(new Set(steps)).toEqual(new Set([type]));
  });
});
