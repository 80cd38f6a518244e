/**
 * Reads the limit and the usage of the heap from V8. It changes nothing there. It imports no module
 * of Node, because `rxraft/state-machine` also runs in a page.
 */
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

/** Whether the runtime is Node, which tells how much of its heap is used. */
export function hasHeapLimit(): boolean {
  try {
    const { getHeapStatistics } = process.getBuiltinModule('node:v8');
    const isNode = !('bun' in process.versions || 'deno' in process.versions);
    return isNode && getHeapStatistics().heap_size_limit > 0;
  } catch {
    // A browser has no such module, and other runtimes only imitate it.
    return false;
  }
}

function ownLimit(): number {
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  const { getHeapStatistics } = process.getBuiltinModule('node:v8');
  const { heap_size_limit: heapLimit } = getHeapStatistics();
  const { resourceLimits } = process.getBuiltinModule('node:worker_threads');
  return oldGenerationLimit(heapLimit, flags, resourceLimits.maxOldGenerationSizeMb);
}

/** The decoded log of a bare `stateMachine` is on the heap, next to two states on a follower. */
export function maxDecodedLogBytes(): number {
  return hasHeapLimit() ? Math.floor(ownLimit() / 16) : Infinity;
}

let shared: StateSize | undefined;

/** The states of a process share one budget. Deno and Bun get only the limits for commands. */
export function sharedStateSize(): StateSize {
  if (shared !== undefined) return shared;
  const { PerformanceObserver } = process.getBuiltinModule('node:perf_hooks');
  const limit = ownLimit();
  shared = new StateSize(limit, hasHeapLimit() ? usage : () => ({ heap: 0, young: 0, buffers: 0 }));
  new PerformanceObserver((list) => {
    if (list.getEntries().some(isMajorCollection)) shared?.onCollected();
  }).observe({ entryTypes: ['gc'] });
  return shared;
}

function usage(): Usage {
  const { getHeapSpaceStatistics, getHeapStatistics } = process.getBuiltinModule('node:v8');
  const { used_heap_size: heap, external_memory: buffers } = getHeapStatistics();
  const young = getHeapSpaceStatistics()
    .filter(({ space_name }) => space_name.startsWith('new_'))
    .reduce((sum, space) => sum + space.space_used_size, 0);
  return { heap, young, buffers };
}

function isMajorCollection(entry: object): boolean {
  const { detail } = entry as { detail?: { kind?: number } };
  const { constants } = process.getBuiltinModule('node:perf_hooks');
  return detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}
