/** The reducer of rate limits. */
import { declareMisreads } from '../reducer/state/misread.js';
import { misreads } from './first-misreads.js';
import { claimUpgrade, entryOf, removedName, requireRoom } from './removal.js';
import { requireNumbers, requireStorableName } from './slices.js';
import type { Slice } from './slices.js';

/** A time of day by the clock of one node. Only that node uses it. */
export interface ClockTime {
  readonly node: string;
  readonly at: number;
}

export interface RateWindow {
  /** The number of the window, from 1 on. A key never has the same one twice. */
  readonly window: number;
  /** Its greatest known age, in milliseconds. */
  readonly ageMs: number;
  /** How many of its permits were leased. */
  readonly leased: number;
  /** Its length. Missing or 0 if it began before the upgrade of the log. */
  readonly windowMs?: number;
  /** When it began, for the nodes that have used it last. */
  readonly began?: readonly ClockTime[];
}

/** The newest window of each key. */
export type Rates = Readonly<Record<string, RateWindow>>;

export interface RateRequest {
  readonly key: string;
  /** The newest window that the caller knows, and its age by the clock of the caller. */
  readonly window: number;
  readonly ageMs: number;
  /** How many permits the caller asks for. */
  readonly want: number;
  /** Permits in each window, for all nodes together. */
  readonly limit: number;
  readonly windowMs: number;
}

export interface RateResult {
  /** The window to which the permits belong. */
  readonly window: number;
  /** From 0 to `want`. */
  readonly granted: number;
}

export interface RateUpdate extends RateRequest {
  /** When `ageMs` was measured. */
  readonly clock?: ClockTime;
  /** The length of the window, in a request that only saves its age. */
  readonly lengthMs?: number;
  readonly remove?: boolean;
}

interface RateBatch extends RateRequest {
  readonly updates?: readonly RateUpdate[];
}

/** The `windowMs` of a request that saves an age. The real one could begin the next window. */
export const onlySaveMs = Number.MAX_SAFE_INTEGER;

const batchKey = '__proto__';
const maxClocks = 5;
const noWindow: RateWindow = { window: 0, ageMs: 0, leased: 0 };
const noPermits: RateResult = { window: 0, granted: 0 };

/** Has all fields of a request, because the reducer or the codec of a program may rely on them. */
export function batchOf(updates: readonly RateUpdate[]): RateBatch {
  return { key: batchKey, window: 0, ageMs: 0, want: 0, limit: 0, windowMs: onlySaveMs, updates };
}

/**
 * Has the highest number of all removed windows. The first batch adds this entry. Without it, the
 * state is as before the upgrade of the log.
 */
export function summaryOf(state: Rates): RateWindow | undefined {
  return state[removedName]?.windowMs === undefined ? undefined : state[removedName];
}

/**
 * A reducer that wraps this one must pass on the commands that save and remove windows, and not
 * catch their errors. They have `want: 0`, and some have the key `__proto__`.
 */
export const rates: Slice<Rates, RateRequest, RateResult> = {
  initialState: {},
  reducer(state, request: RateBatch) {
    if (request.key === batchKey && request.updates !== undefined && claimUpgrade())
      return applyUpdates(state, request.updates);
    if (summaryOf(state) !== undefined) return applyUpdates(state, [request]);
    requireValid(request);
    const { next, result } = lease(entryOf(state, request.key), request, 0);
    return { state: { ...state, [request.key]: next }, result };
  },
};

function requireValid({ key, ageMs, want, limit, windowMs }: RateRequest): void {
  requireStorableName(key);
  requireNumbers({ ageMs, want, limit, windowMs });
}

function lease(
  known: RateWindow | undefined,
  { window, ageMs, want, limit, windowMs }: RateRequest,
  highestRemoved: number,
): { readonly next: RateWindow; readonly result: RateResult } {
  const before = known ?? { window: highestRemoved, ageMs: windowMs, leased: 0 };
  const age = window === before.window ? Math.max(before.ageMs, ageMs) : before.ageMs;
  const current =
    age >= windowMs
      ? { window: before.window + 1, ageMs: 0, leased: 0 }
      : { ...before, ageMs: age };
  // Infinity minus Infinity would be NaN.
  const left = limit === Infinity ? limit : limit - current.leased;
  const granted = Math.max(0, Math.min(want, left));
  const next = { ...current, leased: current.leased + granted };
  return { next, result: { window: next.window, granted } };
}

function applyUpdates(
  before: Rates,
  updates: readonly RateUpdate[],
): { readonly state: Rates; readonly result: RateResult } {
  const state = { ...before };
  let highestRemoved = summaryOf(state)?.window ?? 0;
  let result = noPermits;
  for (const update of updates) {
    requireValid(update);
    const { key } = update;
    if (key === removedName) throw new RangeError(`the key ${key} is reserved`);
    const known = entryOf(state, key);
    const isSave = update.want === 0 && update.windowMs === onlySaveMs;
    if (isSave && known?.window !== update.window) continue;
    if (known === undefined) {
      // Windows of unknown length are never removed, and must not block new keys.
      const counted = Object.keys(state).filter((each) => (state[each]?.windowMs ?? 0) > 0);
      requireRoom(counted, 'wait until windows have ended, or use fewer keys');
    }
    const { next, result: leased } = lease(known, update, highestRemoved);
    const windowMs = Math.max(
      next.windowMs ?? 0,
      isSave ? (update.lengthMs ?? 0) : Math.max(1, update.windowMs),
    );
    requireNumbers({ windowMs });
    result = leased;
    if (isSave && update.remove === true && next.ageMs >= windowMs) {
      highestRemoved = Math.max(highestRemoved, next.window);
      Reflect.deleteProperty(state, key);
    } else state[key] = withClock({ ...next, windowMs }, update, next.window !== known?.window);
  }
  state[removedName] = { ...noWindow, window: highestRemoved, windowMs: 0 };
  return { state, result };
}

function withClock(
  known: RateWindow,
  { clock, window, ageMs }: RateUpdate,
  isNew: boolean,
): RateWindow {
  if (clock === undefined || (!isNew && window !== known.window)) return known;
  const own = { node: clock.node, at: clock.at - (isNew ? 0 : ageMs) };
  requireNumbers({ clock: own.at });
  const others = (known.began ?? []).filter(({ node }) => node !== own.node);
  return { ...known, began: [...others, own].slice(-maxClocks) };
}

declareMisreads(rates.reducer, misreads.rates);
