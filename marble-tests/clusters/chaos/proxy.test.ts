/** Checks that the proxy really injects the faults. */
import type { AddressInfo, Server, Socket } from 'node:net';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { until } from '../processes/cluster.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { clear, LinkProxy } from './proxy.js';

/** Enough time for bytes to pass a clear link. */
const momentMs = 100;

/** One end of a connection, and the text that it has received. */
class End {
  text = '';
  isClosed = false;

  constructor(readonly socket: Socket) {
    socket.on('data', (bytes) => (this.text += bytes.toString()));
    socket.on('error', () => undefined);
    socket.on('close', () => (this.isClosed = true));
  }
}

/** Where the proxy listens. */
const host = '127.0.1.1';

let server: Server;
let port: number;
let proxy: LinkProxy;
/** The connections that the server has accepted. */
let accepted: End[];
let clients: End[];

beforeEach(async () => {
  accepted = [];
  clients = [];
  server = createServer((socket) => accepted.push(new End(socket)));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  ({ port } = server.address() as AddressInfo);
  proxy = await LinkProxy.open(host, port, new Random(1));
});

afterEach(async () => {
  for (const { socket } of [...clients, ...accepted]) socket.destroy();
  await proxy.close();
  await new Promise((resolve) => server.close(resolve));
});

function openClient(): End {
  const end = new End(connect(port, host));
  clients.push(end);
  return end;
}

async function connected(): Promise<readonly [End, End]> {
  const count = accepted.length;
  const near = openClient();
  await until('it is accepted', async () => accepted.length > count);
  return [near, accepted[count] as End];
}

describe('the proxy', () => {
  it('clear: forwards bytes and closes in both directions', async () => {
    const [near, far] = await connected();
    near.socket.write('there');
    far.socket.write('back');
    await until('both have the bytes', async () => far.text === 'there' && near.text === 'back');
    far.socket.destroy();
    await until('the client is closed', async () => near.isClosed);
    const [other, end] = await connected();
    other.socket.destroy();
    await until('the server is closed', async () => end.isClosed);
    expect([far.text, near.text]).toEqual(['there', 'back']);
  });

  it('cut: resets open and new connections', async () => {
    const [near, far] = await connected();
    proxy.set({ type: 'cut' });
    await until('both are closed', async () => near.isClosed && far.isClosed);
    const late = openClient();
    await until('the new connection is reset', async () => late.isClosed);
    proxy.set(clear);
    const [again, end] = await connected();
    again.socket.write('again');
    await until('the bytes arrive', async () => end.text === 'again');
    expect(accepted.length).toBe(2);
  });

  it('held: delays all bytes until the link is clear', async () => {
    const [near, far] = await connected();
    proxy.set({ type: 'held' });
    near.socket.write('one ');
    near.socket.end('two');
    far.socket.write('back');
    const late = openClient();
    late.socket.write('from the start');
    await sleep(momentMs);
    expect([far.text, near.text, near.isClosed]).toEqual(['', '', false]);
    expect(accepted.map(({ text }) => text).join('')).toBe('');
    proxy.set(clear);
    await until('all bytes arrive', async () => far.text === 'one two' && near.text === 'back');
    await until(
      'the bytes of the new connection arrive',
      async () => accepted[1]?.text === 'from the start',
    );
    await until('the server is closed', async () => far.isClosed);
  });

  it('swallowed: leaves connections half open, also when the link is clear again', async () => {
    const [near, far] = await connected();
    proxy.set({ type: 'swallowed' });
    near.socket.write('lost');
    const fromTheStart = openClient();
    fromTheStart.socket.write('lost');
    await sleep(momentMs);
    proxy.set(clear);
    near.socket.write('lost as well');
    fromTheStart.socket.write('lost as well');
    await sleep(momentMs);
    near.socket.destroy();
    await sleep(momentMs);
    expect(accepted.map(({ text }) => text).join('')).toBe('');
    expect([far.isClosed, fromTheStart.isClosed]).toEqual([false, false]);
    const [again, end] = await connected();
    again.socket.write('new');
    await until('the bytes of a new connection arrive', async () => end.text === 'new');
    proxy.reset();
    await until('a reset closes them', async () => far.isClosed && fromTheStart.isClosed);
  });

  it('slow: delays bytes, and keeps their order', async () => {
    const [near, far] = await connected();
    proxy.set({ type: 'slow', delayMs: 100, spreadMs: 50 });
    const begin = performance.now();
    for (const digit of '0123456789') {
      near.socket.write(digit);
      await sleep(5);
    }
    near.socket.end();
    await until('all bytes arrive', async () => far.text.length === 10 && far.isClosed);
    expect(far.text).toBe('0123456789');
    expect(performance.now() - begin).toBeGreaterThan(100);
  });
});
