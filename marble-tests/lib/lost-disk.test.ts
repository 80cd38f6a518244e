/** `lostPosition`: what a node may do in elections after its disk was lost. */
import { describe, expect, it } from 'vitest';
import { Random } from '../../adapters/tools/testing/simulation/faults.js';
import {
  at,
  call,
  handle,
  minimumElapsed,
  only,
  preVoteCall,
  received,
  restarted,
  sent,
  settle,
  started,
  timedOut,
  vote,
  voteCall,
} from './alphabet.js';
import { ManualCluster } from './manual-cluster.js';

describe('a node with a lostPosition', () => {
  it('votes only for nodes that have this entry, and is a candidate when it has it (G11)', () => {
    const lostPosition = at(3, 3);
    const node = started(restarted([1], { currentTerm: 3, lostPosition }));
    const older = at(2, 9);
    expect(sent(settle(node, timedOut))).toEqual([]);
    expect(sent(handle(node, received(preVoteCall('b', 3, older))))).toEqual([]);
    expect(sent(handle(node, received(preVoteCall('b', 3, lostPosition))))).toHaveLength(1);
    const refusal = [['b', vote('a', 10, false)]];
    expect(sent(settle(node, received(voteCall('b', 10, older))))).toEqual(refusal);
    const granted = [['b', vote('a', 11)]];
    expect(sent(settle(node, received(voteCall('b', 11, lostPosition))))).toEqual(granted);
    settle(node, received(call('b', 11, { prev: at(1, 1), terms: [3, 3] })));
    expect(sent(settle(node, timedOut))).not.toEqual([]);
  });
});

it('a candidate from before two disks were lost can not win with their votes (G11)', () => {
  const cluster = new ManualCluster({ voters: 5 });
  const replace = (id: string, ...others: readonly string[]): void => {
    cluster.propose('a', `barrier for ${id}`);
    cluster.settle('a', ...others);
    const { currentTerm, commitIndex, log } = cluster.node('a');
    expect(commitIndex).toBe(log.lastPosition.index);
    cluster.start(id, { generation: 1, currentTerm, lostPosition: log.lastPosition });
  };
  cluster.elect('a');
  for (const id of ['b', 'c', 'd']) cluster.handle(id, minimumElapsed);
  cluster.handle('e', timedOut);
  cluster.deliver({ type: 'preVoteCall' });
  cluster.deliver({ type: 'preVoteReply' });
  cluster.persist('e');
  const requests = cluster.intercept({ type: 'requestVoteCall' });
  const request = (id: string): void => {
    cluster.deliver(requests.filter(({ to }) => to === id));
    cluster.persist(id);
    cluster.deliver({ from: id, to: 'e' });
  };
  request('d');
  replace('d', 'b', 'c');
  cluster.heartbeat('a');
  replace('c', 'b', 'd');
  request('c');
  expect(cluster.node('e').role).toBe('candidate');
});

/**
 * Any order of messages, writes, timeouts and lost disks, also several at a time as long as a
 * majority has its data. Messages from before a loss arrive after it. The cluster checks that each
 * term has one leader, and that all nodes apply the same entries.
 */
function walk(seed: number, voters: number): { readonly lost: number; readonly applied: number } {
  const random = Random.of(seed, voters);
  const cluster = new ManualCluster({ voters }, { generation: 1 });
  const { ids } = cluster;
  /** The nodes that are down, with the entry that a leader has logged for them. */
  const lost = new Map<string, { readonly term: number; readonly index: number } | null>();
  /** The nodes that have returned, with the entry that they need. */
  const returned = new Map<string, number>();
  let count = 0;
  for (let step = 0; step < 1500; step += 1) {
    const id = random.pick(ids) ?? '';
    if (lost.has(id)) continue;
    const node = cluster.node(id);
    if (node.commitIndex >= (returned.get(id) ?? Infinity)) returned.delete(id);
    const action = random.below(100);
    if (action < 60) {
      const [envelope] = cluster.inFlight.splice(random.below(cluster.inFlight.length), 1);
      if (envelope === undefined) continue;
      if (!lost.has(envelope.to)) cluster.deliver([envelope]);
      // Some arrive again later.
      if (random.chance(lost.has(envelope.to) ? 0.6 : 0.1)) cluster.inFlight.push(envelope);
    } else if (action < 80) {
      cluster.persist(id, 1);
    } else if (action < 84) {
      cluster.handle(id, minimumElapsed);
    } else if (action < 87) {
      cluster.handle(id, timedOut);
    } else if (action < 88) {
      if (!returned.has(id)) cluster.crash(id, random.below(3));
    } else if (action < 95) {
      if (node.role === 'leader') cluster.propose(id, `${step}`);
    } else if (lost.size + returned.size < (voters - 1) / 2 && random.chance(0.3)) {
      if (node.currentTerm === 0) continue;
      lost.set(id, null);
      count += 1;
      continue;
    }
    if (node.role !== 'leader') continue;
    const { currentTerm } = node;
    for (const [each, barrier] of lost) {
      if (barrier?.term !== currentTerm) {
        const [accepted] = only(cluster.propose(id, 'barrier'), 'accepted');
        if (accepted !== undefined) lost.set(each, accepted.firstPosition);
      } else if (node.commitIndex >= barrier.index) {
        cluster.start(each, { generation: count, currentTerm, lostPosition: barrier });
        returned.set(each, barrier.index);
        lost.delete(each);
      }
    }
  }
  return { lost: count, applied: Math.max(...ids.map((id) => cluster.commands(id).length)) };
}

describe.each([3, 5])('%i nodes whose disks are lost', (voters) => {
  it('have one leader in each term, and keep all committed entries (G11)', () => {
    const walks = Array.from({ length: 100 }, (_, seed) => walk(seed, voters));
    const sum = (of: 'lost' | 'applied'): number => walks.reduce((all, each) => all + each[of], 0);
    expect(sum('lost')).toBeGreaterThan(100);
    expect(sum('applied')).toBeGreaterThan(300);
  });
});
