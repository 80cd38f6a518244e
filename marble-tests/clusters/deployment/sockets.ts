/** Replaces TCP by streams in memory. HTTP and WebSockets on them are the real ones. */
import net from 'node:net';
import { Duplex } from 'node:stream';
import type { Files } from './files.js';
import { systemError } from './disk.js';
import { Names } from './names.js';
import type { Process, System } from './system.js';

/** TCP repeats lost packets. */
const retransmitMs = 200;
const packetBytes = 1400;
/** A write ends when the system has no more than this left to send. */
const sendBufferBytes = 64 << 10;

export class Sockets {
  /** Whether packets in this direction are lost. */
  isCut: (from: Process, to: Process) => boolean = () => false;
  /** The speed of each connection in this direction. */
  bytesPerMs: (from: Process, to: Process) => number = () => Infinity;
  /** The round trip between two processes, beyond the random latency. */
  roundTripMs: (from: Process, to: Process) => number = () => 0;
  readonly names: Names;
  /** Called before bytes arrive at a node. It may change them, or end the connection. */
  onBytes: (to: Socket, bytes: Buffer) => void = () => undefined;
  readonly open = new Set<Socket>();
  /** Also those of ended processes. */
  readonly unclosed = new Set<Socket>();
  readonly maxLatencyMs: number;
  /** By address, or by the file of a Unix socket. */
  private readonly servers = new Map<unknown, readonly [net.Server, Process]>();

  constructor(
    readonly system: System,
    private readonly files: Files,
  ) {
    const { servers } = this;
    this.names = new Names(system);
    this.maxLatencyMs = system.random.oneOf(1, 5, 15);
    system.replace(net, { connect: (to: net.TcpNetConnectOpts | string) => this.connect(to) });
    system.replace(net.Server.prototype, {
      listen(this: net.Server, port: number | { path: string }, ...rest: unknown[]) {
        // The lock of a folder is a Unix socket.
        if (typeof port === 'object') files.calls.writeFile(port.path, '');
        const key = typeof port === 'object' ? files.find(port.path) : `${String(rest[0])}:${port}`;
        servers.set(key, [this, system.current]);
        if (typeof port === 'object')
          this.once('close', () => files.calls.rm(port.path, { force: true }));
        setImmediate(rest.at(-1) as () => void);
      },
      close(this: net.Server, onClosed: () => void) {
        for (const [address, [server]] of servers) if (server === this) servers.delete(address);
        this.emit('close');
        setImmediate(onClosed);
      },
    });
  }

  /** Without this, the HTTP parsers of ended processes would keep a whole run in memory. */
  async finish(): Promise<void> {
    await this.names.finish();
    for (const { parser } of this.unclosed) {
      parser?.remove();
      parser?.close();
    }
  }

  /** Ends all connections of a process. Bytes on their way are lost. */
  reset(process: Process): void {
    for (const socket of this.open) {
      if (socket.process !== process) continue;
      socket.fail('ECONNRESET');
      socket.peer?.fail('ECONNRESET');
    }
  }

  private connect(to: net.TcpNetConnectOpts | string): Socket {
    const { system } = this;
    const client = new Socket(this, system.current);
    if (typeof to === 'string') {
      this.accept(client, this.files.find(to));
      return client;
    }
    const { host = '', port, lookup = this.names.lookup } = to;
    lookup(host, { all: true }, (error) => {
      if (error) client.fail(error.message);
      else {
        const key = `${host}:${port}`;
        const server = this.servers.get(key)?.[1];
        // The handshakes of TCP and TLS take a round trip each.
        const handshakesMs = server ? 2 * this.roundTripMs(client.process, server) : 0;
        system.after(client.process, handshakesMs, () => this.accept(client, key));
      }
    });
    return client;
  }

  private accept(client: Socket, key: unknown): void {
    if (!this.open.has(client)) return;
    const [server, process] = this.servers.get(key) ?? [];
    if (process?.isAlive !== true) return client.fail('ECONNREFUSED');
    const accepted = new Socket(this, process);
    [client.peer, accepted.peer] = [accepted, client];
    client.send(() => server?.emit('connection', accepted));
    accepted.send(() => client.emit('connect'));
    client.emit('routed');
  }
}

class Socket extends Duplex {
  peer: Socket | null = null;
  /** Set by `node:http`. */
  parser: { remove(): void; close(): void } | null = null;
  bytesRead = 0;
  private lost = 0;
  /** When a slow link has sent all that was written. */
  private idleAt = 0;
  /** The packets on their way to the peer. */
  private readonly packets: (() => void)[] = [];

  constructor(
    private readonly network: Sockets,
    readonly process: Process,
  ) {
    super();
    network.open.add(this);
    network.unclosed.add(this);
    this.once('close', () => network.unclosed.delete(this));
    // A connection can fail before a server has accepted it.
    this.on('error', () => undefined);
  }

  setTimeout(): void {}

  override _read(): void {}

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    const { network, peer } = this;
    if (peer === null) return void this.once('routed', () => this._writev(chunks, done));
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk));
    const { system } = network;
    const speed = network.bytesPerMs(this.process, peer.process);
    const size = speed === Infinity ? bytes.length : packetBytes;
    for (let at = 0; at < bytes.length; at += size) {
      const packet = bytes.subarray(at, at + size);
      this.idleAt = Math.max(this.idleAt, system.now) + packet.length / speed;
      this.send(() => {
        network.onBytes(peer, packet);
        peer.bytesRead += packet.length;
        if (network.open.has(peer)) peer.push(packet);
      });
    }
    const blockedMs = this.idleAt - system.now - sendBufferBytes / speed;
    if (blockedMs > 0) system.after(this.process, blockedMs, done);
    else done();
  }

  override _final(done: () => void): void {
    this.send(() => this.peer?.push(null));
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.network.open.delete(this);
    this._final(() => done(error));
  }

  fail(code: string): void {
    this.network.open.delete(this);
    this.network.system.after(this.process, 1, () => this.destroy(systemError(code)));
  }

  /** Runs `packet` in the process of the peer, after all earlier ones. */
  send(packet: () => void): void {
    const { network, peer, packets, process } = this;
    const { system, maxLatencyMs } = network;
    if (peer === null) return;
    const arrive = (): void => {
      if (!network.open.has(peer)) return;
      if (!network.isCut(process, peer.process)) return packets.shift()?.();
      // One timer for all lost packets.
      this.lost += 1;
      if (this.lost === 1) system.after(peer.process, retransmitMs, retransmit);
    };
    const retransmit = (): void => {
      if (!network.open.has(peer)) return;
      if (network.isCut(process, peer.process))
        system.after(peer.process, retransmitMs, retransmit);
      else for (; this.lost > 0; this.lost -= 1) system.after(peer.process, 0, arrive);
    };
    packets.push(packet);
    const queuedMs = Math.max(0, this.idleAt - system.now);
    const wayMs = queuedMs + network.roundTripMs(process, peer.process) / 2;
    system.after(peer.process, wayMs + system.random.next() * maxLatencyMs, arrive);
  }
}
