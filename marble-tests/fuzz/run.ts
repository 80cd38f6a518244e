/** Runs a target with inputs from a seed, counts the outcomes, and measures the heap. */
import { Random } from '../../adapters/tools/testing/simulation/faults.js';
import { memoryInUse } from '../memory.js';
import type { FuzzTarget, Outcome } from './target.js';

export interface Result {
  readonly target: string;
  readonly inputs: number;
  readonly accepted: number;
  readonly refused: number;
  readonly perSecond: number;
  /** After a tenth of the inputs, and after all of them, in MiB. */
  readonly heap: readonly [number, number];
  /** The seed, the number and the smallest form of the failed input, or null. */
  readonly violation: string | null;
}

/** After so many inputs, other tasks get a turn of the event loop. */
const batch = 2000;

export async function runTarget<Input>(
  target: FuzzTarget<Input>,
  seed: number,
  inputs: number,
  progress: (done: number) => void = () => undefined,
): Promise<Result> {
  const outcomes: Record<Outcome, number> = { accepted: 0, refused: 0 };
  const warm = Math.ceil(inputs / 10);
  const begin = performance.now();
  // Most inputs are refused by an error, and its stack trace costs more than the rest.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  let violation: string | null = null;
  let before = 0;
  let number = 0;
  // Few inputs are valid, so a short run may have none by chance.
  const wanted = (): number => (outcomes.accepted > 0 ? inputs : 10 * inputs);
  for (; number < wanted() && violation === null; number += 1) {
    if (number === warm) before = await memoryInUse();
    const input = target.generate(Random.of(seed, number));
    try {
      const outcome = target.run(input);
      outcomes[typeof outcome === 'string' ? outcome : await outcome] += 1;
    } catch (error) {
      Error.stackTraceLimit = stackTraceLimit;
      violation = await describeFailure(target, seed, number, input, error);
    }
    if (number % batch !== 0) continue;
    progress(number);
    await new Promise((resolve) => setImmediate(resolve));
  }
  Error.stackTraceLimit = stackTraceLimit;
  const seconds = (performance.now() - begin) / 1000;
  const heap = [before, await memoryInUse()] as const;
  const perSecond = Math.round(number / seconds);
  return { target: target.name, inputs: number, ...outcomes, perSecond, heap, violation };
}

async function describeFailure<Input>(
  target: FuzzTarget<Input>,
  seed: number,
  number: number,
  input: Input,
  error: unknown,
): Promise<string> {
  let [smallest, cause] = [input, error];
  let tries = 2000;
  for (let found = true; found && tries > 0;) {
    found = false;
    for (const each of target.smaller(smallest)) {
      tries -= 1;
      const failure = await failureOf(target, each);
      if (failure === null || tries <= 0) continue;
      [smallest, cause, found] = [each, failure, true];
      break;
    }
  }
  const text = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
  return `${target.name}: RXRAFT_SEED=${seed}, input ${number}\n${target.show(smallest)}\n${text}`;
}

async function failureOf<Input>(target: FuzzTarget<Input>, input: Input): Promise<unknown> {
  try {
    await target.run(input);
    return null;
  } catch (error) {
    return error;
  }
}

export function summaryOf(results: readonly Result[]): string {
  const rows = [
    [
      'target',
      'inputs',
      'refused',
      'accepted',
      'per second',
      'heap before',
      'after (MiB)',
      'violations',
    ],
    ...results.map((each) => [
      ...[each.target, each.inputs, each.refused, each.accepted, each.perSecond].map(String),
      ...each.heap.map((mebibytes) => mebibytes.toFixed(1)),
      each.violation === null ? '0' : '1',
    ]),
  ];
  const widths = (rows[0] ?? []).map((_, at) =>
    Math.max(...rows.map((row) => (row[at] ?? '').length)),
  );
  const padded = (row: string[]): string =>
    row
      .map((cell, at) => (at === 0 ? cell.padEnd(widths[0] ?? 0) : cell.padStart(widths[at] ?? 0)))
      .join('  ');
  const total = results.reduce((sum, each) => sum + each.inputs, 0);
  return [...rows.map(padded), `${total.toLocaleString('en')} inputs`].join('\n');
}
