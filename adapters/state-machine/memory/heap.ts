/** Reads the limit and the usage of the heap from V8. It changes nothing there. */
import type { Usage } from './state-size.js';
import { StateSize } from './state-size.js';

/** Absent in a browser. An import would keep `rxraft/state-machine` out of a page. */
const v8 = globalThis.process?.getBuiltinModule?.('node:v8');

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
  if (v8 === undefined || 'bun' in process.versions || 'deno' in process.versions) return false;
  // Other runtimes imitate the module, and throw or return zeros.
  try {
    return v8.getHeapStatistics().heap_size_limit > 0;
  } catch {
    return false;
  }
}

let shared: StateSize | undefined;

/** The states of a process share one budget. Deno and Bun get only the limits for commands. */
export function sharedStateSize(): StateSize {
  if (shared !== undefined) return shared;
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  const { heap_size_limit: heapLimit } = v8.getHeapStatistics();
  const { resourceLimits } = process.getBuiltinModule('node:worker_threads');
  const { PerformanceObserver } = process.getBuiltinModule('node:perf_hooks');
  const limit = oldGenerationLimit(heapLimit, flags, resourceLimits.maxOldGenerationSizeMb);
  shared = new StateSize(limit, hasHeapLimit() ? usage : () => ({ heap: 0, young: 0, buffers: 0 }));
  new PerformanceObserver((list) => {
    if (list.getEntries().some(isMajorCollection)) shared?.onCollected();
  }).observe({ entryTypes: ['gc'] });
  return shared;
}

function usage(): Usage {
  const { used_heap_size: heap, external_memory: buffers } = v8.getHeapStatistics();
  const young = v8
    .getHeapSpaceStatistics()
    .filter(({ space_name }) => space_name.startsWith('new_'))
    .reduce((sum, space) => sum + space.space_used_size, 0);
  return { heap, young, buffers };
}

function isMajorCollection(entry: object): boolean {
  const { detail } = entry as { detail?: { kind?: number } };
  const { constants } = process.getBuiltinModule('node:perf_hooks');
  return detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}
