/** The first sentence of `rxraft status`, `/status` and the dashboard. */
import { describe, expect, it } from 'vitest';
import type { NodeReport } from '../../../../adapters/node/server/monitoring/verdict.js';
import {
  conflictNotice,
  headlineOf,
  verdictOf,
} from '../../../../adapters/node/server/monitoring/verdict.js';

/**
 * A cluster with the voters n1 to n`count`. The leader n1 and its followers answer, except for
 * those in `changes` with null.
 */
function cluster(
  count: number,
  changes: Readonly<Record<string, Partial<NodeReport> | null>> = {},
): NodeReport[] {
  const voters = Array.from({ length: count }, (_, at) => `n${at + 1}`);
  return [...new Set([...voters, ...Object.keys(changes)])].flatMap((id): NodeReport[] => {
    const change = changes[id];
    if (change === null) return [];
    const role = id === 'n1' ? 'leader' : 'follower';
    const report = { id, role, term: 3, leader: 'n1', commit: 7, voters, nonVoters: [] } as const;
    return [{ ...report, ...change }];
  });
}

const works1 = 'The cluster works, but the loss of 1 more node stops it.';
const works2 = 'The cluster works, and survives the loss of 1 more node.';
const elects = 'are electing one. If this lasts, check the network between them.';
const alone = { role: 'candidate', leader: null } as const;
const waiting = { term: 0, leader: null, notice: 'waits' };
const behind = 'is behind: if this lasts, read its output and that of n1.';
const never = { health: { neverLeads: true } };
const blocks = 'With priority never, n3 can block an election: prefer 0.';
const changes = 'A change of the voters is in progress.';
const joint: Partial<NodeReport> = {
  health: {
    joint: [
      ['n1', 'n2', 'n3'],
      ['n1', 'n4', 'n5'],
    ],
  },
};

