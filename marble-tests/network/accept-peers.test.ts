/** Whom `acceptPeers` admits. The servers listen on loopback, and report other addresses. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { WebSocket } from 'ws';
import type { AcceptPeersOptions } from '../../adapters/network/websocket/websocket-network.js';
import { acceptPeers } from '../../adapters/network/websocket/websocket-network.js';
import { cleanUp, cleanups, closed, Site } from './websocket-nodes.js';

afterEach(async () => {
  vi.restoreAllMocks();
  await cleanUp();
});

async function isAdmitted(url: string): Promise<boolean> {
  const socket = new WebSocket(url);
  cleanups.push(() => socket.terminate());
  return once(socket, 'open').then(
    () => true,
    () => false,
  );
}

it.each<[string | undefined, AcceptPeersOptions, boolean, number]>([
  ['127.0.0.1', {}, true, 0],
  ['127.8.9.10', {}, true, 0],
  ['::1', {}, true, 0],
  ['::ffff:127.0.0.1', {}, true, 0],
  ['192.0.2.7', {}, false, 1],
  ['::ffff:192.0.2.7', {}, false, 1],
  ['2001:db8::1', { insecure: false }, false, 1],
  // A TCP connection that was reset.
  [undefined, {}, false, 1],
  ['192.0.2.7', { insecure: true }, true, 0],
  ['192.0.2.7', { isPeer: () => true }, true, 0],
  ['127.0.0.1', { isPeer: () => false, insecure: true }, false, 0],
])(
  'a peer at %s with %o: admitted %s, with %i warning',
  async (value, options, expected, count) => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    const site = new Site();
    const server = await site.open('a');
    server.on('connection', (socket) => Object.defineProperty(socket, 'remoteAddress', { value }));
    const running = acceptPeers(server, options).subscribe();
    cleanups.push(() => running.unsubscribe());
    const url = `ws://${site.address('a')}/peer`;
    expect([await isAdmitted(url), await isAdmitted(url)]).toEqual([expected, expected]);
    const warning: unknown[] = [
      expect.stringMatching(/acceptPeers has refused .* isPeer.* insecure: true/),
    ];
    expect(warn.mock.calls).toEqual(Array.from({ length: count }, () => warning));
  },
);

it('a peer on a Unix socket is admitted', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-'));
  cleanups.push(() => rmSync(folder, { recursive: true }));
  const server = createServer().listen(join(folder, 'socket'));
  cleanups.push(() => closed(server));
  await once(server, 'listening');
  const running = acceptPeers(server).subscribe();
  cleanups.push(() => running.unsubscribe());
  expect(await isAdmitted(`ws+unix:${join(folder, 'socket')}:/peer`)).toBe(true);
});
