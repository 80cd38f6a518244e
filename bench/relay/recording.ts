/** Records what the four pages of a real idle room send, and counts their bytes. */
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Subscription, switchMap } from 'rxjs';
import { WebSocket } from 'ws';
import { webSocketChannel } from '../../adapters/network/channel/channel-network.js';
import { room } from '../../adapters/node/room/room.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import { eventually } from '../cluster/node-process.js';

export const seats = [0, 1, 2, 3];

export interface SentText {
  readonly atMs: number;
  readonly seat: number;
  readonly text: string;
}

export interface Recording {
  readonly ms: number;
  readonly texts: readonly SentText[];
  /** The means of the pages, with the frames and pings of WebSockets, without TCP and TLS. */
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

/** After the last change of the members, so that the room is idle. */
const settleMs = 5000;

export async function recordIdleRoom(url: string, ms: number): Promise<Recording> {
  const texts: SentText[] = [];
  const wires: Socket[] = [];
  const known = seats.map(() => 0);
  const running = new Subscription();
  const bytes = (name: 'bytesRead' | 'bytesWritten'): number =>
    wires.reduce((sum, wire) => sum + wire[name], 0) / seats.length;
  try {
    for (const seat of seats) {
      class RecordingSocket extends WebSocket {
        constructor(address: string) {
          super(address);
          this.on('upgrade', ({ socket }) => wires.push(socket));
        }

        override send(text: string): void {
          texts.push({ atMs: performance.now(), seat, text });
          super.send(text);
        }
      }
      const room$ = room({
        name: 'game-7',
        channels: webSocketChannel(url, { webSocket: RecordingSocket }),
        reducer: (sum: number, by: number) => ({ state: sum + by, result: null }),
        initialState: 0,
        create: seat === 0,
        about: { nickname: `player ${seat}` },
        store: () => memoryStore(),
      });
      const members$ = room$.pipe(switchMap(({ members$ }) => members$));
      running.add(members$.subscribe((members) => (known[seat] = members.length)));
    }
    await eventually(async () => known.every((count) => count === seats.length) || null);
    await sleep(settleMs);
    const [start, read, written] = [performance.now(), bytes('bytesRead'), bytes('bytesWritten')];
    texts.length = 0;
    await sleep(ms);
    return {
      ms: performance.now() - start,
      texts: texts.map((each) => ({ ...each, atMs: each.atMs - start })),
      receivedBytes: bytes('bytesRead') - read,
      sentBytes: bytes('bytesWritten') - written,
    };
  } finally {
    running.unsubscribe();
  }
}
