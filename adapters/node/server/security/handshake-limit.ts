/**
 * Limits the TLS handshakes of addresses from which no client has authenticated. A handshake costs
 * more than a write, and needs no rights. Other addresses are not limited: they may be proxies,
 * behind which an attacker must not lock out the other clients.
 */
import type { Server, Socket } from 'node:net';
import { addressOf } from '../../../network/websocket/internal.js';

/** A token bucket for each address. It is enough for health checks. */
const burst = 10;
const perSecond = 2;

/** The pause between two handshakes: of addresses within their rate, and of the others. */
const gapMs = { withinRate: 20, overRate: 1000 };

/**
 * A waiting connection is closed after this time, or up to twice that: closing it sooner only
 * causes a reconnect. The time is random, so that clients don't all return at the same moment.
 */
const holdMs = 60_000;

/** Beyond this number, the oldest address is dropped. */
const maxAddresses = 10_000;

interface Bucket {
  readonly tokens: number;
  readonly filledAt: number;
}

export class HandshakeLimit {
  private readonly known = new Set<string>();
  private readonly buckets = new Map<string, Bucket>();
  private readonly withinRate = new HandshakeQueue(gapMs.withinRate);
  private readonly overRate = new HandshakeQueue(gapMs.overRate);

  constructor(private readonly now = () => performance.now()) {}

  /** Call it before other listeners are added: it delays those that the TLS server has itself. */
  protect(server: Server): void {
    const listeners = server.listeners('connection');
    server.removeAllListeners('connection');
    server.on('connection', (socket) => {
      this.admit(socket, () => listeners.forEach((each) => each.call(server, socket)));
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
    this.withinRate.release(address);
    this.overRate.release(address);
    this.buckets.delete(address);
  }

  private admit(socket: Socket, beginHandshake: () => void): void {
    if (this.isKnown(socket)) return beginHandshake();
    const queue = this.takeToken(addressOf(socket)) ? this.withinRate : this.overRate;
    queue.add(socket, beginHandshake);
  }

  /** The bucket can go below zero, so an address gets no token until it connects less often. */
  private takeToken(address: string): boolean {
    const now = this.now();
    const { tokens, filledAt } = this.buckets.get(address) ?? { tokens: burst, filledAt: now };
    const filled = Math.min(burst, tokens + ((now - filledAt) / 1000) * perSecond);
    dropOldest(this.buckets.set(address, { tokens: Math.max(-burst, filled - 1), filledAt: now }));
    return filled >= 1;
  }
}

/**
 * Begins one handshake after each pause. Addresses take turns. Each begins with its newest
 * connection, because the clients of older ones may have given up.
 */
class HandshakeQueue {
  /** By address, in the order of their turns. Each function begins a handshake. */
  private readonly waiting = new Map<string, Set<() => void>>();
  private isPausing = false;

  constructor(private readonly pauseMs: number) {}

  add(socket: Socket, beginHandshake: () => void): void {
    const address = addressOf(socket);
    const own = this.waiting.get(address) ?? new Set();
    const timer = setTimeout(() => socket.destroy(), holdMs * (1 + Math.random()));
    const dequeue = (): void => {
      clearTimeout(timer);
      socket.off('close', dequeue);
      own.delete(dequeue);
      if (own.size === 0) this.waiting.delete(address);
      if (!socket.destroyed) beginHandshake();
    };
    this.waiting.set(address, own.add(dequeue));
    socket.on('error', () => undefined).on('close', dequeue);
    if (!this.isPausing) this.beginNext();
  }

  /** Begins all handshakes of an address. */
  release(address: string): void {
    for (const begin of this.waiting.get(address) ?? []) begin();
  }

  private beginNext(): void {
    const [next] = this.waiting;
    this.isPausing = next !== undefined;
    if (next === undefined) return;
    const [address, own] = next;
    this.waiting.delete(address);
    this.waiting.set(address, own);
    setTimeout(() => this.beginNext(), this.pauseMs).unref();
    [...own].at(-1)?.();
  }
}

function dropOldest(addresses: Set<string> | Map<string, unknown>): void {
  if (addresses.size <= maxAddresses) return;
  const [oldest = ''] = addresses.keys();
  addresses.delete(oldest);
}
