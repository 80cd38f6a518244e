/** Several groups on one port: routing, guards, limits, restarts, and two groups of one name. */
import type { Server } from 'node:http';
import type { Observable } from 'rxjs';
import {
  catchError,
  concat,
  defer,
  filter,
  map,
  merge,
  mergeMap,
  repeat,
  retry,
  share,
  startWith,
  Subject,
  switchMap,
  take,
  takeUntil,
  tap,
} from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import type { PeerSocket } from '../../adapters/network/websocket/websocket-network.js';
import { acceptPeers } from '../../adapters/network/websocket/websocket-network.js';
import { clusterOf } from '../../lib/cluster-config.js';
import type { Action, Options } from './websocket-nodes.js';
import { cleanups, cleanUp, Client, codec, Node, Site, until, vote } from './websocket-nodes.js';

afterEach(cleanUp);

type Sockets = Observable<PeerSocket>;

/** Returns a function that gives the option `sockets` of the next group. */
type Sharing = (server: Server) => () => Sockets;

const same = (sockets: Sockets) => () => sockets;

function ownSockets(server: Server): Sockets {
  const socket$ = new Subject<PeerSocket>();
  const owner = new WebSocketServer({ server, path: '/peer' });
  owner.on('connection', (socket, request) => socket$.next({ socket, request }));
  cleanups.push(() => owner.close());
  return socket$;
}

const onAcceptPeers: [string, Sharing][] = [
  ['one acceptPeers', (server) => same(acceptPeers(server))],
  ['an acceptPeers each', (server) => () => acceptPeers(server)],
];
const onOwnStream: [string, Sharing][] = [
  [
    'an acceptPeers each, behind tap, filter and map',
    (server) => () =>
      acceptPeers(server).pipe(
        tap(() => undefined),
        filter(() => true),
        map((opened) => ({ ...opened })),
      ),
  ],
  ['acceptPeers behind share', (server) => same(acceptPeers(server).pipe(share()))],
  ['a Subject of the user', (server) => same(ownSockets(server))],
];

/** The server of node `a`. Node `b` is only a client. */
async function site(): Promise<{ servers: Site; server: Server }> {
  const servers = new Site();
  const server = await servers.open('a');
  await servers.open('b');
  return { servers, server };
}

const helloTo = (cluster: string, to = 'a') => ['rxraft', 2, cluster, 'b', to, 'messages', '', ''];

const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

async function answered(client: Client): Promise<Client> {
  await until(() => client.received.length > 0 || client.ended !== null, 'an answer');
  return client;
}

async function endOf(client: Client): Promise<Client['ended']> {
  await until(() => client.ended !== null, 'the end');
  return client.ended;
}

async function silentClient(servers: Site): Promise<Client> {
  const client = new Client(servers, 'nothing');
  client.socket.removeAllListeners('open');
  await until(() => client.socket.readyState !== WebSocket.CONNECTING, 'it is open');
  return client;
}

async function expectToReach(client: Client, inputs: readonly unknown[]): Promise<void> {
  const before = inputs.length;
  (await answered(client)).socket.send(codec.encode(vote('b')));
  await until(() => inputs.length > before || client.ended !== null, 'a message or the end');
  expect(client.ended).toBeNull();
}

