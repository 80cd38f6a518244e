/** Reports of nodes with different clocks on one time axis. */
import { describe, expect, it } from 'vitest';
import type {
  DashboardEvent,
  MessagesSeen,
  StatusFrame,
} from '../../../../adapters/node/server/dashboard/protocol.js';
import {
  activePeersAt,
  clusterAt,
  maxAgeMs,
  Timeline,
} from '../../../../adapters/node/server/dashboard/page/timeline.js';
import { noLoad } from '../../../../adapters/node/server/dashboard/summaries.js';
import { noCluster } from '../../../../lib/cluster-config.js';

const call: Omit<MessagesSeen, 'type' | 'at' | 'peers'> = {
  kind: 'append',
  term: 2,
  count: 1,
  rounds: [5, 5],
  entries: 1,
  index: 9,
};
const sent = (at: number, peers: string[], some: Partial<MessagesSeen> = {}): DashboardEvent => ({
  ...call,
  type: 'sent',
  at,
  peers,
  ...some,
});
const received = (at: number, from: string, some: Partial<MessagesSeen> = {}): DashboardEvent => ({
  ...call,
  type: 'received',
  at,
  peers: [from],
  ...some,
});

const status = (at: number): StatusFrame => ({
  type: 'status',
  at,
  node: 'a',
  cluster: '',
  pid: 1,
  role: 'follower',
  term: 1,
  leader: 'b',
  commit: 0,
  applied: 0,
  members: {},
  config: noCluster,
  peers: [],
  load: noLoad,
  log: { last: { term: 0, index: 0 }, snapshot: 0, entries: [] },
});

const sentTimes = (lines: Timeline): number[] =>
  lines.history([]).messages.map(({ sentAt }) => sentAt);
const arrivals = (lines: Timeline): (number | null)[] =>
  lines.history([]).messages.map(({ isLost, arrivesAt }) => (isLost ? null : arrivesAt));

/** Two nodes whose clocks are 990 and 1,990 ms ahead of the page. */
function timeline(): Timeline {
  const lines = new Timeline();
  lines.onClock('a', 1_000, 10);
  lines.onClock('b', 2_000, 10);
  return lines;
}

describe('a message', () => {
  it('is linked to its receivers, whose clocks differ', () => {
    const lines = timeline();
    lines.onEvents('a', [sent(1_100, ['b', 'c'])]);
    lines.onEvents('b', [received(2_103, 'a')]);
    expect(sentTimes(lines)).toEqual([110, 110]);
    expect(arrivals(lines)).toEqual([113, null]);
  });

  it('is sorted in when it is reported late', () => {
    const lines = timeline();
    lines.onEvents('a', [sent(1_100, ['b'])]);
    lines.onEvents('b', [sent(2_050, ['a'])]);
    expect(sentTimes(lines)).toEqual([60, 110]);
  });

  it('is linked also when the receiver reports first', () => {
    const lines = timeline();
    lines.onEvents('b', [received(2_103, 'a')]);
    lines.onEvents('a', [sent(1_100, ['b'])]);
    expect(arrivals(lines)[0]).toBe(113);
  });

  it('never arrives before it is sent', () => {
    const lines = timeline();
    lines.onEvents('a', [sent(1_100, ['b'])]);
    lines.onEvents('b', [received(2_095, 'a')]);
    expect(arrivals(lines)[0]).toBe(110);
  });

  it.each([
    ['of another kind', { kind: 'heartbeat' }],
    ['of another term', { term: 3 }],
    ['of another round', { rounds: [6, 8] }],
    ['of another sender', { peers: ['c'] }],
  ] as const)('is not linked to a receipt %s', (_, some) => {
    const lines = timeline();
    lines.onEvents('a', [sent(1_100, ['b'])]);
    lines.onEvents('b', [received(2_103, 'a', some)]);
    expect(arrivals(lines)[0]).toBe(null);
  });

  it('that stands for several is linked to receipts of overlapping rounds', () => {
    const lines = timeline();
    lines.onEvents('a', [sent(1_100, ['b'], { rounds: [5, 9], count: 5 })]);
    lines.onEvents('b', [received(2_104, 'a', { rounds: [8, 12], count: 5 })]);
    expect(arrivals(lines)[0]).not.toBe(null);
  });
});

