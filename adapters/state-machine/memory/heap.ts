/** Reads the limit and the usage of the heap from V8. It changes nothing there. */
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';
import type { Usage } from './state-size.js';
import { StateSize } from './state-size.js';

const mebibyte = 2 ** 20;

/**
 * The limit for long-lived objects, in bytes. V8 reports only `heapLimit`, which includes the young
 * generation: by default up to 192 MiB.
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

const isNode = !('bun' in process.versions || 'deno' in process.versions);

let shared: StateSize | undefined;

/** The states of a process share one budget. Deno and Bun get only the limits for commands. */
export function sharedStateSize(): StateSize {
  if (shared !== undefined) return shared;
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  const { heap_size_limit: heapLimit } = getHeapStatistics();
  const limit = oldGenerationLimit(heapLimit, flags, resourceLimits.maxOldGenerationSizeMb);
  shared = new StateSize(limit, usage);
  new PerformanceObserver((list) => {
    if (list.getEntries().some(isMajorCollection)) shared?.onCollected();
  }).observe({ entryTypes: ['gc'] });
  return shared;
}

function usage(): Usage {
  if (!isNode) return { heap: 0, young: 0, buffers: 0 };
  const { used_heap_size: heap, external_memory: buffers } = getHeapStatistics();
  const young = getHeapSpaceStatistics()
    .filter(({ space_name }) => space_name.startsWith('new_'))
    .reduce((sum, space) => sum + space.space_used_size, 0);
  return { heap, young, buffers };
}

function isMajorCollection(entry: object): boolean {
  const { detail } = entry as { detail?: { kind?: number } };
  return detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}
