/** Connecting ends in time, even if the server is hostile. */
import type { AddressInfo, Socket } from 'node:net';
import { createServer } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { connect } from '../../../adapters/node/server/node-connection.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';

const closing: (() => void)[] = [];

afterEach(() => {
  for (const close of closing.splice(0)) close();
});

/** A server that sends `first`, and then `rest` again and again. Resolves with its address. */
async function endlessServer(first: string, rest: string): Promise<string> {
  const server = createServer((socket: Socket) => {
    const timer = setInterval(() => {
      if (socket.writableLength <= 1 << 20) socket.write(rest);
    }, 1);
    socket.on('error', () => undefined);
    socket.on('close', () => clearInterval(timer));
    closing.push(() => socket.destroy());
    socket.write(first);
  });
  closing.push(() => server.close());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it('stops reading a refusal that does not end (H10)', async () => {
  const address = await endlessServer('HTTP/1.1 503 No\r\n\r\nfull', 'x'.repeat(1 << 16));
  const refused = connect(address, nodeProtocol(), { connectTimeoutMs: 10_000 });
  const error: unknown = await refused.catch((each: unknown) => each);
  expect((error as Error).message).toMatch(/: fullx{496}$/);
});

it('gives up on an answer that comes byte by byte (H10)', async () => {
  const address = await endlessServer('HTTP/1.1 101 Slow', 'l');
  const refused = connect(address, nodeProtocol(), { connectTimeoutMs: 100 });
  await expect(refused).rejects.toThrow('no connection in time');
});
