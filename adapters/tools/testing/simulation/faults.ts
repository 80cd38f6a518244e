/** The kinds of faults, the faults of one run, and the seeded random numbers that draw them. */

/** All faults that `simulate` can inject. */
export const faultKinds = [
  // Messages: lost, repeated, late, out of order.
  ...(['drop', 'duplicate', 'delay', 'reorder'] as const),
  // Links: two halves apart, one direction only, single pairs of nodes.
  ...(['partition', 'one-way', 'partial'] as const),
  // Nodes: a pause, a crash at any point, a crash of several nodes, a graceful stop.
  ...(['pause', 'crash', 'power-loss', 'stop'] as const),
  // Clocks: another rate, a timer that fires too early.
  ...(['clock', 'timeout'] as const),
  // Disks: slow writes, no writes for a while, a partial write at a crash, a disk that is replaced
  // by an empty one.
  ...(['slow-disk', 'stalled-disk', 'torn-write', 'lost-disk'] as const),
  // Data that a node must not count with: none, an older copy, or that of a second process.
  ...(['wiped-disk', 'copied-disk', 'doubled-node'] as const),
  // Messages that no node has sent: of a term that is far ahead, and late requests to take over.
  ...(['far-term'] as const),
  // Normal operations that often expose bugs.
  ...(['membership', 'transfer', 'snapshot', 'burst'] as const),
] as const;

export type FaultKind = (typeof faultKinds)[number];

export type FaultCounts = Record<FaultKind, number>;

export function noFaults(): FaultCounts {
  return Object.fromEntries(faultKinds.map((kind) => [kind, 0])) as FaultCounts;
}

/**
 * Decides about each fault and each request of a run. Each has a name, so that a run can be
 * repeated without it: this is how the history of a violation is shortened.
 */
export class Decisions {
  readonly counts = noFaults();
  /** Names of all faults and requests that happened, in order, if `keepsNames`. */
  readonly taken: string[] = [];
  /** True in the second phase of a run: no more faults, no more requests. */
  faultsEnded = false;
  /** True while the faults wait for the first leader. */
  isCalm = false;
  private readonly enabled: ReadonlySet<FaultKind>;
  private readonly without: ReadonlySet<string>;

  constructor(
    enabled: readonly FaultKind[],
    without: readonly string[],
    private readonly keepsNames: boolean,
  ) {
    this.enabled = new Set(enabled);
    this.without = new Set(without);
  }

  /**
   * Does this fault happen? Always draws one random number, so that later draws do not depend on
   * it.
   */
  happens(
    kind: FaultKind,
    target: string,
    number: number,
    probability: number,
    random: Random,
  ): boolean {
    const isDrawn = random.next() < probability;
    if (!isDrawn || this.faultsEnded || this.isCalm || !this.enabled.has(kind)) return false;
    if (!this.permits(kind, target, number)) return false;
    this.counts[kind] += 1;
    return true;
  }

  /** False if this run must leave out the fault or request of this name. */
  permits(kind: string, target: string, number: number): boolean {
    if (!this.keepsNames && this.without.size === 0) return true;
    const name = `${kind} ${target} #${number}`;
    if (this.without.has(name)) return false;
    this.taken.push(name);
    return true;
  }
}

/** Seeded random numbers (Mulberry32): the same seed gives the same numbers on every engine. */
export class Random {
  constructor(private seed: number) {}

  /** An independent stream, named by numbers: its values do not depend on draws from others. */
  static of(seed: number, ...name: readonly number[]): Random {
    let mixed = seed | 0;
    for (const part of name) {
      mixed = Math.imul(mixed ^ part, 0x9e3779b1);
      mixed ^= mixed >>> 15;
    }
    return new Random(mixed);
  }

  /** From 0 to 1, excluding 1. */
  next(): number {
    this.seed = (this.seed + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.seed ^ (this.seed >>> 15), 1 | this.seed);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  }

  /** An integer from 0 to `end`, excluding `end`. */
  below(end: number): number {
    return Math.floor(this.next() * end);
  }

  /** An integer from `first` to `last`, including both. */
  between(first: number, last: number): number {
    return first + this.below(last - first + 1);
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  /** Undefined if the list is empty. */
  pick<T>(list: readonly T[]): T | undefined {
    return list[this.below(list.length)];
  }

  oneOf<T>(first: T, ...others: readonly T[]): T {
    return this.pick([first, ...others]) as T;
  }
}
