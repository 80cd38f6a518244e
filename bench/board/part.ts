/**
 * Measures what one card costs on a board that many users watch. They share one query, whose guard
 * checks their membership. Plain `ws` sends the one card to each socket, and checks and stores
 * nothing.
 */
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { firstValueFrom, fromEvent, skip, Subject, Subscription, timeout } from 'rxjs';
import { WebSocket } from 'ws';
import { connect } from '../../adapters/data/app/client/connect.js';
import { inFolder } from '../cluster/part.js';
import type { LineProcess } from '../line-process.js';
import { lineProcess } from '../line-process.js';
import type { Context, Part } from '../part.js';
import { alternate } from '../rounds.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import type { Entry, tracker } from './tracker.js';
import { cardAt } from './tracker.js';

const program = fileURLToPath(new URL('server.js', import.meta.url));
const viewers = 200;
const changesPerRound = 20;
const firstNew = 1000;

type Change = (count: number, cards: number) => Entry;

const changes: Record<string, Change> = {
  changed: (votes) => cardAt(0, { votes }),
  inserted: (count, cards) => cardAt(firstNew + count, { rank: cards / 2 }),
  moved: (count, cards) => cardAt(1, { rank: ((count * 37) % cards) + 0.5 }),
};

export const boardPart: Part = {
  name: 'board',
  about: 'server CPU for one card of 500 that 200 users watch, beside 50 cards and plain ws',
  run: (context) =>
    inFolder(async (folder) => {
      const all = [500, 50].map((cards) => new Board(cards, join(folder, `${cards}`)));
      all.push(new Board(500));
      try {
        for (const each of all) await each.start();
        const rows: Row[] = [];
        for (const each of Object.entries(changes))
          rows.push(...(await measure(all, each, context)));
        return rows;
      } finally {
        for (const each of all) each.open.unsubscribe();
      }
    }),
};

async function measure(
  all: readonly Board[],
  [name, change]: [string, Change],
  { effort, progress }: Context,
): Promise<Row[]> {
  const [own = [], small = [], plain = []] = await alternate(
    all.map((each) => () => each.round(change, Math.ceil(changesPerRound * effort.share))),
    { rounds: effort.rounds, warmUp: 1 },
    (round) => progress(`${name}, round ${round} of ${effort.rounds}`),
  );
  const [bytes = NaN, , baselineBytes = NaN] = all.map((each) => each.bytesPerPage);
  const heading = { part: 'board', case: `one ${name} card`, unit: 'ms' } as const;
  return [
    rowOf(heading, own, { name: '50 cards', values: small }),
    rowOf({ ...heading, more: { bytes, baselineBytes } }, own, { name: 'plain ws', values: plain }),
  ];
}

/** A server with its pages. Without a folder, the plain one. */
class Board {
  readonly open = new Subscription(() => this.server.stop());
  /** Of the last round, for one change. */
  bytesPerPage = 0;
  private readonly server: LineProcess;
  private readonly arrived$ = new Subject<unknown>();
  private writer?: { put(entry: Entry): unknown; remove(key: string): unknown };
  private count = 0;

  constructor(
    private readonly cards: number,
    private readonly folder?: string,
  ) {
    this.server = lineProcess(process.execPath, folder ? [program, folder] : [program]);
  }

  async start(): Promise<void> {
    const [port] = await this.server.ask('');
    for (let user = 0; user < viewers; user += 1) {
      const url = `ws://127.0.0.1:${port}/live?${user}`;
      await (this.folder ? this.addPage(url) : this.addSocket(url));
    }
  }

  /** Returns the milliseconds of CPU for one change. */
  async round(change: Change, length: number): Promise<number> {
    const entries = Array.from({ length }, () => change((this.count += 1), this.cards));
    const before = await this.server.ask('');
    for (const entry of entries) await this.reachAll(() => this.writer?.put(entry));
    const after = await this.server.ask('');
    const [, micros = 0, bytes = 0] = after.map((sum, at) => (sum - (before[at] ?? 0)) / length);
    this.bytesPerPage = Math.round(bytes / viewers);
    for (const [key] of change === changes['inserted'] ? entries : []) {
      await this.reachAll(() => this.writer?.remove(key));
    }
    return micros / 1000;
  }

  private async reachAll(write: () => unknown): Promise<void> {
    await Promise.all([
      firstValueFrom(this.arrived$.pipe(skip(viewers - 1), timeout(60_000))),
      write(),
    ]);
  }

  private async addPage(url: string): Promise<void> {
    const { command, query, close } = connect<typeof tracker>(url, { webSocket: WebSocket });
    this.open.add(close);
    await command.join();
    const length = this.writer ? 0 : this.cards;
    await Promise.all(Array.from({ length }, (_, at) => command.put(cardAt(at))));
    this.writer ??= command;
    query.board('b').subscribe(this.arrived$);
    await firstValueFrom(this.arrived$);
  }

  private async addSocket(url: string): Promise<void> {
    const socket = new WebSocket(url);
    const send = (value: unknown): void => socket.send(JSON.stringify(value));
    this.open.add(() => socket.terminate());
    this.writer ??= { put: send, remove: send };
    fromEvent(socket, 'message').subscribe(this.arrived$);
    await once(socket, 'open');
  }
}
