/** Estimates how much of the heap belongs to replicated states. V8 reports only the total. */
import { heapBytesOf } from '../../codec/heap-bytes.js';
import type { Application } from '../../replica/application.js';

type State = Pick<Application, 'snapshot'>;

/** The trees of an OrderedMap take about 200 bytes for each pair of a key and a value. */
const mapOverheadBytesPerValue = 100;

/** The delay after a measurement, as a multiple of the time that its steps took. */
const delayFactor = { normal: 20, urgent: 2 };
const minDelayMs = 20;

export class StateSize {
  /** The bytes of the commands since the start of the last finished measurement. */
  unmeasuredBytes = 0;
  private measuredBytes = 0;
  /** Weak, so that the state of a stopped node is freed. */
  private states: WeakRef<State>[] = [];
  /** Infinity during a measurement. */
  private finishedAt = -Infinity;
  private workMs = 0;

  /** A measurement stops at `maxBytes`. */
  constructor(private readonly maxBytes: number) {}

  /**
   * The estimated heap of all states, usually several times the real size. Infinity if it is
   * unknown or above `maxBytes`.
   */
  get bytes(): number {
    return this.measuredBytes + this.unmeasuredBytes;
  }

  track(state: State): void {
    this.states = [...this.states.filter((each) => each.deref()), new WeakRef(state)];
  }

  /** Counts a command as growth of the state, until the next measurement. */
  addCommandBytes(heapBytes: number): void {
    this.unmeasuredBytes += Math.ceil(heapBytes);
  }

  /** Measures the states in the background, unless the last measurement is recent. */
  refresh(isUrgent = false): void {
    const { unmeasuredBytes } = this;
    const factor = isUrgent && unmeasuredBytes > 0 ? delayFactor.urgent : delayFactor.normal;
    if (performance.now() < this.finishedAt + Math.max(minDelayMs, factor * this.workMs)) return;
    this.finishedAt = Infinity;
    this.workMs = 0;
    const steps = this.measure();
    const step = (): void => {
      const startedAt = performance.now();
      const { done, value } = steps.next();
      this.workMs += performance.now() - startedAt;
      if (done !== true) return void setTimeout(step).unref();
      this.measuredBytes = value;
      this.unmeasuredBytes -= unmeasuredBytes;
      this.finishedAt = performance.now();
    };
    step();
  }

  /** Yields after each piece except the first, so a small state is measured synchronously. */
  private *measure(): Generator<void, number> {
    let bytes = 0;
    try {
      for (const state of this.states) {
        let isFirst = true;
        for (const piece of state.deref()?.snapshot() ?? []) {
          bytes += heapBytesOf(piece, { depth: Infinity }, mapOverheadBytesPerValue);
          if (bytes > this.maxBytes) return Infinity;
          // Loaded snapshots and a follower's commands are not counted. If they have made the state
          // much larger, its size is unknown until this measurement ends.
          if (bytes > 2 * this.bytes) this.measuredBytes = Infinity;
          if (!isFirst) yield;
          isFirst = false;
        }
      }
      return bytes;
    } catch {
      // The state can't be encoded. The node reports that when it takes a snapshot.
      return Infinity;
    }
  }
}
