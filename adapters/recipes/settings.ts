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
import { requireStorableName } from './slices.js';
import type { ReplicaPart, Slice } from './slices.js';
import { caughtUp, endOf } from './while-leader.js';

/** The value of a setting, and how often it was set. At version 0 the value is the default. */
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

const versionOf = (state: Settings, name: string): number =>
  Object.hasOwn(state, name) ? (state[name]?.version ?? 0) : 0;

/**
 * Names, types and defaults are not checked here but in `liveSettings`. During a rolling upgrade
 * they differ between nodes, while the reducer must do the same on all of them.
 */
export const settings: Slice<Settings, SettingChange, SettingResult> = {
  initialState: {},
  reducer(state, { name, value, version }) {
    requireStorableName(name);
    const present = versionOf(state, name);
    const isDone = version === null || version === present;
    if (!isDone) return { state, result: { isDone, version: present } };
    const next = present + 1;
    return {
      state: { ...state, [name]: { value, version: next } },
      result: { isDone, version: next },
    };
  },
};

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
      const result = await r.dispatch({ name, value, version: version ?? null });
      if (!result.isDone) throw new SettingChanged(name, result.version);
      return result.version;
    },
  };
}
