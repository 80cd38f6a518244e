/** Notices that the heap of this process is nearly full, before Node ends it. */
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';
import type { Heap } from '../../replica/state/heap-admission.js';
import { collectYoung, isNode, startCollection } from './collect.js';
import { StateSize } from './state-size.js';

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
 * Fractions of the limit. `maxUsed + minPending + unsampled` must stay below 0.8: above that, V8
 * ends a process that spends most of its time on garbage collection.
 */
const fractions = {
  maxUsed: 0.72,
  /**
   * The limit for the used heap plus a copy of the state. A follower holds two states while it
   * loads the leader's snapshot. If the heap holds only the state, the limit is 40 %.
   */
  maxUsedWithCopy: 0.8,
  /** Below this usage, the size of the state does not matter, and is not measured. */
  measureStateAbove: 0.25,
  maxBuffers: 0.66,
  /** The limit for pending commands in a nearly full heap, and in an empty one. */
  minPending: 1 / 32,
  maxPending: 1 / 4,
  /** The commands between two samples of the heap. */
  unsampled: 0.01,
};

/** Accept commands again when 3 % more heap would still be within the limits. */
const unblockFactor = 1.03;

/** A reducer can create much more data than its command has. */
const maxCommandsPerSample = 256;

/** The highest limit for pending commands, because decoding them blocks the event loop. */
const pendingCapBytes = 256 * mebibyte;

/** The lowest limit for buffers. It leaves room for the log and the sockets. */
const minBufferLimit = 256 * mebibyte;

/** Objects that die during a collection survive it, so one collection overstates the live heap. */
const collectionsUntilFull = 3;

/** The time between collections while commands are refused. It doubles with each. */
const collectionDelayMs = { first: 20, longest: 5000 };

/** What the monitor needs from V8. All sizes are in bytes. */
export interface HeapRuntime {
  readonly limit: number;
  /** `heap` includes `young`. All three include garbage. */
  usage(): { readonly heap: number; readonly young: number; readonly buffers: number };
  collectYoung(): void;
  startCollection(): void;
}

export class HeapMonitor implements Heap {
  readonly maxCommandBytes: number;
  readonly stateSize: StateSize;
  private freeBytes = Infinity;
  private isBlocked = false;
  /** Collections since blocking began, except those that `onCollected` finds inconclusive. */
  private confirmations = 0;
  /** The number of running snapshots that began while commands were accepted. */
  private snapshotsBeforeBlock = 0;
  private retryDelayMs = collectionDelayMs.first;
  private usedAfterCollection = 0;
  private isCollecting = false;
  /** When the last collection began or ended. */
  private collectedAt = -Infinity;
  private unsampledBytes = Infinity;

  constructor(private readonly runtime: HeapRuntime) {
    this.maxCommandBytes = Math.min(fractions.maxPending * runtime.limit, pendingCapBytes) / 2;
    this.stateSize = new StateSize((fractions.maxUsedWithCopy / 2) * runtime.limit);
  }

  get pendingLimitBytes(): number {
    if (this.isBlocked && this.confirmations < collectionsUntilFull) return 0;
    const bytes = Math.max(this.freeBytes, fractions.minPending * this.runtime.limit);
    return Math.min(bytes, 2 * this.maxCommandBytes);
  }

  onCommand(heapBytes: number): void {
    const intervalBytes = fractions.unsampled * this.runtime.limit;
    this.unsampledBytes += Math.max(heapBytes, intervalBytes / maxCommandsPerSample);
    if (this.unsampledBytes > intervalBytes) this.sample();
    if (this.isBlocked) this.tryToUnblock();
    // Garbage may take the room that this command needs.
    else if (heapBytes > this.pendingLimitBytes / 2) this.collectAfter(collectionDelayMs.longest);
  }

  onSettled(heapBytes: number): void {
    this.stateSize.addCommandBytes(heapBytes);
  }

  onSnapshotStarted(): () => void {
    const keepsOldValues = !this.isBlocked;
    if (keepsOldValues) this.snapshotsBeforeBlock += 1;
    return () => {
      if (keepsOldValues) this.snapshotsBeforeBlock -= 1;
      this.retryDelayMs = collectionDelayMs.first;
    };
  }

