/** Notices that the heap of this process is nearly full, before Node ends it. */
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';
import { collectYoung, isNode, startCollection } from './collect.js';

const mebibyte = 2 ** 20;

/**
 * The limit for long-lived objects, in bytes. V8 reports only `heapLimit`, which includes the young
 * generation: by default up to 48 MiB on Node 22, and up to 192 MiB on Node 24.
 */
export function oldGenerationLimit(heapLimit: number, flags: string, workerMiB?: number): number {
  const flag = (name: string): number | undefined => {
    const matches = flags.replaceAll('_', '-').matchAll(new RegExp(`-${name}=(\\d+)`, 'g'));
    return Number([...matches].at(-1)?.[1]) || undefined;
  };
  const oldBytes = (flag('max-old-space-size') ?? workerMiB ?? Infinity) * mebibyte;
  if (oldBytes < heapLimit) return oldBytes;
  // The young generation has three semi-spaces. Without flags, it is below a tenth of the heap.
  const youngBytes = 3 * (flag('max-semi-space-size') ?? 0) * mebibyte;
  return heapLimit - Math.max(youngBytes, heapLimit / 10);
}

/**
 * Fractions of the limit. The last three must add up to less than 0.8: above that, V8 ends a
 * process that spends most of its time on garbage collection.
 */
const fractions = {
  /** The heap is nearly full if a full collection leaves more than this. */
  live: 0.6,
  /** Above this, a collection starts, so that garbage alone does not reach `withGarbage`. */
  collect: 0.64,
  /** Above this, the heap is nearly full without waiting for a collection. */
  withGarbage: 0.72,
  /** Pending commands, which can still be added to a nearly full heap. */
  pending: 1 / 16,
  /** Commands between two samples of the heap. */
  unsampled: 0.01,
};

/** Buffers have the same limit as the heap, but the node's own buffers must always fit. */
const minBufferLimit = 256 * mebibyte;

/** While the heap is nearly full, a collection starts this often to find freed memory. */
const collectionIntervalMs = 5000;

class HeapMonitor {
  private readonly limit = oldGenerationLimit(
    getHeapStatistics().heap_size_limit,
    [process.env['NODE_OPTIONS'], ...process.execArgv].join(' '),
    resourceLimits.maxOldGenerationSizeMb,
  );
  readonly maxPendingBytes = fractions.pending * this.limit;
  private isFull = false;
  private nextCollectionAt = 0;
  private unsampledBytes = 0;

  constructor() {
    new PerformanceObserver((list) => {
      if (!list.getEntries().some(isFullCollection)) return;
      this.isFull = this.isOverLimit();
      this.nextCollectionAt = this.isFull ? performance.now() + collectionIntervalMs : 0;
    }).observe({ entryTypes: ['gc'] });
  }

  /**
   * `commandBytes`: the heap that a new command may need. Always false on runtimes that do not
   * report collections.
   */
  readonly isNearlyFull = (commandBytes = 0): boolean => {
    this.unsampledBytes += commandBytes;
    if (this.unsampledBytes > fractions.unsampled * this.limit) this.sample();
    // V8 frees buffers some time after a collection.
    this.isFull &&= this.isOverLimit();
    if (this.isFull) this.collect();
    return this.isFull;
  };

  /** A heap that grows fast can be exhausted before V8 reports a collection. */
  private sample(): void {
    this.unsampledBytes = 0;
    const used = (): number => getHeapStatistics().used_heap_size / this.limit;
    if (!isNode || this.isFull || used() <= fractions.collect) return;
    collectYoung();
    if (used() > fractions.collect) this.collect();
    this.isFull = used() > fractions.withGarbage;
  }

  private collect(): void {
    if (performance.now() < this.nextCollectionAt) return;
    this.nextCollectionAt = performance.now() + collectionIntervalMs;
    startCollection();
  }

  private isOverLimit(): boolean {
    const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    const limit = fractions.live * this.limit;
    return heapBytes > limit || bufferBytes > Math.max(limit, minBufferLimit);
  }
}

let monitor: HeapMonitor | undefined;

/** All nodes of a process share one monitor. The first call starts it. */
export function heapMonitor(): Pick<HeapMonitor, 'isNearlyFull' | 'maxPendingBytes'> {
  return (monitor ??= new HeapMonitor());
}

function isFullCollection(entry: object): boolean {
  const { detail } = entry as { detail?: { kind?: number } };
  return detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}
