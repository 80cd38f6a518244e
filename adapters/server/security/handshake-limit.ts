/**
 * Limits the TLS handshakes of addresses from which no client has authenticated. A handshake costs
 * more than a write, and needs no rights. Other addresses are not limited: they may be proxies,
 * behind which an attacker must not lock out the other clients.
 */
import type { Server, Socket } from 'node:net';
import { addressOf } from '../../network/websocket/fair-limit.js';

/** A token bucket for each address. It is enough for health checks. */
const burst = 50;
const perSecond = 5;

/** The pause between two handshakes of these addresses, which take turns. */
const gapMs = 20;

/** Further connections stay open for this long, because most clients reconnect at once. */
const holdMs = 60_000;

/** Beyond this number, the oldest address is dropped. */
const maxAddresses = 10_000;

interface Bucket {
  tokens: number;
  filledAt: number;
  /** Each function begins the handshake of a connection that waits. */
  readonly waiting: Set<() => void>;
  /** Those of them that have a token. */
  readonly admitted: Set<() => void>;
}

export class HandshakeLimit {
  private readonly known = new Set<string>();
  private readonly buckets = new Map<string, Bucket>();
  /** The buckets with admitted connections, in the order of their turns. */
  private readonly queue = new Set<Bucket>();
  private isPausing = false;

  constructor(private readonly now = () => performance.now()) {}

  /** Call it before other listeners are added: it delays those that the TLS server has itself. */
  protect(server: Server): void {
    const listeners = server.listeners('connection');
    server.removeAllListeners('connection');
    server.on('connection', (socket) => {
      this.admit(socket, () => listeners.forEach((each) => void each.call(server, socket)));
    });
  }

  /** Whether a client has authenticated from the address of this connection. */
  isKnown(socket: Socket): boolean {
    return this.known.has(addressOf(socket));
  }

  onAuthenticated(socket: Socket): void {
    const address = addressOf(socket);
    this.known.delete(address);
    dropOldest(this.known.add(address));
    for (const begin of this.buckets.get(address)?.waiting ?? []) begin();
    this.buckets.delete(address);
  }

  private admit(socket: Socket, beginHandshake: () => void): void {
    if (this.isKnown(socket)) return beginHandshake();
    const bucket = this.bucketOf(addressOf(socket));
    const timer = setTimeout(() => socket.destroy(), holdMs);
    const begin = (): void => {
      clearTimeout(timer);
      bucket.waiting.delete(begin);
      bucket.admitted.delete(begin);
      if (!socket.destroyed) beginHandshake();
    };
    bucket.waiting.add(begin);
    socket.on('error', () => undefined).once('close', begin);
    if (bucket.tokens < 1) return;
    bucket.tokens -= 1;
    bucket.admitted.add(begin);
    this.queue.add(bucket);
    if (!this.isPausing) this.beginNext();
  }

  private beginNext(): void {
    this.isPausing = false;
    for (const bucket of this.queue) {
      this.queue.delete(bucket);
      const [begin] = bucket.admitted;
      if (begin === undefined) continue;
      this.queue.add(bucket);
      this.isPausing = true;
      setTimeout(() => this.beginNext(), gapMs).unref();
      return begin();
    }
  }

  private bucketOf(address: string): Bucket {
    const now = this.now();
    const bucket = this.buckets.get(address) ?? {
      tokens: burst,
      filledAt: now,
      waiting: new Set(),
      admitted: new Set(),
    };
    bucket.tokens = Math.min(burst, bucket.tokens + ((now - bucket.filledAt) / 1000) * perSecond);
    bucket.filledAt = now;
    dropOldest(this.buckets.set(address, bucket));
    return bucket;
  }
}

function dropOldest(addresses: Set<string> | Map<string, unknown>): void {
  if (addresses.size <= maxAddresses) return;
  const [oldest = ''] = addresses.keys();
  addresses.delete(oldest);
}