describe.each([...onAcceptPeers, ...onOwnStream])('groups on %s', (_, sharing) => {
  async function groups(options: Options = {}) {
    const { servers, server } = await site();
    const sockets = sharing(server);
    const start = (cluster: string, more: Options = {}) =>
      new Node(servers, 'a', { cluster, sockets: sockets(), ...options, ...more });
    return { servers, start, x: start('x'), y: start('y') };
  }

  it('get only their own messages and snapshots', async () => {
    const { servers, x, y } = await groups();
    const config = clusterOf(['a', 'b']);
    for (const [cluster, group, term] of [['x', x, 1] as const, ['y', y, 2] as const]) {
      const b = new Node(servers, 'b', { cluster });
      const snapshot = { position: { term, index: 5 }, config, data: Uint8Array.of(term) };
      b.send('a', vote('b', term));
      await until(() => group.inputs.length > 0, 'the message');
      b.action$.next({ type: 'installSnapshot', to: 'a', term, snapshot });
      await until(() => b.inputs.length > 0, 'the end of the transfer');
      expect(b.events.map(({ type }) => type)).toEqual(['connected']);
    }
    for (const [group, term] of [[x, 1] as const, [y, 2] as const]) {
      expect(group.inputs).toMatchObject([
        { type: 'received', message: { term } },
        { type: 'snapshotReceived', term, snapshot: { data: Uint8Array.of(term) } },
      ]);
      expect(group.events.map(({ type }) => type)).toEqual(['accepted', 'accepted']);
    }
  });

  it('keep open and pending connections while another group restarts', async () => {
    const { servers, start, x, y } = await groups();
    const toX = await answered(new Client(servers, helloTo('x')));
    const toY = await answered(new Client(servers, helloTo('y')));
    const pending = await silentClient(servers);
    x.subscription.unsubscribe();
    await endOf(toX);
    await expectToReach(toY, y.inputs);
    pending.socket.send(JSON.stringify(helloTo('y')));
    await expectToReach(pending, y.inputs);
    const again = start('x');
    await expectToReach(new Client(servers, helloTo('x')), again.inputs);
    expect([again.errors, y.errors, y.of('refused')]).toEqual([[], [], []]);
  });

  it.each([
    ['for a cluster that none has', helloTo('z'), 'b', 'cluster'],
    ['that is malformed', 'nonsense', null, 'malformed'],
  ])('all report a handshake %s, which is refused once', async (_, hello, from, reason) => {
    const { servers, x, y } = await groups();
    const client = new Client(servers, hello);
    expect(await endOf(client)).toEqual([4001, reason]);
    expect(client.received).toEqual([JSON.stringify(['refused', reason])]);
    for (const { events } of [x, y]) expect(events).toEqual([{ type: 'refused', from, reason }]);
  });

  it('each check their own token', async () => {
    const { servers, start, x } = await groups();
    const z = start('z', { token: 'secret' });
    expect(await endOf(new Client(servers, helloTo('z')))).toEqual([4001, 'token']);
    expect([x.events, z.events]).toEqual([[], [{ type: 'refused', from: 'b', reason: 'token' }]]);
  });

  it('add up their limits of pending handshakes', async () => {
    const { servers, x, y } = await groups({ maxPendingHandshakes: 2, handshakeTimeoutMs: 60_000 });
    const silent = [await silentClient(servers), await silentClient(servers)];
    expect(await endOf(new Client(servers, helloTo('y')))).toEqual([4001, 'overloaded']);
    expect(silent.map(({ ended }) => ended)).toEqual([null, null]);
    for (const { events } of [x, y]) expect(events).toMatchObject([{ reason: 'overloaded' }]);
    // This handshake counts for x, and y frees its place.
    silent[0]?.socket.send(JSON.stringify(helloTo('y')));
    await until(() => y.of('accepted').length > 0, 'the handshake');
    await expectToReach(new Client(servers, helloTo('x')), x.inputs);
  });

  it('close a connection whose handshake is late or too long', async () => {
    const late = await groups({ handshakeTimeoutMs: 50 });
    await endOf(await silentClient(late.servers));
    expect(late.y.events).toEqual([{ type: 'refused', from: null, reason: 'late' }]);
    const long = await groups({ handshakeTimeoutMs: 60_000 });
    const client = await silentClient(long.servers);
    client.socket.send(new Uint8Array(60_000), { fin: false });
    await endOf(client);
    expect(long.y.events).toEqual([{ type: 'refused', from: null, reason: 'malformed' }]);
  });

  it('connect all at once, 35 of them, without a refusal or a warning', async () => {
    const warn = vi.spyOn(process, 'emitWarning');
    cleanups.push(() => warn.mockRestore());
    const { servers, start } = await groups({ handshakeTimeoutMs: 60_000 });
    const all = Array.from({ length: 35 }, (_, at) => start(`g${at}`));
    const clients = await Promise.all(all.map(() => silentClient(servers)));
    clients.forEach(({ socket }, at) => socket.send(JSON.stringify(helloTo(`g${at}`))));
    await Promise.all(clients.map(answered));
    expect(all.map(({ events }) => events)).toEqual(
      all.map(() => [{ type: 'accepted', from: 'b' }]),
    );
    expect(await endOf(new Client(servers, helloTo('z')))).toEqual([4001, 'cluster']);
    expect(warn).not.toHaveBeenCalled();
  });
});