  /** V8 has finished a major collection. */
  onCollected(): void {
    const { heap, buffers } = this.runtime.usage();
    this.usedAfterCollection = heap;
    this.isCollecting = false;
    this.collectedAt = performance.now();
    if (this.isBlocked) {
      // A running snapshot keeps old values alive, and unmeasured commands may be overwrites.
      const isMeasured = this.stateSize.unmeasuredBytes === 0 || buffers > this.bufferLimit;
      const isConclusive = isMeasured && this.snapshotsBeforeBlock === 0;
      if (isConclusive && this.confirmations === 0) this.retryDelayMs = collectionDelayMs.first;
      if (isConclusive) this.confirmations += 1;
      this.retryDelayMs *= 2;
      this.tryToUnblock();
    }
    this.isBlocked ||= this.allowedGrowthBytes(heap) < 0 || buffers > this.bufferLimit;
  }

  isNearlyFull(): boolean {
    if (this.isBlocked) this.tryToUnblock();
    return this.confirmations >= collectionsUntilFull;
  }

  private get bufferLimit(): number {
    return Math.max(fractions.maxBuffers * this.runtime.limit, minBufferLimit);
  }

  /**
   * The bytes by which the state may grow at this usage. Negative above the limit. May start a
   * measurement of the state.
   */
  private allowedGrowthBytes(usedBytes: number): number {
    const { limit } = this.runtime;
    if (usedBytes > fractions.measureStateAbove * limit) {
      const { bytes, unmeasuredBytes } = this.stateSize;
      const mayBlockSoon = bytes < usedBytes && unmeasuredBytes > this.freeBytes / 2;
      this.stateSize.refresh(this.isBlocked || mayBlockSoon);
    }
    const copyBytes = Math.min(this.stateSize.bytes, usedBytes);
    return Math.min(
      fractions.maxUsed * limit - usedBytes,
      // Each new byte counts twice: in the state and in its copy.
      (fractions.maxUsedWithCopy * limit - usedBytes - copyBytes) / 2,
    );
  }

  /** A heap that grows fast can be exhausted before V8 reports a collection. */
  private sample(): void {
    const { runtime } = this;
    this.unsampledBytes = 0;
    // Needed while blocked, too: decoded commands can survive a major collection that is running.
    if (this.allowedGrowthBytes(runtime.usage().heap) < 0) runtime.collectYoung();
    const { heap, young } = runtime.usage();
    this.freeBytes = this.allowedGrowthBytes(heap);
    this.isBlocked ||= this.freeBytes < 0;
    // Collect earlier than V8 would, so that garbage does not block commands.
    const hasUsedHalfOfRoom =
      this.allowedGrowthBytes(heap - young) < this.allowedGrowthBytes(this.usedAfterCollection) / 2;
    if (hasUsedHalfOfRoom && !this.isBlocked) this.collectAfter(0);
  }

  private tryToUnblock(): void {
    const { heap, buffers } = this.runtime.usage();
    const { first, longest } = collectionDelayMs;
    this.isBlocked =
      this.allowedGrowthBytes(unblockFactor * heap) < 0 || buffers > this.bufferLimit;
    if (this.isBlocked) return this.collectAfter(Math.min(this.retryDelayMs, longest));
    this.confirmations = 0;
    this.retryDelayMs = first;
  }

  /** Starts a collection, unless the last one is more recent than `delayMs`, or still runs. */
  private collectAfter(delayMs: number): void {
    const now = performance.now();
    if (now < this.collectedAt + (this.isCollecting ? collectionDelayMs.longest : delayMs)) return;
    this.isCollecting = true;
    this.collectedAt = now;
    this.runtime.startCollection();
  }
}

let monitor: HeapMonitor | undefined;

/** All nodes of a process share one monitor. Deno and Bun get only a limit for pending commands. */
export function heapMonitor(): HeapMonitor {
  if (monitor !== undefined) return monitor;
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  const { heap_size_limit: heapLimit } = getHeapStatistics();
  const limit = oldGenerationLimit(heapLimit, flags, resourceLimits.maxOldGenerationSizeMb);
  monitor = new HeapMonitor({ limit, usage, collectYoung, startCollection });
  new PerformanceObserver((list) => {
    if (list.getEntries().some(isMajorCollection)) monitor?.onCollected();
  }).observe({ entryTypes: ['gc'] });
  return monitor;
}

function usage(): ReturnType<HeapRuntime['usage']> {
  if (!isNode) return { heap: 0, young: 0, buffers: 0 };
  const { used_heap_size: heap, external_memory: buffers } = getHeapStatistics();
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return { heap, young: space?.space_used_size ?? 0, buffers };
}

function isMajorCollection(entry: object): boolean {
  const { detail } = entry as { detail?: { kind?: number } };
  return detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}
