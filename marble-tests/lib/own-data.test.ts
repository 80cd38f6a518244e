/** A node with a storage counts only with its own data, and only in its own cluster. */
import { describe, expect, it } from 'vitest';
import { clusterIdOf, firstSeededTerm } from '../../lib/cluster-id.js';
import type { ClusterConfig, RaftConfig } from '../../lib/index.js';
import { clusterOf, ConfigError, toDemoted, toJointConsensus } from '../../lib/index.js';
import { isReady } from '../../lib/reports.js';
import {
  at,
  call,
  configProposed,
  minimumElapsed,
  only,
  received,
  timedOut,
  vote,
} from './alphabet.js';
import { ManualCluster } from './manual-cluster.js';

type Config = Partial<RaftConfig<string, string>>;

const abc = ['a', 'b', 'c'];

const stored = (voters = 3, config: Config = {}) =>
  new ManualCluster({ voters }, { generation: 1, ...config });

/** Node a leads, and all nodes have the command x. */
function running(voters = 3, config: Config = {}) {
  const cluster = stored(voters, config);
  cluster.elect('a');
  commit(cluster, 'a', 'x');
  return cluster;
}

function commit(cluster: ManualCluster, leader: string, command: string, ...among: string[]) {
  cluster.propose(leader, command);
  cluster.settle(...among);
}

function beat(cluster: ManualCluster, leader: string, ...among: string[]) {
  cluster.heartbeat(leader);
  cluster.settle(...among);
}

/** The reason of the refusal, or null. */
function change(cluster: ManualCluster, leader: string, config: ClusterConfig, more = {}) {
  const actions = cluster.handle(leader, { ...configProposed(99, config), ...more });
  return only(actions, 'rejected')[0]?.reason ?? null;
}

const copyOf = (cluster: ManualCluster, id: string): Config => ({
  ...cluster.disk(id).recover(),
  isCopy: true,
});
const leaders = (cluster: ManualCluster) =>
  cluster.ids.filter((id) => cluster.node(id).role === 'leader');
const timeOut = (cluster: ManualCluster, id: string, times = 1) => {
  for (let count = 0; count < times; count += 1) cluster.handle(id, minimumElapsed, timedOut);
};
const waiting = (cluster: ManualCluster, id: string) =>
  cluster.actions(id, 'setElectionTimeout').at(-1)?.waiting;
const ready = (cluster: ManualCluster, id: string) => isReady(cluster.node(id)['state']);

