/** Tunes garbage collection for a key-value node. */
import type { HeapSpaceInfo } from 'node:v8';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import type { OperatorFunction } from 'rxjs';
import {
  bufferCount,
  distinctUntilChanged,
  filter,
  interval,
  map,
  merge,
  pipe,
  scan,
  share,
  Subscription,
  tap,
} from 'rxjs';
import { collectYoung, isNode, startCollection } from '../server/monitoring/collect.js';

/** This many bytes of commands leave up to 12 MiB of garbage. By default, V8 waits for 32 MiB. */
const bytesPerYoungCollection = 3 << 20;

/** Commands up to this size are not counted: V8 already collects often enough for them. */
const shortCommandBytes = 256;

/** Returns a callback for applied commands. It starts young collections earlier than V8 would. */
export function youngCollectionTrigger(collect = collectYoung): (command: Uint8Array) => void {
  let bytes = 0;
  return (command) => {
    if (command.length > shortCommandBytes) bytes += command.length;
    if (bytes < bytesPerYoungCollection) return;
    bytes = 0;
    // Collect after this turn, so that its commands are freed too.
    setImmediate(collect);
  };
}

/** A full collection is due when memory has grown by `bytes` plus a `fraction` of its size. */
const allowedGrowth = { bytes: 4 << 20, fraction: 1 / 32 };

/**
 * Takes samples of the memory in use, and emits when a full collection is due. By default, V8 waits
 * for 64 MiB of old buffers. Uses the lowest sample of each period, to ignore short-lived buffers.
 * Below, each digit is a sample, a period has three samples, and the allowed growth is 4:
 *
 *     samples   175-384-967-285-978
 *     lowest    --1---3---6---2---7
 *     due       ----------x-------x
 */
export function fullCollectionsDue(samplesPerPeriod: number): OperatorFunction<number, unknown> {
  return pipe(
    bufferCount(samplesPerPeriod),
    map((samples) => Math.min(...samples)),
    scan(
      ({ base }, bytes) => {
        const isDue = bytes > base + allowedGrowth.bytes + allowedGrowth.fraction * base;
        return { isDue, base: isDue ? bytes : Math.min(base, bytes) };
      },
      { isDue: false, base: Infinity },
    ),
    filter(({ isDue }) => isDue),
  );
}

/** A semi-space may grow only below this size. V8 doubles it, so it stops at 16 MiB. */
const growthLimitBytes = 12 << 20;

/** Must be shorter than the time between two doublings. */
const checkIntervalMs = 50;

/**
 * The minimum time between full collections. With large values, 150 ms would save up to 17 MB, but
 * take up to 20 % more CPU time.
 */
const collectionPeriodMs = 500;

/** Sets process-wide flags of V8. Call it only in a process that runs nothing else. */
export function tuneHeap(): Subscription {
  if (!isNode) return Subscription.EMPTY;
  // The data is outside of the heap, so the heap is small. By default, V8 would collect all garbage
  // after each few megabytes of new buffers: a third of the CPU time with large values.
  setFlagsFromString('--heap-growing-percent=400');
  const spaces$ = interval(checkIntervalMs).pipe(map(getHeapSpaceStatistics), share());
  // Under load, the young generation of Node 24 grows to 128 MiB. A running process can't set
  // `--max-semi-space-size`, but it can stop the growth.
  const growth$ = spaces$.pipe(
    map((spaces) => (semiSpaceBytes(spaces) < growthLimitBytes ? 2 : 1)),
    distinctUntilChanged(),
    tap((factor) => setFlagsFromString(`--semi-space-growth-factor=${factor}`)),
  );
  const collection$ = spaces$.pipe(
    map(oldAndExternalBytes),
    fullCollectionsDue(collectionPeriodMs / checkIntervalMs),
    tap(startCollection),
  );
  return merge(growth$, collection$).subscribe();
}

type Spaces = readonly HeapSpaceInfo[];

function semiSpaceBytes(spaces: Spaces): number {
  const space = spaceOf(spaces, 'new_space');
  return space === undefined ? 0 : space.space_used_size + space.space_available_size;
}

/** The old generation, and all buffers. */
function oldAndExternalBytes(spaces: Spaces): number {
  const used = (name: string): number => spaceOf(spaces, name)?.space_used_size ?? 0;
  return used('old_space') + used('large_object_space') + getHeapStatistics().external_memory;
}

function spaceOf(spaces: Spaces, name: string): HeapSpaceInfo | undefined {
  return spaces.find(({ space_name }) => space_name === name);
}
