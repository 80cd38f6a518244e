/** Tunes garbage collection for a key-value node. */
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { distinctUntilChanged, interval, map, Subscription } from 'rxjs';

const isNode = !('bun' in process.versions || 'deno' in process.versions);

/** This many bytes of commands leave up to 16 MiB of garbage. By default, V8 waits for 32 MiB. */
const bytesPerYoungCollection = 4 << 20;

/**
 * This many commands leave about 10 MB of garbage in the old generation, even if they are short.
 */
const commandsPerFullCollection = 125_000;

/** Starts garbage collections earlier than V8 would, which lowers peak memory. */
export class GarbageSchedule {
  private bytes = 0;
  private commands = 0;

  constructor(private readonly collect = { young: collectYoung, full: startCollection }) {}

  onApplied(command: Uint8Array): void {
    this.bytes += command.length;
    this.commands += 1;
    if (this.bytes >= bytesPerYoungCollection) {
      this.bytes = 0;
      // Collect after this turn, so that its commands are freed too.
      setImmediate(this.collect.young);
    }
    if (this.commands >= commandsPerFullCollection) {
      this.commands = 0;
      this.collect.full();
    }
  }
}

let gc: NodeJS.GCFunction | undefined;

/** Collects the young generation, which takes about a millisecond. */
export function collectYoung(): void {
  if (!isNode) return;
  if (gc === undefined) setFlagsFromString('--expose-gc');
  gc ??= runInNewContext('gc') as NodeJS.GCFunction;
  gc({ type: 'minor' });
}

/**
 * A large buffer makes V8 start a collection that runs in short steps, while `gc()` would block the
 * event loop. The buffer takes no memory, because its pages are never used.
 */
export function startCollection(): void {
  try {
    Buffer.allocUnsafeSlow(80 << 20);
  } catch {
    // The address space is limited. V8 has collected before it gave up.
  }
}

/** A semi-space may grow only below this size. V8 doubles it, so it stops at 16 MiB. */
const growthLimitBytes = 12 << 20;

/** Must be shorter than the time between two doublings. */
const checkIntervalMs = 100;

/** Sets process-wide flags of V8. Call it only in a process that runs nothing else. */
export function tuneHeap(): Subscription {
  if (!isNode) return Subscription.EMPTY;
  // The data is outside of the heap, so the heap is small. By default, V8 would collect all garbage
  // after each few megabytes of new buffers: a third of the CPU time with large values.
  setFlagsFromString('--heap-growing-percent=400');
  // Under load, the young generation of Node 24 grows to 128 MiB. A running process can't set
  // `--max-semi-space-size`, but it can stop the growth.
  return interval(checkIntervalMs)
    .pipe(
      map(() => (semiSpaceBytes() < growthLimitBytes ? 2 : 1)),
      distinctUntilChanged(),
    )
    .subscribe((factor) => setFlagsFromString(`--semi-space-growth-factor=${factor}`));
}

function semiSpaceBytes(): number {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return space === undefined ? 0 : space.space_used_size + space.space_available_size;
}