describe('a new cluster', () => {
  it('begins only when all its voters run', () => {
    const cluster = stored();
    for (let count = 0; count < 3; count += 1) cluster.campaign('a', 'b');
    expect([leaders(cluster), cluster.node('a').currentTerm]).toEqual([[], 0]);
    expect(waiting(cluster, 'a')).toEqual({ id: 'a', reason: 'founding', nodes: ['c'] });
    cluster.elect('a');
    expect(waiting(cluster, 'a')).toBeUndefined();
  });

  it('needs only a majority without recovered, and after its first election', () => {
    const plain = new ManualCluster();
    plain.campaign('a', 'b');
    const cluster = running();
    cluster.crash('a');
    cluster.campaign('b', 'c');
    expect([leaders(plain), leaders(cluster)]).toEqual([['a'], ['b']]);
  });

  it('then counts no pre-vote of a node that has saved nothing', () => {
    const cluster = running();
    cluster.crash('a');
    timeOut(cluster, 'b');
    const round = cluster.node('b')['state'].preVoteRound;
    const roleAfter = (term: number) => {
      cluster.handle('b', received({ type: 'preVoteReply', from: 'c', term, round }));
      return cluster.node('b').role;
    };
    expect([roleAfter(0), roleAfter(1)]).toEqual(['follower', 'candidate']);
  });

  it('collects pre-votes and votes over several timeouts if messages are lost', () => {
    const cluster = stored();
    for (const voter of ['b', 'c', 'b']) cluster.campaign('a', voter);
    expect([leaders(cluster), cluster.node('a').currentTerm]).toEqual([['a'], 1]);
  });

  it('takes a repeated vote for no sign of a slow link', () => {
    const cluster = stored();
    for (const voter of ['b', 'c']) cluster.campaign('a', voter);
    for (let count = 0; count < 5; count += 1) {
      timeOut(cluster, 'a');
      cluster.settle('a', 'c');
    }
    expect(cluster.actions('a', 'setElectionTimeout').filter(({ patience }) => patience)).toEqual(
      [],
    );
  });

  it('tries again after a split vote', () => {
    const cluster = stored();
    for (const id of ['a', 'b']) timeOut(cluster, id);
    cluster.deliver({ type: 'preVoteCall' });
    cluster.settle();
    expect(leaders(cluster)).toEqual([]);
    cluster.elect('c');
  });

  it('gives no pre-vote while it may win, so no later candidate lacks its entries', () => {
    const cluster = stored();
    for (const voter of ['b', 'c']) cluster.campaign('a', voter);
    expect(cluster.node('a').role).toBe('candidate');
    cluster.campaign('c');
    expect([cluster.node('c').role, cluster.node('c').currentTerm]).toEqual(['follower', 1]);
  });

  it('goes on if its first leader stops before all voters have an entry', () => {
    const cluster = stored();
    timeOut(cluster, 'a');
    while (cluster.node('a').role !== 'leader') cluster.step();
    cluster.settle('a', 'b');
    cluster.campaign('b', 'c');
    commit(cluster, 'b', 'x', 'b', 'c');
    expect(cluster.commands('c')).toEqual(['x']);
  });

  it('begins although a founder has a term that is far ahead', () => {
    const cluster = stored();
    cluster.start('a', { ...cluster.disk('a').recover(), currentTerm: 2 ** 33, votedFor: null });
    for (let count = 0; count < 4; count += 1) for (const id of abc) cluster.campaign(id);
    expect(leaders(cluster)).toHaveLength(1);
  });

  it('can be proposed to empty nodes, also if one of them never leads', () => {
    const cluster = stored(0);
    for (const id of abc) cluster.start(id, id === 'c' ? { priority: 'never' } : {});
    cluster.run('a', { type: 'clusterProposed', proposal: 1, voters: abc });
    commit(cluster, 'a', 'x');
    expect(cluster.commands('c')).toEqual(['x']);
    expect(cluster.disk('c').marks).toEqual({ clusterId: clusterIdOf(abc) });
  });

  it('has a node without initialVoters say that it waits to be added', () => {
    const cluster = stored(0);
    cluster.start('d');
    timeOut(cluster, 'd', 3);
    expect(waiting(cluster, 'd')).toEqual({ id: 'd', reason: 'notAdded', nodes: [] });
  });
});

