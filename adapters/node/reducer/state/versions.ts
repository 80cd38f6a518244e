/**
 * Versions of a reducer. Each entry of the log is applied by the version that is active at its
 * place, on every node, also when it is applied again after a restart. An item of the log
 * activates the next version.
 */
import { ConfigError } from '../../../../lib/index.js';
import { freeze, freezeState, freezeUntried, shownPosition } from '../../../codec/internal.js';
import { errorMessage, ReducerVersionError } from '../../../errors.js';
import { misreadBy } from './misread.js';
import type { CommandPosition, Reducer } from '../../../state-machine/internal.js';
import { requireReducer } from '../../../state-machine/internal.js';
import type { View } from './views.js';
import { viewOf } from './views.js';

/** A reducer, and those that it replaces. */
export interface VersionedReducer<State, Command, Result> {
  /**
   * Runs on every node, and must give the same result on each: no clock, no random numbers, no I/O,
   * and no change of the state in place. It refuses a command by its result. When it throws, or its
   * codec can't encode the result, the command has no effect and `dispatch` rejects with
   * CommandFailed. While the codec can't encode the state there are no snapshots, and the log
   * grows: see `snapshotFault` of `status$`. The default codec refuses the key `__proto__`.
   */
  readonly reducer: Reducer<State, Command, Result>;
  /**
   * A plain value: records, arrays, Maps, Sets, bytes and dates. For many records use an OrderedMap
   * of the package `immutable`: changing one of a million costs as much as changing one of ten. Put
   * at least one such collection, even an empty one, into `initialState`: snapshots are decoded
   * with it.
   */
  readonly initialState: State;
  /**
   * The number of this reducer, from 1 on. Raise it by 1 whenever the reducer does something else
   * with a command or a state, and keep the one before it in `previous`. The leader activates the
   * new version on all nodes, at one place in the log, when all members can run it. A new log
   * begins with it if all members report it before the first command. If a member does not answer
   * within 2 seconds, the log begins with the oldest version in `previous`, because that member may
   * have no other. Default 1.
   */
  readonly version?: number;
  /**
   * Converts the state of `previous` into one of this version. It must be deterministic like the
   * reducer, and must not throw for any state. Until this version is active, `migrate` runs for
   * each state that the program reads. The leader tries it before the activation: if it throws, the
   * version before stays active, and `rxraft status` says why. If it passes that test, but throws
   * at the activation, the nodes end, and need a corrected program. Default: the state as it is.
   */
  readonly migrate?: (state: never) => State;
  /**
   * The version before this one. When the new version is active, and each node has taken a snapshot
   * since then, it can be left out. A node on an empty disk still needs it until the other nodes
   * have restarted without it.
   */
  readonly previous?: PreviousReducer;
  /**
   * A restarted node ends with a ReplayDiffers if the reducer makes something else of its log than
   * before. True: it warns, and continues with the new state, which may lack acknowledged commands.
   * It then also skips a command that has succeeded on its leader, and fails here. If the old
   * reducer is lost or was not deterministic, set it until the next snapshot. Default false.
   */
  readonly allowReplayDifferences?: boolean;
}

/** An earlier version of a reducer, whose state and commands may have other types. */
export interface PreviousReducer {
  readonly reducer: (
    state: never,
    command: never,
    at: CommandPosition,
  ) => { readonly state: unknown; readonly result: unknown };
  readonly initialState: unknown;
  readonly migrate?: (state: never) => unknown;
  readonly previous?: PreviousReducer;
}

/** The state of a reducer, and the active version. */
export class VersionedState<State, Command, Result> {
  readonly newest: number;
  readonly oldest: number;
  /** The state, in the format of the active version. */
  state: unknown;
  /**
   * The version that the log has activated. A log begins with version 1. 0: this program lacks
   * version 1, and the log has activated no other version yet.
   */
  logged: number;
  /** Why the newest version can't be activated, as the leader has found out. Else null. */
  fault: string | null = null;
  /** True until a reducer gets a command, or a snapshot replaces the state. */
  isUnused = true;
  private readonly versions = new Map<number, PreviousReducer>();
  private readonly view: View;
  private held: { readonly state: unknown; readonly active: number } | null = null;
  private lastMigrated: { readonly from: unknown; readonly state: State } | null = null;

