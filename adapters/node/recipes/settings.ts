/** Live configuration: all nodes follow it, and a version protects it from lost updates. */
import type { Observable } from 'rxjs';
import {
  combineLatest,
  distinctUntilChanged,
  filter,
  map,
  shareReplay,
  startWith,
  takeUntil,
} from 'rxjs';
import { isInstance } from '../../../lib/internal.js';
import { afterUpgrade, claimUpgrade, removedName, requireRoom, without } from './removal.js';
import { requireStorableName } from './slices.js';
import type { ReplicaPart, Slice } from './slices.js';
import { caughtUp, endOf } from './while-leader.js';

/** The value of a setting, and a version that grows. At version 0 the value is the default. */
export interface Setting<Value = unknown> {
  readonly value: Value;
  readonly version: number;
}

export type Settings = Readonly<Record<string, Setting>>;

export interface SettingChange {
  readonly name: string;
  /** Plain data, as in all commands. */
  readonly value: unknown;
  /** Set only if this is the current version. Null: always set. */
  readonly version: number | null;
}

/** Whether the value was set, and the version after the command. */
export interface SettingResult {
  readonly isDone: boolean;
  readonly version: number;
}

interface SettingRemoval {
  readonly name: null;
  /** Null removes nothing. */
  readonly remove?: Omit<SettingChange, 'value'> | null;
  /** Adds a setting after a removal. An older observer would give it another version. */
  readonly add?: SettingChange;
}

/** New settings begin above the version of all removed ones, so a late change can't match them. */
const highestRemoved = (state: Settings): number =>
  (state[removedName] as { readonly highest?: number } | undefined)?.highest ?? 0;

const versionOf = (state: Settings, name: string): number =>
  Object.hasOwn(state, name) ? (state[name]?.version ?? 0) : 0;

/**
 * Names, types and defaults are not checked here but in `liveSettings`. During a rolling upgrade
 * they differ between nodes, while the reducer must do the same on all of them.
 */
export const settings: Slice<Settings, SettingChange, SettingResult> = {
  initialState: {},
  reducer(state, command: SettingChange | SettingRemoval) {
    if (command.name === null && command.remove !== undefined && claimUpgrade())
      return remove(state, command.remove);
    const isAdded = command.name === null && highestRemoved(state) > 0;
    const { name, value, version } = (
      isAdded ? (command.add ?? command) : command
    ) as SettingChange;
    requireName(state, name);
    const present = versionOf(state, name);
    const isDone = version === null || version === present;
    if (!isDone) return { state, result: { isDone, version: present } };
    if (present === 0) requireRoom(Object.keys(state), 'remove unused settings');
    const next = (present || highestRemoved(state)) + 1;
    return {
      state: { ...state, [name]: { value, version: next } },
      result: { isDone, version: next },
    };
  },
};

function requireName(state: Settings, name: string): void {
  requireStorableName(name);
  if (name === removedName && highestRemoved(state) > 0)
    throw new RangeError(`the name ${name} is reserved`);
}

function remove(
  state: Settings,
  removal: Omit<SettingChange, 'value'> | null,
): { readonly state: Settings; readonly result: SettingResult } {
  const result = { isDone: true, version: 0 };
  if (removal === null) return { state, result };
  requireName(state, removal.name);
  const version = versionOf(state, removal.name);
  if (version === 0) return { state, result };
  if (version !== (removal.version ?? version))
    return { state, result: { isDone: false, version } };
  const removed = { value: null, version: 0, highest: Math.max(version, highestRemoved(state)) };
  return { state: { ...without(state, [removal.name]), [removedName]: removed }, result };
}

/** The setting was not set, because its version is not the expected one. */
export class SettingChanged extends Error {
  override readonly name = 'SettingChanged';