describe('an emptied voter', () => {
  const steps = /b is a voter in the cluster of ., but its storage is empty.*toDemoted/;

  it('ends when a stale node asks for its vote, also after a restart', () => {
    const cluster = running();
    commit(cluster, 'a', 'y', 'a', 'b');
    cluster.wipe('b');
    expect(() => cluster.campaign('c', 'b')).toThrow(steps);
    cluster.crash('b');
    expect(() => cluster.campaign('c', 'b')).toThrow(ConfigError);
  });

  it.each([{ initialVoters: abc }, { initialVoters: ['b', 'c', 'd'] }, {}])(
    'ends when the leader calls, with %j',
    (config) => {
      const cluster = running();
      cluster.start('b', config);
      expect(() => beat(cluster, 'a')).toThrow(steps);
      expect(cluster.log('b')).toEqual([]);
    },
  );

  it('gives no vote without initialVoters, before and after a call of the leader', () => {
    const cluster = running(3, { rejoins: true });
    commit(cluster, 'a', 'y', 'a', 'b');
    cluster.start('b');
    cluster.campaign('c', 'b');
    beat(cluster, 'a', 'a', 'b');
    cluster.crash('b');
    cluster.campaign('c', 'b');
    expect(cluster.node('c').currentTerm).toBe(1);
  });

  it('takes no term from a reply to its predecessor', () => {
    const cluster = running();
    cluster.wipe('b');
    cluster.handle('b', received(vote('c', 1, false)));
    expect(cluster.node('b').currentTerm).toBe(0);
  });

  it('does not count for a deposed leader, which can not demote it', () => {
    const cluster = running(3, { rejoins: true });
    cluster.elect('c', 'b');
    commit(cluster, 'c', 'y', 'b', 'c');
    cluster.wipe('b');
    commit(cluster, 'a', 'lost', 'a', 'b');
    change(cluster, 'a', toDemoted(cluster.node('a').config, 'b'));
    for (let count = 0; count < 3; count += 1) beat(cluster, 'a', 'a', 'b');
    expect([cluster.commands('a'), cluster.log('b')]).toEqual([['x'], []]);
    expect(cluster.actions('a', 'dropped').at(-1)).toMatchObject({ from: 'b', reason: 'emptied' });
  });

  it('gets no entries from a deposed leader that knows it as a learner', () => {
    const cluster = running(3, { rejoins: true });
    cluster.start('d');
    change(cluster, 'a', { ...cluster.node('a').config, nonVoters: ['d'] });
    cluster.settle();
    cluster.elect('b', 'c', 'd');
    expect(change(cluster, 'b', toJointConsensus(cluster.node('b').config, ['d'], []))).toBe(null);
    commit(cluster, 'b', 'y', 'b', 'c', 'd');
    cluster.start('d');
    for (let count = 0; count < 3; count += 1) beat(cluster, 'a', 'a', 'd');
    expect([leaders(cluster), cluster.log('d')]).toEqual([['a', 'b'], []]);
  });

  it('counts no pre-vote for another process with its id', () => {
    const cluster = running();
    for (const id of ['a', 'c']) cluster.crash(id);
    timeOut(cluster, 'b');
    const ofOriginal = cluster.intercept();
    cluster.start('b', { initialVoters: abc });
    timeOut(cluster, 'b');
    cluster.deliver(ofOriginal);
    cluster.settle();
    expect(cluster.node('b').currentTerm).toBe(0);
  });

  it('ends although it proposes its cluster again', () => {
    const cluster = running();
    cluster.elect('b');
    cluster.start('a');
    cluster.run('a', { type: 'clusterProposed', proposal: 1, voters: abc });
    expect(() => beat(cluster, 'b')).toThrow(/a is a voter .* its storage is empty/);
  });

  it('votes again after the steps of the error', () => {
    const cluster = running();
    cluster.wipe('b');
    expect(() => beat(cluster, 'a')).toThrow(steps);
    change(cluster, 'a', toDemoted(cluster.node('a').config, 'b'));
    cluster.settle('a', 'c');
    cluster.crash('b');
    beat(cluster, 'a');
    expect(change(cluster, 'a', toJointConsensus(cluster.node('a').config, ['b'], []))).toBe(null);
    cluster.settle();
    cluster.elect('b', 'c');
    expect(cluster.commands('b')).toEqual(['x']);
  });

  it('waits with rejoins, and is ready only when it votes again', () => {
    const cluster = running(3, { rejoins: true });
    cluster.wipe('b');
    cluster.campaign('c', 'b');
    timeOut(cluster, 'b', 3);
    expect(waiting(cluster, 'b')?.reason).toBe('joining');
    const seen = [];
    for (const next of [
      toDemoted,
      (config: ClusterConfig) => toJointConsensus(config, ['b'], []),
    ]) {
      beat(cluster, 'a');
      seen.push(ready(cluster, 'b'));
      expect(change(cluster, 'a', next(cluster.node('a').config, 'b'))).toBe(null);
      cluster.settle();
    }
    expect([...seen, ready(cluster, 'b')]).toEqual([false, false, true]);
  });
});

