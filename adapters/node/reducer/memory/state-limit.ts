/** Adds the `maxStateBytes` of one replica to the limits of its process. */
import { ConfigError } from '../../../../lib/index.js';
import type { Heap, HeapBudget, Size } from '../../../state-machine/internal.js';
import { StateMeter, tolerance } from '../../../state-machine/internal.js';

/** If shrinking commands keep coming, a state counts as full again after this time. */
const maxRecountMs = 3000;

/** A process allows about 1 MB of buffers for each 0.6 MB that it allows on its heap. */
const heapPerBufferByte = 0.6;

/** The bytes that count against a limit from this setting. */
export function countedBytes({ heap, buffers }: Size, setting: HeapBudget['setting']): number {
  return setting === 'maxStateBytes' ? heap + buffers : Math.max(heap, heapPerBufferByte * buffers);
}

export class StateLimit implements Heap {
  private meter = new StateMeter();
  /** False from the load of a state until it is measured. */
  private isKnown = true;
  /** When a full state was first seen to have changed. Null: its last measurement still holds. */
  private changedAt: number | null = null;

  /** Throws a ConfigError. */
  constructor(
    private readonly process: Heap,
    private readonly maxBytes: number,
    private readonly readState: () => unknown,
    private readonly setting: HeapBudget['setting'] = 'maxStateBytes',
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
    if (meter.isDue(this.bytes / maxBytes, this.highestBytes / maxBytes)) this.measure();
    const shared = this.process.budget();
    const bytes = this.mayHaveShrunk() ? maxBytes : this.bytes;
    if (shared.bytes / shared.maxBytes >= bytes / maxBytes) return shared;
    return { bytes, maxBytes, setting: this.setting };
  }

  mayBeFull(pendingBytes: number): boolean {
    if (!this.isKnown || this.bytes > this.maxBytes) return true;
    const fill = (this.highestBytes + pendingBytes) / this.maxBytes;
    return fill > 1 + tolerance || this.process.mayBeFull(pendingBytes);
  }

  onCommand(command: unknown): void {
    this.meter.onCommand(command);
    this.process.onCommand(command);
  }

  onLoaded(): void {
    this.meter = new StateMeter();
    this.isKnown = false;
    this.measure();
  }

  private measure(): void {
    const { meter } = this;
    meter.measure(this.readState(), meter.size, () => {
      if (meter !== this.meter) return;
      this.isKnown = true;
      if (this.bytes <= this.maxBytes || meter.growth.heap === 0) this.changedAt = null;
    });
  }

  /** Commands then wait for the next measurement, instead of being refused. */
  private mayHaveShrunk(): boolean {
    if (this.bytes <= this.maxBytes || this.meter.growth.heap === 0) return false;
    this.changedAt ??= performance.now();
    return performance.now() < this.changedAt + maxRecountMs;
  }

  private get bytes(): number {
    return countedBytes(this.meter.size, this.setting);
  }

  private get highestBytes(): number {
    const { heap, buffers } = this.meter.growth;
    return this.bytes + heap + buffers;
  }
}
