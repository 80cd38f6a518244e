/**
 * The locks, jobs and rates of release 0.1, whose logs need these reducers. Releases up to 0.8
 * could write such logs.
 */
import { ConfigError } from '../../../lib/index.js';
import type { PreviousReducer } from '../reducer/state/versions.js';
import { commandsPerEntry } from '../../state-machine/internal.js';
import type { JobClaim, Jobs } from './jobs.js';
import { jobs, knownFirings } from './jobs.js';
import type { LockResult, Locks } from './locks.js';
import { locks } from './locks.js';
import type { Rates } from './rates.js';
import { rates } from './rates.js';
import { entryOf, without } from './removal.js';
import type { AnySlice, Slice, SlicesState } from './slices.js';
import { requireStorableName, slices } from './slices.js';

type ByName<T> = Readonly<Record<string, T>>;

type FirstLocks = ByName<{
  readonly owner: string;
  readonly token: number;
  readonly until: number;
}>;

type FirstLockCommand =
  | {
      readonly type: 'acquire';
      readonly name: string;
      readonly owner: string;
      readonly now: number;
      readonly forMs: number;
    }
  | { readonly type: 'release'; readonly name: string; readonly token: number };

/** The number of the window, and its leased permits. */
type FirstRates = ByName<readonly [number, number]>;

interface FirstRateCommand {
  readonly key: string;
  readonly window: number;
  readonly want: number;
  readonly limit: number;
}

/** Today's commands can reach the log before the version that understands them is active. */
const notActive = "today's recipes are not active yet: start all nodes, and try again";

/** The default lease of both releases. The old state does not have the length of a lease. */
const leaseMs = 10_000;

const firstLocks: Slice<FirstLocks, FirstLockCommand, LockResult> = {
  initialState: {},
  reducer(state, command, { index, offset }) {
    const held = entryOf(state, command.name);
    if (command.type === 'release') {
      if (held?.token !== command.token) return { state, result: null };
      return { state: without(state, [command.name]), result: command.token };
    }
    if (!Object.hasOwn(command, 'now')) throw new RangeError(notActive);
    const { name, owner, now, forMs } = command;
    requireStorableName(name);
    const isFree = held === undefined || held.until <= now;
    if (!isFree && held.owner !== owner) return { state, result: null };
    const token = isFree ? index * commandsPerEntry + offset : held.token;
    // Renewals can be applied out of order, so never shorten the lease.
    const until = isFree ? now + forMs : Math.max(held.until, now + forMs);
    return { state: { ...state, [name]: { owner, token, until } }, result: token };
  },
};

const firstJobs: Slice<ByName<number>, JobClaim, boolean> = {
  initialState: {},
  reducer(state, { job, firing }) {
    requireStorableName(job);
    const newest = entryOf(state, job);
    if (newest !== undefined && firing <= newest) return { state, result: false };
    return { state: { ...state, [job]: firing }, result: true };
  },
};

const firstRates: Slice<FirstRates, FirstRateCommand, number> = {
  initialState: {},
  reducer(state, command) {
    if (Object.hasOwn(command, 'ageMs')) throw new RangeError(notActive);
    const { key, window, want, limit } = command;
    requireStorableName(key);
    const [newest, used] = entryOf(state, key) ?? [window, 0];
    if (window < newest) return { state, result: 0 };
    const before = window > newest ? 0 : used;
    const result = Math.max(0, Math.min(want, limit - before));
    return { state: { ...state, [key]: [window, before + result] }, result };
  },
};

/** What makes a slice version 2 of a reducer. */
export interface FirstRecipes<State> {
  readonly version: 2;
  readonly previous: PreviousReducer;
  readonly migrate: (state: never) => State;
}

function upgradeOf(slice: AnySlice): Omit<FirstRecipes<unknown>, 'version'> | null {
  if (slice.reducer === locks.reducer) {
    const migrate = (state: FirstLocks): Locks =>
      mapValues(state, ({ owner, token }) => ({ owner, token, renewed: token, forMs: leaseMs }));
    return { previous: firstLocks, migrate };
  }
  if (slice.reducer === jobs.reducer) {
    const migrate = (state: ByName<number>): Jobs => mapValues(state, firingsUpTo);
    return { previous: firstJobs, migrate };
  }
  if (slice.reducer !== rates.reducer) return null;
  const migrate = (state: FirstRates): Rates =>
    mapValues(state, ([window, leased]) => ({ window, ageMs: 0, leased }));
  return { previous: firstRates, migrate };
}

/** The old jobs counted each firing up to the newest one as done. */
function firingsUpTo(newest: number): number[] {
  const earlier = Array.from({ length: knownFirings - 1 }, (_, at) => newest - 1 - at);
  return [...earlier.filter((firing) => firing >= 0).reverse(), newest];
}

function mapValues<A, B>(all: ByName<A>, convert: (value: A, name: string) => B): ByName<B> {
  return Object.fromEntries(Object.entries(all).map(([name, each]) => [name, convert(each, name)]));
}

/**
 * Opens a log that the `locks`, `jobs` or `rates` of release 0.1 wrote. Write it in place of
 * `...slices(parts)`, or of a single recipe such as `...locks`. It makes today's recipes version 2
 * of the reducer, and the old ones version 1. Stop all nodes before the first start with it.
 *
 * A lock keeps its owner and token, and is free after 10 seconds without a renewal. The last 200
 * firings of a job count as done. A rate window keeps its leased permits, and lasts for one more
 * `windowMs`. Until version 2 is active, `rateLease` rejects with CommandFailed.
 *
 * If your own reducer wraps a recipe, build your versions from `previous` and `migrate` of
 * `fromFirstRecipes(locks)`. Throws a ConfigError if it gets none of the three recipes.
 *
 * @example
 * ```ts
 * import { fromFirstRecipes, jobs, locks } from 'rxraft/recipes';
 * import { replica } from 'rxraft/replica';
 *
 * const parts = { locks, jobs };
 * const nodes = { a: '127.0.0.1:7001' };
 * export const node = replica({ id: 'a', nodes, folder: './data/a', ...fromFirstRecipes(parts) });
 * ```
 */
export function fromFirstRecipes<S extends AnySlice>(
  recipe: S,
): S & FirstRecipes<S['initialState']>;
export function fromFirstRecipes<S extends ByName<AnySlice>>(
  parts: S,
): Omit<ReturnType<typeof slices<S>>, 'migrate'> & FirstRecipes<SlicesState<S>>;
export function fromFirstRecipes(
  given: AnySlice | ByName<AnySlice>,
): AnySlice & FirstRecipes<unknown> {
  const single = upgradeOf(given as AnySlice);
  if (single !== null) return { ...(given as AnySlice), ...single, version: 2 };
  const parts = given as ByName<AnySlice>;
  const upgrades = typeof given.reducer === 'function' ? {} : mapValues(parts, upgradeOf);
  if (!Object.values(upgrades).some(Boolean)) {
    const text = 'give it locks, jobs or rates of rxraft/recipes, alone or as the parts of slices';
    throw new ConfigError('fromFirstRecipes', text);
  }
  const today = slices(parts);
  const convert = (part: unknown, name: string): unknown =>
    entryOf(upgrades, name)?.migrate(part as never) ?? part;
  return {
    ...today,
    version: 2,
    previous: slices(mapValues(parts, (part, name) => entryOf(upgrades, name)?.previous ?? part)),
    migrate: (state: ByName<unknown>) => today.migrate(mapValues(state, convert)),
  };
}
