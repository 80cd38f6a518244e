/**
 * Serves the board from the folder in its argument. Without one, it relays each frame to all pages.
 * It answers a line with its port, its CPU time in µs, and the bytes that it has sent.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { WebSocketServer } from 'ws';
import { startApp } from '../../adapters/data/app/node.js';
import { freeAddresses } from '../cluster/node-process.js';
import { tracker } from './tracker.js';

const [, , folder] = process.argv;
const sockets: Socket[] = [];
const server = createServer().on('connection', (socket) => sockets.push(socket));
await once(server.listen(0, '127.0.0.1'), 'listening');

if (folder === undefined) {
  const relay = new WebSocketServer({ server }).on('connection', (socket) => {
    socket.on('message', (data) => relay.clients.forEach((each) => each.send(data)));
  });
} else {
  const [listen = ''] = await freeAddresses(1);
  startApp(tracker, { folder, listen }).attach(server, { authenticate: ({ url }) => url });
}

createInterface({ input: process.stdin })
  .on('line', () => {
    const { user, system } = process.cpuUsage();
    const bytes = sockets.reduce((sum, { bytesWritten }) => sum + bytesWritten, 0);
    console.log(`${(server.address() as AddressInfo).port} ${user + system} ${bytes}`);
  })
  .on('close', () => process.exit());