describe('a copied storage', () => {
  /** The copy of b and node c lack the command y. */
  function outdated(config: Config = {}) {
    const cluster = running(3, config);
    const copy = copyOf(cluster, 'b');
    commit(cluster, 'a', 'y', 'a', 'b');
    cluster.start('b', copy);
    return cluster;
  }

  it('neither votes nor leads while a voter is silent', () => {
    const cluster = outdated();
    for (const id of ['c', 'b', 'b', 'b']) cluster.campaign(id, 'b', 'c');
    expect(cluster.node('c').currentTerm).toBe(1);
    expect(waiting(cluster, 'b')).toEqual({ id: 'b', reason: 'copy', nodes: ['a'] });
  });

  it('does not name a voter that runs, and has a longer log', () => {
    const cluster = running();
    const copy = copyOf(cluster, 'b');
    commit(cluster, 'a', 'y');
    cluster.start('b', copy);
    for (const id of ['c', 'b', 'b', 'b']) cluster.campaign(id, 'b', 'c');
    expect(waiting(cluster, 'b')?.nodes).toEqual(['a']);
  });

  it('votes with all others for the best log, and then follows as a voter', () => {
    const cluster = outdated();
    cluster.crash('a');
    for (const id of ['c', 'b']) cluster.campaign(id);
    expect(leaders(cluster)).toEqual([]);
    cluster.elect('a');
    expect(cluster.commands('b')).toEqual(['x', 'y']);
    expect(cluster.disk('b').marks.isCopy).toBeUndefined();
  });

  it('elects no stale leader if the cluster has grown since the copy', () => {
    const cluster = running();
    const copy = copyOf(cluster, 'b');
    for (const id of ['d', 'e']) cluster.start(id);
    change(cluster, 'a', { ...clusterOf(abc), nonVoters: ['d', 'e'] });
    beat(cluster, 'a');
    change(cluster, 'a', toJointConsensus(cluster.node('a').config, ['d', 'e'], []));
    cluster.settle();
    cluster.elect('d');
    commit(cluster, 'd', 'y', 'b', 'd', 'e');
    cluster.start('b', copy);
    for (const id of [...abc, ...abc]) cluster.campaign(id, ...abc);
    expect(leaders(cluster)).toEqual([]);
  });

  it('acknowledges nothing when it has saved the term of a leader', () => {
    const cluster = running(3, { rejoins: true });
    const copy = { ...copyOf(cluster, 'b'), commitIndex: 3 };
    cluster.elect('c');
    cluster.start('b', copy);
    const before = cluster.sent.length;
    beat(cluster, 'c');
    const replies = cluster.sent.slice(before).filter(({ from }) => from === 'b');
    expect(replies).toMatchObject([{ input: { message: { refused: true } } }]);
  });

  it('does not take the vote of the original for its own', () => {
    const cluster = running();
    cluster.start('b', copyOf(cluster, 'b'));
    expect(() => beat(cluster, 'a')).toThrow(/its storage is a copy/);
  });

  it('starts if all were moved, although one voter has missed a removal', () => {
    const cluster = running(4);
    change(cluster, 'a', toJointConsensus(cluster.node('a').config, [], ['d']));
    cluster.settle('a', 'b', 'd');
    for (const id of abc) cluster.start(id, copyOf(cluster, id));
    cluster.campaign('a', 'b', 'c');
    expect(cluster.node('a')).toMatchObject({ role: 'leader', currentTerm: 2 });
  });

  it('reaches a term that is far ahead', () => {
    const cluster = running();
    for (const id of abc) cluster.start(id, copyOf(cluster, id));
    cluster.start('a', { ...copyOf(cluster, 'a'), currentTerm: 2 ** 33 });
    for (let count = 0; count < 4; count += 1) for (const id of abc) cluster.campaign(id);
    expect(leaders(cluster)).toHaveLength(1);
  });

  it('starts if all were moved, although one voter has missed its promotion', () => {
    const cluster = running();
    cluster.start('d');
    change(cluster, 'a', { ...cluster.node('a').config, nonVoters: ['d'] });
    beat(cluster, 'a');
    expect(change(cluster, 'a', toJointConsensus(cluster.node('a').config, ['d'], []))).toBe(null);
    cluster.settle(...abc);
    const all = [...abc, 'd'];
    for (const id of all) cluster.start(id, copyOf(cluster, id));
    for (const id of [...all, 'a']) cluster.campaign(id);
    expect(leaders(cluster)).toHaveLength(1);
  });

  it('of a learner that has no entry yet takes the log', () => {
    const cluster = running();
    cluster.start('d', { currentTerm: 1, votedFor: '(new)', isCopy: true });
    change(cluster, 'a', { ...cluster.node('a').config, nonVoters: ['d'] });
    for (let count = 0; count < 200; count += 1) cluster.step();
    expect(cluster.commands('d')).toEqual(['x']);
  });

  it('ends beside a leader, and counts again after a demotion', () => {
    const cluster = outdated();
    expect(() => beat(cluster, 'a')).toThrow(/b is a voter .* its storage is a copy/);
    change(cluster, 'a', toDemoted(cluster.node('a').config, 'b'));
    beat(cluster, 'a', 'a', 'c');
    cluster.crash('b');
    beat(cluster, 'a');
    expect([cluster.commands('b'), cluster.disk('b').marks.isCopy]).toEqual([
      ['x', 'y'],
      undefined,
    ]);
  });

  it.each([1, 3, 5])('starts if all %i voters were moved, and none of them ends', (voters) => {
    const cluster = running(voters);
    commit(cluster, 'a', 'y', ...cluster.ids.slice(0, (voters + 1) / 2));
    for (const id of cluster.ids) cluster.start(id, copyOf(cluster, id));
    for (const id of [...cluster.ids, ...cluster.ids]) cluster.campaign(id);
    expect(leaders(cluster)).toHaveLength(1);
    for (const id of cluster.ids) {
      expect([cluster.commands(id), cluster.disk(id).marks.isCopy]).toEqual([
        ['x', 'y'],
        undefined,
      ]);
    }
  });
});

