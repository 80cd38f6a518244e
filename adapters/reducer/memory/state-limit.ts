/** Adds the `maxStateBytes` of one replica to the limits of its process. */
import { ConfigError } from '../../../lib/config.js';
import type { Heap, HeapBudget } from './heap-admission.js';
import { StateMeter, tolerance } from './state-meter.js';

export class StateLimit implements Heap {
  private readonly meter = new StateMeter();

  /** Throws a ConfigError. */
  constructor(
    private readonly process: Heap,
    private readonly maxBytes: number,
    private readonly readState: () => unknown,
  ) {
    if (!(maxBytes > 0)) throw new ConfigError('maxStateBytes', 'give a number above 0');
  }

  get maxCommandBytes(): number {
    return this.process.maxCommandBytes;
  }

  get pendingLimitBytes(): number {
    return this.process.pendingLimitBytes;
  }

  /** That of the replica or of the process, whichever is fuller. */
  budget(): HeapBudget {
    const { meter, maxBytes } = this;
    if (meter.isDue(this.bytes / maxBytes, this.highestBytes / maxBytes)) {
      meter.measure(this.readState(), meter.size);
    }
    const shared = this.process.budget();
    if (shared.bytes / shared.maxBytes >= this.bytes / maxBytes) return shared;
    return { bytes: this.bytes, maxBytes, setting: 'maxStateBytes' };
  }

  mayBeFull(pendingBytes: number): boolean {
    const fill = (this.highestBytes + pendingBytes) / this.maxBytes;
    return fill > 1 + tolerance || this.process.mayBeFull(pendingBytes);
  }

  onCommand(command: unknown): void {
    this.meter.onCommand(command);
    this.process.onCommand(command);
  }

  private get bytes(): number {
    return this.meter.size.heap + this.meter.size.buffers;
  }

  private get highestBytes(): number {
    const { heap, buffers } = this.meter.growth;
    return this.bytes + heap + buffers;
  }
}
