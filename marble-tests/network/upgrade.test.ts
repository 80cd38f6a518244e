/** Requests that offer another protocol than WebSockets. */
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect } from 'node:net';
import type { Subscription } from 'rxjs';
import { afterEach, expect, it } from 'vitest';
import { acceptSockets } from '../../adapters/network/websocket/upgrade.js';

let server: Server;
let serving: Subscription;

afterEach(async () => {
  serving.unsubscribe();
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

it('are answered as if they offered nothing, with their bodies, on one connection', async () => {
  server = createServer((request, response) => {
    const { method = '', url = '' } = request;
    let body = '';
    request.on('data', (chunk: Buffer) => (body += chunk.toString()));
    request.on('end', () => response.end(`<${method} ${url} ${body}>`));
  });
  serving = acceptSockets(server, { path: '/client', maxPayload: 10 }).subscribe();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  let output = '';
  socket.on('data', (data) => (output += data.toString()));
  const offer =
    'Host: localhost\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\n' +
    'HTTP2-Settings: AAEAAEAAAAIAAAABAAMAAABkAAQBAAAAAAUAAEAA\r\n';
  const expected: string[] = [];
  // More often than the ten listeners of which Node warns.
  for (let at = 0; at < 12; at += 1) {
    socket.write(`PUT /${at} HTTP/1.1\r\n${offer}Content-Length: 4\r\n\r\nbl`);
    await new Promise(setImmediate);
    socket.write('ue');
    expected.push(`<PUT /${at} blue>`);
    await expect.poll(() => output.match(/<.*>/g)).toEqual(expected);
    socket.write(`GET /${at} HTTP/1.1\r\n${offer}\r\n`);
    expected.push(`<GET /${at} >`);
    await expect.poll(() => output.match(/<.*>/g)).toEqual(expected);
  }
  // The second request arrives before the reply to the first has ended.
  socket.write(`GET /a HTTP/1.1\r\n${offer}\r\nGET /b HTTP/1.1\r\n${offer}\r\n`);
  await expect.poll(() => output).toMatch(/<GET \/a >.*<GET \/b >/s);
  socket.write(
    `PUT /c HTTP/1.1\r\n${offer}Transfer-Encoding: chunked\r\n\r\n3\r\nred\r\n0\r\n\r\n`,
  );
  await expect.poll(() => output).toContain('<PUT /c red>');
  socket.destroy();
});