describe('a node of another cluster', () => {
  it.each([
    ['a typo', ['a', 'B', 'c']],
    ['a voter too many', ['a', 'b', 'c', 'd']],
    ['a voter too few', ['a', 'c']],
  ])('ends with %s in its list, and joins with the corrected one', (_, initialVoters) => {
    const cluster = stored();
    cluster.start('c', { initialVoters });
    const all = () => abc.forEach((id) => cluster.campaign(id));
    const own = [...initialVoters].sort().join(', ');
    const sides = `c belongs to a cluster with the voters ${own}, but`;
    expect(all).toThrow(new RegExp(`${sides} . belongs to another one, with the voters a, b, c`));
    cluster.intercept();
    cluster.start('c', { ...cluster.disk('c').recover(), initialVoters: abc });
    cluster.elect('a');
  });

  it.each([
    ['an id', {}, /a belongs to another one, with the voters a\./],
    ['no id', { hasOwnHistory: true }, /a leads a cluster without it/],
  ])('ends if it lists a cluster with %s that has begun alone', (_, config, text) => {
    const cluster = stored(0);
    cluster.start('a', { initialVoters: ['a'], ...config });
    cluster.elect('a');
    for (const id of ['b', 'c']) cluster.start(id, { initialVoters: abc });
    expect(() => cluster.campaign('b')).toThrow(text);
    expect(cluster.node('a').role).toBe('leader');
  });

  it.each([{}, { hasOwnHistory: true }])('ends if it has run alone, with %j', (config) => {
    const cluster = running(3, config);
    const alone = stored(0, config);
    alone.start('d', { initialVoters: ['d'] });
    alone.elect('d');
    cluster.start('d', alone.disk('d').recover());
    change(cluster, 'a', { ...cluster.node('a').config, nonVoters: ['d'] });
    expect(() => cluster.settle()).toThrow(/the voters d, but a leads another cluster/);
  });

  it('gives no vote as a sole voter, so a founder on a new disk elects no old member', () => {
    const cluster = running(1);
    cluster.start('b');
    change(cluster, 'a', { ...clusterOf(['a']), nonVoters: ['b'] });
    cluster.settle();
    change(cluster, 'a', toJointConsensus(cluster.node('a').config, ['b'], []));
    cluster.settle();
    cluster.wipe('a');
    cluster.elect('a', 'a');
    cluster.crash('a');
    cluster.campaign('b');
    expect(cluster.node('b').role).toBe('follower');
  });

  const seeded = (seed: string): Config => ({
    currentTerm: firstSeededTerm,
    clusterId: clusterIdOf(abc, seed),
    snapshot: { position: at(1, 3), config: clusterOf(abc), data: '[]' },
  });

  it('ends if the others have another seed, and they go on', () => {
    const cluster = stored();
    for (const id of abc) cluster.start(id, seeded(id === 'c' ? 'monday' : 'tuesday'));
    cluster.campaign('a', 'c');
    expect(() => cluster.campaign('c')).toThrow(/c belongs to a cluster/);
    cluster.elect('a', 'b');
  });

  it('does not count if it was seeded again, and the seeded cluster needs only a majority', () => {
    const cluster = stored();
    for (const id of abc) cluster.start(id, seeded('monday'));
    cluster.elect('a');
    commit(cluster, 'a', 'y', 'a', 'b');
    cluster.start('b', seeded('monday'));
    cluster.campaign('c', 'b');
    expect(leaders(cluster)).toEqual(['a']);
    expect(() => beat(cluster, 'a')).toThrow(/b is a voter .* its storage has only the seed/);
    cluster.intercept();
    cluster.crash('a');
    cluster.elect('a', 'c');
  });

  it.each([{}, { hasOwnHistory: true }])('ends if only it was seeded, beside %j', (config) => {
    const cluster = running(3, config);
    cluster.start('c', seeded('monday'));
    expect(() => cluster.campaign('c')).toThrow(/c belongs to a cluster/);
    expect([leaders(cluster), cluster.node('b').currentTerm]).toEqual([['a'], 1]);
  });

  it('ends if only the others were seeded', () => {
    const cluster = stored();
    for (const id of ['a', 'b']) cluster.start(id, seeded('monday'));
    expect(() => cluster.campaign('c')).toThrow(/c is a voter .* its storage is empty/);
    cluster.elect('a', 'b');
  });

  it('can not end a node that has a leader by adding it', () => {
    const cluster = running();
    const stray = { ...call('d', 5, { prev: at(0, 1) }), clusterId: clusterIdOf(['d']) };
    cluster.handle('b', received(stray));
    expect(cluster.actions('b', 'dropped').at(-1)?.reason).toBe('otherCluster');
    timeOut(cluster, 'b', 3);
    expect(() => cluster.handle('b', received(stray))).toThrow(/d leads another cluster/);
  });

  it('is not mistaken for a member whose store has not kept the id', () => {
    const cluster = running();
    cluster.disk('b').marks = {};
    cluster.crash('b');
    commit(cluster, 'a', 'y');
    expect(cluster.commands('b')).toEqual(['x', 'y']);
    expect(cluster.disk('b').marks).toEqual({ clusterId: clusterIdOf(abc) });
  });

  it('is not mistaken for a founder without an id, which then gets messages without one', () => {
    const cluster = stored();
    cluster.start('c', { initialVoters: abc, hasOwnHistory: true });
    cluster.elect('c');
    const ids = cluster.sent.map(({ input }) => 'message' in input && input.message.clusterId);
    expect(new Set(ids)).toEqual(new Set([undefined]));
  });
});

