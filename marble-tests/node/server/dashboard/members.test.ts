/** The connections of the page while members are added, removed and moved. */
import type { Subscription } from 'rxjs';
import { BehaviorSubject } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Role } from '../../../../lib/action.js';
import { noCluster } from '../../../../lib/cluster-config.js';
import { origin } from '../../../../lib/position.js';
import { noLoad } from '../../../../adapters/node/server/dashboard/summaries.js';
import type {
  DashboardFrame,
  StatusFrame,
} from '../../../../adapters/node/server/dashboard/protocol.js';
import type { Members } from '../../../../adapters/node/server/dashboard/page/members.js';
import { connectToMembers } from '../../../../adapters/node/server/dashboard/page/members.js';
import type * as Page from '../../../../adapters/node/server/dashboard/page/connection.js';
import { Model } from '../../../../adapters/node/server/dashboard/page/model.js';
import type { Outcome } from '../../../../adapters/node/server/dashboard/page/requests.js';
import { Requests } from '../../../../adapters/node/server/dashboard/page/requests.js';

let sockets: FakeSocket[];
let events: Page.ConnectionEvent[];
let model: Model;
let members$: BehaviorSubject<Members>;
let requests: Requests;
let running: Subscription;

/** As much of a WebSocket as a connection needs. */
class FakeSocket {
  readyState = 0;
  sent: unknown[] = [];
  onopen: (() => void) | null = null;
  onmessage: ((event: { data: string }) => void) | null = null;

  constructor(readonly url: string) {
    sockets.push(this);
  }

  get node(): string {
    return /\/\/(\w+):/.exec(this.url)?.[1] ?? '';
  }

  open(): void {
    this.readyState = 1;
    this.onopen?.();
  }

  receive(frame: DashboardFrame): void {
    this.onmessage?.({ data: JSON.stringify(frame) });
  }

  send(text: string): void {
    this.sent.push(JSON.parse(text));
  }

  close(): void {
    this.readyState = 3;
  }
}

const status = (node: string, role: Role, members: Members): StatusFrame => ({
  type: 'status',
  at: 1,
  node,
  cluster: 'c',
  pid: 7,
  role,
  term: 2,
  leader: 'a',
  commit: 0,
  applied: 0,
  keys: 0,
  members,
  config: noCluster,
  peers: [],
  load: noLoad,
  log: { last: origin, snapshot: 0, entries: [] },
});

const two = { a: 'a:1', b: 'b:1' };

function socketOf(node: string): FakeSocket {
  const socket = sockets.filter((each) => each.node === node && each.readyState < 3).at(-1);
  if (socket === undefined) throw new Error(`no connection to ${node}`);
  return socket;
}

beforeEach(() => {
  sockets = [];
  events = [];
  model = new Model();
  members$ = new BehaviorSubject<Members>(two);
  const WebSocketCtor = FakeSocket as unknown as typeof WebSocket;
  const event$ = connectToMembers(model, members$, { secureHost: null, WebSocketCtor });
  requests = new Requests(model, event$);
  running = event$.subscribe((event) => events.push(event));
  for (const socket of sockets) socket.open();
  socketOf('a').receive(status('a', 'leader', two));
  socketOf('b').receive(status('b', 'follower', two));
});

afterEach(() => running.unsubscribe());

describe('a node with another history', () => {
  beforeEach(() => socketOf('a').receive({ ...status('a', 'leader', two), history: 'x' }));

  it('gets no requests, and does not change the members', () => {
    socketOf('b').receive({ ...status('b', 'leader', { b: 'b:1' }), term: 9, history: 'y' });
    expect(model.requestTarget?.id).toBe('a');
    expect([...model.nodes.keys()]).toEqual(['a', 'b']);
    expect(model.nodes.get('b')?.foreignStatus?.history).toBe('y');
  });

  it('replaces all that the page has shown, if it was restored from this cluster', () => {
    socketOf('b').receive({ ...status('b', 'leader', two), history: 'x-5-0' });
    expect(model.timeline.line('a').views).toEqual([]);
    socketOf('a').receive({ ...status('a', 'leader', two), history: 'x' });
    expect(model.responding.map(({ id }) => id)).toEqual(['b']);
  });
});