describe('the clock of a node', () => {
  it('has the offset of its fastest frame', () => {
    const lines = timeline();
    lines.onClock('a', 1_500, 700);
    lines.onClock('a', 1_600, 605);
    lines.onEvents('a', [sent(1_700, ['b'])]);
    expect(sentTimes(lines)).toEqual([705]);
  });

  it('is measured again after a disconnection', () => {
    const lines = timeline();
    lines.onDisconnected('a', 500);
    lines.onClock('a', 0, 600);
    lines.onEvents('a', [sent(50, ['b'])]);
    expect(sentTimes(lines)).toEqual([650]);
  });
});

describe('a node', () => {
  it('has a view for each report, and a sentence for each change', () => {
    const lines = timeline();
    lines.onStatus('a', status(1_000));
    lines.onEvents('a', [{ type: 'role', at: 1_030, role: 'leader', term: 2, leader: 'a' }]);
    lines.onDisconnected('a', 60);
    lines.onDisconnected('a', 70);
    const { views, events } = lines.history(['a']);
    expect(views.get('a')).toMatchObject([
      { at: 10, role: 'follower', term: 1, status: { leader: 'b' } },
      { at: 40, role: 'leader', term: 2, status: { leader: 'a' } },
      { at: 60, state: 'silent', term: 2, status: null },
    ]);
    expect(events.map(({ text }) => text)).toEqual(['a leads term 2.', 'a does not respond.']);
  });
});

describe('beside a leader with 100 entries, of which 98 are committed', () => {
  const logUpTo = (index: number): StatusFrame['log'] => ({
    last: { term: 1, index },
    snapshot: 0,
    entries: [2, 1, 0].map((back) => ({ index: index - back, term: 1, type: 'term', bytes: 0 })),
  });

  it.each([
    // Its term and its entries by its own report; acknowledged; shown: last, committed, cells.
    ['that reports later is not ahead', 1, 400, 99, [99, 98, 2]],
    ['that reports earlier is not behind', 1, 10, 100, [100, 98, 3]],
    ['that lags is behind', 1, 60, 50, [50, 50, 0]],
    ['without an acknowledgement is not ahead', 1, 400, 0, [100, 98, 3]],
    ['of a newer term keeps its own log', 2, 400, 99, [400, 400, 3]],
  ])('a follower %s', (_, term, commit, matchIndex, shown) => {
    const lines = timeline();
    const leading = { commit: 98, peers: [{ id: 'a', matchIndex, nextIndex: 101 }] };
    lines.onStatus('b', { ...status(2_000), ...leading, role: 'leader', log: logUpTo(100) });
    lines.onStatus('a', { ...status(1_000), term, commit, log: logUpTo(commit) });
    const [view] = clusterAt(lines.history(['a', 'b']), Infinity).views.get('a') ?? [];
    expect([view?.durableIndex, view?.commitIndex, view?.log.length]).toEqual(shown);
  });
});

describe('old data', () => {
  it('is removed, except for the current view, and for a paused page', () => {
    const lines = timeline();
    lines.onStatus('a', status(1_000));
    lines.onStatus('a', status(1_010));
    lines.onEvents('a', [sent(1_100, ['b'])]);
    const paused = lines.history(['a']);
    lines.prune(maxAgeMs + 1000);
    expect(sentTimes(lines)).toEqual([]);
    expect(lines.line('a').views).toMatchObject([{ at: 20 }]);
    expect([paused.messages.length, paused.views.get('a')?.length]).toEqual([1, 2]);
  });

  it('is removed earlier when there are too many messages', () => {
    const lines = timeline();
    const many = Array.from({ length: 41_000 }, (_, at) => sent(1_100 + at, ['b']));
    lines.onEvents('a', many);
    lines.prune(200);
    expect(sentTimes(lines)).toHaveLength(40_000);
    expect(sentTimes(lines).at(-1)).toBe(41_109);
  });
});

it.each<readonly [title: string, lostAt: number | null, peers: string[]]>([
  ['responds', null, ['b']],
  ['was lost after the report', 5100, []],
  ['was lost just before the report', 4900, []],
  ['was lost long before the report', 3000, ['b']],
])('counts a reported peer as active, or not, if it %s', (_, lostAt, peers) => {
  const lines = new Timeline();
  for (const id of ['a', 'b']) lines.onClock(id, 0, 0);
  lines.onStatus('b', status(0));
  lines.onStatus('a', { ...status(5000), activePeers: ['b'] });
  if (lostAt !== null) lines.onDisconnected('b', lostAt);
  const view = lines.line('a').views.at(-1) ?? expect.fail('no view');
  expect(activePeersAt(lines.history(['a', 'b']), Infinity, view)).toEqual(peers);
});
