/**
 * The floor: what Node needs for the syncs and frames of a write, without Raft. Node `a` sends one
 * batch at a time, and answers when it and one other node have synced it. There is no election, no
 * checksum and no decoding, and the log is never read. The commands must be texts.
 */
import { once } from 'node:events';
import { constants, openSync, write, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { WebSocket, WebSocketServer } from 'ws';
import { eventually } from '../cluster/node-process.js';
import type { CountingNode, NodeOptions } from './callers.js';
import { ids } from './callers.js';

/** The log is allocated at the start, and begins again when it is full. */
const logBytes = 64 << 20;

export async function floor({ id, folder, addresses }: NodeOptions): Promise<CountingNode> {
  const log = new RingLog(join(folder, 'log'));
  const appliedSize = (): number => log.bytes;
  if (id === 'a') {
    const followers = await Promise.all(addresses.slice(1, ids.length).map(connect));
    return { dispatch: leader(log, followers), appliedSize };
  }
  const port = Number(addresses[ids.indexOf(id)]?.split(':')[1]);
  new WebSocketServer({ port, host: '127.0.0.1' }).on('connection', (socket) => {
    socket.on('message', (bytes: Buffer) => log.append(bytes, (end) => socket.send(`${end}`)));
  });
  return { dispatch: () => Promise.reject(new Error('only a takes commands')), appliedSize };
}

function connect(address: string): Promise<WebSocket> {
  return eventually(async () => {
    const socket = new WebSocket(`ws://${address}`, { generateMask: () => undefined });
    await once(socket, 'open');
    return socket;
  });
}

function leader(log: RingLog, followers: readonly WebSocket[]): CountingNode['dispatch'] {
  let onAnswer: (end: number) => void = () => undefined;
  for (const each of followers) each.on('message', (end: Buffer) => onAnswer(Number(end)));
  const batch: string[] = [];
  let committed = Promise.resolve();
  const commit = async (): Promise<void> => {
    await setImmediate();
    const bytes = Buffer.from(batch.splice(0).join(''));
    for (const each of followers) each.send(bytes);
    const synced = new Promise((resolve) => log.append(bytes, resolve));
    await new Promise<void>((resolve) => (onAnswer = (end) => end === log.bytes && resolve()));
    await synced;
  };
  return (command) =>
    batch.push(command as string) === 1 ? (committed = committed.then(commit)) : committed;
}

class RingLog {
  /** All that was appended. */
  bytes = 0;
  private readonly file: number;

  constructor(path: string) {
    writeFileSync(path, Buffer.alloc(logBytes), { flush: true });
    this.file = openSync(path, constants.O_RDWR | constants.O_DSYNC);
  }

  /** `onSynced` gets the value that `bytes` has after this call. */
  append(bytes: Buffer, onSynced: (end: number) => void): void {
    const position = this.bytes % logBytes;
    const end = (this.bytes += bytes.length);
    write(this.file, bytes, 0, bytes.length, position, (error) => {
      if (error !== null) throw error;
      onSynced(end);
    });
  }
}
