/** Notices that the heap of this process is nearly full, before Node ends it. */
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';
import type { Heap } from '../../replica/state/heap-admission.js';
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
  const youngLimit = 3 * (flag('max-semi-space-size') ?? 0) * mebibyte;
  return heapLimit - Math.max(youngLimit, heapLimit / 10);
}

/**
 * Fractions of the limit. `fullBeforeGc + minPending + unsampled` must stay below 0.8: above that,
 * V8 ends a process that spends most of its time on garbage collection.
 */
const fractions = {
  fullAfterGc: 0.6,
  /** An early collection keeps garbage from reaching `fullBeforeGc`. */
  startGc: 0.64,
  fullBeforeGc: 0.72,
  /** The room for pending commands in a nearly full heap. */
  minPending: 1 / 16,
  /** The commands between two samples of the heap. */
  unsampled: 0.01,
};

/** Pending commands may take this much of the free heap, if `minPending` is less. */
const usualPendingBytes = 256 * mebibyte;

/** The lowest limit for buffers. It leaves room for the log and the sockets. */
const minBufferLimit = 256 * mebibyte;

/** While the heap is nearly full, a collection starts this often to find freed memory. */
const collectionIntervalMs = 5000;

/** Works only on Node. Other runtimes get a fixed limit for pending commands. */
class HeapMonitor implements Heap {
  private readonly limit = oldGenerationLimit(
    getHeapStatistics().heap_size_limit,
    [process.env['NODE_OPTIONS'], ...process.execArgv].join(' '),
    resourceLimits.maxOldGenerationSizeMb,
  );
  roomForPending = usualPendingBytes;
  private isFull = false;
  private nextCollectionAt = 0;
  private unsampledBytes = Infinity;

  constructor() {
    new PerformanceObserver((list) => {
      if (!list.getEntries().some(isFullCollection)) return;
      this.isFull = this.isOverLimit();
      this.nextCollectionAt = this.isFull ? performance.now() + collectionIntervalMs : 0;
    }).observe({ entryTypes: ['gc'] });
  }

  onCommand(heapBytes: number): void {
    this.unsampledBytes += heapBytes;
    if (isNode && this.unsampledBytes > fractions.unsampled * this.limit) this.sample();
  }

  isNearlyFull(): boolean {
    // V8 frees buffers some time after a collection.
    this.isFull &&= this.isOverLimit();
    if (this.isFull) this.collect();
    return this.isFull;
  }

  /** A heap that grows fast can be exhausted before V8 reports a collection. */
  private sample(): void {
    const { limit } = this;
    this.unsampledBytes = 0;
    // Do this in a full heap too: the garbage of refused commands can survive a full collection.
    if (getHeapStatistics().used_heap_size > fractions.fullBeforeGc * limit) collectYoung();
    const used = getHeapStatistics().used_heap_size;
    this.isFull ||= used > fractions.fullBeforeGc * limit;
    if (used - youngBytes() > fractions.startGc * limit) this.collect();
    const free = Math.min(fractions.fullAfterGc * limit - used, usualPendingBytes);
    this.roomForPending = Math.max(free, fractions.minPending * limit);
  }

  private collect(): void {
    if (performance.now() < this.nextCollectionAt) return;
    this.nextCollectionAt = performance.now() + collectionIntervalMs;
    startCollection();
  }

  private isOverLimit(): boolean {
    const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    const limit = fractions.fullAfterGc * this.limit;
    return heapBytes > limit || bufferBytes > Math.max(limit, minBufferLimit);
  }
}

function youngBytes(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return young?.space_used_size ?? 0;
}

let monitor: HeapMonitor | undefined;

/** All nodes of a process share one monitor. The first call starts it. */
export function heapMonitor(): Heap {
  return (monitor ??= new HeapMonitor());
}

function isFullCollection(entry: object): boolean {
  const { detail } = entry as { detail?: { kind?: number } };
  return detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}