describe('an acceptPeers for each group', () => {
  it('keeps its own isPeer', async () => {
    const { servers, server } = await site();
    const start = (cluster: string) => {
      const sockets = acceptPeers(server, { isPeer: ({ headers }) => headers.key === cluster });
      return new Node(servers, 'a', { cluster, sockets });
    };
    const [x, y] = [start('x'), start('y')];
    const client = (cluster: string, key: string) =>
      new Client(servers, helloTo(cluster), { headers: { key } });
    expect(await endOf(client('x', 'none'))).toEqual([0, 'Unexpected server response: 401']);
    expect(await endOf(client('x', 'y'))).toEqual([4001, 'cluster']);
    expect(x.events).toEqual([]);
    await expectToReach(client('x', 'x'), x.inputs);
    await expectToReach(client('y', 'y'), y.inputs);
    x.subscription.unsubscribe();
    expect(await endOf(client('x', 'x'))).toEqual([0, 'Unexpected server response: 401']);
    y.subscription.unsubscribe();
    expect(server.listenerCount('upgrade')).toBe(0);
  });

  it('is refused with another maxPayload, unless the others stop', async () => {
    const { servers, server } = await site();
    const start = (cluster: string, maxPayload: number) =>
      new Node(servers, 'a', { cluster, sockets: acceptPeers(server, { maxPayload }) });
    const [x, y] = [start('x', 5000), start('y', 1000)];
    await nextTurn();
    expect(y.errors).toEqual([expect.any(RangeError)]);
    expect(String(y.errors)).toMatch(/maxPayload: 1000.*5000.*same/);
    await expectToReach(new Client(servers, helloTo('x')), x.inputs);
    const again = start('x', 1000);
    x.subscription.unsubscribe();
    const client = await answered(new Client(servers, helloTo('x')));
    client.socket.send(new Uint8Array(1001));
    await endOf(client);
    expect([again.errors, again.of('dropped')]).toMatchObject([[], [{ reason: 'tooLarge' }]]);
  });
});

describe('a second group of one name', () => {
  it.each(onAcceptPeers)('on %s is refused at once, and the first runs on', async (_, sharing) => {
    const { servers, server } = await site();
    const sockets = sharing(server);
    const first = new Node(servers, 'a', { sockets: sockets() });
    const client = await answered(new Client(servers, helloTo('ours')));
    const second = new Node(servers, 'a', { sockets: sockets() });
    await nextTurn();
    expect(second.errors).toEqual([expect.any(RangeError)]);
    expect(String(second.errors)).toMatch(/"ours".*Give each group its own name/);
    await expectToReach(client, first.inputs);
    await expectToReach(new Client(servers, helloTo('ours')), first.inputs);
    expect(first.errors).toEqual([]);
  });

  it.each(onOwnStream)('on %s is refused when a peer connects', async (_, sharing) => {
    const { servers, server } = await site();
    const sockets = sharing(server);
    const first = new Node(servers, 'a', { sockets: sockets() });
    const second = new Node(servers, 'a', { sockets: sockets() });
    const client = new Client(servers, helloTo('ours'));
    await until(() => second.errors.length > 0, 'the refusal');
    expect(second.errors).toEqual([expect.any(RangeError)]);
    await expectToReach(client, first.inputs);
    expect(first.errors).toEqual([]);
  });
});

