/** Addresses without a valid certificate or token get few TLS handshakes. */
import { Server, Socket } from 'node:net';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { HandshakeLimit } from '../../../adapters/server/security/handshake-limit.js';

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

it('an address gets 50 handshakes and 5 a second, and all once a client has authenticated', () => {
  let [now, handshakes] = [0, 0];
  const limit = new HandshakeLimit(() => now);
  const server = new Server(() => (handshakes += 1));
  limit.protect(server);
  const connect = (address: string, count: number): number => {
    const before = handshakes;
    for (let left = count; left > 0; left -= 1) server.emit('connection', from(address));
    vi.advanceTimersByTime(2000);
    return handshakes - before;
  };
  expect([connect('192.0.2.1', 100), connect('192.0.2.2', 1)]).toEqual([50, 1]);
  now += 2000;
  expect(connect('192.0.2.1', 100)).toBe(10);
  limit.onAuthenticated(from('192.0.2.1'));
  expect(handshakes).toBe(201);
  expect(connect('192.0.2.1', 100)).toBe(100);
});
