/**
 * The streams on which replicas forward requests. Each one has a connection of its own, so a large
 * command delays no message of Raft.
 */
import type { Socket } from 'node:net';
import type { Observable } from 'rxjs';
import { fromEvent, Subject, Subscription } from 'rxjs';
import type { WebSocket } from 'ws';
import type { NodeId } from '../../../lib/position.js';
import type { PeerStream, PeerStreams } from '../channel/streams.js';
import { FairLimit } from '../fair-limit.js';
import type { HandshakeFault } from '../network.js';
import type { Hello } from './handshake.js';
import type { LinkSettings } from './options.js';
import { dial } from './outgoing.js';

/** The most accepted streams. One peer can have half of them, and usually has one or two. */
const maxStreams = 256;

/** One subscription of the network. */
interface Attached {
  readonly settings: LinkSettings;
  /** That of this node's newest message. */
  readonly clusterId: () => number | undefined;
  readonly opened: Subscription;
}

export class SocketStreams implements PeerStreams {
  readonly accepted$ = new Subject<PeerStream>();
  private readonly limit = new FairLimit(maxStreams);
  /** The peers whose version of the protocol has no streams. */
  private readonly older = new Set<NodeId>();
  private attached: Attached | null = null;

  constructor(readonly dialMs: number) {}

  /** Uses this run of the network, until the returned subscription ends. */
  attach(settings: LinkSettings, clusterId: Attached['clusterId']): Subscription {
    const opened = new Subscription(() => {
      if (this.attached?.opened === opened) this.attached = null;
    });
    this.attached = { settings, clusterId, opened };
    return opened;
  }

  open(to: NodeId): PeerStream | 'outdated' | null {
    const address = this.attached?.settings.peers(to);
    if (this.attached === null || address === undefined) return null;
    if (this.older.has(to)) return 'outdated';
    const { settings, clusterId, opened } = this.attached;
    const stream = new SocketStream();
    opened.add(stream.life);
    stream.life.add(
      dial(to, address, 'requests', settings, clusterId()).subscribe({
        next: ({ socket, wire }) => stream.begin(socket, wire),
        error: () => stream.close(),
      }),
    );
    return stream;
  }

  /** Gets each valid hello. Returns why this node rejects the connection, or null. */
  onHello({ from, use, version, clusterId }: Hello): HandshakeFault | null {
    if (version === undefined) this.older.delete(from);
    else this.older.add(from);
    if (use !== 'requests') return null;
    // Raft checks the cluster of each message, but a request goes around it.
    const own = this.attached?.clusterId() ?? clusterId;
    return own === (clusterId ?? own) ? null : 'history';
  }

  /** Serves a connection after its handshake. Calls `close` if this node takes no requests. */
  accept(from: NodeId, socket: WebSocket, wire: Socket, close: () => void): Subscription {
    const stream = new SocketStream();
    stream.life.add(close);
    if (this.accepted$.observed && this.limit.take(from)) {
      stream.life.add(() => this.limit.add(from, -1));
      stream.begin(socket, wire);
      this.accepted$.next(stream);
    } else stream.close();
    return stream.life;
  }
}

class SocketStream implements PeerStream {
  readonly received$ = new Subject<Uint8Array>();
  readonly progress$ = new Subject<unknown>();
  readonly life = new Subscription(() => this.received$.complete());
  private socket: WebSocket | null = null;
  /** The frames that wait for the handshake. */
  private readonly unsent: Uint8Array[] = [];

  begin(socket: WebSocket, wire: Socket | undefined): void {
    this.socket = socket;
    // The copy leaves out the rest of the socket's buffer, which a logged command would retain.
    socket.on('message', (data) => this.received$.next(new Uint8Array(data as Buffer)));
    // The peer sends pings while it reads a long frame. Bun does not show the socket of a client.
    const arrived$: Observable<unknown> = wire
      ? fromEvent(wire, 'data')
      : fromEvent(socket, 'ping');
    this.life.add(arrived$.subscribe(this.progress$));
    for (const frame of this.unsent.splice(0)) socket.send(frame);
  }

  send(bytes: Uint8Array): void {
    if (this.life.closed) return;
    if (this.socket === null) this.unsent.push(bytes);
    else this.socket.send(bytes);
  }

  close(): void {
    this.life.unsubscribe();
  }
}
