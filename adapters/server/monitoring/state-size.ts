/**
 * Measures the states of the reducers in a process. An estimate from their encoding is usually
 * several times too high, so it is scaled down to the heap that V8's last collection has left,
 * without the growth that neither commands nor a changed estimate explain.
 */
import { Estimate } from '../../codec/heap-bytes.js';
import type { Application } from '../../replica/application.js';
import type { Budget } from '../../replica/state/budget.js';
import type { Heap } from '../../replica/state/heap-admission.js';

type State = Pick<Application, 'snapshot' | 'warn'>;

interface Size {
  readonly heap: number;
  readonly buffers: number;
}

interface Measurement extends Size {
  readonly encoded: number;
}

/** The bytes that the process uses, with garbage. `heap` includes `young`. */
export interface Usage extends Size {
  readonly young: number;
}

/** Fractions of the heap limit. Above `usable`, V8 may end the process. */
const ofHeap = { usable: 0.8, buffers: 0.66, minPending: 1 / 32, maxPending: 1 / 4 };

/** Fractions of the budget. */
const ofBudget = {
  /** The states of a smaller process are not measured. */
  smallProcess: 0.25,
  /** One sample counts at most this growth, so that a new cache does not hold up commands. */
  maxJump: 0.3,
  /** Unmeasured growth may exceed the budget by this much. */
  tolerance: 0.03,
  /** At most this much is deducted as a cache, so that a wrong guess can't exhaust the heap. */
  maxCache: 0.8,
};

/** The trees of an OrderedMap take about 200 bytes for each pair of a key and a value. */
const mapOverheadBytesPerValue = 100;

/** The heap of a node without a state. In a small heap, two copies would leave no room for it. */
const nodeBytes = 16e6;

/** The delay after a measurement, as a multiple of the time that its steps took. */
const delayFactor = { normal: 50, urgent: 2 };
const minNormalDelayMs = 1000;
const stepMs = 5;

export class StateSize implements Heap {
  readonly maxCommandBytes: number;
  private readonly max: Size;
  /** Weak, so that the state of a stopped node is freed. */
  private states: WeakRef<State>[] = [];
  private estimate: Measurement = { heap: 0, buffers: 0, encoded: 0 };
  /** The real heap for each estimated byte, at most 1. */
  private scale = 1;
  private usage: Usage;
  private heapAfterCollection = 0;
  /** The part of it that the states don't explain. */
  private otherBytes = 0;
  /** Growth of the heap that is not the states'. A measurement may still claim `unconfirmed`. */
  private readonly cache = { bytes: 0, unconfirmed: 0 };
  /** The most that the states are known to have grown since the last collection. */
  private explainedBytes = 0;
  /**
   * Two signs of growth since the last measurement, as fractions of the budget. Commands alone are
   * not enough: a reducer can create much more data than its command has.
   */
  private readonly growth = { commands: 0, process: 0 };
  private sampledAt = -Infinity;
  /** Infinity during a measurement. */
  private measuredAt = -Infinity;
  private workMs = 0;
  private hasWarned = false;
  /** A measurement must end even if a test runner fakes the timers for a moment. */
  private readonly setTimeout = setTimeout.bind(globalThis);

  constructor(
    private readonly heapLimit: number,
    private readonly readUsage: () => Usage,
  ) {
    this.usage = readUsage();
    // Decoding blocks the event loop, so a large heap does not allow larger commands.
    this.maxCommandBytes = Math.min(ofHeap.maxPending * heapLimit, 256 << 20) / 2;
    this.max = {
      // A follower holds two states while it loads a snapshot.
      heap: (ofHeap.usable * heapLimit) / 2,
      buffers: Math.max(ofHeap.buffers * heapLimit, 256 << 20),
    };
  }

  track(state: State): void {
    this.states = [...this.states.filter((each) => each.deref()), new WeakRef(state)];
  }