describe('connections', () => {
  it('are kept when the leader adds and removes other members', () => {
    const before = [...sockets];
    socketOf('a').receive(status('a', 'leader', { ...two, c: 'c:1' }));
    expect(sockets.map(({ node }) => node)).toEqual(['a', 'b', 'c']);
    socketOf('a').receive(status('a', 'leader', { a: 'a:1', c: 'c:1' }));
    expect(before.map(({ readyState }) => readyState)).toEqual([1, 3]);
    expect([...model.nodes.keys()]).toEqual(['a', 'c']);
    expect(events.filter(({ type }) => type === 'down')).toEqual([{ type: 'down', id: 'b' }]);
  });

  it('ignore the members that a follower reports', () => {
    socketOf('b').receive(status('b', 'follower', { b: 'b:1' }));
    expect([...model.nodes.keys()]).toEqual(['a', 'b']);
  });

  it('find an unknown leader by way of a follower', () => {
    const now = { b: 'b:1', d: 'd:1', e: 'e:1' };
    const report = { ...status('b', 'follower', now), term: 3, leader: 'd' } as const;
    members$.next({ b: 'b:1', c: 'c:1' });
    expect(model.leader).toBeNull();
    socketOf('b').receive(report);
    expect([...model.nodes.keys()]).toEqual(['b', 'd', 'e']);
    expect(sockets.map(({ url }) => url).slice(-2)).toEqual(['ws://d:1/live', 'ws://e:1/live']);
  });

  it('find a leader that has moved by way of a follower', () => {
    members$.next({ ...two, a: 'a:0' });
    expect(model.leader).toBeNull();
    socketOf('b').receive(status('b', 'follower', two));
    expect(sockets.map(({ url }) => url).at(-1)).toBe('ws://a:1/live');
  });

  it('find it when another node of the same term knows no leader', () => {
    socketOf('a').receive({ ...status('a', 'follower', two), leader: null });
    socketOf('b').receive({ ...status('b', 'follower', { ...two, d: 'd:1' }), leader: 'd' });
    expect([...model.nodes.keys()]).toEqual(['a', 'b', 'd']);
    expect(model.reportedLeader).toEqual({ reporter: 'b', leader: 'd' });
  });

  it('find it when a node that is cut off starts elections in higher terms', () => {
    socketOf('a').receive({ ...status('a', 'candidate', two), term: 9, leader: null });
    socketOf('b').receive({ ...status('b', 'follower', { ...two, d: 'd:1' }), leader: 'd' });
    expect([...model.nodes.keys()]).toEqual(['a', 'b', 'd']);
    expect(model.reportedLeader).toEqual({ reporter: 'b', leader: 'd' });
  });

  it('reach all members that any node reports while there is neither a leader nor a majority', () => {
    members$.next({ b: 'b:1' });
    const report = { ...status('b', 'follower', { b: 'b:2', d: 'd:1', e: 'e:1' }), leader: null };
    const config = { voters: ['b', 'd', 'e'], newVoters: [], nonVoters: [] };
    socketOf('b').receive({ ...report, config });
    expect([...model.nodes.keys()].sort()).toEqual(['b', 'd', 'e']);
    expect(model.nodes.get('b')?.address).toBe('b:1');
    // The leader corrects the list.
    socketOf('d').open();
    socketOf('d').receive({ ...status('d', 'leader', { d: 'd:1', f: 'f:1' }), leader: 'd' });
    expect([...model.nodes.keys()].sort()).toEqual(['d', 'f']);
  });

  it('ignore reported members while a majority responds but has no leader', () => {
    const config = { voters: ['a', 'b'], newVoters: [], nonVoters: [] };
    for (const id of ['a', 'b']) {
      socketOf(id).receive({ ...status(id, 'follower', two), leader: null, config });
    }
    const more = status('b', 'follower', { ...two, d: 'd:1' });
    socketOf('b').receive({ ...more, leader: null, config });
    expect([...model.nodes.keys()]).toEqual(['a', 'b']);
  });

  it('are replaced when a node has a new address', () => {
    members$.next({ ...two, b: 'b:2' });
    expect(sockets.map(({ url }) => url).at(-1)).toBe('ws://b:2/live');
    expect(events.at(-1)).toEqual({ type: 'down', id: 'b' });
    expect(model.nodes.get('b')).toMatchObject({ address: 'b:2', send: null, status: null });
  });

  it('reset the clock offset when a node returns as another process', () => {
    const line = model.timeline.line('b');
    socketOf('b').receive({ ...status('b', 'follower', two), at: 9000 });
    const before = line.offsetMs;
    socketOf('a').receive(status('a', 'leader', { a: 'a:1' }));
    socketOf('a').receive(status('a', 'leader', two));
    socketOf('b').open();
    socketOf('b').receive({ ...status('b', 'follower', two), at: 10 });
    expect(line.offsetMs - before).toBeGreaterThan(8000);
    expect(line.views.slice(-3).map(({ state }) => state)).toEqual(['up', 'silent', 'up']);
  });
});

describe('a pending request', () => {
  it('fails at once when its connection is given up', () => {
    const outcomes: Outcome[] = [];
    requests
      .request({ type: 'put', key: 'k', value: 'v' })
      .subscribe((each) => outcomes.push(each));
    expect(socketOf('a').sent).toHaveLength(1);
    members$.next({ ...two, a: 'a:2' });
    expect(outcomes).toMatchObject([{ outcome: 'unknown', text: 'the connection to a was lost' }]);
  });

  it('is answered although another node is removed meanwhile', () => {
    const outcomes: Outcome[] = [];
    requests
      .request({ type: 'put', key: 'k', value: 'v' })
      .subscribe((each) => outcomes.push(each));
    socketOf('a').receive(status('a', 'leader', { a: 'a:1' }));
    socketOf('a').receive({ type: 'answer', id: 1, outcome: 'done', text: '' });
    expect(outcomes).toMatchObject([{ outcome: 'done', node: 'a' }]);
  });
});

it('the form for keys is shown only when a node reports a number of keys', () => {
  expect(model.isKeyValueStore).toBe(true);
  model = new Model();
  model.setMembers(two);
  const frame = { ...status('a', 'leader', two) };
  Reflect.deleteProperty(frame, 'keys');
  model.onConnectionEvent({ type: 'frame', id: 'a', frame }, 0);
  expect(model.isKeyValueStore).toBe(false);
});
