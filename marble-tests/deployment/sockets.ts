/** Replaces TCP by streams in memory. HTTP and WebSockets on them are the real ones. */
import net from 'node:net';
import { Duplex } from 'node:stream';
import type { Files } from './files.js';
import { systemError } from './disk.js';
import type { Process, System } from './system.js';

/** TCP repeats lost packets. */
const retransmitMs = 200;

export class Sockets {
  /** No packet passes between this node and the others. */
  isolated: string | null = null;
  /** Called before bytes arrive at a node. It may change them, or end the connection. */
  onBytes: (to: Socket, bytes: Buffer) => void = () => undefined;
  readonly open = new Set<Socket>();
  readonly maxLatencyMs: number;
  private readonly servers = new Map<string, readonly [net.Server, Process]>();

  constructor(
    readonly system: System,
    files: Files,
  ) {
    const { servers } = this;
    this.maxLatencyMs = system.random.oneOf(1, 5, 15);
    system.replace(net, { connect: (to: net.TcpNetConnectOpts) => this.connect(to) });
    system.replace(net.Server.prototype, {
      listen(this: net.Server, port: number | { path: string }, ...rest: unknown[]) {
        // The lock of a folder is a Unix socket.
        if (typeof port === 'object') files.calls.writeFile(port.path, '');
        else servers.set(`${String(rest[0])}:${port}`, [this, system.current]);
        setImmediate(rest.at(-1) as () => void);
      },
      close(this: net.Server, onClosed: () => void) {
        for (const [address, [server]] of servers) if (server === this) servers.delete(address);
        setImmediate(onClosed);
      },
    });
  }

  /** Ends all connections of a node. Bytes on their way are lost. */
  reset(id: string): void {
    for (const socket of this.open) {
      if (socket.process.id !== id) continue;
      socket.fail('ECONNRESET');
      socket.peer?.fail('ECONNRESET');
    }
  }

  private connect({ host, port }: net.TcpNetConnectOpts): Socket {
    const client = new Socket(this, this.system.current);
    const [server, process] = this.servers.get(`${host}:${port}`) ?? [];
    if (process?.isAlive === true) {
      const accepted = new Socket(this, process);
      [client.peer, accepted.peer] = [accepted, client];
      client.send(() => server?.emit('connection', accepted));
    } else {
      client.fail('ECONNREFUSED');
    }
    return client;
  }
}

class Socket extends Duplex {
  peer: Socket | null = null;
  bytesRead = 0;
  /** The packets on their way to the peer. */
  private readonly packets: (() => void)[] = [];

  constructor(
    private readonly network: Sockets,
    readonly process: Process,
  ) {
    super();
    network.open.add(this);
    // A connection can fail before a server has accepted it.
    this.on('error', () => undefined);
  }

  setTimeout(): void {}

  override _read(): void {}

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    const { network, peer } = this;
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk));
    this.send(() => {
      if (peer === null) return;
      network.onBytes(peer, bytes);
      peer.bytesRead += bytes.length;
      if (network.open.has(peer)) peer.push(bytes);
    });
    done();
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
      const isCut = [process.id, peer.process.id].includes(network.isolated ?? '');
      if (isCut) system.after(peer.process, retransmitMs, arrive);
      else packets.shift()?.();
    };
    packets.push(packet);
    system.after(peer.process, system.random.next() * maxLatencyMs, arrive);
  }
}
