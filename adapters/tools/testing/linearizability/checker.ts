/**
 * Checks that a key-value store is linearizable: for each key there is an order of all operations,
 * each taking effect between its call and its return, that a register explains. The result is
 * exact, also for operations with an unknown outcome. A store is linearizable if each key is
 * (Herlihy and Wing, 1990).
 */
import type { Operation } from './history.js';
import { readHistory } from './history.js';
import type { Step, Value } from './register.js';
import { freed, stepOf } from './register.js';
import { isLinearizable } from './search.js';

export interface Verdict {
  readonly isLinearizable: boolean;
  readonly operations: number;
  readonly keys: number;
  readonly failures: readonly Failure[];
}

/** A key whose operations have no possible order. */
export interface Failure {
  readonly key: string;
  /** A minimal set of operations that contradict each other, in the order of their calls. */
  readonly window: readonly Operation[];
}

/** Checks a history of JSON lines. Throws an Error for an invalid line. */
export function checkLines(text: string): Verdict {
  return checkHistory(readHistory(text));
}

/** `initial` gives the value of each key at the start, by default null. */
export function checkHistory(
  operations: readonly Operation[],
  initial: (key: string) => Value = () => null,
): Verdict {
  const keys = new Map<string, Operation[]>();
  for (const operation of operations) {
    const same = keys.get(operation.key);
    if (same === undefined) keys.set(operation.key, [operation]);
    else same.push(operation);
  }
  const failures: Failure[] = [];
  for (const [key, same] of keys) {
    const steps = same.map(stepOf).filter((step) => step !== null);
    if (isLinearizable(steps, initial(key))) continue;
    const window = smallestWindow(steps, initial(key)).map((step) => step.operation);
    failures.push({ key, window });
  }
  const isGood = failures.length === 0;
  return { isLinearizable: isGood, operations: operations.length, keys: keys.size, failures };
}

/** A report with one operation per line. */
export function describeFailure({ key, window }: Failure): string {
  const lines = window.map((each) => {
    const { client, op, value, expected, call, outcome } = each;
    const args = [
      op === 'cas' ? `${JSON.stringify(expected)} →` : '',
      value === undefined ? '' : JSON.stringify(value),
    ];
    const result =
      each.result === undefined ? outcome : `${outcome} ${JSON.stringify(each.result)}`;
    const what = [op, ...args].filter((word) => word !== '').join(' ');
    return `  ${call}…${each.return ?? ''} client ${client}: ${what} = ${result}`;
  });
  return [`no order explains these operations on ${JSON.stringify(key)}:`, ...lines].join('\n');
}

/**
 * Finds the shortest prefix of the history that fails, then its shortest suffix, then removes all
 * operations that are not needed for the failure.
 */
function smallestWindow(steps: readonly Step[], initial: Value): Step[] {
  const fails = (question: readonly Step[]): boolean => !isLinearizable(question, initial);
  const ends = timesOf(steps);
  const end = first(ends.length, (at) =>
    fails(steps.flatMap((step) => until(step, ends[at] ?? 0))),
  );
  const begun = steps.flatMap((step) => until(step, ends[end] ?? 0));
  const isRequired = (step: Step): boolean => step.weight === 'required';
  const starts = timesOf(begun);
  const start = first(
    starts.length,
    (at) => !fails(without(begun, (step) => isRequired(step) && step.return < (starts[at] ?? 0))),
  );
  const earliest = starts[start - 1] ?? 0;
  let window = without(begun, (step) => isRequired(step) && step.return < earliest);
  const last = window.filter((step) => isRequired(step) && step.return === ends[end]);
  const values = new Set(last.map((step) => step.needs));
  const isNear = ({ needs, sets }: Step): boolean =>
    (needs !== undefined && values.has(needs)) || (sets !== undefined && values.has(sets));
  for (let size = window.length; size >= 1; size = Math.floor(size / 2)) {
    const required = window.filter(isRequired);
    // Try first to remove operations that have nothing to do with the last value that was read.
    required.sort((a, b) => Number(isNear(a)) - Number(isNear(b)));
    for (let at = 0; at < required.length; at += size) {
      const chunk = new Set(required.slice(at, at + size));
      const rest = without(window, (step) => chunk.has(step));
      if (fails(rest)) window = rest;
    }
  }
  return window.filter(isRequired).sort((a, b) => a.call - b.call);
}

function timesOf(steps: readonly Step[]): number[] {
  const required = steps.filter((step) => step.weight === 'required');
  return [...new Set(required.map((step) => step.return))].sort((a, b) => a - b);
}

/** What was known about an operation at a time: nothing, its call, or all of it. */
function until(step: Step, time: number): Step[] {
  if (step.call > time) return [];
  if (step.return <= time || step.weight !== 'required') return [step];
  return step.sets === undefined ? [] : [{ ...step, weight: 'optional', return: Infinity }];
}

/** Of free operations that set the same value, only the first is needed. */
function without(steps: readonly Step[], isOut: (step: Step) => boolean): Step[] {
  const kept = steps.filter((step) => step.weight !== 'free' && !isOut(step));
  const free = new Map<Value | undefined, Step>();
  for (const step of steps) {
    const each = step.weight === 'free' ? step : isOut(step) ? freed(step) : null;
    if (each === null) continue;
    const known = free.get(each.sets);
    if (known === undefined || each.call < known.call) free.set(each.sets, each);
  }
  return [...kept, ...free.values()];
}

/**
 * The smallest number below `length` for which `holds` is true. It must then be true for all
 * greater ones.
 */
function first(length: number, holds: (at: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
