/** Checks that all watchers of the same keys received the same changes, without gaps. */
import type { Pair } from './recording.js';
import { Spans } from './spans.js';
import type { Content, ReplayedWatch } from './replayed-watch.js';

/** The changes in the log, as all watchers together received them. */
export interface MergedChanges {
  readonly entries: ReadonlyMap<number, readonly Pair[]>;
  /** For these indexes, at least one watcher received all changes. */
  readonly covered: Spans;
  /** How many sets of current values could be compared with the earlier changes, or could not. */
  readonly compared: number;
  readonly uncompared: number;
  readonly faults: readonly string[];
}

interface Entry {
  readonly by: string;
  readonly pairs: readonly Pair[];
}

/** `walks` are of the same keys, in a store that was empty at first. */
export function mergeChanges(watches: readonly ReplayedWatch[]): MergedChanges {
  const entries = new Map<number, Entry>();
  const faults: string[] = [];
  for (const { name, changes: events } of watches) {
    for (const [index, pairs] of events) {
      const known = entries.get(index);
      if (known === undefined) entries.set(index, { by: name, pairs });
      else if (!isSame(known.pairs, pairs)) {
        faults.push(
          `${index} is ${written(known.pairs)} for ${known.by}, but ${written(pairs)} for ${name}`,
        );
      }
    }
  }
  for (const watch of watches) faults.push(...missingChanges(watch, entries));
  const covered = new Spans(watches.flatMap(({ spans }) => spans));
  const pairsOf = new Map(
    [...entries].sort(([a], [b]) => a - b).map(([index, { pairs }]) => [index, pairs]),
  );
  const compared = new Comparison(pairsOf, covered, watches);
  return {
    entries: pairsOf,
    covered,
    compared: compared.compared,
    uncompared: compared.uncompared,
    faults: [...faults, ...compared.faults],
  };
}

function missingChanges(
  { name, spans, changes: events }: ReplayedWatch,
  entries: ReadonlyMap<number, Entry>,
): string[] {
  const received = new Spans(spans);
  return [...entries]
    .filter(([index]) => !events.has(index) && received.has(index))
    .map(
      ([index, { by, pairs }]) =>
        `${name} missed ${index}, ${written(pairs)}, which ${by} received`,
    );
}

/** Compares current values with the earlier changes. */
class Comparison {
  compared = 0;
  uncompared = 0;
  readonly faults: string[] = [];

  constructor(
    entries: ReadonlyMap<number, readonly Pair[]>,
    covered: Spans,
    watches: readonly ReplayedWatch[],
  ) {
    const contents = watches
      .flatMap((watch) => watch.contents.map((content) => ({ ...content, name: watch.name })))
      .sort((a, b) => a.index - b.index);
    const rest = [...entries];
    let at = 0;
    let known: Content = { index: 0, values: new Map() };
    for (const { name, index, values } of contents) {
      const isKnown = covered.hasAll({ after: known.index, upTo: index });
      const there = new Map(known.values);
      for (; at < rest.length && (rest[at]?.[0] ?? 0) <= index; at += 1) {
        for (const [key, value] of rest[at]?.[1] ?? []) {
          if (value === null) there.delete(key);
          else there.set(key, value);
        }
      }
      if (isKnown) this.compared += 1;
      else this.uncompared += 1;
      const other = isKnown ? difference(there, values) : null;
      if (other !== null) this.faults.push(`${name}: the values of ${index}: ${other}`);
      known = { index, values: isKnown ? there : values };
    }
  }
}

function difference(
  changed: ReadonlyMap<string, string>,
  received: ReadonlyMap<string, string>,
): string | null {
  for (const key of new Set([...changed.keys(), ...received.keys()])) {
    const [before, now] = [changed.get(key), received.get(key)];
    if (before !== now) {
      return `${key} is ${now ?? null}, but ${before ?? null} by the changes`;
    }
  }
  return null;
}

function isSame(some: readonly Pair[], others: readonly Pair[]): boolean {
  return written(some) === written(others);
}

function written(pairs: readonly Pair[]): string {
  return JSON.stringify(pairs);
}
