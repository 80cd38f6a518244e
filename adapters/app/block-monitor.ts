/** Interrupts a blocked event loop from a thread, through the inspector. That opens no port. */
import { Worker } from 'node:worker_threads';
import { randomId } from './frames.js';

export interface BlockListener {
  /** Runs in the middle of other code, so it must call nothing of the node or the app. */
  onBlocked(blockedMs: number): void;
  onResponsive(): void;
  onError(error: unknown): void;
}

/** The thread counts ticks, so a pause of the whole process does not count. */
const tickMs = 250;

/** The places in the shared memory. */
const [isActive, blockedTicks, isInterrupting] = [0, 1, 2];

/** Text, so that it survives a bundler. */
const threadSource = `
  const { parentPort, workerData: { shared, expression } } = require('node:worker_threads');
  setInterval(() => {
    if (Atomics.load(shared, ${isActive}) === 0) return;
    if (Atomics.add(shared, ${blockedTicks}, 1) === 0) return parentPort.postMessage(null);
    if (Atomics.exchange(shared, ${isInterrupting}, 1) === 1) return;
    const session = new (require('node:inspector').Session)();
    session.connectToMainThread();
    session.post('Runtime.evaluate', { expression });
    session.disconnect();
  }, ${tickMs});`;

export class BlockMonitor {
  private readonly key = `rxraft ${randomId()}`;
  private readonly shared = new Int32Array(new SharedArrayBuffer(12));
  private readonly thread: Worker;

  constructor(listener: BlockListener) {
    const { key, shared } = this;
    const workerData = { shared, expression: `globalThis[Symbol.for('${key}')]?.()` };
    this.thread = new Worker(threadSource, { eval: true, workerData, execArgv: [], env: {} });
    this.thread.on('error', (error) => listener.onError(error));
    this.thread.on('message', () => {
      Atomics.store(shared, blockedTicks, 0);
      Atomics.store(shared, isInterrupting, 0);
      listener.onResponsive();
    });
    this.thread.unref();
    Reflect.set(globalThis, Symbol.for(key), () => {
      Atomics.store(shared, isInterrupting, 0);
      // A breakpoint looks like a loop.
      if (process.getBuiltinModule('node:inspector').url() !== undefined) return;
      listener.onBlocked(tickMs * Atomics.load(shared, blockedTicks));
    });
  }

  setActive(value: boolean): void {
    Atomics.store(this.shared, isActive, Number(value));
  }

  close(): void {
    void this.thread.terminate();
    Reflect.deleteProperty(globalThis, Symbol.for(this.key));
  }
}

/** For `onBlocked`. Ends the running microtask, and drops the waiting ones. */
export function stopMicrotasks(): void {
  const session = new (process.getBuiltinModule('node:inspector').Session)();
  session.connect();
  session.post('Runtime.terminateExecution');
}