  /** Throws a ConfigError. */
  constructor(options: VersionedReducer<State, Command, Result>) {
    const { version = 1 } = options;
    if (!Number.isSafeInteger(version) || version < 1) {
      throw new ConfigError('version', `${version} is not a whole number of at least 1`);
    }
    let number = version + 1;
    for (let each: PreviousReducer | undefined = options; each; each = each.previous) {
      number -= 1;
      requireReducer(each.reducer);
      this.versions.set(number, each);
    }
    if (number < 1) {
      const text = `it is ${version}, but must be higher than the number of versions in previous`;
      throw new ConfigError('version', text);
    }
    this.view = viewOf(options) ?? ((state) => state);
    this.newest = version;
    this.oldest = number;
    this.logged = number === 1 ? 1 : 0;
    this.state = this.get(number).initialState;
    freezeState(this.state);
  }

  /** A second state, which changes apart from this one. */
  fork(): this {
    return Object.assign(Object.create(VersionedState.prototype) as this, this);
  }

  /** The version of `state`. */
  get active(): number {
    return this.logged || this.oldest;
  }

  /** The state that the program may see. */
  get visible(): unknown {
    return (this.held ?? this).state;
  }

  /** Keeps the current state visible until `release`, while later commands are applied. */
  hold(): void {
    this.held = { state: this.state, active: this.active };
  }

  release(): void {
    this.held = this.lastMigrated = null;
  }

  /**
   * The visible state in the format of the newest version, even before that is active. Throws a
   * ReducerVersionError if `migrate` throws.
   */
  migrated(): State {
    const { newest } = this;
    const { active, state } = this.held ?? this;
    if (active === newest) return this.view(state) as State;
    if (this.lastMigrated === null || this.lastMigrated.from !== state) {
      this.lastMigrated = { from: state, state: this.migrate(state, active, newest) as State };
    }
    return this.view(this.lastMigrated.state) as State;
  }

  /** For the status of the node. */
  get status(): { readonly version: number; readonly newest: number; readonly fault?: string } {
    const { active: version, newest, fault } = this;
    return { version, newest, ...(fault !== null && { fault }) };
  }

  /** The initial states of all versions. */
  get initialStates(): readonly unknown[] {
    return [...this.versions.values()].map(({ initialState }) => initialState);
  }

  /**
   * Runs the active reducer, without storing the new state. Throws what the reducer throws,
   * or a ReducerVersionError.
   */
  run(
    command: Command,
    at: CommandPosition,
    state = this.state,
  ): { readonly state: unknown; readonly result: Result } {
    const { reducer } = this.get(this.logged || 1);
    this.isUnused = false;
    const shown = shownPosition(at);
    return (reducer as unknown as Reducer<unknown, Command, Result>)(state, command, shown);
  }

  /**
   * Activates a version. Throws a ReducerVersionError if this program lacks it, or if `migrate`
   * throws. The node must then end: if it skipped the activation, its state would differ from that
   * of nodes with a corrected `migrate`.
   */
  switchTo(version: number): void {
    this.require(version);
    if (version > this.active) {
      this.state = this.migrate(this.state, this.active, version);
      this.lastMigrated = null;
    }
    this.logged = Math.max(version, this.logged);
  }

  /** Takes the state of a snapshot. `version`: the value of `logged` there. */
  replace(state: unknown, version: number): void {
    this.require(version);
    this.state = state;
    this.logged = version;
    this.isUnused = false;
    this.lastMigrated = null;
  }

  /** Throws a ReducerVersionError if this program lacks a version. */
  require(version: number): void {
    const { oldest, newest } = this;
    if (version === 0 || (version >= oldest && version <= newest)) return;
    const own = oldest === newest ? `version ${newest}` : `the versions ${oldest} to ${newest}`;
    throw new ReducerVersionError(
      version,
      `the log needs version ${version} of the reducer, and this program has ${own}: start a ` +
        'program that has it. No data is lost',
    );
  }

  /** Throws a ReducerVersionError if the reducer of this version would misread the state. */
  requireReadable(state: unknown, version: number): void {
    const misread = misreadBy(this.get(version).reducer, 'state', state);
    if (misread === null) return;
    throw new ReducerVersionError(version, `the state has ${misread}. No data is lost`);
  }

  misreadCommand(command: Command): string | null {
    return misreadBy(this.get(this.active).reducer, 'command', command);
  }

  private get(version: number): PreviousReducer {
    this.require(version);
    return this.versions.get(version) as PreviousReducer;
  }

  private migrate(old: unknown, from: number, to: number): unknown {
    let state = old;
    for (let version = from + 1; version <= to; version += 1) {
      const { migrate } = this.get(version);
      try {
        // A log may have this migration already, so it must not fail by a stricter rule.
        if (migrate !== undefined) state = freeze(freezeUntried(migrate(state as never)));
      } catch (cause) {
        const text = `migrate of version ${version} threw: ${errorMessage(cause)}`;
        throw new ReducerVersionError(version, text, { cause });
      }
      this.requireReadable(state, version);
    }
    return state;
  }
}
