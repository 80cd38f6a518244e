/** Pages on `attach` and `ws`, over links in memory that carry their bytes in virtual time. */
import { createServer } from 'node:http';
import { Duplex } from 'node:stream';
import type { Observable } from 'rxjs';
import { onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type { AttachOptions } from '../../../adapters/data/app/live/attach.js';
import { attach } from '../../../adapters/data/app/live/attach.js';
import { Client } from '../../../adapters/data/app/client/client.js';
import type { App, AppError } from '../../../adapters/data/app/index.js';
import type { Sessions } from '../../../adapters/data/app/live/sessions.js';
import { SteppedCluster } from './stepped-cluster.js';

export interface Link {
  /** Bytes a second. */
  readonly up?: number;
  readonly down?: number;
  readonly delayMs?: number;
  readonly authenticate?: AttachOptions<unknown>['authenticate'];
}

export class LinkedCluster<A extends App> extends SteppedCluster<A> {
  connections = 0;
  /** The links carry no new bytes before this time, as if the node were blocked. */
  silentUntil = 0;
  private silenced = 0;

  sessionsOf(id: string): Sessions {
    return this.sessions.get(id) as Sessions;
  }

  /** The present connections lose all further bytes. */
  changeNetwork(): void {
    this.silenced = this.connections;
  }

  socket(link: Link = {}): WebSocket {
    const { virtual } = this;
    const own = (this.connections += 1);
    const endOf = (other: () => Duplex, rate = Infinity): Duplex => {
      let freeAt = 0;
      const carry = (packet: Buffer | null): void => {
        freeAt =
          Math.max(freeAt, virtual.now(), this.silentUntil) + (1000 * (packet?.length ?? 0)) / rate;
        const arrive = (): boolean => own > this.silenced && other().push(packet);
        virtual.schedule(arrive, Math.ceil(freeAt) - virtual.now() + (link.delayMs ?? 0));
      };
      const write = (data: Buffer, _: unknown, done: () => void): void => {
        for (let at = 0; at < data.length; at += 1400) carry(data.subarray(at, at + 1400));
        done();
      };
      return new Duplex({ read: () => undefined, write })
        .on('finish', () => carry(null))
        .on('close', () => carry(null));
    };
    const near: Duplex = endOf(() => far, link.up);
    const far: Duplex = endOf(() => near, link.down);
    const server = createServer();
    attach(this.sessionsOf('b'), server, { authenticate: () => ({ name: 'ann' }), ...link });
    server.emit('connection', far);
    const socket = new WebSocket('ws://127.0.0.1/live', { createConnection: () => near as never });
    onTestFinished(() => socket.terminate());
    return socket.on('error', () => undefined);
  }

  page(link: Link = {}): Client {
    const client = new Client({
      scheduler: this.virtual,
      now: () => this.virtual.now(),
      random: () => 1,
      timeoutMs: 100_000,
      dial: (_, events) => {
        const socket = this.socket(link)
          .on('open', () => events.onOpen())
          .on('message', (data: Buffer) => events.onText(String(data)))
          .on('close', (code, reason) => events.onClose(code, String(reason)));
        return { send: (text) => socket.send(text), close: () => socket.terminate() };
      },
    });
    onTestFinished(() => client.close());
    return client;
  }
}

/** Collects the values, and the code of the error. */
export function seen(source$: Observable<unknown>): unknown[] {
  const all: unknown[] = [];
  source$.subscribe({
    next: (value) => all.push(value),
    error: (error: unknown) => all.push((error as AppError).code),
  });
  return all;
}
