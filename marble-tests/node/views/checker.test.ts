/** Tests the checker with valid and invalid sequences of frames. */
import { describe, expect, it } from 'vitest';
import type {
  EventsFrame,
  DashboardEvent,
  StatusFrame,
} from '../../../adapters/node/server/dashboard/protocol.js';
import type { DashboardConnection } from './checker.js';
import { DashboardChecker } from './checker.js';

const load = { elapsedMs: 300, answered: 0, failed: 0, medianMs: null, p99Ms: null };
const cell = (index: number, term = 1, bytes = 0) => ({
  index,
  term,
  type: bytes === 0 ? ('term' as const) : ('command' as const),
  bytes,
});
const cells = [cell(1), cell(2, 1, 9)];
const log = { last: { term: 1, index: 2 }, snapshot: 0, entries: cells };
const members = { a: 'a:1', b: 'b:1' };
const config = { voters: ['a', 'b'], newVoters: [], nonVoters: [] };

const base: StatusFrame = {
  type: 'status',
  at: 100,
  node: 'b',
  cluster: 'c',
  pid: 7,
  role: 'follower',
  term: 1,
  leader: 'a',
  commit: 2,
  applied: 2,
  keys: 1,
  paused: 0,
  writeMs: 1,
  members,
  config,
  log,
  peers: [],
  load,
};
const status = (at: number, some: Partial<StatusFrame> = {}): StatusFrame => ({
  ...base,
  at,
  ...some,
});
const peers = [{ id: 'b', matchIndex: 1, nextIndex: 3 }];
const leading = { node: 'a', role: 'leader', peers } as const;
const candidate = { role: 'candidate', term: 2, leader: null } as const;

const events = (at: number, ...list: DashboardEvent[]): EventsFrame => ({
  type: 'events',
  at,
  events: list,
  omitted: 0,
});
const role = (at: number, some: Partial<StatusFrame>): DashboardEvent => {
  const { role: now, term, leader } = { ...base, ...some };
  return { type: 'role', at, role: now, term, leader };
};
const commit = (at: number, index: number): DashboardEvent => ({ type: 'commit', at, index });
const message = (
  type: 'sent' | 'received',
  kind: 'append' | 'heartbeat' | 'voteCall' | 'voteGranted',
  peer: string,
  term: number,
  at = 140,
): DashboardEvent => ({
  type,
  kind,
  peers: [peer],
  term,
  at,
  count: 1,
  entries: 0,
  index: 0,
  rounds: [1, 1],
});

type Frame = StatusFrame | EventsFrame;
type Step = Frame | string | ((connection: DashboardConnection) => void);

/** Each list is a connection. */
function violationsOf(...connections: readonly (readonly Step[])[]): readonly string[] {
  const views = new DashboardChecker();
  for (const list of connections) {
    const connection = views.addConnection('page');
    for (const step of list) {
      if (typeof step === 'function') step(connection);
      else connection.onFrame(typeof step === 'string' ? step : JSON.stringify(step));
    }
  }
  return views.check();
}

const answer = (id: number): string =>
  JSON.stringify({ type: 'answer', id, outcome: 'done', text: '' });

describe('a valid sequence', () => {
  const turn = events(150, role(140, candidate), message('sent', 'voteCall', 'a', 2));
  const after = status(150, candidate);

  it.each<[string, readonly (readonly Step[])[]]>([
    ['has a change of roles', [[status(100), turn, after]]],
    [
      'is shared by two connections of different length',
      [
        [status(100), turn, after],
        [status(120), turn, after, events(300, commit(290, 3))],
      ],
    ],
    ['has two frames of the same time after the first', [[status(150), events(150)]]],
    [
      'starts again after a restart of the node',
      [[status(100)], [status(50, { pid: 8, commit: 0, applied: 0, keys: 0 })]],
    ],
    ['omits events', [[status(100), { ...events(150), omitted: 3 }, after]]],
    ['answers a request', [[status(100), (connection) => connection.onRequest(5), answer(5)]]],
    [
      'ends with an expected close code',
      [
        [(connection) => connection.onClose(1013, 'this page reads too slowly: 9 bytes wait')],
        [(connection) => connection.onClose(1001, '')],
      ],
    ],
    [
      'names the same leader on two nodes',
      [[status(100, leading)], [status(100), events(150, message('received', 'append', 'a', 1))]],
    ],
  ])('%s', (_, connections) => {
    expect(violationsOf(...connections)).toEqual([]);
  });
});

