/** `rxraft/adapters/clock` of the first release. */
import * as current from '../../clock/index.js';
import { withOldNames } from '../options.js';

export type * from '../first-types.js';
export * from '../../clock/index.js';

export interface ClockOptions extends Omit<current.ClockOptions, 'electionTimeoutMs'> {
  readonly electionTimeoutMs?: { readonly minimum: number; readonly spread: number };
}

/** @deprecated Use `clock` of `rxraft/clock`. */
export function clock(options: ClockOptions = {}): ReturnType<typeof current.clock> {
  const { electionTimeoutMs, ...rest } = options;
  if (electionTimeoutMs === undefined) return current.clock(rest);
  const { minimum, spread } = electionTimeoutMs;
  return withOldNames({ spread: 'jitter' }, () =>
    current.clock({ ...rest, electionTimeoutMs: { minimum, jitter: spread } }),
  );
}
