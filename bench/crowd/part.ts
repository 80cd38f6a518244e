/**
 * Measures what open pages cost three nodes, and how soon they recover from a lost leader. It needs
 * a `ulimit -n` above the number of pages.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { WebSocket } from 'ws';
import type { AppClient } from '../../adapters/data/app/client/connect.js';
import { connect } from '../../adapters/data/app/client/connect.js';
import { startAppNodes, timeoutMs } from '../app/cluster.js';
import { eventually, memoryMBOf } from '../cluster/node-process.js';
import { inFolder } from '../cluster/part.js';
import type { RxraftNode } from '../cluster/rxraft.js';
import { leaderOf, statusOf } from '../cluster/rxraft.js';
import type { Context, Part } from '../part.js';
import type { Row } from '../row.js';
import type { chat } from './chat.js';

const rooms = 600;
const pagesPerRoom = 10;
/** 200 pages open in each second. */
const roomEveryMs = 50;
const restMs = 20_000;

export const crowdPart: Part = {
  name: 'crowd',
  about: '6,000 pages with two queries and a presence on three nodes, whose leader is killed',
  run: (context) =>
    inFolder(async (folder) => {
      const { nodes, addresses } = await startAppNodes(folder, 'chat');
      const crowd = new Crowd(addresses);
      try {
        return await measure(nodes, crowd, context);
      } finally {
        for (const { client } of crowd.pages) client.close();
        for (const { process } of nodes) process.kill();
        await Promise.all(nodes.map(({ process }) => process.ended));
      }
    }),
};

async function measure(
  nodes: readonly RxraftNode[],
  crowd: Crowd,
  { effort: { share }, progress }: Context,
): Promise<Row[]> {
  const empty = await usageOf(nodes);
  for (let room = 0; room < rooms * share; room += 1) {
    if (room % 50 === 0) progress(`${crowd.pages.length} pages`);
    for (let seat = 0; seat < pagesPerRoom; seat += 1) crowd.open(room);
    await sleep(roomEveryMs);
  }
  await crowd.show('');
  const full = await usageOf(nodes);

  progress('at rest');
  await sleep(restMs * share);
  const rested = await usageOf(nodes);

  progress('after the kill');
  const leader = await leaderOf(nodes);
  const killedAt = performance.now();
  leader.process.kill();
  await crowd.pages[0]?.client.command.publish('news');
  await crowd.show('news');
  const recoveryMs = performance.now() - killedAt;
  const recovered = await usageOf(nodes.filter((node) => node !== leader));

  const { length } = crowd.pages;
  const rows: Omit<Row, 'part'>[] = [
    {
      case: `CPU to open one of ${length} pages`,
      value: (full.cpuMs - empty.cpuMs) / length,
      unit: 'ms',
      more: { elections: rested.term - empty.term },
    },
    {
      case: 'memory for 1,000 pages',
      value: (1000 * (rested.memoryMB - empty.memoryMB)) / length,
      unit: 'MB',
    },
    {
      case: 'CPU for a second at rest',
      value: (1000 * (rested.cpuMs - full.cpuMs)) / (rested.at - full.at),
      unit: 'ms',
    },
    {
      case: 'all pages current after the kill',
      value: recoveryMs,
      unit: 'ms',
      more: { elections: recovered.term - rested.term },
    },
  ];
  return rows.map((row) => ({ part: 'crowd', ...row }));
}

/** Waits for a leader. CPU and memory are the sums of all nodes. */
async function usageOf(
  nodes: readonly RxraftNode[],
): Promise<Record<'at' | 'term' | 'cpuMs' | 'memoryMB', number>> {
  const { term } = await eventually(async () => statusOf((await leaderOf(nodes)).address));
  return {
    at: performance.now(),
    term,
    cpuMs: nodes.reduce((sum, { process }) => sum + process.cpuMs(), 0),
    memoryMB: nodes.reduce((sum, { process }) => sum + memoryMBOf(process.pid, 'RssAnon'), 0),
  };
}

interface Page {
  readonly client: AppClient<typeof chat>;
  headline?: string;
  guests?: number;
}

class Crowd {
  readonly pages: Page[] = [];
  private failure: Error | null = null;

  constructor(private readonly addresses: readonly string[]) {}

  /** Each page is another user, and begins with the next node. */
  open(room: number): void {
    const user = this.pages.length;
    const urls = this.addresses.map(
      (_, at, all) => `ws://${all[(user + at) % all.length]}/live?${user}`,
    );
    const page: Page = { client: connect<typeof chat>(urls, { webSocket: WebSocket, timeoutMs }) };
    const { query } = page.client;
    const error = (cause: unknown): void => {
      this.failure ??= new Error(`a query of page ${user} has failed: ${String(cause)}`);
    };
    query.headline().subscribe({ next: (text) => (page.headline = text), error });
    query.names(room).subscribe({ next: (names) => (page.guests = new Set(names).size), error });
    query.enter(room).subscribe({ error });
    this.pages.push(page);
  }

  /** Resolves when each page shows this headline and its whole room. Rejects if a query fails. */
  async show(headline: string): Promise<void> {
    const isCurrent = (page: Page): boolean =>
      page.headline === headline && page.guests === pagesPerRoom;
    await eventually(async () => this.failure ?? (this.pages.every(isCurrent) || null));
    if (this.failure !== null) throw this.failure;
  }
}
