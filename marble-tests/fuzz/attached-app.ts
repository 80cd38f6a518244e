/** One node of an app behind `attach` and `ws`, on streams in memory and in virtual time. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { VirtualTimeScheduler } from 'rxjs';
import { WebSocket } from 'ws';
import { attach } from '../../adapters/app/attach.js';
import type { App } from '../../adapters/app/index.js';
import type { Sessions } from '../../adapters/app/live/sessions.js';
import type { AppClusterOptions } from '../../adapters/testing/app-cluster.js';
import { AppCluster } from '../../adapters/testing/app-cluster.js';
import { Violation } from './target.js';

export class AttachedApp<A extends App> extends AppCluster<A> {
  /** It listens on no port. */
  private readonly server = createServer();

  constructor(
    app: A,
    options: AppClusterOptions,
    private readonly virtual = new VirtualTimeScheduler(undefined, 0),
  ) {
    super(app, { ...options, ids: ['a'], scheduler: virtual });
    const sessions = this.sessions.get('a') as Sessions;
    attach(sessions, this.server, { authenticate: ({ url = '' }) => url.split('?')[1] });
  }

  /** `stream` takes raw bytes for the node. */
  async open(user: string): Promise<{ socket: WebSocket; stream: Duplex }> {
    const stream: Duplex = writingTo(() => accepted);
    const accepted: Duplex = writingTo(() => stream);
    this.server.emit('connection', accepted);
    const socket = new WebSocket(`ws://memory.invalid/live?${user}`, {
      createConnection: () => stream as never,
      // A random mask would make a run after raw bytes depend on more than its seed.
      generateMask: (mask) => void mask.fill(0),
    });
    await once(socket, 'open');
    return { socket, stream };
  }

  async step(): Promise<void> {
    this.virtual.maxFrames += 100;
    this.virtual.flush();
    this.virtual.frame = this.virtual.maxFrames;
    await setImmediate();
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    for (let steps = 0; !isDone(); steps += 1) {
      if (steps === 600) throw new Violation(`after a minute, this is missing: ${what}`);
      await this.step();
    }
  }

  async settle<T>(what: string, promise: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await this.until(what, () => isSettled);
    return promise;
  }
}

function writingTo(other: () => Duplex): Duplex {
  const deliver = (chunk: unknown, done: (error: null) => void): void =>
    process.nextTick(() => {
      other().push(chunk);
      done(null);
    });
  return new Duplex({
    read: () => undefined,
    write: (chunk, _, done) => deliver(chunk, done),
    final: (done) => deliver(null, done),
    destroy: (_, done) => deliver(null, done),
  });
}
