/** The rate limits of the first release. Its logs need this reducer: today's has another state. */
import { requireStorableName } from '../../../recipes/slices.js';
import type { Part } from '../../recipes/part.js';
import type { Slice } from '../../../recipes/slices.js';

export type Rates = Readonly<Record<string, readonly [number, number]>>;

export interface RateTake {
  readonly key: string;
  readonly window: number;
  readonly want: number;
  readonly limit: number;
}

export const rates: Slice<Rates, RateTake, number> = {
  initialState: {},
  reducer(state, { key, window, want, limit }) {
    requireStorableName(key);
    const [newest, used] = (Object.hasOwn(state, key) ? state[key] : undefined) ?? [window, 0];
    if (window < newest) return { state, result: 0 };
    const before = window > newest ? 0 : used;
    const result = Math.max(0, Math.min(want, limit - before));
    return { state: { ...state, [key]: [window, before + result] }, result };
  },
};

export interface RateOptions {
  readonly key: string;
  readonly limit: number;
  readonly windowMs: number;
  readonly share?: number;
  readonly now?: () => number;
}

/** @deprecated For new data, use `rateLease` of `rxraft/recipes`. */
export function rateLease(
  r: Part<Rates, RateTake, number>,
  options: RateOptions,
): () => Promise<boolean> {
  const { key, limit, windowMs, now = Date.now } = options;
  const share = options.share ?? Math.max(1, Math.floor(limit / 10));
  let leased = 0;
  let window = -1;
  let asking: Promise<boolean> | null = null;
  const ask = async (): Promise<boolean> => {
    const current = Math.floor(now() / windowMs);
    const given = await r.dispatch({ key, window: current, want: share, limit });
    leased = (current === window ? leased : 0) + given;
    window = current;
    return given > 0 && Math.floor(now() / windowMs) === window;
  };
  return async () => {
    const isEmpty = (): boolean => Math.floor(now() / windowMs) !== window || leased === 0;
    while (isEmpty()) {
      asking ??= ask().finally(() => (asking = null));
      if (!(await asking)) return false;
    }
    leased -= 1;
    return true;
  };
}