  /** That of the heap or of the buffers, whichever is fuller. */
  budget(): Budget {
    if (performance.now() >= this.sampledAt + 1 || this.mayBeFull) this.sample();
    const { size, max } = this;
    const kind = size.heap / max.heap < size.buffers / max.buffers ? 'buffers' : 'heap';
    return { bytes: size[kind], maxBytes: max[kind] };
  }

  get mayBeFull(): boolean {
    return this.highestFill > 1 + ofBudget.tolerance;
  }

  /** Decoded commands need free heap, whatever fills the rest of it. */
  get pendingLimitBytes(): number {
    const freeBytes = Math.min(
      (1 - this.highestFill) * this.max.heap,
      ofHeap.usable * this.heapLimit - this.heapAfterCollection,
    );
    const bytes = Math.max(freeBytes, ofHeap.minPending * this.heapLimit);
    return Math.min(bytes, 2 * this.maxCommandBytes);
  }

  onSettled(heapBytes: number): void {
    this.explainedBytes += heapBytes;
    this.growth.commands += (this.scale * heapBytes) / this.max.heap;
  }

  /** V8 has finished a major collection. */
  onCollected(): void {
    const { heap } = this.readUsage();
    const change = heap - this.heapAfterCollection;
    // In doubt, the states have grown and the cache has shrunk.
    this.resizeCache(change < 0 ? change : Math.max(0, change - this.explainedBytes));
    this.explainedBytes = 0;
    this.heapAfterCollection = heap;
    this.scale = scaleOf(heap - this.cache.bytes, this.estimate);
    this.otherBytes = this.heapAfterCollection - this.size.heap;
    this.sample();
  }

  private resizeCache(change: number): void {
    this.cache.bytes = Math.max(0, this.cache.bytes + change);
    this.cache.unconfirmed = Math.max(0, this.cache.unconfirmed + change);
  }

  private get size(): Size {
    const atLeast = this.heapAfterCollection - ofBudget.maxCache * this.max.heap;
    return {
      heap: Math.max(this.scale * this.estimate.heap, Math.min(atLeast, this.estimate.heap)),
      buffers: Math.min(this.estimate.buffers, this.usage.buffers),
    };
  }

  /** The used fraction of the budget if all unmeasured growth belongs to the states. */
  private get highestFill(): number {
    const growth = Math.max(this.growth.commands, this.growth.process);
    return Math.min(this.fillOf(this.size) + growth, this.fillOf(this.usage));
  }

  private fillOf({ heap, buffers }: Size): number {
    return Math.max(heap / this.max.heap, buffers / this.max.buffers);
  }

  private sample(): void {
    const { growth, max, usage: before } = this;
    // New buffers count half: sockets and the log leave at least as many as garbage.
    const levelOf = ({ heap, young, buffers }: Usage): number =>
      (heap - young) / max.heap + buffers / max.buffers / 2;
    this.usage = this.readUsage();
    this.sampledAt = performance.now();
    const change = Math.min(levelOf(this.usage) - levelOf(before), ofBudget.maxJump);
    growth.process = Math.max(0, growth.process + change);
    const isDue = this.sampledAt >= this.measuredAt + this.delayMs;
    if (isDue && this.fillOf(this.usage) > ofBudget.smallProcess) this.measure();
  }

  /** A measurement is urgent if a quarter of the room may be gone, or a full state has changed. */
  private get delayMs(): number {
    const fill = this.fillOf(this.size);
    const isUrgent = fill > 1 ? this.growth.commands > 0 : this.highestFill > fill + (1 - fill) / 4;
    if (isUrgent) return delayFactor.urgent * this.workMs;
    return Math.max(delayFactor.normal * this.workMs, minNormalDelayMs);
  }

