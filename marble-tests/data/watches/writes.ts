/** Compares the writes of the clients with the changes that watchers received. */
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';
import type { MergedChanges } from './merged-changes.js';

interface Placed {
  readonly call: number;
  /** Infinity: unknown. */
  readonly end: number;
  readonly index: number;
}

interface Writes {
  readonly key: string;
  readonly value: string | null;
  readonly ok: Operation[];
  unknown: number;
}

/** Real-time order: a write that was called after the end of another has a larger index. */
class RealTime {
  private readonly byEnd: readonly (readonly [time: number, index: number])[];
  private readonly byCall: readonly (readonly [time: number, index: number])[];

  constructor(placed: readonly Placed[]) {
    let most = 0;
    this.byEnd = placed
      .filter(({ end }) => end !== Infinity)
      .sort((a, b) => a.end - b.end)
      .map(({ end, index }) => [end, (most = Math.max(most, index))]);
    let least = Infinity;
    this.byCall = [...placed]
      .sort((a, b) => b.call - a.call)
      .map(({ call, index }) => [-call, (least = Math.min(least, index))]);
  }

  /** The largest index of the writes that ended before `call`. */
  before(call: number): number {
    return lastBelow(this.byEnd, call)?.[1] ?? 0;
  }

  /** The smallest index of the writes that were called after `end`. */
  after(end: number): number {
    return lastBelow(this.byCall, -end)?.[1] ?? Infinity;
  }
}

function lastBelow<T extends readonly [number, number]>(
  list: readonly T[],
  time: number,
): T | null {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((list[middle]?.[0] ?? Infinity) >= time) high = middle;
    else low = middle + 1;
  }
  return list[low - 1] ?? null;
}

/** Writes of unique values are checked one by one. Others are only counted. */
export function checkWrites(
  { entries, covered }: MergedChanges,
  operations: readonly Operation[],
): string[] {
  const received = indexesOf(entries);
  const writes = writesOf(operations);
  const faults = [...received.keys()]
    .filter((name) => !writes.has(name))
    .map((name) => `${name} was received, but no client wrote it`);
  const placed: Placed[] = [];
  for (const [name, { ok, unknown }] of writes) {
    const indexes = received.get(name) ?? [];
    if (indexes.length > ok.length + unknown) {
      const most = `done ${ok.length} times, and ${unknown} outcomes are unknown`;
      faults.push(`${name} was received at ${indexes.join()}: it was ${most}`);
    }
  }
  for (const operation of operations) {
    const indexes = received.get(nameOf(operation)) ?? [];
    const same = writes.get(nameOf(operation));
    const isOne = same !== undefined && same.value !== null && indexes.length === 1;
    if (!isOne || same.ok.length + same.unknown !== 1 || operation.outcome === 'fail') continue;
    placed.push({ call: operation.call, end: endOf(operation), index: indexes[0] ?? 0 });
  }
  const time = new RealTime(placed);
  for (const { call, index } of placed) {
    const before = time.before(call);
    if (index <= before) faults.push(`${index} was called after ${before} had ended`);
  }
  for (const [name, { ok }] of writes) {
    const indexes = received.get(name) ?? [];
    for (const operation of ok) {
      const [after, before] = [time.before(operation.call), time.after(endOf(operation))];
      if (indexes.some((index) => index > after && index < before)) continue;
      // No watcher received it between those two. That is a violation if one received all the rest.
      const upTo = before === Infinity ? after + 1 : before - 1;
      const isCertain = covered.hasAll({ after, upTo }) && before !== Infinity;
      if (isCertain)
        faults.push(`${name} was done between ${after} and ${before}, but never received`);
    }
  }
  return faults;
}

function indexesOf(entries: MergedChanges['entries']): Map<string, number[]> {
  const received = new Map<string, number[]>();
  for (const [index, pairs] of entries) {
    for (const [key, value] of pairs) {
      const name = written(key, value);
      const indexes = received.get(name);
      if (indexes === undefined) received.set(name, [index]);
      else indexes.push(index);
    }
  }
  return received;
}

/** All writes by key and value. Refused ones are present, but count as none. */
function writesOf(operations: readonly Operation[]): Map<string, Writes> {
  const all = new Map<string, Writes>();
  for (const operation of operations) {
    const { op, key, outcome, result } = operation;
    if (op === 'get') continue;
    const value = op === 'delete' ? null : (operation.value ?? null);
    const name = written(key, value);
    const writes = all.get(name) ?? { key, value, ok: [], unknown: 0 };
    all.set(name, writes);
    const foundNothing = op === 'delete' && result === null;
    if (outcome === 'ok' && !foundNothing) writes.ok.push(operation);
    if (outcome === 'unknown') writes.unknown += 1;
  }
  return all;
}

function nameOf({ op, key, value }: Operation): string {
  return op === 'get' ? '' : written(key, op === 'delete' ? null : (value ?? null));
}

function endOf({ outcome, return: end }: Operation): number {
  return outcome === 'ok' ? (end ?? Infinity) : Infinity;
}

function written(key: string, value: string | null): string {
  return value === null ? `delete ${key}` : `${key}=${value}`;
}