  constructor(
    readonly setting: string,
    /** The current version. Read the value again, then set it with this version. */
    readonly version: number,
  ) {
    super(`${setting} has changed: its version is now ${version}. Read it again before setting it`);
  }

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'SettingChanged';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

export interface LiveSettings<T extends object> {
  /**
   * The value on this node, which can lag behind the leader. After a start it can be the default,
   * until this node has caught up: see `value$`.
   */
  value<N extends keyof T & string>(name: N): T[N];
  /**
   * The value on this node now, and whenever this setting changes. Completes with the replica.
   * After a start it emits no default until this node has caught up with the leader, because
   * another value may have been set.
   *
   *     state            d--a---b---c--|    d: not set, b: another setting was set
   *     value$           ---a-------c--|
   */
  value$<N extends keyof T & string>(name: N): Observable<T[N]>;
  /** The newest value in the cluster (linearizable). Rejects as `read` of a replica does. */
  read<N extends keyof T & string>(name: N): Promise<Setting<T[N]>>;
  /**
   * Sets the value and resolves with its new version. With a `version`, sets it only if that is
   * still the current one, and rejects with a `SettingChanged` otherwise. Rejects with a RangeError
   * for a value that `validate` refuses, and as `dispatch` of a replica does.
   */
  set<N extends keyof T & string>(name: N, value: T[N], version?: number): Promise<number>;
  /**
   * Removes a setting, also one that the defaults no longer have. It then has its default, at
   * version 0. Takes `version` and rejects as `set` does, and with a NotApplied until all members
   * can remove settings.
   */
  remove(name: string, version?: number): Promise<void>;
}

/**
 * Typed settings with defaults. `validate` returns what is wrong with a value, or null. An invalid
 * value is refused by `set`. One that is already in the log, for example from another version of
 * the program, is replaced by the default.
 *
 *     set('limit')     ----11-----12--
 *     value$('limit')  10--11-----12--    on every node; 10 is the default of a new cluster
 *
 *     const live = liveSettings(replica({ id, nodes, folder, ...settings }), { limit: 10 });
 *     live.value$('limit').subscribe((limit) => pool.resize(limit));
 *     const { value, version } = await live.read('limit');
 *     await live.set('limit', value + 1, version);
 */
export function liveSettings<T extends object>(
  r: ReplicaPart<Settings, SettingChange, SettingResult>,
  defaults: T,
  validate: <N extends keyof T & string>(name: N, value: unknown) => string | null = () => null,
): LiveSettings<T> {
  type Name = keyof T & string;
  const settingOf = <N extends Name>(state: Settings, name: N): Setting<T[N]> => {
    const version = versionOf(state, name);
    const value = state[name]?.value;
    const isValid = version > 0 && validate(name, value) === null;
    return { value: isValid ? (value as T[N]) : defaults[name], version };
  };
  const isCaughtUp$ = caughtUp(r).pipe(
    startWith(false),
    takeUntil(endOf(r)),
    shareReplay({ bufferSize: 1, refCount: true }),
  );
  return {
    value: (name) => settingOf(r.state, name).value,
    value$: (name) =>
      combineLatest([r.select((state) => settingOf(state, name)), isCaughtUp$]).pipe(
        filter(([{ version }, isCaughtUp]) => version > 0 || isCaughtUp),
        map(([setting]) => setting),
        distinctUntilChanged((a, b) => a.version === b.version),
        map(({ value }) => value),
      ),
    read: (name) => r.read((state) => settingOf(state, name)),
    set: async (name, value, version) => {
      const problem = validate(name, value);
      if (problem !== null) throw new RangeError(`${name}: ${problem}`);
      // Unlike `r.state`, this does not warn while the node loads.
      let state: Settings = {};
      r.state$
        .subscribe({ next: (loaded) => (state = loaded), error: () => undefined })
        .unsubscribe();
      const change = { name, value, version: version ?? null };
      const isAdded = highestRemoved(state) > 0 && versionOf(state, name) === 0;
      const result = await r.dispatch(isAdded ? ({ name: null, add: change } as never) : change);
      if (!result.isDone) throw new SettingChanged(name, result.version);
      return result.version;
    },
    remove: async (name, version) => {
      const fields = { remove: { name, version: version ?? null } };
      const result = await afterUpgrade(r, { name: null, remove: null }, fields);
      if (!result.isDone) throw new SettingChanged(name, result.version);
    },
  };
}
