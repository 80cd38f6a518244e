/** Starts three nodes of the app, and connects pages to their leader. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Observable } from 'rxjs';
import { firstValueFrom, share, timeout } from 'rxjs';
import { WebSocket } from 'ws';
import type { AppClient } from '../../adapters/data/app/client/connect.js';
import { connect } from '../../adapters/data/app/client/connect.js';
import type { ClusterContender } from '../cluster/contender.js';
import { maxConnections, runClients } from '../cluster/load.js';
import { freeAddresses } from '../cluster/node-process.js';
import { keyName } from '../cluster/requests.js';
import type { RxraftNode } from '../cluster/rxraft.js';
import { leaderOf, startNodes } from '../cluster/rxraft.js';
import type { counters } from './counters.js';

export type Page = AppClient<typeof counters>;

/** Any work but `fillBlocks` increments a counter. */
export interface AppCluster extends ClusterContender {
  /** Each page is another user. They are closed afterwards. */
  withPages<T>(count: number, use: (pages: readonly Page[]) => Promise<T>): Promise<T>;
}

export const timeoutMs = 120_000;

/** `addresses`: where the nodes serve pages, in the order of `nodes`. */
export async function startAppNodes(
  folder: string,
  app: 'counters' | 'chat',
): Promise<{ nodes: RxraftNode[]; addresses: string[] }> {
  const addresses = await freeAddresses(3);
  const addressOf = (id: string): string => addresses[Number(id.slice(1)) - 1] ?? '';
  const nodes = await startNodes(join(folder, 'app'), {
    program: [fileURLToPath(new URL('app-node.js', import.meta.url))],
    flagsOf: (id) => ['--pages', addressOf(id), '--app', app],
  });
  return { nodes, addresses };
}

export async function appCluster(folder: string): Promise<AppCluster> {
  const { nodes, addresses } = await startAppNodes(folder, 'counters');
  const withPages: AppCluster['withPages'] = async (length, use) => {
    const url = `ws://${addresses[nodes.indexOf(await leaderOf(nodes))]}/live`;
    const pages = Array.from({ length }, (_, user) =>
      connect<typeof counters>(`${url}?${user}`, { webSocket: WebSocket, timeoutMs }),
    );
    try {
      return await use(pages);
    } finally {
      for (const page of pages) page.close();
    }
  };
  return {
    name: 'app',
    processes: nodes.map((node) => node.process),
    withPages,
    load: (load) =>
      withPages(Math.min(load.clients, maxConnections), (pages) =>
        runClients(async (at, key) => {
          const { command } = pages[at % pages.length] as Page;
          await (load.work === 'fillBlocks' ? command.fill(key) : command.increment(keyName(key)));
        }, load),
      ),
    stop: () => nodes.forEach((node) => node.process.kill()),
  };
}

/** Resolves after the first value, with the later ones. The query lives until its page closes. */
export async function keepLive<T>(query$: Observable<T>): Promise<Observable<T>> {
  const live$ = query$.pipe(share({ resetOnRefCountZero: false }));
  await firstValueFrom(live$.pipe(timeout(timeoutMs)));
  return live$;
}