it('a node with its own history gets no id from clusterProposed', () => {
  const cluster = stored(0, { hasOwnHistory: true });
  for (const id of abc) cluster.start(id);
  cluster.run('a', { type: 'clusterProposed', proposal: 1, voters: abc });
  cluster.settle();
  const ids = cluster.sent.map(({ input }) => 'message' in input && input.message.clusterId);
  expect(new Set(ids)).toEqual(new Set([undefined]));
});

describe('a change of the members', () => {
  it('makes only a learner a voter', () => {
    const cluster = running(1);
    cluster.start('b');
    change(cluster, 'a', { ...clusterOf(['a']), nonVoters: ['b'] });
    cluster.settle();
    const promote = (id: string) =>
      change(cluster, 'a', toJointConsensus(cluster.node('a').config, [id], []));
    expect([promote('B'), promote('b')]).toEqual(['notLearner', null]);
  });

  it('promotes no learner that still joins, however small its lag is', () => {
    const cluster = running(1, { limits: { entriesPerMessage: 1, entriesInFlight: 1 } });
    cluster.start('b');
    change(cluster, 'a', { ...clusterOf(['a']), nonVoters: ['b'] });
    while ((cluster.node('a').peers[0]?.matchIndex ?? 0) < 2) cluster.step();
    const joint = toJointConsensus(cluster.node('a').config, ['b'], []);
    expect([change(cluster, 'a', joint), ready(cluster, 'b')]).toEqual(['notCaughtUp', false]);
    cluster.settle();
    expect([change(cluster, 'a', joint), ready(cluster, 'b')]).toEqual([null, true]);
  });

  const withD = { ...clusterOf(abc), nonVoters: ['d'] };
  const withBoth = { ...clusterOf(abc), nonVoters: ['d', 'e'] };

  it.each([
    ['a replacement', toJointConsensus(withD, ['d'], ['b']), undefined, 'staleConfig'],
    ['another learner', { ...withD, nonVoters: ['d', 'f'] }, undefined, 'staleConfig'],
    ['a removal that names its base', clusterOf(abc), withD, 'staleConfig'],
    ['a removal on the latest base', clusterOf(abc), withBoth, null],
    ['a swap on the latest base', { ...withD, nonVoters: ['d', 'f'] }, withBoth, null],
    ['a removal without a base', withD, undefined, null],
  ])('that drops the learner e: %s', (_, config, basedOn, refusal) => {
    const cluster = running();
    for (const id of ['d', 'e']) cluster.start(id);
    change(cluster, 'a', withBoth);
    cluster.settle();
    expect(change(cluster, 'a', config, { basedOn })).toBe(refusal);
  });

  it("lets a founder's id that joins again not lead with the start of the log", () => {
    const cluster = running(1, { limits: { entriesPerMessage: 1, entriesInFlight: 1 } });
    cluster.start('b');
    change(cluster, 'a', { ...clusterOf(['a']), nonVoters: ['b'] });
    cluster.settle();
    change(cluster, 'a', toJointConsensus(cluster.node('a').config, ['b'], ['a']));
    cluster.settle();
    cluster.start('a');
    change(cluster, 'b', { ...clusterOf(['b']), nonVoters: ['a'] });
    while (cluster.disk('a').lastIndex < 2) cluster.step();
    cluster.crash('a');
    cluster.campaign('a', 'a');
    expect([cluster.node('a').config.voters, cluster.node('a').role]).toEqual([['a'], 'follower']);
    beat(cluster, 'b');
    expect(cluster.node('a').config).toEqual(cluster.node('b').config);
  });
});