describe('the verdict on a cluster', () => {
  it.each<[string, NodeReport[]]>([
    ['Healthy: survives the loss of 1 more node.', cluster(3)],
    ['Healthy: survives the loss of 1 more node.', cluster(4)],
    ['Healthy: survives the loss of 2 more nodes.', cluster(5)],
    ['Works, but the loss of 1 node stops it: run at least 3 nodes.', cluster(1)],
    ['Works, but the loss of 1 node stops it: run at least 3 nodes.', cluster(2)],

    [`n2 does not answer: start it. ${works1}`, cluster(3, { n2: null })],
    [`n4 does not answer: start it. ${works2}`, cluster(5, { n4: null })],
    [
      `n4 does not answer: start it. n5 does not answer: start it. ${works1}`,
      cluster(5, { n4: null, n5: null }),
    ],
    [`No leader: 2 of 3 nodes ${elects}`, cluster(3, { n1: null, n2: { activePeers: ['n3'] } })],

    [
      `n4 is slow: its disk needs 900 ms for a write. ${works2}`,
      cluster(5, { n4: { writeMs: 903 } }),
    ],
    [
      `n3 is slow: it is paused 90 % of the time. ${works1}`,
      cluster(3, { n3: { paused: 0.87, writeMs: 900 } }),
    ],
    [
      `n2 does not answer: start it. n3 is slow: its disk needs 2000 ms for a write. ` +
        'Writes may have to wait for these nodes.',
      cluster(3, { n2: null, n3: { writeMs: 1999 } }),
    ],
    [
      'Healthy: survives the loss of 1 more node.',
      cluster(3, { n1: { writeMs: 100, paused: 0.3 } }),
    ],

    [`n1 is full. ${works2}`, cluster(3, { n1: { notice: 'is full' }, n2: { notice: 'is full' } })],
    [
      `n2 is starting. ${works1}`,
      cluster(3, { n2: { term: 0, leader: null, notice: 'is starting' } }),
    ],

    [`n2 ${behind} ${works1}`, cluster(3, { n1: { health: { behind: ['n2'] } } })],
    [`n3 ${behind} ${works1}`, cluster(3, { n3: { health: { behind: ['n3'] } } })],
    [`n2 is loading its state. ${works1}`, cluster(3, { n2: { health: { isLoading: true } } })],
    [
      `n2 can't reach n3: check the network. ${works1}`,
      cluster(3, {
        n2: { health: { unreachable: ['n3'] } },
        n3: { health: { unreachable: ['n2'] } },
      }),
    ],
    [
      `n3 does not answer: start it. ${works1}`,
      cluster(3, { n2: { health: { unreachable: ['n3'] } }, n3: null }),
    ],
    [
      `${blocks} The cluster works, but the loss of 1 more node can stop it.`,
      cluster(3, { n3: never }),
    ],
    [`${blocks} ${works2}`, cluster(5, { n3: never })],
    [`${changes} ${works2}`, cluster(5, { n1: joint })],
    [`n5 does not answer: start it. ${changes} ${works1}`, cluster(5, { n1: joint, n5: null })],
    [
      'No quorum: 1 of 3 nodes answers, 2 are needed. Start n4 or n5.',
      cluster(5, { n1: joint, n4: null, n5: null }),
    ],
    [
      'No quorum: 1 of 3 nodes can take part, 2 are needed. n2 waits. ' +
        'If this lasts, see rxraft recover.',
      cluster(3, { n1: alone, n2: waiting, n3: waiting }),
    ],

    ['No node answers: start the nodes, or check their addresses.', []],
    [
      'No quorum: 1 of 3 nodes answers, 2 are needed. Start n2 or n3.',
      cluster(3, { n1: alone, n2: null, n3: null }),
    ],
    [
      'No quorum: 1 of 2 nodes answers, 2 are needed. Start n1.',
      cluster(2, { n1: null, n2: alone }),
    ],
    [
      'No quorum: 1 of 5 nodes answers, 3 are needed. Start 2 of n2, n3, n4 and n5.',
      cluster(5, { n1: alone, n2: null, n3: null, n4: null, n5: null }),
    ],
    [
      'No quorum: 2 of 5 nodes answer, 3 are needed. Start n3, n4 or n5.',
      cluster(5, { n3: null, n4: null, n5: null }),
    ],
    [
      'No quorum: 1 of 9 nodes answers, 5 are needed. Start 4 of n2, n3, n4, n5, n6 and 3 more.',
      cluster(9, {
        n2: null,
        n3: null,
        n4: null,
        n5: null,
        n6: null,
        n7: null,
        n8: null,
        n9: null,
      }),
    ],
  ])('%s', (text, reports) => {
    expect(verdictOf(reports)).toBe(text);
  });

  it.each<[string, NodeReport[]]>([
    ['no node leads', cluster(3, { n1: alone, n2: alone, n3: { leader: null } })],
    ['the last leader has stepped down', cluster(3, { n1: alone })],
    ['the leader has lost its followers', cluster(3, { n2: alone, n3: alone })],
  ])('is that there is no leader if %s', (_, reports) => {
    expect(verdictOf(reports)).toBe(`No leader: 3 of 3 nodes ${elects}`);
  });

  it.each<[string, NodeReport[]]>([
    [`n2 ${conflictNotice}`, cluster(3, { n2: { notice: conflictNotice }, n3: null })],
    ['n1 and n2 both lead in term 3', cluster(3, { n2: { role: 'leader', leader: 'n2' } })],
    ['n1 and n3 both lead in term 3', cluster(3, { n2: { leader: 'n3' }, n3: null })],
    [
      'n1 and n3 have different histories',
      cluster(3, { n1: { history: 'a' }, n3: { history: 'b', leader: 'n3' } }),
    ],
    [
      'n1 and n2 belong to different clusters',
      cluster(3, { n1: { cluster: 'a' }, n2: { cluster: 'b' } }),
    ],
    ['two processes run as n2', cluster(3, { n2: { pid: 1 }, n4: { id: 'n2', pid: 2 } })],
    [
      'two processes run as n3',
      cluster(3, { n3: { health: { startedAt: 1 } }, n4: { id: 'n3', health: { startedAt: 2 } } }),
    ],
  ])('Unsafe: %s', (text, reports) => {
    expect(verdictOf(reports)).toContain(`Unsafe: ${text}`);
  });

  it.each<[string, NodeReport[]]>([
    ['a leader of an older term', cluster(3, { n2: { role: 'leader', leader: 'n2', term: 2 } })],
    ['a node that knows no history', cluster(3, { n1: { history: 'a' } })],
    ['a node that answers twice', cluster(3, { n2: waiting, n4: { ...waiting, id: 'n2' } })],
  ])('is that the cluster works with %s', (_, reports) => {
    expect(verdictOf(reports)).toMatch(/Healthy|The cluster works/);
  });

  it('names a node that is cut off from the leader, whatever its term', () => {
    const cut = cluster(3, {
      n3: { ...alone, term: 90, commit: 2, voters: ['n1', 'n2', 'n3', 'n4'] },
    });
    expect(verdictOf(cut)).toBe(`n3 does not follow n1: check the network. ${works1}`);
  });

  it('does not count nodes without a vote', () => {
    const nonVoters = ['n4'];
    const members = { n1: { nonVoters }, n2: { nonVoters }, n3: { nonVoters } };
    const healthy = 'Healthy: survives the loss of 1 more node.';
    expect(verdictOf(cluster(3, { ...members, n4: {} }))).toBe(
      'n4 is a non-voter until it has caught up. ' +
        'The cluster works, and survives the loss of 1 more node.',
    );
    expect(verdictOf(cluster(3, members))).toBe(`n4 does not answer: start it. ${works2}`);
    const removed = { leader: null, voters: ['n4', 'n5'] };
    expect(verdictOf(cluster(3, { n4: removed }))).toBe(healthy);
  });

  it('is that a node without members has to be added', () => {
    const [node] = cluster(1, { n1: { role: 'follower', leader: null, voters: [] } });
    expect(verdictOf(node === undefined ? [] : [node])).toBe(
      'No cluster yet: add n1 with rxraft add.',
    );
  });
});