const before = status(100);

describe('finds', () => {
  it.each<[string, RegExp, readonly (readonly Step[])[]]>([
    ['an incomplete frame', /invalid frame/, [[before, JSON.stringify(before).slice(0, 99)]]],
    ['an unknown field', /invalid frame/, [[JSON.stringify({ ...before, x: 1 })]]],
    ['events before the first status', /before the first status/, [[events(150)]]],
    ['frames out of order', /after a later one/, [[before, events(300), events(150)]]],
    ['a repeated frame', /after a later one/, [[before, events(300), events(300)]]],
    [
      'two processes on one connection',
      /process 7\) and b \(c, process 8/,
      [[before, status(200, { pid: 8 })]],
    ],
    ['an event later than its frame', /event of 151/, [[before, events(150, commit(151, 2))]]],
    [
      'an event earlier than the last frame',
      /event of 149/,
      [[before, events(150), events(300, commit(149, 2))]],
    ],
    [
      'an old role',
      /after candidate of term 2/,
      [[before, events(150, role(140, candidate)), status(150)]],
    ],
    ['a role without its event', /after follower of term 1/, [[before, status(150, candidate)]]],
    [
      'a term that decreases',
      /term 1 after 2/,
      [[status(100, candidate), events(150, role(140, base)), status(150)]],
    ],
    [
      'a commit index that decreases',
      /commit 1 after 2/,
      [[before, status(150, { commit: 1, applied: 1, keys: 0 })]],
    ],
    [
      'a commit index that is lower than in an event',
      /commit 2 after 3/,
      [[before, events(150, commit(140, 3)), status(150)]],
    ],
    [
      'an applied index that decreases',
      /applied 1 after 2/,
      [[before, status(150, { applied: 1, keys: 0 })]],
    ],
    [
      'a commit index that decreases on another connection',
      /commit 1 after 2/,
      [[before], [status(150, { commit: 1, applied: 1, keys: 0 })]],
    ],
    [
      'different frames for two connections',
      /the events at 150 .* is .* and /,
      [
        [before, events(150)],
        [before, events(150, commit(140, 2))],
      ],
    ],
    [
      'a missing frame',
      /missed a frame/,
      [
        [before, events(150), events(300), events(450)],
        [before, events(150), events(450)],
      ],
    ],
    ['an answer without a request', /an answer to 5/, [[before, answer(5)]]],
    [
      'a second answer',
      /an answer to 5/,
      [[before, (connection) => connection.onRequest(5), answer(5), answer(5)]],
    ],
    [
      'an unexpected close code',
      /closed with 1007 /,
      [[(connection) => connection.onClose(1007, 'not json')]],
    ],
    [
      'a close code without its reason',
      /closed with 1013 /,
      [[(connection) => connection.onClose(1013, '')]],
    ],
  ])('%s', (_, found, connections) => {
    expect(violationsOf(...connections).join('\n')).toMatch(found);
  });
});

