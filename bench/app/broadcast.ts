/** Measures the time from a command until the last page has its value, beside plain `ws`. */
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Observable } from 'rxjs';
import { firstValueFrom, forkJoin, fromEvent, take, timeout } from 'rxjs';
import { WebSocket } from 'ws';
import { eventually, freeAddresses, nodeProcess } from '../cluster/node-process.js';
import { keyName } from '../cluster/requests.js';
import type { Context } from '../part.js';
import { alternate } from '../rounds.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import type { AppCluster } from './cluster.js';
import { keepLive, timeoutMs } from './cluster.js';

const changesPerRound = 10;
const key = keyName(0);
const frame = JSON.stringify({ id: 1, type: 'next', value: 100_000, revision: 100_000 });

export function broadcast(app: AppCluster, { effort, progress }: Context): Promise<Row> {
  const count = 1000 * effort.share;
  const name = `command to ${count.toLocaleString('en')} pages`;
  progress(name);
  return withSockets(count, (sockets) =>
    app.withPages(count, async (pages) => {
      const values = await Promise.all(pages.map(({ query }) => keepLive(query.byKey(key))));
      const messages = sockets.map((socket) =>
        fromEvent(socket, 'message', ({ data }: { data: string }): unknown => JSON.parse(data)),
      );
      const [own = [], plain = []] = await alternate(
        [
          () => msUntilAll(values, () => pages[0]?.command.increment(key)),
          () => msUntilAll(messages, () => sockets[0]?.send(frame)),
        ],
        { rounds: effort.rounds * changesPerRound, warmUp: 2 * changesPerRound },
      );
      return rowOf({ part: 'app', case: name, unit: 'ms' }, own, { name: 'ws', values: plain });
    }),
  );
}

async function msUntilAll(pages: Observable<unknown>[], send: () => unknown): Promise<number> {
  const arrived = firstValueFrom(
    forkJoin(pages.map((page$) => page$.pipe(take(1)))).pipe(timeout(timeoutMs)),
  );
  const begin = performance.now();
  await Promise.all([arrived, send()]);
  return performance.now() - begin;
}

async function withSockets<T>(count: number, use: (all: WebSocket[]) => Promise<T>): Promise<T> {
  const [address = ''] = await freeAddresses(1);
  const program = fileURLToPath(new URL('broadcast-server.js', import.meta.url));
  const server = nodeProcess(process.execPath, [program, address]);
  const open = async (): Promise<WebSocket> => {
    const socket = new WebSocket(`ws://${address}`);
    await once(socket, 'open');
    return socket;
  };
  const sockets: WebSocket[] = [];
  try {
    while (sockets.length < count) sockets.push(await eventually(open));
    return await use(sockets);
  } finally {
    for (const socket of sockets) socket.terminate();
    server.kill();
  }
}
