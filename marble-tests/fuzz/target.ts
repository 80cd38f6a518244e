/**
 * A target is a function that receives untrusted bytes, texts or values. To add one, add a file to
 * `targets` and a line to `targets/index.ts`.
 */
import type { Random } from '../../adapters/tools/testing/simulation/faults.js';

/** Refused inputs must not change anything. */
export type Outcome = 'accepted' | 'refused';

export interface FuzzTarget<Input> {
  readonly name: string;
  /** The target gets `weight` / (sum of all weights) of the inputs. */
  readonly weight: number;
  /** Deterministic: the same `random` gives the same input. */
  generate(random: Random): Input;
  /** Any error that it throws is a violation. */
  run(input: Input): Outcome | Promise<Outcome>;
  /** Slightly smaller inputs, to find the smallest one that fails. */
  smaller(input: Input): Iterable<Input>;
  show(input: Input): string;
}

/** The target has broken one of its guarantees. */
export class Violation extends Error {
  override readonly name = 'Violation';
}

/** Refused if `run` throws one of the `refusals`. Rethrows other errors. */
export function outcomeOf(
  run: () => unknown,
  ...refusals: readonly (abstract new (...args: never[]) => Error)[]
): Outcome {
  try {
    run();
    return 'accepted';
  } catch (error) {
    if (refusals.some((kind) => error instanceof kind)) return 'refused';
    throw error;
  }
}

/** For targets whose inputs are bytes. */
export const forBytes = {
  *smaller(bytes: Uint8Array): Iterable<Uint8Array> {
    for (let size = bytes.length >> 1; size >= 1; size >>= 1) {
      for (let at = 0; at + size <= bytes.length; at += size) {
        yield Buffer.concat([bytes.subarray(0, at), bytes.subarray(at + size)]);
      }
    }
  },
  show: (bytes: Uint8Array): string =>
    `${bytes.length} bytes: ${Buffer.from(bytes.subarray(0, 400)).toString('hex')}`,
};

/** For targets whose inputs are values. */
export const forValues = {
  smaller: (): Iterable<never> => [],
  show: (value: unknown): string =>
    JSON.stringify(value, (_, each: unknown) =>
      typeof each === 'number' && !Number.isFinite(each) ? String(each) : each,
    ),
};
