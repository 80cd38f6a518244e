/**
 * The budget of the reducers in a process. The size comes from their states alone. The heap tells
 * when to measure again, and lowers the limit only when the process is about to run out of memory.
 */
import type { Budget } from '../../replica/state/budget.js';
import type { Heap } from './heap-admission.js';
import type { Size } from './state-bytes.js';
import { Tally } from './state-bytes.js';

interface State {
  readonly versions: { readonly state: unknown };
  warn(text: string): void;
}

/** The bytes that the process uses, with garbage. `heap` includes `young`. */
export interface Usage extends Size {
  readonly young: number;
}

type Measurement = Size & Pick<Tally, 'slices'>;

/** Fractions of the heap limit. Above `usable`, V8 may end the process. */
const ofHeap = { usable: 0.8, crowded: 0.72, buffers: 0.66, minPending: 1 / 32, maxPending: 1 / 4 };

/** Fractions of the budget. */
const ofBudget = {
  /** The states of a smaller process are not measured. */
  smallProcess: 0.25,
  /** One sample counts at most this growth, so that a new cache does not hold up commands. */
  maxJump: 0.3,
  /** Unmeasured growth may exceed the budget by this much. */
  tolerance: 0.03,
  /** States of this size work in any heap: they are not what fills it. */
  guaranteed: 1 / 8,
};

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
  private size: Measurement = { heap: 0, buffers: 0, slices: 0 };
  /** Of all commands so far. */
  private longestTextBytes = 0;
  /** The commands since the last measurement began. */
  private commands = new Tally();
  private usage: Usage;
  private heapAfterCollection = 0;
  /** The part of it that the states don't explain. */
  private otherBytes = 0;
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

  /** That of the heap or of the buffers, whichever is fuller. */
  budget(): Budget {
    if (performance.now() >= this.sampledAt + 1 || this.mayBeFull) this.sample();
    const { size } = this;
    const max = { ...this.max, heap: Math.min(this.max.heap, this.roomBytes) };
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

  onCommand(command: unknown): void {
    const before = this.fillOf(this.commands);
    try {
      Array.from(this.commands.count(command));
    } catch {
      // A program's own codec can decode anything, and a command must not fail on this node only.
    }
    this.growth.commands += this.fillOf(this.commands) - before;
    this.longestTextBytes = Math.max(this.longestTextBytes, this.commands.longestTextBytes);
  }

  /** V8 has finished a major collection. */
  onCollected(): void {
    this.heapAfterCollection = this.readUsage().heap;
    this.otherBytes = this.heapAfterCollection - this.size.heap;
    this.sample();
  }

  /** What other data leaves for a single copy of the states. */
  private get roomBytes(): number {
    const bytes = ofHeap.crowded * this.heapLimit - this.otherBytes;
    // A small state can fill the heap: each part of a command's text keeps the whole text.
    const { heap, slices } = this.size;
    const worstFill = (slices * this.longestTextBytes) / this.max.heap;
    const guaranteed = ofBudget.guaranteed * this.max.heap;
    return Math.max(bytes, worstFill > 1 ? Math.min(guaranteed, heap / worstFill) : guaranteed);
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
    const fill = Math.max(this.fillOf(this.usage), this.fillOf(this.size));
    if (isDue && fill > ofBudget.smallProcess) this.measure();
  }

  /** A measurement is urgent if a quarter of the room may be gone, or a full state has changed. */
  private get delayMs(): number {
    const fill = this.fillOf(this.size);
    const isUrgent = fill > 1 ? this.growth.commands > 0 : this.highestFill > fill + (1 - fill) / 4;
    if (isUrgent) return delayFactor.urgent * this.workMs;
    return Math.max(delayFactor.normal * this.workMs, minNormalDelayMs);
  }

  private measure(): void {
    const { growth, usage } = this;
    const { commands, process } = growth;
    const states = this.states.flatMap((each) => each.deref() ?? []);
    const steps = totalOf(
      states.map(({ versions }) => versions.state),
      usage,
    );
    this.commands = new Tally();
    this.measuredAt = Infinity;
    this.workMs = 0;
    const step = (): void => {
      const startedAt = performance.now();
      let next = steps.next();
      while (next.done !== true && performance.now() < startedAt + stepMs) next = steps.next();
      const { done, value } = next;
      this.workMs += performance.now() - startedAt;
      if (done !== true) return void this.setTimeout(step).unref();
      this.size = value;
      growth.commands -= commands;
      growth.process = Math.max(0, growth.process - process);
      this.measuredAt = performance.now();
      this.otherBytes = Math.min(this.otherBytes, this.heapAfterCollection - this.size.heap);
      this.warnOfOtherData(states.at(-1));
    };
    step();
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

function* totalOf(states: readonly unknown[], usage: Size): Generator<void, Measurement> {
  try {
    const tally = new Tally();
    yield* tally.count(states);
    return { heap: tally.heap, buffers: tally.buffers, slices: tally.slices };
  } catch {
    // The state can't be encoded. The node reports that when it takes a snapshot.
    return { ...usage, slices: 0 };
  }
}
