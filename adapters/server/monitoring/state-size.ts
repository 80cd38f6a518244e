/** Estimates how much of the heap belongs to replicated states. V8 reports only the total. */
import { heapBytesOf } from '../../codec/heap-bytes.js';
import type { Application } from '../../replica/application.js';

type State = Pick<Application, 'snapshot'>;

/** The trees of an OrderedMap take about 200 bytes for each pair of a key and a value. */
const collectionBytesPerValue = 100;

/** The delay after a measurement: at least `minMs`, and `factor` times its duration. */
const measurementDelay = { minMs: 20, factor: 20 };

export class StateSize {
  /** Weak, so that the state of a stopped node is freed. */
  private states: WeakRef<State>[] = [];
  /** The last measurement, plus the commands since its start. */
  private estimatedBytes = 0;
  private bytesSinceStart = 0;
  private nextMeasurementAt = -Infinity;

  /** A measurement stops at `maxBytes`. */
  constructor(private readonly maxBytes: number) {}

  /** Usually several times too high. Infinity if the size is unknown or above `maxBytes`. */
  get bytes(): number {
    return this.estimatedBytes;
  }

  add(state: State): void {
    this.states = [...this.states.filter((each) => each.deref()), new WeakRef(state)];
  }

  /** Assumes that the whole command stays in the state. */
  onCommand(heapBytes: number): void {
    this.estimatedBytes += heapBytes;
    this.bytesSinceStart += heapBytes;
  }

  /** Measures the states in the background, unless the last measurement is recent. */
  refresh(): void {
    const startedAt = performance.now();
    if (startedAt < this.nextMeasurementAt) return;
    this.nextMeasurementAt = Infinity;
    this.bytesSinceStart = 0;
    const steps = this.measure();
    const step = (): void => {
      const { done, value } = steps.next();
      if (done !== true) return void setTimeout(step).unref();
      const now = performance.now();
      const { minMs, factor } = measurementDelay;
      this.estimatedBytes = value + this.bytesSinceStart;
      this.nextMeasurementAt = now + Math.max(minMs, factor * (now - startedAt));
    };
    step();
  }

  /** Yields between pieces. A state of one piece is measured without yielding. */
  private *measure(): Generator<void, number> {
    let bytes = 0;
    try {
      for (const state of this.states) {
        let isFirst = true;
        for (const piece of state.deref()?.snapshot() ?? []) {
          bytes += heapBytesOf(piece, { depth: Infinity }, collectionBytesPerValue);
          if (bytes > this.maxBytes) return Infinity;
          // The state has grown without `onCommand`: by a snapshot, or on a follower.
          if (bytes > 2 * this.estimatedBytes) this.estimatedBytes = Infinity;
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
