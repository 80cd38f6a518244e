/** Runs a node, and finds, starts and stops the nodes of this machine. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import type { Server } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { lastValueFrom } from 'rxjs';
import { adminServer, ask } from './admin.js';
import { createNode } from './node.js';
import { currentCluster, ids, pages, peers, socketOf } from './place.js';
import { webServer } from './web.js';

function listen(server: Server, address = ''): Promise<unknown> {
  const [host, port] = address.split(':');
  return once(server.listen(Number(port), host), 'listening');
}

/** Runs until SIGTERM. Rejects if the node fails, for example because its disk is full. */
export async function runNode(id: string): Promise<void> {
  const feed = createNode(currentCluster(), id, Number(process.env['RELEASE'] ?? 1));
  const { node } = feed;
  for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => void node.stop());

  await Promise.all([listen(feed.server, peers.get(id)), node.started]);
  await listen(webServer(feed), pages.get(id));
  rmSync(socketOf(id), { force: true });
  adminServer(feed).listen(socketOf(id));

  await lastValueFrom(node.status$);
  await node.stop();
}

/** The status of each of these nodes that runs on this machine. Rejects if one of them hangs. */
export async function running(among = ids) {
  const statusOf = (id: string) =>
    ask(id, 'status').catch((error: unknown) => {
      const { code = '' } = error as NodeJS.ErrnoException;
      if (['ENOENT', 'ECONNREFUSED', 'ECONNRESET', 'EPIPE'].includes(code)) return null;
      throw new Error(`${id} may run, but does not answer: ${String(error)}`);
    });
  return (await Promise.all(among.map(statusOf))).filter((status) => status !== null);
}

async function until<T>(fault: string, find: () => Promise<T | false | undefined>): Promise<T> {
  for (const end = Date.now() + 30_000; Date.now() < end; await sleep(100)) {
    const found = await find();
    if (found) return found;
  }
  throw new Error(`after 30 seconds, ${fault}`);
}

export const leader = () =>
  until('no node on this machine leads', async () =>
    (await running()).find(({ role }) => role === 'leader'),
  );

/** Starts nodes in the background, as a supervisor would, and waits until they are ready. */
export async function start(nodes: string[], { areNew = false } = {}): Promise<void> {
  const children = nodes.map((id) =>
    spawn(process.execPath, [process.argv[1] ?? '', 'node', id], {
      stdio: ['ignore', 'inherit', 'inherit'],
    }),
  );
  const fault = `${nodes.join(' or ')} is not ready: it needs a majority, and must be a member`;
  await until(fault, async () => {
    if (children.some(({ exitCode }) => exitCode !== null)) throw new Error('a node has ended');
    const ready = (await running(nodes)).filter(({ isReady }) => isReady || areNew);
    return children.every((child) => ready.some(({ pid }) => pid === child.pid));
  });
}

export async function stop(nodes: string[]): Promise<void> {
  for (const { id, pid } of await running(nodes)) {
    process.kill(pid, 'SIGTERM');
    await until(`${id} still runs`, async () => (await running([id])).length === 0);
  }
}