describe('finds in the frames of several nodes', () => {
  const other = (some: Partial<StatusFrame>): Step[] => [status(100, some)];

  it.each<[string, RegExp, readonly (readonly Step[])[]]>([
    [
      'two leaders of a term',
      /the leader of term 1 is a and b/,
      [other(leading), other({ role: 'leader', leader: 'b' })],
    ],
    [
      'two leaders by the statuses of followers',
      /the leader of term 1 is a and c/,
      [[before], other({ node: 'a', leader: 'c' })],
    ],
    [
      'two leaders by a change of roles',
      /the leader of term 1 is a and b/,
      [[before, events(150, role(140, { role: 'leader', leader: 'b' }))]],
    ],
    [
      'a follower that sends entries',
      /the leader of term 1 is a and b/,
      [[before, events(150, message('sent', 'append', 'a', 1))]],
    ],
    [
      'a heartbeat from a follower',
      /the leader of term 1 is a and c/,
      [[before, events(150, message('received', 'heartbeat', 'c', 1))]],
    ],
    [
      'two votes of a node in a term',
      /the vote of b in term 2 is a and c/,
      [
        [
          before,
          events(
            150,
            message('sent', 'voteGranted', 'a', 2),
            message('sent', 'voteGranted', 'c', 2),
          ),
        ],
      ],
    ],
    [
      'a candidate that votes for another',
      /the vote of b in term 2 is b and a/,
      [
        [
          before,
          events(150, message('sent', 'voteCall', 'a', 2)),
          events(300, message('sent', 'voteGranted', 'a', 2, 290)),
        ],
      ],
    ],
    [
      'two votes by the events of two nodes',
      /the vote of a in term 2 is b and c/,
      [
        [before, events(150, message('received', 'voteGranted', 'a', 2))],
        [
          ...other({ node: 'a', peers: [], role: 'follower', leader: null }),
          events(150, message('sent', 'voteGranted', 'c', 2)),
        ],
      ],
    ],
    [
      'one entry with two contents',
      /the entry 2 of term 1 is command of 9 bytes and command of 8/,
      [
        [before],
        other({
          node: 'c',
          members: { c: 'c:1' },
          log: { ...log, entries: [cell(1), cell(2, 1, 8)] },
        }),
      ],
    ],
    [
      'two committed entries with one index',
      /the committed entry 1 is 1 and 0/,
      [
        [before],
        other({
          node: 'c',
          members: { c: 'c:1' },
          log: { ...log, entries: [cell(1, 0), cell(2, 1, 9)] },
        }),
      ],
    ],
    [
      'two states at one index',
      /the number of keys at 2 is 1 and 5/,
      [[before], other({ node: 'c', members: { c: 'c:1' }, keys: 5 })],
    ],
  ])('%s', (_, found, connections) => {
    expect(violationsOf(...connections).join('\n')).toMatch(found);
  });
});

describe('finds in one status', () => {
  it.each<[Partial<StatusFrame>, RegExp]>([
    [{ leader: 'b' }, /a follower with the leader b/],
    [{ ...candidate, leader: 'a' }, /a candidate with the leader a/],
    [{ ...leading, leader: null }, /a leader with the leader null/],
    [{ applied: 3 }, /3 applied, but 2 committed/],
    [{ commit: 3 }, /3 committed in a log up to 2/],
    [{ members: { a: 'a:1' } }, /do not include the node/],
    [{ peers }, /a follower with the progress of peers/],
    [{ ...leading, peers: [{ id: 'a', matchIndex: 0, nextIndex: 1 }] }, /a at 0, next 1/],
    [{ ...leading, peers: [{ id: 'b', matchIndex: 2, nextIndex: 2 }] }, /b at 2, next 2/],
    [{ ...leading, peers: [{ id: 'b', matchIndex: 3, nextIndex: 4 }] }, /b at 3, next 4 of 2/],
    [{ ...leading, peers: [...peers, ...peers] }, /a duplicate peer/],
    [{ log: { ...log, snapshot: 3 } }, /a snapshot up to 3/],
    [{ log: { ...log, entries: [cell(1), cell(1), cell(2)] } }, /entry 1 after 1/],
    [{ log: { ...log, entries: [cell(1, 2), cell(2)] } }, /entry 2 of term 1 after term 2/],
    [{ log: { ...log, entries: [cell(1)] } }, /up to 2 whose last entry is 1/],
    [{ load: { ...load, failed: 1 } }, /1 of 0 requests failed/],
    [{ load: { ...load, answered: 1 } }, /1 requests with a median of null ms/],
    [{ load: { ...load, answered: 1, medianMs: 2, p99Ms: 1 } }, /a median of 2 ms/],
  ])('%j', (some, found) => {
    expect(violationsOf([status(100, some)]).join('\n')).toMatch(found);
  });
});
