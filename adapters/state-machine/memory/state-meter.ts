/** Measures a state in slices, and counts the commands that the last measurement has missed. */
import type { Size } from './state-bytes.js';
import { Tally } from './state-bytes.js';

/** Unmeasured growth may exceed a limit by this fraction. */
export const tolerance = 0.03;

/** The delay after a measurement, as a multiple of the time that its steps took. */
const delayFactor = { normal: 50, urgent: 2 };
const stepMs = 5;

const empty = { heap: 0, buffers: 0, slices: 0 };

export class StateMeter {
  size: Size & Pick<Tally, 'slices'> = empty;
  /** Of all commands so far. */
  longestTextBytes = 0;
  /** The commands since the last measurement began. */
  private commands = new Tally();
  /** The commands before it began, until it ends. */
  private earlierCommands: Size = empty;
  /** Infinity during a measurement. */
  private measuredAt = -Infinity;
  private workMs = 0;
  /** A measurement must end even if a test runner fakes the timers for a moment. */
  private readonly setTimeout = setTimeout.bind(globalThis);

  /** What `size` lacks if the state has kept all commands. */
  get growth(): Size {
    const { commands, earlierCommands: earlier } = this;
    return { heap: commands.heap + earlier.heap, buffers: commands.buffers + earlier.buffers };
  }

  onCommand(command: unknown, times = 1): void {
    try {
      this.commands.countAtOnce(command, times);
    } catch {
      // A program's own codec can decode anything, and a command must not fail on this node only.
    }
    this.longestTextBytes = Math.max(this.longestTextBytes, this.commands.longestTextBytes);
  }

  /**
   * A measurement is urgent if a quarter of the room may be gone, or a full state has changed.
   * `fill` is the measured fraction of the limit, and `highestFill` includes possible growth.
   */
  isDue(fill: number, highestFill: number, minNormalDelayMs = 0): boolean {
    const isUrgent = fill > 1 ? this.growth.heap > 0 : highestFill > fill + (1 - fill) / 4;
    const delayMs = isUrgent
      ? delayFactor.urgent * this.workMs
      : Math.max(delayFactor.normal * this.workMs, minNormalDelayMs);
    return performance.now() >= this.measuredAt + delayMs;
  }

  /** `fallback` is the size of a state that can't be encoded, which a snapshot reports. */
  measure(state: unknown, fallback: Size, onMeasured?: () => void): void {
    const steps = sizeOf(state, fallback);
    this.earlierCommands = this.commands;
    this.commands = new Tally();
    this.measuredAt = Infinity;
    this.workMs = 0;
    const step = (): void => {
      const startedAt = performance.now();
      let next = steps.next();
      while (next.done !== true && performance.now() < startedAt + stepMs) next = steps.next();
      this.workMs += performance.now() - startedAt;
      // The timers of jsdom are numbers.
      if (next.done !== true) return void this.setTimeout(step).unref?.();
      this.size = next.value;
      this.earlierCommands = empty;
      this.measuredAt = performance.now();
      onMeasured?.();
    };
    step();
  }
}

function* sizeOf(state: unknown, fallback: Size): Generator<void, StateMeter['size']> {
  try {
    const tally = new Tally();
    yield* tally.count(state);
    return { heap: tally.heap, buffers: tally.buffers, slices: tally.slices };
  } catch {
    return { ...fallback, slices: 0 };
  }
}
