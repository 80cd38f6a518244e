/** Adds the lower limit of another voter to the limits of a replica. */
import type {
  Capacity,
  Heap,
  HeapBudget,
  Limit,
  OtherLimit,
  StateSize,
} from '../../../state-machine/internal.js';
import { smallestNode, StateMeter } from '../../../state-machine/internal.js';
import { countedBytes, StateLimit } from './state-limit.js';

export class VoterHeap implements Heap, Capacity {
  private readonly own: Heap;
  private readonly limit: Limit;
  private other: OtherLimit | undefined;
  /** It wraps `own`. Undefined unless the other limit is lower. */
  private lower: StateLimit | undefined;

  /** Throws a ConfigError. */
  constructor(
    process: StateSize,
    maxStateBytes: number | undefined,
    private readonly readState: () => unknown,
  ) {
    const isSet = maxStateBytes !== undefined;
    this.own = isSet ? new StateLimit(process, maxStateBytes, readState) : process;
    this.limit =
      isSet && maxStateBytes < process.max.heap
        ? { maxBytes: maxStateBytes, kind: 'state' }
        : { maxBytes: process.max.heap, kind: 'heap' };
  }

  get maxCommandBytes(): number {
    return this.own.maxCommandBytes;
  }

  get pendingLimitBytes(): number {
    return this.own.pendingLimitBytes;
  }

  budget(): HeapBudget {
    const { limit, other } = this;
    const budget = (this.lower ?? this.own).budget();
    // Other data in this process can lower the budget below both limits.
    const isOfVoter = other && budget.maxBytes === Math.min(limit.maxBytes, other.maxBytes);
    return isOfVoter ? { ...budget, node: smallestNode(limit, other) } : budget;
  }

  mayBeFull(pendingBytes: number): boolean {
    return (this.lower ?? this.own).mayBeFull(pendingBytes);
  }

  onCommand(command: unknown): void {
    (this.lower ?? this.own).onCommand(command);
  }

  onLoaded(): void {
    this.own.onLoaded?.();
    this.lower?.onLoaded();
  }

  ownLimit(): Limit {
    return this.limit;
  }

  keepTo(other: OtherLimit | undefined): void {
    const isSame = other?.maxBytes === this.other?.maxBytes && other?.kind === this.other?.kind;
    this.other = other;
    if (isSame) return;
    this.lower =
      other && other.maxBytes < this.limit.maxBytes
        ? new StateLimit(this.own, other.maxBytes, this.readState, settingOf(other))
        : undefined;
    this.lower?.onLoaded();
  }

  bytesAgainst(limit: Limit): Promise<number> {
    const meter = new StateMeter();
    return new Promise((resolve) => {
      const onMeasured = (): void => resolve(countedBytes(meter.size, settingOf(limit)));
      meter.measure(this.readState(), meter.size, onMeasured);
    });
  }
}

function settingOf({ kind }: Limit): HeapBudget['setting'] {
  return kind === 'heap' ? '--max-old-space-size' : 'maxStateBytes';
}
