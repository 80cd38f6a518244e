/**
 * The budget of the reducers in a process. The size comes from their states alone. The heap tells
 * when to measure again, and lowers the limit only when the process is about to run out of memory.
 */
import type { Heap, HeapBudget } from './heap-admission.js';
import type { Size } from './state-bytes.js';
import { StateMeter, tolerance } from './state-meter.js';

interface State {
  readonly versions: { readonly state: unknown };
  warn(text: string): void;
}

/**
 * The bytes that the process uses. Garbage counts until the next major collection, which an idle
 * process runs after about 100 s. `heap` includes `young`.
 */
export interface Usage extends Size {
  readonly young: number;
}

/** Fractions of the heap limit. Above `usable`, V8 may end the process. */
const ofHeap = { usable: 0.8, crowded: 0.72, buffers: 0.66, minPending: 1 / 32, maxPending: 1 / 4 };

/** Fractions of the budget. */
const ofBudget = {
  /** The states of a smaller process are not measured. */
  smallProcess: 0.25,
  /** One sample counts at most this growth, so that a new cache does not hold up commands. */
  maxJump: 0.3,
  /** States of this size work in any heap: they are not what fills it. */
  guaranteed: 1 / 8,
};

/** The heap of a node without a state. In a small heap, two copies would leave no room for it. */
const nodeBytes = 16e6;

const minNormalDelayMs = 1000;

export class StateSize implements Heap {
  readonly maxCommandBytes: number;
  readonly max: Size;
  /** Weak, so that the state of a stopped node is freed. */
  private states: WeakRef<State>[] = [];
  private readonly meter = new StateMeter();
  private usage: Usage;
  private heapAfterCollection = 0;
  /** The part of it that the states don't explain. */
  private otherBytes = 0;
  /**
   * Since the last measurement, as a fraction of the budget. Counting commands is not enough: a
   * reducer can create much more data than its command has.
   */
  private processGrowth = 0;
  private sampledAt = -Infinity;
  private hasWarned = false;

  constructor(
    private readonly heapLimit: number,
    private readonly readUsage: () => Usage,
  ) {
    this.usage = readUsage();
    // Decoding blocks the event loop, so a large heap does not allow larger commands.
    this.maxCommandBytes = Math.min(ofHeap.maxPending * heapLimit, 256 << 20) / 2;
    // A follower holds two states while it loads a snapshot.
    const half = (ofHeap.usable * heapLimit) / 2;
    this.max = {
      heap: half - Math.min(nodeBytes, half / 4),
      buffers: Math.max(ofHeap.buffers * heapLimit, 256 << 20),
    };
  }

  track(state: State): void {
    this.states = [...this.states.filter((each) => each.deref()), new WeakRef(state)];
  }

  untrack(state: State): void {
    this.states = this.states.filter((each) => each.deref() !== state);
    // The last measurement no longer holds.
    this.meter.onCommand(null);
  }

  /** That of the heap or of the buffers, whichever is fuller. */
  budget(): HeapBudget {
    if (performance.now() >= this.sampledAt + 1 || this.mayBeFull()) this.sample();
    const { heap, buffers } = this.meter.size;
    const maxHeap = Math.min(this.max.heap, this.roomBytes);
    const setting = '--max-old-space-size';
    return heap / maxHeap < buffers / this.max.buffers
      ? { bytes: buffers, maxBytes: this.max.buffers, setting }
      : { bytes: heap, maxBytes: maxHeap, setting };
  }

  /** Whether the last measurement has seen all commands. */
  get isMeasured(): boolean {
    return this.meter.growth.heap === 0;
  }

  /** Ignores pending commands, which `pendingLimitBytes` limits. */
  mayBeFull(): boolean {
    return this.fillOf(this.usage) > 1 + tolerance && this.highestFill > 1 + tolerance;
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

  /** `times`: the number of commands that this one stands for. */
  onCommand(command: unknown, times = 1): void {
    this.meter.onCommand(command, times);
  }

  /** V8 has finished a major collection. */
  onCollected(): void {
    this.heapAfterCollection = this.readUsage().heap;
    this.otherBytes = this.heapAfterCollection - this.meter.size.heap;
    this.sample();
  }

  /** The rule for a crowded heap: what other data leaves for a single copy of the states. */
  private get roomBytes(): number {
    const bytes = ofHeap.crowded * this.heapLimit - this.otherBytes;
    // A small state can fill the heap: each part of a command's text keeps the whole text.
    const { heap, slices } = this.meter.size;
    const worstFill = (slices * this.meter.longestTextBytes) / this.max.heap;
    const guaranteed = ofBudget.guaranteed * this.max.heap;
    return Math.max(bytes, worstFill > 1 ? Math.min(guaranteed, heap / worstFill) : guaranteed);
  }

  /** The used fraction of the budget if all unmeasured growth belongs to the states. */
  private get highestFill(): number {
    const growth = Math.max(this.fillOf(this.meter.growth), this.processGrowth);
    return Math.min(this.fillOf(this.meter.size) + growth, this.fillOf(this.usage));
  }

  private fillOf({ heap, buffers }: Size): number {
    return Math.max(heap / this.max.heap, buffers / this.max.buffers);
  }

  private sample(): void {
    const { max, usage: before } = this;
    // New buffers count half: sockets and the log leave at least as many as garbage.
    const levelOf = ({ heap, young, buffers }: Usage): number =>
      (heap - young) / max.heap + buffers / max.buffers / 2;
    this.usage = this.readUsage();
    this.sampledAt = performance.now();
    const change = Math.min(levelOf(this.usage) - levelOf(before), ofBudget.maxJump);
    this.processGrowth = Math.max(0, this.processGrowth + change);
    const fill = this.fillOf(this.meter.size);
    const isSmall = Math.max(this.fillOf(this.usage), fill) <= ofBudget.smallProcess;
    if (!isSmall && this.meter.isDue(fill, this.highestFill, minNormalDelayMs)) this.measure();
  }

  private measure(): void {
    const { processGrowth } = this;
    const states = this.states.flatMap((each) => each.deref() ?? []);
    const values = states.map(({ versions }) => versions.state);
    this.meter.measure(values, this.usage, () => {
      this.processGrowth = Math.max(0, this.processGrowth - processGrowth);
      this.otherBytes = Math.min(this.otherBytes, this.heapAfterCollection - this.meter.size.heap);
      this.warnOfOtherData(states.at(-1));
    });
  }

  /** Warns once if other data takes the room for a full state. */
  private warnOfOtherData(state: State | undefined): void {
    const { otherBytes } = this;
    if (this.hasWarned || this.roomBytes >= this.max.heap) return;
    this.hasWarned = true;
    state?.warn(
      `other data than the state took ${Math.round((100 * otherBytes) / this.heapLimit)} % of ` +
        'the heap, which lowers the limit of the state. Free some, or raise --max-old-space-size',
    );
  }
}
