/** Over WebSockets, heartbeats pass the entries that are under way. */
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { VirtualTimeScheduler } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import { Backlog } from '../../adapters/network/websocket/backlog.js';
import { at, call } from '../../adapters/tools/testing/alphabet.js';
import { emptyEntries, entriesOf } from '../../lib/entries.js';
import type { AppendEntriesCall } from '../../lib/message.js';
import { cleanUp, fakeServer, open, pair, until, welcome } from './websocket-nodes.js';

afterEach(cleanUp);

/** A call of `a` with one entry after this index, or with none. */
function callAfter(index: number, hasEntry: boolean, term = 1): AppendEntriesCall<Uint8Array> {
  const command = { type: 'command', command: Uint8Array.of(7) } as const;
  return { ...call('a', term), entries: entriesOf(at(term, index), hasEntry ? [command] : []) };
}

// `e5`: an entry after index 5. `h6`: a heartbeat after index 6. `term`: a new term begins.
// `pong` answers the backlog's ping, and `pulse` another one. Steps are 75 ms apart, unless `+`.
it.each([
  ['sends nothing on an idle link', 'h5 h5', ''],
  ['sends only a ping on a fast link', 'e5 pong h6 h6', 'ping'],
  ['names the position before the entries', 'e5 h6 e6 h7 pong', 'ping 5 5 5'],
  ['moves on with the entries that have arrived', 'e5 e6 pong h7 h7 pong h7', 'ping 5 ping 6'],
  ['goes back with the leader', 'e5 h3 e3 h4', 'ping 3 3 3'],
  ['names no position of an earlier term', 'e5 e6 term e9 h10', 'ping 5 9 9'],
  ['ignores the pong of another ping', 'e5 pulse h6', 'ping 5'],
  ['is not busier than the heartbeats', 'e5 +e6 +e7 +pong +e8 h9 +h9 h9 +h9', 'ping ping 6'],
])('a backlog %s', (_, steps, expected) => {
  const scheduler = new VirtualTimeScheduler();
  const sent: (string | number | undefined)[] = [];
  let [term, pingText] = [1, ''];
  const ping = (text: string): void => {
    pingText = text;
    sent.push('ping');
  };
  const socket = Object.assign(new EventEmitter(), { ping });
  const backlog = new Backlog(socket as never, scheduler);
  for (const step of steps.split(' ')) {
    const [, isAtOnce, name, index] = /^(\+?)([a-z]+)(\d*)$/.exec(step) ?? [];
    if (!isAtOnce) scheduler.frame += 75;
    if (name === 'term') term += 1;
    else if (!index) socket.emit('pong', Buffer.from(name === 'pong' ? pingText : ''));
    else sent.push(backlog.onSent(callAfter(Number(index), name === 'e', term))?.index);
  }
  expect(sent.filter((each) => each !== undefined).join(' ')).toBe(expected);
});

describe('while a peer reads no entries', () => {
  const fields = { clusterId: 7, triedAfter: 0, initialDigest: 9 };

  async function stalled() {
    // No ping of the pulse ends the paused connection.
    const { servers, a, b } = await pair({ pingMs: 600_000 });
    const sockets: Socket[] = [];
    servers.servers.get('b')?.on('connection', (socket) => sockets.push(socket));
    const calls = () =>
      b.inputs.flatMap((input) =>
        'message' in input ? [input.message] : [],
      ) as AppendEntriesCall[];
    const sendUntilArrived = (message: AppendEntriesCall<Uint8Array>): Promise<void> =>
      until(() => {
        a.send('b', { ...message, ...fields });
        return calls().some(({ round }) => round === message.round);
      }, 'a call of this round arrives');
    await sendUntilArrived({ ...callAfter(5, false), round: 1 });
    sockets[0]?.pause();
    a.send('b', { ...callAfter(5, true), ...fields, round: 2 });
    const heartbeat = { ...callAfter(6, false), round: 3, commitIndex: 6 };
    await sendUntilArrived(heartbeat);
    return { servers, a, b, sockets, calls, heartbeat, sendUntilArrived };
  }

  it('it gets heartbeats with all fields of the calls, and later the calls', async () => {
    const { a, b, sockets, calls, heartbeat } = await stalled();
    expect(calls().at(-1)).toEqual({ ...heartbeat, ...fields, entries: emptyEntries(at(1, 5)) });
    expect(calls().map(({ round }) => round)).not.toContain(2);
    sockets[0]?.resume();
    await expect.poll(calls).toContainEqual({ ...heartbeat, ...fields });
    expect(calls()).toContainEqual({ ...callAfter(5, true), ...fields, round: 2 });
    expect([a.of('connected').length, b.of('accepted').length]).toEqual([1, 1]);
  });

  it('a lost connection for heartbeats is opened again', async () => {
    const { sockets, heartbeat, sendUntilArrived } = await stalled();
    sockets[1]?.destroy();
    await sendUntilArrived({ ...heartbeat, round: 4 });
    expect(sockets).toHaveLength(3);
  });

  it.each(['the connection for messages', 'the network'])('they end with %s', async (ended) => {
    const { servers, a, sockets } = await stalled();
    if (ended === 'the network') a.subscription.unsubscribe();
    sockets[0]?.destroy();
    await expect.poll(() => servers.connections('b')).toBe(0);
  });
});

it('a peer with version 2 of the protocol gets one connection, and no ping', async () => {
  const { servers, a } = await open({ pingMs: 600_000 });
  const server = await fakeServer(servers);
  let [frames, pings] = [0, 0];
  server.on('connection', (socket) => {
    socket.on('message', () => (frames += 1)).on('ping', () => (pings += 1));
    socket.send(welcome);
  });
  await until(() => {
    a.send('b', callAfter(5, true));
    return frames > 20;
  }, 'calls arrive');
  expect([await servers.connections('b'), pings]).toEqual([1, 0]);
});