describe('the verdict names the cause', () => {
  const option = 'raise --election-timeout-ms (electionTimeoutMs).';
  const disk = 'is slow: its disk needs 1500 ms for a write.';
  const slow = { ...alone, writeMs: 1500 };
  const deposed =
    'Leaders come and go: 3 were deposed recently. ' +
    `If links, disks or nodes are slow, ${option}`;
  const unseen = (ids: string): string =>
    `The status of ${ids} does not arrive here: if this lasts, check the network.`;
  const few = 'The cluster works, but too few nodes report their health.';
  const noLeader = 'No leader: 3 of 3 nodes are electing one.';
  const twice = { timesDeposed: 2 };
  const once = { timesDeposed: 1 };

  it.each<[string, NodeReport[], string]>([
    [
      'slow disks without a leader',
      cluster(3, { n1: slow, n2: slow, n3: alone }),
      `${noLeader} n1 ${disk} n2 ${disk} If you can't speed that up, ${option}`,
    ],
    [
      'a slow disk and a lost node',
      cluster(3, { n1: alone, n2: slow, n3: null }),
      `No leader: 2 of 3 nodes are electing one. n2 ${disk} Start n3. ` +
        `If you can't speed that up, ${option}`,
    ],
    [
      'two deposed leaders',
      cluster(3, { n1: once, n2: once }),
      'Healthy: survives the loss of 1 more node.',
    ],
    [
      'three deposed leaders',
      cluster(3, { n1: twice, n2: once }),
      `${deposed} Writes may have to wait for elections.`,
    ],
    [
      'three deposed leaders, and a lost node',
      cluster(3, { n1: twice, n2: once, n3: null }),
      `n3 does not answer: start it. ${deposed} ${works1}`,
    ],
    [
      'three deposed leaders, and no new one',
      cluster(3, { n1: { ...alone, ...twice }, n2: { ...alone, ...once }, n3: alone }),
      `${noLeader} ${deposed} If this lasts, check the network between them.`,
    ],
    [
      'a follower that only the leader reaches',
      cluster(3, { n1: { activePeers: ['n2', 'n3'] }, n3: null }),
      `${unseen('n3')} ${works1}`,
    ],
    [
      'a leader that only its followers reach',
      cluster(3, { n1: null, n2: { activePeers: ['n1'] } }),
      `${unseen('n1')} ${works1}`,
    ],
    [
      'only a leader that has its followers',
      cluster(3, { n1: { activePeers: ['n2', 'n3'] }, n2: null, n3: null }),
      `${unseen('n2 and n3')} ${few}`,
    ],
    [
      'only a leader that has one follower',
      cluster(3, { n1: { activePeers: ['n2'] }, n2: null, n3: null }),
      `n3 does not answer: start it. ${unseen('n2')} ${few}`,
    ],
    [
      'only a follower that has its leader',
      cluster(3, { n1: null, n2: { activePeers: ['n1'] }, n3: null }),
      `${unseen('n1 and n3')} ${few}`,
    ],
    [
      'only a leader that has lost its followers',
      cluster(3, { n1: { activePeers: [] }, n2: null, n3: null }),
      'No quorum: 1 of 3 nodes answers, 2 are needed. Start n2 or n3.',
    ],
    [
      'only a follower that has lost its leader',
      cluster(3, { n1: null, n2: { activePeers: [] }, n3: null }),
      'No quorum: 1 of 3 nodes answers, 2 are needed. Start n1 or n3.',
    ],
  ])('%s', (_, reports, text) => {
    expect(verdictOf(reports)).toBe(text);
  });
});

describe('the headline of the dashboard is one sentence, and the detail has the others', () => {
  const electing = { role: 'candidate', leader: null } as const;
  const starting = { ...electing, term: 0, voters: [], notice: 'is starting' } as const;
  const slow = 'is slow: its disk needs 150 ms for a write.';
  it.each<[string, NodeReport[], string, string]>([
    ['healthy', cluster(3), 'Healthy: survives the loss of 1 more node.', ''],
    ['a lost node', cluster(3, { n3: null }), works1, 'n3 does not answer: start it.'],
    [
      'a warning with dots',
      cluster(3, { n2: { notice: "can't write ./a.log after 1.5 s. Check its disk" } }),
      works2,
      "n2 can't write ./a.log after 1.5 s. Check its disk.",
    ],
    [
      'two slow nodes',
      cluster(3, { n2: { writeMs: 150 }, n3: { writeMs: 150 } }),
      'Writes may have to wait for these nodes.',
      `n2 ${slow} n3 ${slow}`,
    ],
    [
      'no quorum',
      cluster(3, { n2: null, n3: null }),
      'No quorum: 1 of 3 nodes answers, 2 are needed.',
      'Start n2 or n3.',
    ],
    [
      'no leader',
      cluster(3, { n1: electing, n2: electing, n3: electing }),
      'No leader: 3 of 3 nodes are electing one.',
      'If this lasts, check the network between them.',
    ],
    [
      'no members yet',
      cluster(2, { n1: starting, n2: { ...starting, notice: 'waits for n3' } }),
      'Not ready: n1 is starting.',
      'n2 waits for n3.',
    ],
  ])('%s', (_, reports, state, detail) => {
    expect(headlineOf(verdictOf(reports))).toEqual({ state, detail });
  });
});
