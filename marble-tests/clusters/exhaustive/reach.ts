/** Shows that the bounds of a search are not too small for its scenario. */
import type { Cluster } from './cluster.js';
import type { Output } from './member.js';
import { cached } from './steps.js';

/** Watches the states of a search for one that matches all patterns with new outputs. */
export class Reach {
  isReached = false;
  private readonly prepared: ReadonlySet<string>;
  private readonly matched = new Map<Output, object[]>();

  constructor(
    { facts, inFlight }: Cluster,
    private readonly patterns: readonly object[],
  ) {
    this.prepared = new Set([...facts, ...inFlight].map((each) => JSON.stringify(each)));
  }

  readonly onState = (outputs: readonly Output[]): void => {
    if (this.isReached) return;
    const found = new Set<object>();
    for (const output of outputs) {
      for (const each of cached(this.matched, output, () => this.patternsOf(output)))
        found.add(each);
    }
    this.isReached = found.size === this.patterns.length;
  };

  private patternsOf(output: Output): object[] {
    if (this.prepared.has(JSON.stringify(output))) return [];
    return this.patterns.filter((pattern) => matches(output, pattern));
  }
}

const matches = (value: unknown, pattern: unknown): boolean =>
  typeof pattern === 'object' && pattern !== null
    ? Object.entries(pattern).every(([key, part]) => matches(Reflect.get(Object(value), key), part))
    : value === pattern;
