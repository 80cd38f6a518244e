/**
 * Whole clusters in situations that broke other implementations. `ManualCluster` checks the safety
 * properties of Raft at every step.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { clusterOf, comparePositions, toJointConsensus } from '../../lib/index.js';
import { at, configProposed, dropped, readRequested, timedOut } from './alphabet.js';
import type { Envelope } from './manual-cluster.js';
import { ManualCluster, sizes } from './manual-cluster.js';

describe.each(sizes)('$voters voters, batched: $batched', (size) => {
  /** A cluster led by a. */
  function led(): ManualCluster {
    const cluster = new ManualCluster(size);
    cluster.elect('a');
    return cluster;
  }
  const ids = ['a', 'b', 'c', 'd', 'e'].slice(0, size.voters);
  const others = ids.slice(1);
  const last = ids.at(-1) ?? '';

  it('S13: after a crash of the leader one election timeout is enough (thesis §4.2.3)', () => {
    const cluster = led();
    // Within the minimum election timeout of the others, b gets no pre-votes.
    cluster.handle('b', timedOut);
    cluster.settle(...others);
    expect(cluster.node('b')).toMatchObject({ role: 'follower', currentTerm: 1, leaderId: null });
    expect(cluster.node(last)).toMatchObject({ currentTerm: 1, leaderId: 'a' });
    cluster.elect('b', ...others);
    expect(cluster.node('b').currentTerm).toBe(2);
  });

  it('S2: a follower with conflicting entries may crash at any step of their removal (§5.3)', () => {
    const conflicting = ['config', '#1', 'shared', 'x1', 'x2', 'x3', 'x4'];
    const expected = ['config', '#1', 'shared', '#2', 'y'];
    /** a has entries of term 1 that no other node has; b leads term 2. */
    const diverged = (): ManualCluster => {
      const cluster = led();
      cluster.propose('a', 'shared');
      cluster.settle();
      cluster.propose('a', 'x1', 'x2', 'x3', 'x4');
      cluster.settle('a');
      cluster.elect('b', ...others);
      cluster.propose('b', 'y');
      cluster.settle(...others);
      expect(cluster.log('a')).toEqual(conflicting);
      expect(cluster.log('b')).toEqual(expected);
      cluster.heartbeat('b');
      return cluster;
    };
    for (let steps = 0, isDone = false; !isDone; steps += 1) {
      for (const kept of [0, Infinity]) {
        const cluster = diverged();
        for (let step = 0; step < steps; step += 1) isDone = !cluster.step();
        cluster.crash('a', kept);
        expect([conflicting, expected.slice(0, 4), expected]).toContainEqual(cluster.log('a'));
        for (let round = 0; round < 2; round += 1) {
          cluster.heartbeat('b');
          cluster.settle();
        }
        expect(cluster.log('a')).toEqual(expected);
        for (const id of ids) expect(cluster.commands(id)).toEqual(['shared', 'y']);
      }
    }
  });

  it('the log of a deposed leader is repaired with five messages (§5.3)', () => {
    const cluster = led();
    cluster.isolate('a');
    cluster.propose('a', 'x1', 'x2', 'x3', 'x4');
    cluster.settle('a');
    cluster.elect('b', ...others);
    cluster.propose('b', 'y1', 'y2');
    cluster.settle(...others);
    cluster.heal();
    const { length } = cluster.sent;
    cluster.heartbeat('b');
    cluster.settle();
    expect(cluster.log('a')).toEqual(['config', '#1', '#2', 'y1', 'y2']);
    const repair = cluster.sent
      .slice(length)
      .filter(({ from, to }) => from === 'a' || to === 'a')
      .map(({ input }) => (input.type === 'received' ? input.message : null));
    expect(repair).toMatchObject([
      { type: 'appendEntriesCall', entries: { length: 0 } },
      // Both logs have entries of term 1 up to index 2, so they match there.
      { type: 'appendEntriesReply', refused: true, lastPosition: at(1, 5) },
      { type: 'appendEntriesReply', refused: false, lastPosition: at(1, 2) },
      { type: 'appendEntriesCall', entries: { prevPosition: at(1, 2), length: 3 } },
      { type: 'appendEntriesReply', refused: false, lastPosition: at(2, 5) },
    ]);
  });

  it('S3: a delayed write does not mark the entries that replaced its own as durable', () => {
    const cluster = led();
    cluster.propose('a', 'x1', 'x2', 'x3');
    cluster.deliver({ from: 'a', to: 'c' });
    cluster.intercept();
    const { length } = cluster.disk('c').writes;
    cluster.crash('a');
    cluster.elect('b', ...ids.filter((id) => id !== 'c'));
    cluster.deliver(
      cluster.sent.filter(
        ({ from, to, input }) =>
          from === 'b' &&
          to === 'c' &&
          input.type === 'received' &&
          input.message.type === 'appendEntriesCall',
      ),
    );
    expect(cluster.log('c')).toEqual(['config', '#1', '#2']);
    cluster.persist('c', length);
    expect(cluster.node('c').durableIndex).toBe(2);
    cluster.persist('c');
    expect(cluster.node('c').durableIndex).toBe(3);
  });

  it.each([0, 1, 2, 3, 4])(
    'S4, G9: a crash after %i of the writes of entries and a snapshot leaves no gap',
    (kept) => {
      const cluster = led();
      cluster.propose('a', 'x1', 'x2', 'x3', 'x4');
      cluster.settle();
      cluster.propose('a', 'x5', 'x6');
      cluster.deliver({ to: 'c' });
      cluster.snapshot('c', 4);
      cluster.crash('c', kept);
      cluster.heartbeat('a');
      cluster.settle();
      expect(cluster.node('c').log.lastPosition).toEqual(at(1, 8));
      expect(cluster.commands('c')).toEqual(['x1', 'x2', 'x3', 'x4', 'x5', 'x6']);
    },
  );

  it('S11: a removed node that got no removal notice deposes no leader (thesis §4.2.3)', () => {
    const cluster = led();
    const rest = ids.slice(0, -1);
    const remove = toJointConsensus(clusterOf(ids), [], [last]);
    cluster.handle('a', configProposed(1, remove));
    cluster.settle(...rest);
    expect(cluster.node('a').config).toEqual(clusterOf(rest));
    // Its requests for pre-votes reach all nodes except the leader.
    for (let attempt = 0; attempt < 10; attempt += 1) {
      cluster.handle(last, timedOut);
      cluster.settle(last, ...rest.slice(1));
      cluster.heartbeat('a');
      cluster.settle(...rest);
    }
    expect(cluster.node(last).currentTerm).toBe(1);
    for (const id of rest)
      expect(cluster.node(id)).toMatchObject({ currentTerm: 1, leaderId: 'a' });
    expect(cluster.actions('b', 'dropped').at(-1)).toEqual(dropped(last, 'leaderAlive'));
    // The leader answers with a removal notice, which ends the elections.
    cluster.run(last, timedOut);
    const { length } = cluster.sent;
    for (let attempt = 0; attempt < 5; attempt += 1) cluster.handle(last, timedOut);
    expect(cluster.sent).toHaveLength(length);
    cluster.run('a', configProposed(2, toJointConsensus(clusterOf(rest), [last], [])));
    expect(cluster.node(last).config).toEqual(clusterOf(ids));
  });

  it('S20, E6: a deposed leader that does not know it yet answers no read (§8)', () => {
    const cluster = led();
    // The replies to an earlier heartbeat are delayed.
    cluster.heartbeat('a');
    for (const id of others) cluster.deliver({ to: id });
    const replies = cluster.intercept({ to: 'a' });
    expect(replies).toHaveLength(others.length);
    cluster.elect('b', ...others);
    cluster.propose('b', 'y');
    cluster.settle(...others);
    cluster.handle('a', readRequested(1));
    cluster.deliver([...replies, ...replies]);
    cluster.settle('a');
    cluster.heartbeat('a');
    cluster.settle();
    expect(cluster.actions('a', 'readReady')).toEqual([]);
    expect(cluster.actions('a', 'readRefused')).toMatchObject([
      { reads: [1], reason: 'notLeader' },
    ]);
  });

  it('S19: a leader sends one snapshot at a time, however often a follower refuses (§7)', () => {
    const cluster = new ManualCluster(size, { limits: { trailingEntries: 0 } });
    cluster.elect('a');
    const rest = ids.slice(0, -1);
    const refuse = (): void => {
      cluster.heartbeat('a');
      cluster.deliver({ to: last, type: 'appendEntriesCall' });
      cluster.persist(last);
      cluster.deliver({ from: last });
    };
    const transfers = (): number => cluster.actions('a', 'installSnapshot').length;
    cluster.propose('a', 'x1', 'x2');
    cluster.settle(...rest);
    cluster.snapshot('a', 4);
    cluster.persist('a');
    for (let round = 0; round < 10; round += 1) {
      cluster.propose('a', `y${round}`);
      refuse();
      cluster.settle(...rest);
      expect(transfers()).toBe(1);
    }
    // The transfer has failed.
    cluster.handle('a', { type: 'snapshotSent', to: last });
    for (let round = 0; round < 3; round += 1) refuse();
    expect(transfers()).toBe(2);
    cluster.settle();
    cluster.heartbeat('a');
    cluster.settle();
    expect(transfers()).toBe(2);
    expect(cluster.commands(last)).toEqual(cluster.commands('a'));
    expect(cluster.commands(last)).toHaveLength(12);
  });

  it('B11: a node that lost its disk and kept its generation gets the whole log again (§5.3)', () => {
    const cluster = led();
    cluster.propose('a', 'x', 'y');
    cluster.settle();
    const { generation } = cluster.node('b');
    cluster.wipe('b');
    expect(cluster.node('b').generation).toBe(generation);
    cluster.heartbeat('a');
    cluster.settle();
    expect(cluster.log('b')).toEqual(cluster.log('a'));
    cluster.propose('a', 'z');
    cluster.settle();
    expect(cluster.commands('b')).toEqual(['x', 'y', 'z']);
  });
});

