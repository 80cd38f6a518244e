/** Limits that the clients of a server share, so that one of them can't use up what others need. */
import { readFileSync } from 'node:fs';
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { FairLimit } from '../fair-limit.js';

/** The part of an `Identity` that tells clients apart. */
export interface Named {
  readonly name: string;
  readonly role: string;
}

export function isAnonymous({ name, role }: Named): boolean {
  return name === 'anonymous' && role === 'node';
}

/**
 * What counts as one client of a `FairLimit`: the name in its certificate or token, from any
 * address. An anonymous client counts by its address.
 */
export function clientOf(who: Named, socket: Pick<Socket, 'remoteAddress'>): string {
  return isAnonymous(who) ? addressOf(socket) : `${who.role} ${who.name}`;
}

/**
 * Returns the address of a client, for `FairLimit`. For IPv6 it returns the /64 prefix, because a
 * client can usually choose the rest.
 */
export function addressOf({ remoteAddress = '' }: Pick<Socket, 'remoteAddress'>): string {
  const address = remoteAddress.replace(/^::ffff:(?=\d+\.)/, '');
  if (!address.includes(':')) return address;
  const [head = [], tail = []] = address
    .split('::')
    .map((part) => part.split(':').filter((group) => group !== ''));
  const zeros = Array.from({ length: Math.max(0, 8 - head.length - tail.length) }, () => '0');
  return [...head, ...zeros, ...tail].slice(0, 4).join(':');
}

/**
 * The pause before a refusal at a limit. Most clients try again at once, and then refusing them
 * would cost more than serving them.
 */
export const refusalDelayMs = 1000;

/** Files that the log, the snapshots, and connections to other nodes need. */
const reservedFiles = 64;

/** How many connections the server accepts from addresses that have used up their share. */
const spareConnections = 32;

/** Caps connections even if the process may open more files, because each one needs memory. */
const maxConnections = 16_384;

/**
 * Connections beyond the share of their address, by address and port: a TLS socket is a different
 * object from its TCP socket.
 */
const spares = new Set<string>();

const keyOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`;

/** Whether only other nodes and health checks may use this connection. */
export function isSpare(socket: Socket): boolean {
  return spares.has(keyOf(socket));
}

/** Marks a connection as a peer's, so that `closeOldest` skips it. */
export function markAsPeer(socket: Socket): void {
  spares.delete(keyOf(socket));
}

/**
 * Limits the connections of a server, so that the process can always open files and connections to
 * other nodes. Beyond the share of an address, a few more are accepted for other nodes and health
 * checks (see `isSpare`), and each further one closes the oldest of these. Returns the open
 * connections.
 */
export function limitConnections(server: Server, maxFiles = maxOpenFiles()): ReadonlySet<Socket> {
  const max = Math.min(maxConnections, maxFiles - reservedFiles - spareConnections);
  const limit = new FairLimit(Math.max(2, max));
  const open = new Set<Socket>();
  const beyond = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    // The router of WebSockets emits a connection again to ignore an upgrade.
    if (open.has(socket)) return;
    open.add(socket);
    const [address, key] = [addressOf(socket), keyOf(socket)];
    const isWithin = limit.take(address);
    if (!isWithin) {
      beyond.add(socket);
      spares.add(key);
      if (beyond.size > spareConnections) closeOldest(beyond);
    }
    socket.once('close', () => {
      open.delete(socket);
      spares.delete(key);
      if (isWithin) limit.add(address, -1);
      else beyond.delete(socket);
    });
  });
  return open;
}

/** Closes the oldest connection that is not of another node. */
function closeOldest(sockets: Set<Socket>): void {
  const oldest = [...sockets].find(isSpare);
  if (oldest === undefined) return;
  // 'close' is emitted later, and others may connect before.
  sockets.delete(oldest);
  oldest.destroy();
}

/** The number of files and connections that this process may have open. */
function maxOpenFiles(): number {
  try {
    const limits = readFileSync('/proc/self/limits', 'latin1');
    const soft = /^Max open files +(\d+)/m.exec(limits)?.[1];
    return soft === undefined ? Infinity : Number(soft);
  } catch {
    // Only Linux has this file. Node raises the limit of macOS to at least this number.
    return 10_240;
  }
}
