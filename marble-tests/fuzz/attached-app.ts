/** One node of an app behind `attach` and `ws`, on streams in memory and in virtual time. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { Duplex } from 'node:stream';
import { VirtualTimeScheduler } from 'rxjs';
import { WebSocket } from 'ws';
import { attach } from '../../adapters/data/app/live/attach.js';
import type { App } from '../../adapters/data/app/index.js';
import type { Sessions } from '../../adapters/data/app/live/sessions.js';
import type { AppClusterOptions } from '../../adapters/tools/testing/app-cluster.js';
import { AppCluster } from '../../adapters/tools/testing/app-cluster.js';
import type { SteppedTime } from '../stepped-time.js';
import { schedulerTime } from '../stepped-time.js';
import { Violation } from './target.js';

const stepMs = 100;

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

  step(): Promise<unknown> {
    return schedulerTime(this.virtual, stepMs).pass(stepMs);
  }

  /** Time in which a wait of more than a minute is a violation. */
  awaiting(what: string): SteppedTime {
    const error = (): Error => new Violation(`after a minute, this is missing: ${what}`);
    return schedulerTime(this.virtual, stepMs, { maxSteps: 60_000 / stepMs, error });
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
