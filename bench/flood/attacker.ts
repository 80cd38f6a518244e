/**
 * Floods nodes on this machine without a certificate, from 127.0.0.2, which needs Linux. Each
 * connection is opened again when it was closed.
 *
 *     node attacker.js <number of the flood> <seconds> <port> <port> …
 */
import { connect } from 'node:net';
import { connect as connectTls, createSecureContext } from 'node:tls';

const [flood = 0, seconds = 0, ...ports] = process.argv.slice(2).map(Number);

setTimeout(() => process.exit(), seconds * 1000);

const head = (line: string, ...headers: string[]): string =>
  [`${line} HTTP/1.1`, 'Host: 127.0.0.1', ...headers, '', ''].join('\r\n');

const upgrade = (path: string): string =>
  head(`GET ${path}`, 'Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13');

/** The number of connections, and what each sends after each reply. Null: not even a handshake. */
const floods: readonly (readonly [number, string | null])[] = [
  [4096, null],
  [1030, `${head('PUT /kv/x', 'Content-Length: 10')}a`],
  [4000, head('GET /kv/x')],
  [300, upgrade('/peer')],
  [6, upgrade('/client') + 'x'.repeat(2_300_000)],
];

const secureContext = createSecureContext();

function attack(port: number, request: string | null): void {
  const plain = connect({ host: '127.0.0.1', port, localAddress: '127.0.0.2' });
  const socket =
    request === null
      ? plain
      : connectTls({ socket: plain, secureContext, rejectUnauthorized: false });
  const send = (): void => void socket.write(request ?? '');
  plain.on('error', () => undefined);
  socket
    .on('secureConnect', send)
    .on('data', send)
    .on('error', () => undefined);
  socket.on('close', () => attack(port, request));
}

const [count, request] = floods[flood] ?? [0, null];
for (let at = 0; at < count; at += 1) attack(ports[at % ports.length] ?? 0, request);
