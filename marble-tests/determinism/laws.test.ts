/**
 * Determinism and plain data (DESIGN.md, laws 1 and 3), on a long history of elections, conflicts,
 * snapshots and membership changes.
 */
import { Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { raft, toJointConsensus, uniqueNodes } from '../../lib/index.js';
import type { TestInput, TestAction } from '../lib/alphabet.js';
import {
  at,
  call,
  configProposed,
  handle,
  leading,
  only,
  proposed,
  readRequested,
  received,
  restarted,
  sentTo,
  settle,
  started,
  timedOut,
  transferLeadership,
} from '../lib/alphabet.js';
import { ManualCluster } from '../lib/manual-cluster.js';

const members = ['a', 'b', 'c'];
const rounds = 20;
const added = Array.from({ length: rounds }, (_, round) => `n${round}`);

function history(): ManualCluster {
  const cluster = new ManualCluster({}, { limits: { trailingEntries: 1 } });
  const propose = (id: string, command: string): void => {
    cluster.propose(id, command);
    cluster.settle();
  };
  for (const [round, id] of added.entries()) {
    const [first, second] = round % 2 === 0 ? (['a', 'b'] as const) : (['b', 'a'] as const);
    cluster.campaign(first);
    propose(first, `${round} one`);
    cluster.run(first, readRequested(round));
    cluster.snapshot('c', cluster.node('c').appliedIndex);
    cluster.isolate(first);
    propose(first, `${round} lost`);
    cluster.campaign(second);
    propose(second, `${round} two`);
    cluster.snapshot(second, cluster.node(second).appliedIndex);
    cluster.settle();
    cluster.heal();
    cluster.run(second, timedOut);
    const { config } = cluster.node(second);
    cluster.start(id);
    cluster.run(second, configProposed(1, { ...config, nonVoters: [id] }));
    cluster.run(second, configProposed(2, toJointConsensus(config, [id], [])));
    cluster.run(second, timedOut);
    const grown = cluster.node(second).config;
    cluster.run(second, configProposed(3, toJointConsensus(grown, [], [id])));
    cluster.run(second, timedOut);
  }
  cluster.run('a', transferLeadership(4, 'b'));
  return cluster;
}

const cluster = history();

it('the history has all types of actions, and ends with the same log on all nodes (§5.4.3)', () => {
  const types = new Set(members.flatMap((id) => cluster.allActions(id)).map(({ type }) => type));
  expect([...types].sort()).toEqual([
    ...['accepted', 'apply', 'broadcastMessage', 'committed', 'configChanged', 'dropped'],
    ...['installSnapshot', 'persist', 'readReady', 'restore', 'roleChanged', 'sendMessage'],
    ...['setElectionTimeout', 'transferred'],
  ]);
  const { commitIndex, config, log } = cluster.node('a');
  expect(uniqueNodes(config)).toEqual(members);
  const commands = added.flatMap((_, round) => [`${round} one`, `${round} two`]);
  for (const id of members) {
    expect(cluster.node(id).commitIndex).toBe(commitIndex);
    expect(cluster.node(id).log.lastPosition).toEqual(log.lastPosition);
    expect(cluster.commands(id)).toEqual(commands);
  }
});

describe('determinism (law 1)', () => {
  it('I13: the same inputs give the same actions, byte for byte', () => {
    const again = history();
    for (const id of [...members, ...added]) {
      expect(JSON.stringify(again.allActions(id))).toBe(JSON.stringify(cluster.allActions(id)));
    }
  });

  it('two subscriptions share no state', () => {
    const inputs = [new Subject<TestInput>(), new Subject<TestInput>()] as const;
    const seen: [TestAction[], TestAction[]] = [[], []];
    const core = raft(restarted([1]));
    inputs[0].pipe(core).subscribe((action) => seen[0].push(action));
    inputs[1].pipe(core).subscribe((action) => seen[1].push(action));
    inputs[0].next(timedOut);
    expect(seen.map((actions) => actions.length)).toEqual([7, 5]);
    inputs[1].next(timedOut);
    expect(seen[1]).toEqual(seen[0]);
  });
});

describe('plain data (law 3)', () => {
  it('actions can be cloned, and writes are numbered from 1', () => {
    for (const id of members) {
      const actions = cluster.allActions(id);
      expect(structuredClone(actions)).toStrictEqual(actions);
      const numbers = only(actions, 'persist').map((write) => write.sequence);
      expect(numbers).toEqual(numbers.map((_, slot) => slot + 1));
    }
  });

  it('I12: a node keeps no reference to its inputs', () => {
    const leader = leading(restarted([1]), 'b');
    const commands = ['v', 'w'];
    handle(leader, { type: 'proposed', proposal: 1, commands });
    commands.fill('changed');
    expect(leader.log.slice(2, 4).commands).toEqual(['v', 'w']);

    const follower = started(restarted([1]));
    const terms = [{ index: 2, term: 2 }];
    const entries = { prevPosition: at(1, 1), length: 2, terms, configs: [], commands: ['', 'x'] };
    settle(follower, received(call('b', 2, { entries })));
    settle(follower, received(call('b', 2, { round: 2, prev: at(2, 3), terms: [2] })));
    entries.commands.fill('changed');
    terms[0] = { index: 2, term: 9 };
    expect(follower.log.slice(2, 4).commands).toEqual(['x', '2.4']);
    expect(follower.log.positionAt(2)).toEqual(at(2, 2));
  });

  it('the message, the write and the apply of one turn share their entries', () => {
    const actions = handle(leading(restarted([1]), 'b'), proposed(1, 'x'));
    const [message] = sentTo(actions, 'b');
    const [write] = only(actions, 'persist');
    expect(message?.type === 'appendEntriesCall' && message.entries).toBe(write?.entries);
  });
});
