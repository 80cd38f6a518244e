/**
 * Measures what idle rooms cost `rxraft relay` in its own process. 4,000 real members do not fit on
 * a small machine, so plain sockets replay the texts of one real room at their recorded times.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { WebSocket } from 'ws';
import type { NodeProcess } from '../cluster/node-process.js';
import { eventually, freeAddresses, memoryMBOf, nodeProcess } from '../cluster/node-process.js';
import type { Context, Part } from '../part.js';
import type { Row } from '../row.js';
import type { Recording } from './recording.js';
import { recordIdleRoom, seats } from './recording.js';

const program = fileURLToPath(new URL('../../adapters/cli/main.js', import.meta.url));
const hourMs = 3_600_000;

export const relayPart: Part = {
  name: 'relay',
  about: '1,000 idle rooms of four through the relay, as a replay of one real room',
  async run(context) {
    const [address = ''] = await freeAddresses(1);
    const relay = nodeProcess(process.execPath, [program, 'relay', '--listen', address]);
    const replay = new Replay(`ws://${address}`);
    try {
      await eventually(() => fetch(`http://${address}`));
      return await measure(relay, replay, context);
    } finally {
      replay.close();
      relay.kill();
      await relay.ended;
    }
  },
};

async function measure(
  relay: NodeProcess,
  replay: Replay,
  { effort: { share }, progress }: Context,
): Promise<Row[]> {
  const rooms = Math.ceil(1000 * share);
  const ms = Math.max(15_000, 60_000 * share);
  progress('recording a real room');
  const recording = await recordIdleRoom(`${replay.url}/recorded`, ms);
  const emptyMB = memoryMBOf(relay.pid, 'RssAnon');
  progress('connecting');
  await replay.open(rooms);
  const timeline = replay.timelineOf(recording);
  progress('warming up');
  await play(timeline.slice(0, timeline.length / 3));
  progress('measuring');
  const [start, cpuMs, received] = [performance.now(), relay.cpuMs(), replay.received];
  await play(timeline);
  const seconds = (performance.now() - start) / 1000;
  const perHour = (bytes: number): number => ((bytes / 1e6) * hourMs) / recording.ms;
  const rows: Omit<Row, 'part'>[] = [
    {
      case: `CPU for a second of ${rooms} rooms`,
      value: (relay.cpuMs() - cpuMs) / seconds,
      unit: 'ms',
      more: {
        'texts sent/s': timeline.length / seconds,
        'texts delivered/s': (replay.received - received) / seconds,
      },
    },
    {
      case: `memory with ${rooms} rooms`,
      value: memoryMBOf(relay.pid, 'RssAnon'),
      unit: 'MB',
      more: { 'without rooms MB': emptyMB, 'peak with mapped files MB': relay.peakMB() },
    },
    {
      case: 'bytes that an idle page receives in an hour',
      value: perHour(recording.receivedBytes),
      unit: 'MB',
      more: {
        'sent MB': perHour(recording.sentBytes),
        'texts/s in the room': (1000 * recording.texts.length) / recording.ms,
      },
    },
  ];
  return rows.map((row) => ({ part: 'relay', ...row }));
}

interface Sending {
  readonly atMs: number;
  readonly socket: WebSocket | undefined;
  readonly text: string;
}

async function play(timeline: readonly Sending[]): Promise<void> {
  const start = performance.now();
  for (const [index, { atMs, socket, text }] of timeline.entries()) {
    const waitMs = start + atMs - performance.now();
    // A replay that is late must still read its sockets.
    if (waitMs >= 1 || index % 100 === 0) await sleep(Math.max(0, waitMs));
    if (socket?.readyState !== WebSocket.OPEN) throw new Error('the relay has closed a socket');
    socket.send(text);
  }
}

class Replay {
  received = 0;
  private readonly rooms: WebSocket[][] = [];

  constructor(readonly url: string) {}

  async open(rooms: number): Promise<void> {
    for (let room = 0; room < rooms; room += 1) {
      const sockets = seats.map(() =>
        new WebSocket(`${this.url}/${room}`)
          .on('message', () => (this.received += 1))
          .on('error', () => undefined),
      );
      this.rooms.push(sockets);
      await Promise.all(sockets.map((socket) => once(socket, 'open')));
    }
  }

  /** Each room starts at another time of the recording, spread by the golden ratio. */
  timelineOf({ texts, ms }: Recording): Sending[] {
    const sendings = this.rooms.flatMap((sockets, room) =>
      texts.map(({ atMs, seat, text }) => ({
        atMs: (atMs + room * 0.618_034 * ms) % ms,
        socket: sockets[seat],
        text,
      })),
    );
    return sendings.sort((a, b) => a.atMs - b.atMs);
  }

  close(): void {
    for (const socket of this.rooms.flat()) socket.terminate();
  }
}
