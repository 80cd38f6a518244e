/**
 * Stops a task that loops after an `await`, where the timeout of a script does not reach.
 *
 * While the event loop is blocked, a thread interrupts it through the inspector, which opens no
 * port. The async stack shows whether a task awaits the running code. No other code is stopped.
 * V8 drops the waiting microtasks with it, so a task starts and resumes in a turn of its own.
 */
import { executionAsyncResource } from 'node:async_hooks';
import { writeSync } from 'node:fs';
import { promiseHooks } from 'node:v8';
import { isMainThread, Worker } from 'node:worker_threads';
import { errorMessage } from '../errors.js';
import { randomId } from './frames.js';
import type { TaskWatcher, WatchedTask } from './runtime.js';
import { maxRunMs, tooLongError } from './runtime.js';
import { stackReader } from './watchdog.js';

/** The thread counts ticks, so a pause of the whole process does not count. */
const tickMs = 250;

/** The places in the shared memory. */
const [blockedTicks, unsettled, isInterrupting] = [0, 1, 2];

/** Text, so that it survives a bundler. */
const threadSource = `
  const { parentPort, workerData: { shared, expression } } = require('node:worker_threads');
  setInterval(() => {
    if (Atomics.load(shared, ${unsettled}) === 0) return;
    if (Atomics.add(shared, ${blockedTicks}, 1) === 0) return parentPort.postMessage(null);
    if (Atomics.exchange(shared, ${isInterrupting}, 1) === 1) return;
    const session = new (require('node:inspector').Session)();
    session.connectToMainThread();
    session.post('Runtime.evaluate', { expression });
    session.disconnect();
  }, ${tickMs});`;

export class TaskWatchdog implements TaskWatcher {
  private readonly id = `rxraft-${randomId()}`;
  private readonly shared = new Int32Array(new SharedArrayBuffer(12));
  private readonly readStack = stackReader();
  /** By their labels, which are `ID/NUMBER/NAME`. */
  private readonly tasks = new Map<string, WatchedTask>();
  /** Since the event loop was blocked: when each label was first on the stack. */
  private readonly seenAtMs = new Map<string, number>();
  private readonly stopped: string[] = [];
  private hasPrinted = false;
  private thread: Worker | null = null;
  private count = 0;

  constructor(private readonly warn: (text: string) => void) {}

  watch(result: PromiseLike<unknown>, task: WatchedTask): Promise<void> {
    if (this.count === 0 && isMainThread) this.start();
    const label = `${this.id}/${(this.count += 1)}/${task.name}`;
    this.tasks.set(label, task);
    // An aborted task may never settle. Its label is enough to stop it.
    task.signal.addEventListener('abort', () => this.tasks.delete(label));
    Atomics.add(this.shared, unsettled, 1);
    const { [label]: labelled } = {
      [label]: async (): Promise<void> => {
        try {
          await result;
        } finally {
          this.tasks.delete(label);
          Atomics.sub(this.shared, unsettled, 1);
        }
      },
    };
    return (labelled as () => Promise<void>)();
  }

  close(): void {
    void this.thread?.terminate();
    Reflect.deleteProperty(globalThis, Symbol.for(this.id));
  }

  private start(): void {
    const expression = `globalThis[Symbol.for('${this.id}')]?.()`;
    const workerData = { shared: this.shared, expression };
    const onError = (error: unknown): void =>
      this.warn(`a task that loops after an await can't be stopped here: ${errorMessage(error)}`);
    Reflect.set(globalThis, Symbol.for(this.id), () => this.onInterrupt());
    try {
      this.thread = new Worker(threadSource, { eval: true, workerData, execArgv: [], env: {} });
      this.thread.on('message', () => this.onUnblocked()).on('error', onError);
      this.thread.unref();
    } catch (error) {
      onError(error);
    }
  }

  private onUnblocked(): void {
    Atomics.store(this.shared, blockedTicks, 0);
    Atomics.store(this.shared, isInterrupting, 0);
    this.seenAtMs.clear();
    this.hasPrinted = false;
    for (const label of this.stopped.splice(0)) {
      Atomics.sub(this.shared, unsettled, 1);
      this.tasks.get(label)?.onStopped();
      this.warn(`${nameOf(label)} was stopped, because it blocked its node: look for a loop`);
    }
  }

  /** Runs in the middle of other code, so it calls nothing of the node or the app. */
  private onInterrupt(): void {
    const stack = this.readStack();
    // The frames before it are those of the interrupt.
    const expression = stack.findIndex((frame) => frame.getFunctionName() === 'onInterrupt') + 2;
    const frames = stack.slice(expression + 1);
    if (frames.some((frame) => !frame.getFileName()?.startsWith('node:'))) {
      return this.inspect(frames);
    }
    // A loop with an `await` in it is interrupted between two microtasks, where it has no stack.
    const removeHook = promiseHooks.onInit(() => {
      removeHook();
      this.inspect(this.readStack());
    }) as () => void;
  }

  private inspect(frames: readonly NodeJS.CallSite[]): void {
    Atomics.store(this.shared, isInterrupting, 0);
    const blockedMs = tickMs * Atomics.load(this.shared, blockedTicks);
    const inspector = process.getBuiltinModule('node:inspector');
    // A breakpoint looks like a loop.
    if (inspector.url() !== undefined) return;
    const label = frames
      .map((frame) => frame.getFunctionName())
      .find((name) => name?.startsWith(this.id));
    if (!label) return blockedMs > 2 * maxRunMs ? this.printOnce(frames) : undefined;
    const error = this.faultOf(label, blockedMs);
    if (error === null) return;
    const task = this.tasks.get(label);
    if (task) task.fault = error;
    this.stopped.push(label);
    // With async hooks, Node ends the process when a microtask does not return.
    if (executionAsyncResource() instanceof Promise) writeSync(2, `rxraft: ${error.message}\n`);
    const session = new inspector.Session();
    session.connect();
    session.post('Runtime.terminateExecution');
  }

  private faultOf(label: string, blockedMs: number): Error | null {
    const name = nameOf(label);
    const since = this.seenAtMs.get(label) ?? blockedMs;
    this.seenAtMs.set(label, since);
    if (blockedMs - since >= maxRunMs) return tooLongError(name);
    // With the full time for each, a burst of loops would block the node for many minutes.
    const followsLoop = blockedMs > since && this.stopped.some((each) => nameOf(each) === name);
    return followsLoop ? new Error(`${name} has blocked its node just after a loop`) : null;
  }

  private printOnce(frames: readonly NodeJS.CallSite[]): void {
    if (this.hasPrinted) return;
    this.hasPrinted = true;
    const names = [...new Set(Array.from(this.tasks.values(), ({ name }) => name))];
    const head = `rxraft: code that no task awaits blocks the node. Running: ${names.join(', ')}`;
    writeSync(2, `${[head, ...frames.slice(0, 10).map(String)].join('\n    at ')}\n`);
  }
}

function nameOf(label: string): string {
  return label.split('/').slice(2).join('/');
}
