/**
 * The floor: the lowest cost of replication, without Raft. It has a fixed leader, two followers,
 * and the same sockets, frames and disk as rxraft. All requests of a turn are one batch. One write
 * with one fdatasync runs at a time. A batch is applied to a map and acknowledged when the leader
 * and one follower have it on disk. There are no terms, elections or checks, so it is not safe for
 * data.
 *
 *     node floor.js leader <file> <port> <follower's address> <follower's address>
 *     node floor.js follower <file> <port>
 */
import { fdatasync, openSync, write } from 'node:fs';
import { createServer } from 'node:http';
import { WebSocket, WebSocketServer } from 'ws';
import { KeyValueApplication } from '../../adapters/key-value/application.js';
import type { LogItem } from '../../adapters/replica/requests/command-log.js';
import { packBatch, unpackBatch } from '../../adapters/replica/requests/command-log.js';
import type { NodeRequest } from '../../adapters/replica/protocol.js';
import { nodeProtocol } from '../../adapters/replica/protocol.js';
import type { RpcRequest } from '../../adapters/rpc/protocol.js';
import { decodeRequests, encodeAnswer, encodeBatch } from '../../adapters/rpc/protocol.js';

const [, , role = '', file = '', port = '', ...followers] = process.argv;

const protocol = nodeProtocol();
const store = new KeyValueApplication();

function apply(items: readonly LogItem[]): Uint8Array[] {
  return items.map((item) =>
    'command' in item ? store.apply(item.command).result : new Uint8Array(),
  );
}

/** A file that is appended to, one write with one sync at a time. */
class Disk {
  private readonly descriptor: number;
  private pending: Uint8Array[] = [];
  private isWriting = false;
  private count = 0;

  constructor(
    path: string,
    /** Called with the number of durable batches. */
    private readonly onDurable: (count: number) => void,
  ) {
    this.descriptor = openSync(path, 'a');
  }

  append(batch: Uint8Array): void {
    this.pending.push(batch);
    this.flush();
  }

  private flush(): void {
    if (this.isWriting || this.pending.length === 0) return;
    const batches = this.pending;
    this.pending = [];
    this.isWriting = true;
    const bytes = Buffer.concat(batches);
    write(this.descriptor, bytes, (failure) => {
      if (failure !== null) throw failure;
      fdatasync(this.descriptor, (error) => {
        if (error !== null) throw error;
        this.isWriting = false;
        this.count += batches.length;
        this.onDurable(this.count);
        this.flush();
      });
    });
  }
}

type Send = (bytes: Uint8Array) => void;

/** Sends all answers of a turn in one frame. */
function batching(socket: WebSocket): Send {
  const unsent: Uint8Array[] = [];
  return (answer) => {
    if (unsent.length === 0) process.nextTick(() => socket.send(encodeBatch(unsent.splice(0))));
    unsent.push(answer);
  };
}

interface Batch {
  readonly commands: readonly LogItem[];
  readonly requests: readonly { readonly send: Send; readonly id: number }[];
}

/** Replicates batches, and counts how many are durable on each node. */
class Leader {
  private readonly disk: Disk;
  private readonly batches: Batch[] = [];
  private readonly durable: number[];
  private readonly sends: Send[];
  private done = 0;
  private pending: { send: Send; id: number; command: LogItem }[] = [];

  constructor(path: string, sockets: readonly WebSocket[]) {
    this.durable = [0, ...sockets.map(() => 0)];
    this.disk = new Disk(path, (count) => this.onDurable(0, count));
    this.sends = sockets.map((socket) => (frame) => socket.send(frame));
    for (const [at, socket] of sockets.entries()) {
      socket.on('message', (data) => this.onDurable(at + 1, (data as Buffer).readDoubleBE(0)));
    }
  }

  onRequest(send: Send, frame: Uint8Array): void {
    for (const { asked } of decodeRequests(protocol, frame)) this.handle(send, asked);
  }

  private handle(send: Send, { id, request }: RpcRequest<NodeRequest>): void {
    if (request.type === 'query') {
      send(encodeAnswer(protocol, id, { type: 'reply', reply: store.query(request.query) }));
      return;
    }
    if (request.type !== 'dispatch') throw new Error(`the floor does not support ${request.type}`);
    if (this.pending.length === 0) setImmediate(() => this.propose());
    this.pending.push({ send, id, command: request });
  }

  private propose(): void {
    const requests = this.pending;
    this.pending = [];
    const commands = requests.map((each) => each.command);
    const batch = packBatch(commands);
    this.batches.push({ commands, requests });
    for (const send of this.sends) send(batch);
    this.disk.append(batch);
  }

  private onDurable(copy: number, count: number): void {
    this.durable[copy] = count;
    const [, majority = 0] = [...this.durable].sort((a, b) => b - a);
    for (; this.done < majority; this.done += 1) {
      const { commands, requests } = this.batches.shift() as Batch;
      const results = apply(commands);
      for (const [at, { send, id }] of requests.entries()) {
        const result = results[at] ?? new Uint8Array();
        send(encodeAnswer(protocol, id, { type: 'result', result }));
      }
    }
  }
}

function serve(onSocket: (socket: WebSocket) => void): void {
  const server = createServer();
  const sockets = new WebSocketServer({ server, perMessageDeflate: false });
  sockets.on('connection', onSocket);
  server.listen(Number(port), '127.0.0.1');
}

function lead(): void {
  const sockets = followers.map((address) => {
    return new WebSocket(`ws://${address}`, {
      perMessageDeflate: false,
      generateMask: () => undefined,
    });
  });
  const leader = new Leader(file, sockets);
  let open = 0;
  for (const socket of sockets) {
    socket.on('open', () => {
      open += 1;
      if (open < sockets.length) return;
      serve((client) => {
        const send = batching(client);
        client.on('message', (data) => leader.onRequest(send, data as Buffer));
        client.on('error', () => undefined);
      });
    });
  }
}

function follow(): void {
  serve((socket) => {
    const disk = new Disk(file, (count) => {
      const frame = Buffer.alloc(8);
      frame.writeDoubleBE(count);
      socket.send(frame);
    });
    socket.on('message', (data) => {
      disk.append(data as Buffer);
      apply(unpackBatch(data as Buffer));
    });
  });
}

if (role === 'leader') lead();
else follow();