  private measure(): void {
    const { growth, usage, cache, estimate: before, heapAfterCollection } = this;
    const { commands, process } = growth;
    const states = this.states.flatMap((each) => each.deref() ?? []);
    const steps = estimateOf(states, usage);
    this.measuredAt = Infinity;
    this.workMs = 0;
    const step = (): void => {
      const startedAt = performance.now();
      let next = steps.next();
      while (next.done !== true && performance.now() < startedAt + stepMs) next = steps.next();
      const { done, value } = next;
      this.workMs += performance.now() - startedAt;
      if (done !== true) return void this.setTimeout(step).unref();
      this.estimate = { ...value, heap: value.heap + this.nodeBytes };
      this.rescale(before, usage.heap);
      if (heapAfterCollection === this.heapAfterCollection) cache.unconfirmed = 0;
      growth.commands -= commands;
      growth.process = Math.max(0, growth.process - process);
      this.measuredAt = performance.now();
      this.otherBytes = Math.min(this.otherBytes, this.heapAfterCollection - this.size.heap);
      this.warnOfOtherData(states.at(-1));
    };
    step();
  }

  /** Divides the heap between the cache and the states, which were measured within `heap`. */
  private rescale(before: Measurement, heap: number): void {
    const { cache, estimate, heapAfterCollection } = this;
    const textBytes = 2 * (estimate.encoded - estimate.buffers - before.encoded + before.buffers);
    const dataBytes = this.densityOf(before) * (estimate.heap - before.heap);
    const growth = Math.max(Math.abs(dataBytes), textBytes);
    const newBytes = Math.max(0, heap - heapAfterCollection);
    // States that grow more than the heap have taken the place of the cache.
    const replaced = Math.max(textBytes, this.scale < 1 ? dataBytes : 0) - newBytes;
    this.explainedBytes += Math.min(growth, newBytes);
    const claimed = Math.max(replaced, Math.min(growth, cache.unconfirmed));
    this.resizeCache(-Math.min(claimed, Math.max(0, heap - heapAfterCollection + cache.bytes)));
    const atMost = Math.min(heap, heapAfterCollection + newBytes - cache.bytes);
    this.scale = Math.min(this.scale, scaleOf(atMost, estimate));
  }

  private get nodeBytes(): number {
    return Math.min(nodeBytes, this.max.heap / 4);
  }

  /** The scale of the data alone, without the node. */
  private densityOf({ heap }: Size): number {
    const { scale, nodeBytes } = this;
    const dataBytes = scale * heap - nodeBytes;
    return dataBytes > 0 ? Math.max(dataBytes / (heap - nodeBytes), scale / 2) : scale;
  }

  /** Warns once if other data takes the room for the second copy of a full state. */
  private warnOfOtherData(state: State | undefined): void {
    const { otherBytes } = this;
    if (this.hasWarned || otherBytes <= this.max.heap) return;
    this.hasWarned = true;
    state?.warn?.(
      `other data than the state took ${Math.round((100 * otherBytes) / this.heapLimit)} % of ` +
        'the heap, so a growing state can exhaust it. Free some, or raise --max-old-space-size',
    );
  }
}

function scaleOf(heapBytes: number, estimate: Size): number {
  return heapBytes < estimate.heap ? heapBytes / estimate.heap : 1;
}

/** Yields after each piece except the first, so a small state is measured synchronously. */
function* estimateOf(states: readonly State[], usage: Size): Generator<void, Measurement> {
  const size = { heap: 0, buffers: 0, encoded: 0 };
  try {
    for (const pieces of states.map((state) => state.snapshot())) {
      let isFirst = true;
      for (const piece of pieces) {
        const estimate = new Estimate(piece, { depth: Infinity });
        estimate.scan();
        size.heap += estimate.heapBytes + mapOverheadBytesPerValue * estimate.valueCount;
        size.buffers += estimate.bufferBytes;
        size.encoded += piece.length;
        if (!isFirst) yield;
        isFirst = false;
      }
    }
    return size;
  } catch {
    // The state can't be encoded. The node reports that when it takes a snapshot.
    return { ...usage, encoded: usage.heap + usage.buffers };
  }
}
