/**
 * Ports for nodes that start later, or again. A port from `listen(0)` won't do: while its node is
 * down, the system may give it to any server or connection of another test.
 */
import { randomInt } from 'node:crypto';
import type { Server } from 'node:net';
import { createServer } from 'node:net';

/** Below the ports that systems assign, and above those that browsers refuse. */
const blocks = { firstPort: 12_000, count: 400, length: 50 };

/** Null: the port is in use. */
function listen(port: number): Promise<Server | null> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.on('error', (error: NodeJS.ErrnoException) =>
      error.code === 'EADDRINUSE' ? resolve(null) : reject(error),
    );
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}

/** A process owns a block by listening on its first port until it ends. */
async function* reservePorts(): AsyncGenerator<number, never> {
  const offset = randomInt(blocks.count);
  for (let block = 0; block < blocks.count; block += 1) {
    const first = blocks.firstPort + ((offset + block) % blocks.count) * blocks.length;
    const lock = await listen(first);
    if (lock === null) continue;
    lock.unref();
    for (let port = first + 1; port < first + blocks.length; port += 1) {
      const probe = await listen(port);
      if (probe === null) continue;
      await new Promise((resolve) => probe.close(resolve));
      yield port;
    }
  }
  throw new Error('all ports for tests are in use');
}

const ports = reservePorts();

/** Free addresses on this machine, which no other test gets while this process runs. */
export async function freeAddresses(count: number): Promise<string[]> {
  const found = await Promise.all(Array.from({ length: count }, () => ports.next()));
  return found.map(({ value }) => `127.0.0.1:${value}`);
}
