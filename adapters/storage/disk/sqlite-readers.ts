/**
 * Threads that read pages at the same time, because a disk answers several reads about as fast as
 * one. They and the calling thread each take the next id of a list, until none is left. So a thread
 * that still starts, or that has failed, delays nothing.
 */
import type { MessagePort } from 'node:worker_threads';
import { MessageChannel, receiveMessageOnPort, Worker } from 'node:worker_threads';

/** Each takes about 14 MB, so they end when they have had no work for `idleMs`. */
const threadCount = 6;
const idleMs = 60_000;
/** The caller waits this long for a thread, which may have ended in the middle of a list. */
const maxWaitMs = 1000;

/** The places of the shared counters of a list. */
const [taken, answered] = [0, 1];

interface Reply {
  readonly round: number;
  readonly pages: readonly (readonly [number, Uint8Array])[];
}

interface Thread {
  readonly port: MessagePort;
  readonly ended: Promise<unknown>;
}

/** As text, so that it survives bundlers. */
const threadSource = `
  const { location, port } = require('node:worker_threads').workerData;
  const { DatabaseSync } = require('node:sqlite');
  const db = new DatabaseSync(location, { readOnly: true });
  db.exec('pragma busy_timeout = 100; pragma cache_size = -512');
  const select = db.prepare('select bytes from pages where id = ?');
  port.on('message', (list) => {
    if (list === null) {
      db.close();
      process.exit();
    }
    const { round, ids, counters } = list;
    const pages = [];
    let count = 0;
    for (let at; (at = Atomics.add(counters, ${taken}, 1)) < ids.length; count += 1) {
      try {
        const bytes = select.get(ids[at])?.bytes;
        if (ArrayBuffer.isView(bytes)) pages.push([ids[at], bytes]);
      } catch {
        // The caller reads this page again, and reports the fault.
      }
    }
    if (count === 0) return;
    port.postMessage({ round, pages });
    Atomics.add(counters, ${answered}, count);
    Atomics.notify(counters, ${answered});
    // Frees the buffers now: this thread makes too little garbage for timely collections.
    for (const [, { buffer }] of pages) buffer.transfer(0);
  });
`;

export class SqliteReaders {
  private readonly threads: Thread[] = [];
  private round = 0;
  private idle: NodeJS.Timeout | undefined;
  private closed: Promise<void> = Promise.resolve();

  /** `readHere` reads on the calling thread. */
  constructor(
    private readonly location: string,
    private readonly readHere: (id: number) => Uint8Array | null,
  ) {}

  /** See `PageFile.readTogether`. Starts the threads if they don't run. */
  read(ids: readonly number[]): Map<number, Uint8Array> {
    const round = ++this.round;
    if (this.idle === undefined) this.start();
    else this.idle.refresh();
    const counters = new Int32Array(new SharedArrayBuffer(8));
    for (const { port } of this.threads.slice(0, ids.length - 1)) {
      port.postMessage({ round, ids, counters });
    }
    const pages = new Map<number, Uint8Array>();
    const takeId = (): number | undefined => ids[Atomics.add(counters, taken, 1)];
    for (let id = takeId(); id !== undefined; id = takeId()) {
      const page = this.readHere(id);
      if (page !== null) pages.set(id, page);
      Atomics.add(counters, answered, 1);
    }
    const countAnswers = (): number => Atomics.load(counters, answered);
    for (let count = countAnswers(); count < ids.length; count = countAnswers()) {
      if (Atomics.wait(counters, answered, count, maxWaitMs) === 'timed-out') break;
    }
    for (const reply of this.replies()) {
      // The pages of a late reply may have changed.
      if (reply.round === round) for (const [id, page] of reply.pages) pages.set(id, page);
    }
    return pages;
  }

  close(): Promise<void> {
    clearTimeout(this.idle);
    this.idle = undefined;
    const threads = this.threads.splice(0);
    for (const { port } of threads) port.postMessage(null);
    this.closed = this.closed.then(async () => {
      for (const { port, ended } of threads) {
        await ended;
        port.close();
      }
    });
    return this.closed;
  }

  private *replies(): Generator<Reply, void> {
    for (const { port } of this.threads) {
      for (let next = receiveMessageOnPort(port); next; next = receiveMessageOnPort(port)) {
        yield next.message as Reply;
      }
    }
  }

  private start(): void {
    this.idle = setTimeout(() => void this.close(), idleMs).unref();
    try {
      while (this.threads.length < threadCount) this.threads.push(startThread(this.location));
    } catch {
      // The system allows no more threads, so the others read more.
    }
  }
}

function startThread(location: string): Thread {
  const { port1, port2 } = new MessageChannel();
  const worker = new Worker(threadSource, {
    eval: true,
    execArgv: [],
    env: { NODE_NO_WARNINGS: '1' },
    workerData: { location, port: port2 },
    transferList: [port2],
    resourceLimits: { maxYoungGenerationSizeMb: 1 },
  });
  // The calling thread meets a fault of the file, too, and reports it.
  worker.on('error', () => undefined);
  return { port: port1, ended: new Promise((resolve) => worker.once('exit', resolve)) };
}