describe('as in 0.6,', () => {
  it('one name can run on two servers', async () => {
    const [one, other] = [await site(), await site()];
    const nodes = [new Node(one.servers, 'a'), new Node(other.servers, 'a')] as const;
    await expectToReach(new Client(other.servers, helloTo('ours')), nodes[1].inputs);
    expect(nodes.flatMap(({ errors }) => errors)).toEqual([]);
  });

  it('a filter can divide one server among the nodes of a cluster', async () => {
    const { servers, server } = await site();
    const socket$ = acceptPeers(server);
    servers.servers.set('c', server);
    const nodes = ['a', 'c'].map((id) => {
      const sockets = socket$.pipe(filter(({ request }) => request.headers.host === id));
      return [id, new Node(servers, id, { sockets })] as const;
    });
    for (const [host, { inputs, errors }] of nodes) {
      const client = new Client(servers, helloTo('ours', host), { headers: { host } });
      await expectToReach(client, inputs);
      expect(errors).toEqual([]);
    }
  });

  it('a filter can keep two groups of one name apart', async () => {
    const { servers, server } = await site();
    const socket$ = acceptPeers(server);
    const groups = ['one', 'other'].map((host) => {
      const sockets = socket$.pipe(filter(({ request }) => request.headers.host === host));
      return [host, new Node(servers, 'a', { sockets })] as const;
    });
    for (const [host, { inputs }] of groups) {
      await expectToReach(new Client(servers, helloTo('ours'), { headers: { host } }), inputs);
    }
    await nextTurn();
    for (const [, { inputs, errors }] of groups) expect([inputs.length, errors]).toEqual([1, []]);
  });

  it('two subscribers of one network both get its messages', async () => {
    const { servers } = await site();
    const input$ = new Subject<Action>().pipe(servers.adapter('a'));
    const inputs: unknown[] = [];
    const subscriptions = [0, 1].map(() => input$.subscribe((input) => inputs.push(input)));
    cleanups.push(() => subscriptions.forEach((each) => each.unsubscribe()));
    await expectToReach(new Client(servers, helloTo('ours')), inputs);
    expect(inputs).toHaveLength(2);
  });

  it('a group can merge two acceptPeers', async () => {
    const { servers, server } = await site();
    const sockets = merge(acceptPeers(server), acceptPeers(server));
    const { inputs } = new Node(servers, 'a', { sockets });
    await expectToReach(new Client(servers, helloTo('ours')), inputs);
    expect(inputs).toHaveLength(1);
  });

  it('the only group tells its peers that it stops', async () => {
    const { servers } = await site();
    const node = new Node(servers, 'a');
    const client = await answered(new Client(servers, helloTo('ours')));
    node.subscription.unsubscribe();
    expect(await endOf(client)).toEqual([1001, 'the node is stopping']);
  });
});

describe.each([...onAcceptPeers, ...onOwnStream])('a group on %s restarts', (_, sharing) => {
  type Input$ = Observable<unknown>;
  /** `node` starts a node, whose actions end as the given stream does. */
  type Restart = (node: (end$: Observable<never>) => Input$, now$: Subject<void>) => Input$;
  const never$ = new Subject<never>();
  const completing = (now$: Subject<void>) => never$.pipe(takeUntil(now$));
  const failing = (now$: Subject<void>) =>
    now$.pipe(
      take(1),
      map(() => {
        throw new Error('planned');
      }),
    );

  it.each<[string, Restart]>([
    ['retry', (node, now$) => node(failing(now$)).pipe(retry(1))],
    ['retry behind share', (node, now$) => node(failing(now$)).pipe(share(), retry(1))],
    ['repeat', (node, now$) => node(completing(now$)).pipe(repeat(2))],
    ['catchError', (node, now$) => node(failing(now$)).pipe(catchError(() => node(never$)))],
    ['concat', (node, now$) => concat(node(completing(now$)), node(never$))],
    [
      'switchMap',
      (node, now$) =>
        now$.pipe(
          startWith(null),
          switchMap(() => node(never$)),
        ),
    ],
    [
      'a start before the stop',
      (node, now$) =>
        now$.pipe(
          startWith(null),
          mergeMap(() => node(completing(now$))),
        ),
    ],
  ])('through %s', async (_, restart) => {
    const { servers, server } = await site();
    const sockets = sharing(server);
    const now$ = new Subject<void>();
    const node = (end$: Observable<never>) =>
      defer(() => end$.pipe(servers.adapter('a', { sockets: sockets() })));
    const [inputs, errors]: [unknown[], unknown[]] = [[], []];
    const subscription = restart(node, now$).subscribe({
      next: (input) => inputs.push(input),
      error: (error: unknown) => errors.push(error),
    });
    cleanups.push(() => subscription.unsubscribe());
    const before = await answered(new Client(servers, helloTo('ours')));
    now$.next();
    await endOf(before);
    await expectToReach(new Client(servers, helloTo('ours')), inputs);
    expect([inputs.length, errors]).toEqual([1, []]);
  });
});
