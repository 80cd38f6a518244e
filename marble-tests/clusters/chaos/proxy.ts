/** A link from one node to another, through a TCP proxy that can delay or drop the bytes. */
import type { Server, Socket } from 'node:net';
import { connect, createServer } from 'node:net';
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';

/** The state of a link. */
export type LinkState =
  | { readonly type: 'clear' }
  /** All connections are reset, also new ones. */
  | { readonly type: 'cut' }
  /** Bytes wait, and arrive when the link is clear again. */
  | { readonly type: 'held' }
  /** Bytes and closes are lost. Open connections stay half open, also when the link is clear. */
  | { readonly type: 'swallowed' }
  /** Each chunk is delayed by `delayMs` and up to `spreadMs` more. The order is kept. */
  | { readonly type: 'slow'; readonly delayMs: number; readonly spreadMs: number };

export const clear: LinkState = { type: 'clear' };

/** With so many unread bytes, the proxy stops reading from the sender. */
const highWaterBytes = 1 << 20;

/**
 * The connections that one node opens to another. A node sends its messages on the connections that
 * it has opened, so a fault of this link only affects the messages in one direction.
 */
export class LinkProxy {
  private state: LinkState = clear;
  private readonly connections = new Set<Connection>();

  private constructor(
    private readonly server: Server,
    private readonly port: number,
    private readonly random: Random,
    private readonly target: string,
  ) {
    server.on('connection', (near) => this.onConnection(near));
  }

  /** Listens on a loopback address, and forwards to the same port of `target`. */
  static async open(
    host: string,
    port: number,
    random: Random,
    target = '127.0.0.1',
  ): Promise<LinkProxy> {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(port, host, resolve));
    return new LinkProxy(server, port, random, target);
  }

  set(state: LinkState): void {
    this.state = state;
    for (const connection of this.connections) connection.set(state);
  }

  /** Resets all connections. The state of the link stays. */
  reset(): void {
    for (const connection of this.connections) connection.reset();
  }

  async close(): Promise<void> {
    this.reset();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private onConnection(near: Socket): void {
    if (this.state.type === 'cut') {
      near.on('error', () => undefined);
      near.resetAndDestroy();
      return;
    }
    const far = connect(this.port, this.target);
    const connection = new Connection(near, far, this.random, () =>
      this.connections.delete(connection),
    );
    this.connections.add(connection);
    connection.set(this.state);
  }
}

class Connection {
  private readonly directions: readonly [Direction, Direction];
  private open = 2;

  constructor(
    private readonly near: Socket,
    private readonly far: Socket,
    random: Random,
    onClosed: () => void,
  ) {
    this.directions = [new Direction(near, far, random), new Direction(far, near, random)];
    for (const socket of [near, far]) {
      socket.setNoDelay(true);
      socket.on('error', () => undefined);
      socket.on('close', () => {
        this.open -= 1;
        if (this.open === 0) onClosed();
      });
    }
  }

  set(state: LinkState): void {
    if (state.type === 'cut') this.reset();
    else for (const direction of this.directions) direction.set(state);
  }

  reset(): void {
    this.near.resetAndDestroy();
    this.far.resetAndDestroy();
  }
}

/** A chunk, or null for the end, and its time of arrival. */
type Piece = readonly [Buffer | null, number];

/** One direction of a connection. */
class Direction {
  private state: LinkState = clear;
  private readonly pieces: Piece[] = [];
  private timer: NodeJS.Timeout | null = null;
  /** Bytes were lost, so later ones must not arrive either. */
  private isLost = false;

  constructor(
    private readonly from: Socket,
    private readonly to: Socket,
    private readonly random: Random,
  ) {
    from.on('data', (bytes: Buffer) => this.onData(bytes));
    from.on('close', () => this.onData(null));
    to.on('drain', () => this.pauseOrResume());
    to.on('close', () => this.discard());
  }

  set(state: LinkState): void {
    this.state = state;
    if (state.type === 'swallowed') {
      this.isLost = true;
      this.discard();
    }
    this.pauseOrResume();
    this.deliver();
  }

  private get isHeld(): boolean {
    return this.state.type === 'held' && !this.isLost;
  }

  private pauseOrResume(): void {
    if (this.isHeld) this.from.pause();
    else if (this.to.writableLength < highWaterBytes) this.from.resume();
  }

  private onData(bytes: Buffer | null): void {
    if (this.isLost) return;
    const last = this.pieces.at(-1)?.[1] ?? 0;
    this.pieces.push([bytes, Math.max(last, performance.now() + this.delayMs())]);
    this.deliver();
  }

  private delayMs(): number {
    if (this.state.type !== 'slow') return 0;
    return this.state.delayMs + this.random.next() * this.state.spreadMs;
  }

  private deliver(): void {
    if (this.timer !== null || this.isHeld) return;
    for (let piece = this.pieces[0]; piece !== undefined; piece = this.pieces[0]) {
      const remainingMs = piece[1] - performance.now();
      if (remainingMs > 0) {
        this.timer = setTimeout(() => {
          this.timer = null;
          this.deliver();
        }, remainingMs);
        return;
      }
      this.pieces.shift();
      this.write(piece[0]);
    }
  }

  private write(bytes: Buffer | null): void {
    if (bytes === null) this.to.destroy();
    else if (!this.to.write(bytes) && this.to.writableLength >= highWaterBytes) this.from.pause();
  }

  private discard(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
    this.pieces.length = 0;
  }
}
