/**
 * An accepted connection until its hello says which group it is for. All groups on a server get the
 * connection, and share one reader of the hello. The connection closes when the last one leaves it.
 *
 *     hello for y      ---h-------
 *     group x          ---|
 *     group y          ---h-------
 */
import { defer, EMPTY, finalize, Observable, share, Subscription, takeWhile } from 'rxjs';
import type { WebSocket } from 'ws';
import { shared } from '../../shared.js';
import type { HandshakeFault } from '../network.js';
import { addressOf } from './fair-limit.js';
import type { Group } from './group.js';
import type { Hello } from './handshake.js';
import { decodeHello, encodeRejection, limitHandshakeBytes } from './handshake.js';
import type { PeerSocket } from './options.js';

/** With the full interface of `ws`. */
export interface Connection extends PeerSocket {
  readonly socket: WebSocket;
}

/** `tooLong`: the connection is cut without an answer. */
type Greeting = Hello | HandshakeFault | 'tooLong';

/** An application may use close codes from 4000. */
const rejectedCode = 4001;

const arrivals = shared('arrivals', new WeakMap<WebSocket, Arrival>());

/** The same for all groups that get this connection. */
export function arrivalOf(connection: Connection): Arrival {
  const arrival = arrivals.get(connection.socket) ?? new Arrival(connection);
  arrivals.set(connection.socket, arrival);
  return arrival;
}

class Arrival {
  private readonly groups = new Set<Group>();
  private readonly greeting$ = this.readGreeting().pipe(share());
  /** Its place among the pending handshakes of the first group that had room. */
  private place: Subscription | null = null;
  private isRejected = false;

  constructor(private readonly connection: Connection) {
    connection.socket.on('error', () => undefined);
  }

  /**
   * Emits once, and completes when the socket is closed. Completes without a value if the hello is
   * for another group. All groups get a fault, and a hello that is for none of them.
   */
  greetingFor(group: Group): Observable<Greeting> {
    return defer(() => {
      // Two merged `acceptPeers` can both emit the connection.
      if (this.groups.has(group)) return EMPTY;
      group.checkName(this.groups);
      this.groups.add(group);
      const { pendingHandshakes } = group;
      const address = addressOf(this.connection.request.socket);
      if (this.place === null && pendingHandshakes.take(address)) {
        this.place = new Subscription(() => pendingHandshakes.add(address, -1));
      }
      return this.greeting$.pipe(
        takeWhile((greeting) => typeof greeting === 'string' || !this.isForOther(greeting, group)),
        finalize(() => this.groups.delete(group)),
      );
    });
  }

  /** The handshake is no longer pending. */
  accept(): void {
    this.place?.unsubscribe();
  }

  /**
   * Completes when the peer has closed the connection. Unsubscribing cuts it. Only the rejection of
   * the first group is sent.
   */
  reject(reason: HandshakeFault): Observable<never> {
    if (this.isRejected) return EMPTY;
    this.isRejected = true;
    const { socket, request } = this.connection;
    return new Observable((subscriber) => {
      subscriber.add(limitHandshakeBytes(request.socket, () => socket.terminate()));
      socket.on('close', () => subscriber.complete());
      socket.send(encodeRejection(reason), () => undefined);
      socket.close(rejectedCode, reason);
      return () => socket.terminate();
    });
  }

  private isForOther({ cluster, to }: Hello, group: Group): boolean {
    const fitOf = ({ settings }: Group): number =>
      settings.cluster !== cluster ? 0 : settings.id !== to ? 1 : 2;
    return [...this.groups].some((other) => fitOf(other) > fitOf(group));
  }

  private readGreeting(): Observable<Greeting> {
    return new Observable((subscriber) => {
      const { socket, request } = this.connection;
      let isRead = false;
      const emit = (greeting: Greeting): void => {
        if (isRead) return;
        isRead = true;
        endLimit();
        subscriber.next(this.place === null ? 'overloaded' : greeting);
      };
      const endLimit = limitHandshakeBytes(request.socket, () => {
        emit('tooLong');
        socket.terminate();
      });
      // By then, each group has got the connection, and has had the chance to make room for it.
      queueMicrotask(() => {
        if (this.place === null) emit('overloaded');
      });
      socket.on('close', () => subscriber.complete());
      socket.once('message', (data, isBinary) => emit(decodeHello(data as Buffer, isBinary)));
      if (socket.readyState === socket.CLOSED) subscriber.complete();
      return () => {
        endLimit();
        this.place?.unsubscribe();
        socket.terminate();
      };
    });
  }
}
