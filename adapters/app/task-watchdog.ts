/**
 * Stops a task that loops after an `await`, where the timeout of a script does not reach.
 *
 * A promise belongs to the task whose code has created it, and no other code is stopped. Unlike
 * `AsyncLocalStorage`, promise hooks let the process survive the stop. They slow down all promises,
 * so they are set only while tasks run.
 */
import { executionAsyncResource } from 'node:async_hooks';
import { writeSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';
import { Observable, tap } from 'rxjs';
import { errorMessage } from '../errors.js';
import type { BlockListener } from './block-monitor.js';
import { BlockMonitor, stopMicrotasks } from './block-monitor.js';
import type { TaskWatcher, WatchedTask } from './runtime.js';
import { CutShort, maxRunMs, tooLongError } from './runtime.js';

/** An aborted task may ignore its signal, so it stays watched for this time. */
const afterAbortMs = 600_000;
/** For this time after a loop, a task of its name may block the node only if it runs alone. */
const afterLoopMs = 60_000;

interface Run {
  readonly task: WatchedTask;
  readonly fail: () => void;
  watchedUntil: number;
}

export class TaskWatchdog implements TaskWatcher, BlockListener {
  private readonly owners = new WeakMap<object, Run>();
  private readonly runs = new Set<Run>();
  /** The first sight of each run since the event loop was blocked. */
  private readonly seenAtMs = new Map<Run, number>();
  private readonly loopedAt = new Map<string, number>();
  private readonly stopped: Run[] = [];
  /** Its code runs now, before its first `await`. */
  private starting: Run | undefined;
  /** Its code runs now, in a microtask. */
  private resumed: Run | undefined;
  private monitor: BlockMonitor | null = null;
  private removeHooks: (() => void) | null = null;
  private activeUntil = 0;
  private hasPrinted = false;
  private isClosed = !isMainThread;

  constructor(private readonly warn: (text: string) => void) {}

  watch(task: WatchedTask, attempt$: Observable<never>): Observable<never> {
    return new Observable((subscriber) => {
      const run = { task, fail: () => subscriber.error(task.fault), watchedUntil: Infinity };
      const onEnd = (): void => void (run.watchedUntil = 0);
      // First, because the start may be stopped.
      subscriber.add(() => {
        if (this.starting === run) this.starting = undefined;
        this.runs.delete(run);
        run.watchedUntil = Math.min(run.watchedUntil, performance.now() + afterAbortMs);
        this.activeUntil = Math.max(this.activeUntil, run.watchedUntil);
      });
      this.activate();
      this.runs.add(run);
      this.starting = run;
      attempt$.pipe(tap({ error: onEnd, complete: onEnd })).subscribe(subscriber);
      this.starting = undefined;
    });
  }

  close(): void {
    this.isClosed = true;
    this.deactivate();
    this.monitor?.close();
  }

  onError(error: unknown): void {
    this.close();
    this.warn(`a task that loops after an await can't be stopped here: ${errorMessage(error)}`);
  }

  onResponsive(): void {
    this.seenAtMs.clear();
    this.hasPrinted = false;
    for (const { task, fail } of this.stopped.splice(0)) {
      fail();
      this.warn(`${task.name} was stopped: ${errorMessage(task.fault)}`);
    }
    if (this.runs.size === 0 && performance.now() > this.activeUntil) this.deactivate();
  }

  onBlocked(blockedMs: number): void {
    const run = this.resumed;
    if (run === undefined || performance.now() > run.watchedUntil) {
      return blockedMs > 2 * maxRunMs ? this.printOnce() : undefined;
    }
    const since = this.seenAtMs.get(run) ?? blockedMs;
    this.seenAtMs.set(run, since);
    const fault = this.faultOf(run.task, blockedMs - since);
    if (fault === null) return;
    run.task.fault ??= fault;
    this.stopped.push(run);
    this.resumed = undefined;
    // With async hooks, Node ends the process when a microtask does not return.
    if (executionAsyncResource() instanceof Promise) writeSync(2, `rxraft: ${fault.message}\n`);
    stopMicrotasks();
  }

  private faultOf({ name, isAlone, fault }: WatchedTask, ms: number): Error | null {
    if (ms >= maxRunMs) {
      this.loopedAt.set(name, performance.now());
      return tooLongError(name);
    }
    if (ms === 0) return null;
    const followsLoop = performance.now() - (this.loopedAt.get(name) ?? -Infinity) < afterLoopMs;
    return fault ?? (followsLoop && !isAlone ? new CutShort() : null);
  }

  private activate(): void {
    if (this.isClosed || this.removeHooks !== null) return;
    try {
      // Not imported: other runtimes lack it.
      const { promiseHooks } = process.getBuiltinModule('node:v8');
      this.removeHooks = promiseHooks.createHook({
        init: (promise) => {
          const run = this.starting ?? this.resumed;
          if (run !== undefined) this.owners.set(promise, run);
        },
        before: (promise) => void (this.resumed = this.owners.get(promise)),
        after: () => void (this.resumed = undefined),
      }) as () => void;
      (this.monitor ??= new BlockMonitor(this)).setActive(true);
    } catch (error) {
      this.onError(error);
    }
  }

  private deactivate(): void {
    this.removeHooks?.();
    this.removeHooks = null;
    this.monitor?.setActive(false);
  }

  private printOnce(): void {
    if (this.hasPrinted || this.runs.size === 0) return;
    this.hasPrinted = true;
    const names = [...new Set(Array.from(this.runs, ({ task }) => task.name))].join(', ');
    const { stack = '' } = new Error(`other code blocks the node during ${names}`);
    writeSync(2, `rxraft: ${stack}\n`);
  }
}
