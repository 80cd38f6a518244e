/** Addresses without a valid certificate or token get few TLS handshakes. */
import { Server, Socket } from 'node:net';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { HandshakeLimit } from '../../../../adapters/node/server/security/handshake-limit.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const from = (value: string) => Object.defineProperty(new Socket(), 'remoteAddress', { value });

it('addresses take turns, with a pause after each handshake', () => {
  let order = '';
  const server = new Server(({ remoteAddress = '' }) => (order += remoteAddress));
  new HandshakeLimit().protect(server);
  for (const address of 'aaaabbbc') server.emit('connection', from(address));
  expect(order).toBe('a');
  vi.advanceTimersByTime(1000);
  expect(order).toBe('aabcabab');
});

function limited() {
  const limit = new HandshakeLimit(Date.now);
  const begun: Socket[] = [];
  const server = new Server((socket) => begun.push(socket));
  limit.protect(server);
  /** Returns how many of the new connections get a handshake within the time. */
  const connect = (address: string, count: number, ms: number): number => {
    const sockets = Array.from({ length: count }, () => from(address));
    for (const socket of sockets) server.emit('connection', socket);
    vi.advanceTimersByTime(ms);
    return sockets.filter((socket) => begun.includes(socket)).length;
  };
  return { limit, begun, connect };
}

it('an address gets few handshakes, and all once a client has authenticated', () => {
  const { limit, begun, connect } = limited();
  expect(connect('a', 100, 500)).toBe(11);
  limit.onAuthenticated(from('a'));
  expect(begun).toHaveLength(100);
  expect(connect('a', 100, 0)).toBe(100);
});

it('flooding addresses share one handshake a second, and health checks go on', () => {
  const { begun, connect } = limited();
  for (const address of 'abc') connect(address, 100, 1000);
  begun.length = 0;
  for (let half = 0; half < 40; half += 1) {
    for (const address of 'abc') connect(address, 2, 0);
    expect(connect('supervisor', 1, 500)).toBe(1);
  }
  expect(begun).toHaveLength(40 + 20);
});

it('a new connection of a flooding address does not wait for the older ones', () => {
  const { connect } = limited();
  connect('a', 1000, 500);
  expect(connect('a', 1, 1000)).toBe(1);
});

it('an address gets its tokens again ten seconds after a flood', () => {
  const { connect } = limited();
  connect('a', 1000, 10_000);
  expect(connect('a', 10, 500)).toBe(10);
});
