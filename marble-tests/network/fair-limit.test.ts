/** One client can't use up what others need. */
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { connect } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { FairLimit } from '../../adapters/network/fair-limit.js';
import {
  addressOf,
  isSpare,
  limitConnections,
} from '../../adapters/network/websocket/fair-limit.js';

describe('a limit', () => {
  it('gives an address as much as it leaves to others', () => {
    const limit = new FairLimit(64);
    const takeAll = (address: string): number => {
      let taken = 0;
      while (limit.take(address)) taken += 1;
      return taken;
    };
    expect(['a', 'b', 'c', 'a'].map(takeAll)).toEqual([32, 16, 8, 0]);
    limit.add('a', -32);
    expect(takeAll('d')).toBe(20);
  });

  it('gives all of it to a single request, and nothing beyond', () => {
    const limit = new FairLimit(10);
    expect(limit.take('a', 11)).toBe(false);
    expect(limit.take('a', 10)).toBe(true);
    expect(limit.take('b')).toBe(false);
  });
});

it.each([
  ['10.0.0.1', '10.0.0.1'],
  ['::ffff:10.0.0.1', '10.0.0.1'],
  ['2001:db8:1:2:3:4:5:6', '2001:db8:1:2'],
  ['2001:db8::6', '2001:db8:0:0'],
  ['1::3:4:5:6:7:8', '1:0:3:4'],
  ['::1', '0:0:0:0'],
  [undefined, ''],
])('the client %s has the address %s', (remoteAddress, address) => {
  expect(addressOf({ remoteAddress })).toBe(address);
});

describe('connections', () => {
  let server: Server;
  const sockets: Socket[] = [];

  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    await new Promise((resolve) => server.close(resolve));
  });

  /** For 8 connections, 32 beyond the share of their address, and 64 files. */
  async function open(): Promise<void> {
    server = createServer((request, response) => {
      response.end(isSpare(request.socket) ? 'spare' : 'usual');
    });
    limitConnections(server, 104);
    await new Promise<void>((resolve) => server.listen(0, '0.0.0.0', resolve));
  }

  /** Opens a connection, and resolves with its kind. */
  async function connectFrom(localAddress: string): Promise<string> {
    const { port } = server.address() as AddressInfo;
    const socket = connect({ port, host: '127.0.0.1', localAddress });
    sockets.push(socket);
    socket.on('error', () => undefined);
    socket.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n');
    const reply = await new Promise((resolve) => socket.once('data', resolve));
    return String(reply).slice(-5);
  }

  it('beyond the share of an address are only for other nodes and health checks', async () => {
    await open();
    const kinds: string[] = [];
    for (let at = 0; at < 6; at += 1) kinds.push(await connectFrom('127.0.0.1'));
    expect(kinds).toEqual(['usual', 'usual', 'usual', 'usual', 'spare', 'spare']);
    sockets[0]?.destroy();
    await expect.poll(() => connectFrom('127.0.0.1')).toBe('usual');
    expect(await connectFrom('127.0.0.2')).toBe('usual');
  });

  it('beyond the share of an address close the oldest of these', async () => {
    await open();
    for (let at = 0; at < 4 + 32 + 3; at += 1) await connectFrom('127.0.0.1');
    const closed = (): number[] =>
      sockets.flatMap((socket, at) => (socket.readableEnded || socket.destroyed ? [at] : []));
    await expect.poll(closed).toEqual([4, 5, 6]);
  });
});