describe.each([false, true])('a follower whose disk hangs (messages are lost: %s)', (isLossy) => {
  it('G13: gets no more unwritten entries than its window, and the rest later', () => {
    const limits = { entriesInFlight: 10, entriesPerMessage: 4 };
    const cluster = new ManualCluster({}, { limits });
    cluster.elect('a');
    const isBusy = (): boolean => cluster.inFlight.length + cluster.disk('c').writes.length > 0;
    for (let turn = 0; turn < 100; turn += 1) {
      cluster.propose('a', `x${turn}`);
      if (turn % 5 === 0) cluster.heartbeat('a');
      if (isLossy && turn % 7 === 0) cluster.intercept({ to: 'b' });
      while (isBusy()) {
        for (const id of ['a', 'c']) cluster.persist(id);
        cluster.deliver();
      }
    }
    expect(cluster.node('a').commitIndex).toBe(102);
    const { log, durableIndex } = cluster.node('b');
    expect(log.lastPosition.index - durableIndex).toBeLessThanOrEqual(10);
    cluster.settle();
    cluster.heartbeat('a');
    cluster.settle();
    expect(cluster.commands('b')).toEqual(cluster.commands('a'));
  });
});

describe('messages', () => {
  const ids = ['a', 'b', 'c'] as const;

  /** Three leaders, a conflict, a snapshot and two restarts. */
  function history(): { cluster: ManualCluster; sent: readonly Envelope[] } {
    const cluster = new ManualCluster();
    cluster.elect('a');
    cluster.propose('a', 'u', 'v');
    cluster.settle();
    cluster.propose('a', 'lost');
    cluster.crash('c');
    cluster.elect('b', 'c');
    cluster.propose('b', 'w');
    cluster.settle('b', 'c');
    cluster.snapshot('b', cluster.node('b').commitIndex);
    cluster.settle('b', 'c');
    cluster.heartbeat('b');
    cluster.settle();
    cluster.crash('a');
    cluster.elect('c', 'a');
    cluster.propose('c', 'x');
    cluster.settle();
    return { cluster, sent: [...cluster.sent] };
  }

  /** Elects the node with the most up-to-date log. It may need one timeout to learn the term. */
  function elected(cluster: ManualCluster): string {
    const last = (id: string): ReturnType<typeof at> => cluster.node(id).log.lastPosition;
    const [best] = [...ids].sort((a, b) => comparePositions(last(b), last(a)));
    for (let tries = 0; tries < 2 && cluster.node(best ?? 'a').role !== 'leader'; tries += 1) {
      cluster.campaign(best ?? 'a');
    }
    return best ?? 'a';
  }

  it('B23: "idempotent": delivered again in any order, at any later time, they do no harm (§5.5)', async () => {
    const id = fc.constantFrom(...ids);
    const events = fc.oneof(
      { weight: 12, arbitrary: fc.record({ type: fc.constant('repeat'), number: fc.nat() }) },
      { weight: 6, arbitrary: fc.record({ type: fc.constant('step') }) },
      { weight: 1, arbitrary: fc.record({ type: fc.constant('crash'), id }) },
      { weight: 1, arbitrary: fc.record({ type: fc.constant('timeout'), id }) },
    );
    await fc.assert(
      fc.property(fc.array(events, { minLength: 20, maxLength: 120 }), (list) => {
        const { cluster, sent } = history();
        for (const event of list) {
          if (event.type === 'step') cluster.step();
          if ('number' in event)
            cluster.deliver(sent.slice(event.number % sent.length).slice(0, 1));
          if (!('id' in event)) continue;
          if (event.type === 'crash') cluster.crash(event.id);
          else cluster.handle(event.id, timedOut);
        }
        cluster.settle();
        cluster.propose(elected(cluster), 'y');
        cluster.settle();
        for (const each of ids) expect(cluster.commands(each)).toEqual(['u', 'v', 'w', 'x', 'y']);
      }),
      { numRuns: 150 },
    );
  });
});
