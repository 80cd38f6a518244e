/** Handshakes between nodes: identity, shared secret, limits (failures H1, H3). */
import { Subject } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import {
  codec,
  cleanups,
  cleanUp,
  until,
  Site,
  Node,
  vote,
  hello,
  Client,
  fakeServer,
  open,
  pair,
} from './websocket-nodes.js';

afterEach(cleanUp);

describe('a handshake', () => {
  it('identifies both nodes', async () => {
    const { servers, a } = await open();
    const client = new Client(servers, hello);
    await until(() => client.received.length > 0, 'the welcome');
    expect(client.received).toEqual(['["rxraft",2,"ours","a"]']);
    expect(a.events).toEqual([{ type: 'accepted', from: 'b' }]);
  });

  it('of a newer version is answered with the version of this node', async () => {
    const { servers } = await open();
    const client = new Client(servers, ['rxraft', 4, ...hello.slice(2), 'a new field']);
    await until(() => client.received.length > 0, 'the welcome');
    expect(client.received).toEqual(['["rxraft",3,"ours","a"]']);
  });

  it('tells the peer where others reach the node, which may have moved', async () => {
    const { a, b } = await pair({ address: 'db-1:7101' });
    await a.reaches('b', b, 'a');
    expect(b.of('accepted')).toEqual([{ type: 'accepted', from: 'a', address: 'db-1:7101' }]);
  });

  it.each([
    ['of another cluster', ['rxraft', 2, 'theirs', 'b', 'a', 'messages', '', ''], 'cluster', 'b'],
    [
      'meant for another node',
      ['rxraft', 2, 'ours', 'b', 'c', 'messages', '', ''],
      'receiver',
      'b',
    ],
    ['of an older version', ['rxraft', 1, 'whatever'], 'version', null],
    ['from the node itself', ['rxraft', 2, 'ours', 'a', 'a', 'messages', '', ''], 'sender', 'a'],
    ['from an unknown node', ['rxraft', 2, 'ours', 'z', 'a', 'messages', '', ''], 'sender', 'z'],
    ['for an unknown use', ['rxraft', 2, 'ours', 'b', 'a', 'gossip', ''], 'malformed', null],
    ['with a bad id', ['rxraft', 2, 'ours', '', 'a', 'messages', '', ''], 'malformed', null],
    ['of another protocol', { cluster: 'ours', from: 'b', to: 'a' }, 'malformed', null],
    ['that is too long', JSON.stringify(hello) + ' '.repeat(4096), 'malformed', null],
    ['with a long field', [...hello.slice(0, 7), 'x'.repeat(257)], 'malformed', null],
  ])('%s is rejected before any message is read (H1)', async (_, hello, reason, from) => {
    const { servers, a } = await open();
    const client = new Client(servers, hello);
    client.socket.on('open', () => client.socket.send(codec.encode(vote('b', 99))));
    await until(() => client.ended !== null, 'the end');
    expect(client.ended).toEqual([4001, reason]);
    expect(client.received).toEqual([JSON.stringify(['refused', reason])]);
    expect(a.events).toEqual([{ type: 'refused', from, reason }]);
    expect(a.inputs).toEqual([]);
  });

  it('from a cluster with other initial voters is rejected (D19)', async () => {
    const servers = new Site();
    await servers.open('a');
    await servers.open('b');
    const a = new Node(servers, 'a', { initialVoters: ['a', 'b', 'c'] });
    const b = new Node(servers, 'b', { initialVoters: ['a', 'b'] });
    a.send('b', vote('a'));
    b.send('a', vote('b'));
    await until(() => a.of('refused').length > 0 && b.of('disconnected').length > 0, 'a rejects b');
    expect(a.of('refused')[0]).toMatchObject({ from: 'b', reason: 'initialVoters' });
    expect(b.of('disconnected')[0]).toMatchObject({ cause: 'refused: initialVoters' });
    expect([a.inputs, b.inputs]).toEqual([[], []]);
  });

  it.each([
    ['in another order', ['b', 'a', 'c']],
    ['unknown to a node that joined later', undefined],
  ])('with the same initial voters succeeds, %s (D19)', async (_, initialVoters) => {
    const servers = new Site();
    await servers.open('a');
    await servers.open('b');
    const a = new Node(servers, 'a', { initialVoters: ['a', 'b', 'c'] });
    const b = new Node(servers, 'b', { initialVoters });
    await a.reaches('b', b, 'a');
    await b.reaches('a', a, 'b');
    expect([...a.of('refused'), ...b.of('refused')]).toEqual([]);
  });

  it('without the shared secret is rejected (H3)', async () => {
    const { servers, a } = await open({ token: 'secret' });
    for (const token of ['', 'secreT', 'secret ']) {
      const client = new Client(servers, [...hello.slice(0, 6), token, '']);
      await until(() => client.ended !== null, 'the end');
      expect(client.ended).toEqual([4001, 'token']);
    }
    const client = new Client(servers, [...hello.slice(0, 6), 'secret', '']);
    await until(() => client.received.length > 0, 'the welcome');
    expect(a.of('accepted')).toHaveLength(1);
  });

  it('with the shared secret succeeds', async () => {
    const { a, b } = await pair({ token: 'secret' });
    await a.reaches('b', b, 'a');
    expect(b.inputs[0]).toEqual({ type: 'received', message: vote('a') });
  });

  it('that takes too long is reported', async () => {
    const { servers, a } = await open({ handshakeTimeoutMs: 50 });
    const client = new Client(servers, hello);
    client.socket.removeAllListeners('open');
    await until(() => client.ended !== null, 'the end');
    expect(a.events).toEqual([{ type: 'refused', from: null, reason: 'late' }]);
  });

  it('that is too long is rejected before its end (H10)', async () => {
    const { servers, a } = await open({ handshakeTimeoutMs: 60_000 });
    const client = new Client(servers, hello);
    client.socket.removeAllListeners('open');
    client.socket.on('open', () => client.socket.send(new Uint8Array(60_000), { fin: false }));
    await until(() => client.ended !== null, 'the end');
    expect(a.events).toEqual([{ type: 'refused', from: null, reason: 'malformed' }]);
  });

  it('is limited in number at a time, to half of the limit for one address', async () => {
    const { servers, a } = await open({ maxPendingHandshakes: 4 });
    const silent = [0, 1].map(() => new Client(servers, 'nothing'));
    for (const each of silent) each.socket.removeAllListeners('open');
    await until(() => silent.every(({ socket }) => socket.readyState === 1), 'two are open');
    const third = new Client(servers, hello);
    await until(() => third.ended !== null, 'the end of the third');
    expect(a.events).toEqual([{ type: 'refused', from: null, reason: 'overloaded' }]);
    silent[0]?.socket.terminate();
    await until(() => {
      const next = new Client(servers, hello);
      return next.received.length > 0 || a.of('accepted').length > 0;
    }, 'a new handshake is accepted');
  });

  it('is not pending after it has succeeded', async () => {
    const { servers, a } = await open({ maxPendingHandshakes: 1 });
    servers.ports.set('c', 9);
    for (const from of ['b', 'c']) {
      const client = new Client(servers, ['rxraft', 2, 'ours', from, 'a', 'messages', '', '']);
      await until(() => client.received.length > 0 || client.ended !== null, 'an answer');
    }
    expect(a.events).toEqual([
      { type: 'accepted', from: 'b' },
      { type: 'accepted', from: 'c' },
    ]);
  });

  it('from a web page is refused by acceptPeers (H3)', async () => {
    const { servers, a } = await open();
    const client = new Client(servers, hello, { origin: 'http://127.0.0.1' });
    await until(() => client.ended !== null, 'the end');
    expect(client.ended).toEqual([0, 'Unexpected server response: 403']);
    expect(a.events).toEqual([]);
  });

  it('from a web page is rejected by the network (H3)', async () => {
    const servers = new Site();
    const server = await servers.open('a');
    servers.ports.set('b', 9);
    const sockets$ = new Subject<{ socket: WebSocket; request: never }>();
    const owner = new WebSocketServer({ server, path: '/peer' });
    cleanups.push(() => owner.close());
    owner.on('connection', (socket, request) =>
      sockets$.next({ socket, request: request as never }),
    );
    const a = new Node(servers, 'a', { sockets: sockets$ });
    const client = new Client(servers, hello, { origin: 'http://127.0.0.1' });
    await until(() => client.ended !== null, 'the end');
    expect(a.events).toEqual([{ type: 'refused', from: null, reason: 'origin' }]);
  });

  it('is verified by the node that connects', async () => {
    const answers: [string, string][] = [
      ['["rxraft",2,"theirs","b"]', 'refused: cluster'],
      ['["rxraft",2,"ours","c"]', 'refused: receiver'],
      ['["rxraft",1,"ours","b"]', 'refused: version'],
      ['["refused","token"]', 'refused: token'],
      ['hello', 'refused: malformed'],
    ];
    const { servers, a } = await open();
    const server = await fakeServer(servers);
    let answer = '';
    const taken: boolean[] = [];
    server.on('connection', (socket) => {
      socket.on('message', (_, isBinary) => {
        taken.push(isBinary);
        socket.send(answer);
      });
    });
    for (const [hello, cause] of answers) {
      answer = hello;
      a.events.length = 0;
      await until(() => {
        a.send('b', vote('a'));
        return a.of('disconnected').some((event) => event.cause === cause);
      }, cause);
      expect(a.of('connected')).toEqual([]);
    }
    expect(taken).not.toContain(true);
  });
});
