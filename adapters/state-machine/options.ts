/** The options of a state machine, their defaults and their validation. */
import type { SchedulerLike } from 'rxjs';
import { ConfigError } from '../../lib/config.js';
import type { LogReport } from '../../lib/action.js';
import type { LogEntries } from '../../lib/entries.js';
import type { StateMachineInput } from '../../lib/input.js';
import type { LogIndex, LogPosition, Term } from '../../lib/position.js';
import type { ForStateMachine } from '../codec/for-state-machine.js';
import { isBareState } from './outcome.js';
import type { CoreLink, Tip } from './trial.js';

/**
 * The position of a command: its log entry, and its offset in the entry, from 0 on, because several
 * commands may share an entry. Positions increase from command to command, by index and then
 * by offset, so external systems can use them as fencing tokens. In a cluster that `seedStore` has
 * made, `index` is higher than the index in the log.
 */
export interface CommandPosition extends LogPosition {
  readonly offset: number;
}

/** Offsets are below this number, so `index * commandsPerEntry + offset` only grows. */
export const commandsPerEntry = 4096;

/**
 * Returns the next state and the result of a command. It runs on every node, and again after a
 * restart, and must be deterministic: no clock, no randomness, no I/O, no order that differs
 * between nodes. Put times and random values into the command.
 *
 * It may throw to reject a command: the state stays unchanged on all nodes, and `dispatch` rejects
 * with `CommandFailed`. The state is frozen, so return a changed copy. The leader runs some
 * commands several times, and refuses one whose outcomes differ.
 *
 * A `stateMachine` with a `save` and `load` of your own neither freezes the state nor tries its
 * commands. If its reducer works in place, those two must copy, and it must not throw halfway.
 */
export type Reducer<State, Command, Result> = (
  state: State,
  command: Command,
  at: CommandPosition,
) => { readonly state: State; readonly result: Result };

/**
 * Infers all that a reducer returns, as `Returned`. For `Result` of a `Reducer`, TypeScript takes
 * only the first of several shapes.
 */
export interface Returning<State, Command, Returned> {
  readonly reducer: (state: State, command: Command, at: CommandPosition) => Returned;
}

/**
 * At a limit of pending requests, a `stateMachine` refuses further ones as `Overloaded`. Those of a
 * replica wait for room first. A full batch only makes the next one begin.
 */
export interface StateMachineLimits {
  /**
   * Bytes of one command, by `sizeOf`, and of its packed batch. A longer one is refused as
   * `CommandTooLarge`. Keep this well below `maxFrameBytes` of the network (16 MiB by default): an
   * entry that is longer than a frame would block the log. Default 4 MiB.
   */
  readonly maxCommandBytes: number;
  /** Pending requests: commands, reads, membership changes. Default 65,536. */
  readonly maxPending: number;
  /** Bytes of pending commands, by `sizeOf`. Default 64 MiB. */
  readonly maxPendingBytes: number;
  /** Commands in one batch. Default and maximum 4,096. */
  readonly maxBatchCommands: number;
  /** Bytes of the commands in one batch, by `sizeOf`. One command always fits. Default 1 MiB. */
  readonly maxBatchBytes: number;
}

/** Follows a state machine, to compare its replay of the log with an earlier run. */
export interface ApplyCheck {
  /** While this is true, `verify` is called, and snapshots are postponed. */
  readonly isPending: boolean;
  /** Called after each entry. The next one waits for its promise. An error ends the node. */
  verify(index: LogIndex): Promise<void> | undefined;
  /** Called after each list of entries, before `state$` emits. */
  onApplied(index: LogIndex): void;
  onSnapshot(index: LogIndex): void;
  onRestored(index: LogIndex): void;
}

export interface LogSize {
  readonly entries: number;
  readonly bytes: number;
}

export interface StateMachineOptions<
  State,
  Command,
  Result,
  Batch = readonly Command[],
  Data = State,
> {
  readonly reducer: Reducer<State, Command, Result>;
  readonly initialState: State;
  /**
   * Convert the commands of one log entry into its data, and back. Give both or none.
   * The leader unpacks each batch before it logs it. A command that makes either function throw, or
   * that comes back changed, rejects with `NotApplied`. If `unpack` throws for a logged entry, the
   * node ends, because other nodes may have applied it. A Buffer that `pack` returns reaches
   * `unpack` as a Uint8Array, unless the store's codec restores it.
   *
   * Default: the list of commands itself. Then commands must be plain values that `valueCodec`
   * supports, without a Buffer, at most 48 levels deep including the list. Each node gets what that
   * codec decodes: 0 for -0, and two objects for one that occurs twice.
   */
  readonly pack?: (commands: readonly Command[]) => Batch;
  readonly unpack?: (batch: Batch) => readonly Command[];
  /**
   * The bytes of a command that `pack` may append to a batch. They do not count towards the limits,
   * and each entry keeps a place for that command. Default 0: it appends none.
   */
  readonly trailerBytes?: number;
  /**
   * `dispatch` copies the plain data of a command, so that the caller may change it afterwards. A
   * command with other objects, such as class instances, ends its batch and is packed at once:
   * `pack` must not keep those objects. Set false if commands never change after the call. Without
   * your own `pack`, `dispatch` copies them in any case. Default true.
   */
  readonly copyCommands?: boolean;
  /**
   * Convert the state into the data of a snapshot, and back. Give both or none. Later commands must
   * not change the data. Commands are applied while `save` works; they wait while `load` does. The
   * data may have the ordered collections of `immutable` if `initialState` has one too. A
   * Buffer comes back as a Uint8Array with most codecs.
   *
   * If `save` gives undefined, no snapshot is taken and the log is kept. The same holds, with a
   * warning, if a codec of rxraft refuses the state, or if `save` throws as other encoders do: at
   * once, and with a TypeError, a RangeError or a DataCloneError. Any other failure ends the node.
   *
   * With functions of your own, the state is not frozen and may change in place: a snapshot has a
   * copy of their data. Instances of classes and immutable collections in that data are frozen
   * instead, and a change to them ends the node. Default: the frozen state itself.
   */
  readonly save?: (state: State) => Data | undefined | Promise<Data | undefined>;
  readonly load?: (data: Data) => State | Promise<State>;
  /**
   * Replaces the placeholders in entries before they are applied: see `unload` of `raft`. Later
   * actions wait for its promise. If it rejects, the node ends. Default: the entries themselves.
   */
  readonly loadEntries?: (
    entries: LogEntries<Batch>,
  ) => LogEntries<Batch> | Promise<LogEntries<Batch>>;
  /**
   * When to take a snapshot: see `SnapshotPolicy`. Default 65,536 entries, and 64 MiB or a
   * sixteenth of the heap.
   */
  readonly snapshotEvery?: SnapshotPolicy;
  /** The size of a snapshot's data. Default: that of a file, bytes or text, else an estimate. */
  readonly sizeOfSnapshot?: (data: Data) => number;
  /** A large state postpones a snapshot only until the log has this size. Default: none. */
  readonly maxLog?: LogSize;
  /**
   * For data that is newer than the last snapshot, such as a cache: what the log has in between.
   * It counts towards the next snapshot. Default: nothing.
   */
  readonly backlogOf?: (data: Data) => LogSize;
  /**
   * The bytes of a command, for the limits; an upper bound is enough. If it throws, the command
   * rejects with `NotApplied`. Default: the length of bytes and text, and for other values the
   * maximum length in MessagePack.
   */
  readonly sizeOf?: (command: Command) => number;
  /**
   * A node ends if its reducer makes something else of a logged command than before its restart, or
   * fails where its leader has succeeded. True: it warns, and continues with its own state, which
   * may lack acknowledged commands. If the old reducer is lost, set it until the next snapshot.
   * Default false.
   */
  readonly allowReplayDifferences?: boolean;
  /**
   * Returns whether a command makes the state smaller. On Node, the states of a process may take
   * about 40 % of its heap. Beyond that, the leader accepts only such commands, and refuses others
   * with a StateFull. A state with a `save` of your own has no limit. Default: none is accepted.
   */
  readonly shrinksState?: (command: Command) => boolean;
  readonly limits?: Partial<StateMachineLimits>;
  /**
   * The commands of each turn of this scheduler share one log entry, and so `at.index`. By default
   * each command has an entry of its own. It is proposed at once, or under load with the others of
   * its turn of the event loop. In a marble diagram, the default proposes each one at once.
   */
  readonly scheduler?: SchedulerLike;
}

/**
 * A snapshot is taken after this many entries, commands or bytes, or with the next command after
 * this many milliseconds, whichever comes first. But not before the log has a quarter of the size
 * of the last snapshot: a large state would be written again and again for a few commands. Infinity
 * disables a condition.
 */
export interface SnapshotPolicy {
  readonly entries?: number;
  /** Counts single commands: one entry can hold many. Default Infinity. */
  readonly commands?: number;
  /** A quarter of the last snapshot's size is added to this limit. */
  readonly bytes?: number;
  /** Default Infinity. */
  readonly ms?: number;
}

/** A command as it goes into a batch. */
export interface PreparedCommand<Command> {
  readonly command: Command;
  /** By `sizeOf`. */
  readonly bytes: number;
  /** It has objects that the caller may still change, so it is packed at once. */
  readonly endsBatch?: boolean;
  /** `valueCodec` accepts it, and decodes it exactly as it is. */
  readonly isPlain?: boolean;
}

export interface MeasuredBatch<Command> {
  readonly commands: readonly Command[];
  /** The sum of `sizeOf`, if it is known. */
  readonly bytes: number | undefined;
}

/** The options with their defaults. Those for plain commands are in `withGuardedBatches`. */
export interface StateMachineSettings<State, Command, Result, Batch, Data> {
  /** `kept`: what the trial has made of this command, if this node has tried it. */
  readonly reducer: (
    state: State,
    command: Command,
    at: CommandPosition,
    kept?: unknown,
  ) => ReturnType<Reducer<State, Command, Result>>;
  readonly initialState: State;
  /** `arePlain`: each command was prepared with `isPlain`. */
  readonly pack: (commands: readonly Command[], arePlain?: boolean) => Batch;
  readonly unpack: (batch: Batch) => readonly Command[];
  /** Replaces `sizeOf` in `dispatch`, and throws what it throws. */
  readonly prepare?: (command: Command) => PreparedCommand<Command>;
  /** Replaces `unpack`. */
  readonly unpackMeasured?: (batch: Batch) => MeasuredBatch<Command>;
  /** For `dispatch$` and `applied$`. Absent without `copyCommands`. */
  readonly copy?: (command: Command) => Command;
  readonly trailerBytes: number;
  readonly copyCommands: boolean;
  readonly save: (state: State) => Data | undefined | Promise<Data | undefined>;
  readonly load: (data: Data) => State | Promise<State>;
  readonly loadEntries: (
    entries: LogEntries<Batch>,
  ) => LogEntries<Batch> | Promise<LogEntries<Batch>>;
  readonly snapshotEvery: Required<SnapshotPolicy>;
  readonly sizeOfSnapshot: (data: Data) => number;
  readonly maxLog: LogSize;
  readonly backlogOf: (data: Data) => LogSize;
  readonly sizeOf: (command: Command) => number;
  readonly allowReplayDifferences: boolean;
  readonly check?: ApplyCheck;
  /** True while the applied state must not be shown. */
  readonly isHidden?: () => boolean;
  /** Begins a trial at the applied state. Absent: commands are logged without one. */
  readonly beginTrial?: () => Tip<Command, Result, Batch>;
  /** Called once, before the first entry is applied. The core gets the input that it returns. */
  readonly onLink?: (
    link: CoreLink,
    state: () => State,
    start: NonNullable<LogReport<Batch>['start']>,
  ) => StateMachineInput<Batch, Data>;
  /** Called once, by `onLink`, if the node has a store of rxraft. */
  readonly onStore?: (store: ForStateMachine) => void;
  /** Called once, after `onStore`, if leaders have tried commands of the stored log. */
  readonly onRecovered?: (entries: LogEntries<Batch>, triedAfter: Term) => void;
  /** True if a command that this node has tried must still be unpacked, for `applied$`. */
  readonly showsCommands?: () => boolean;
  readonly shrinksState?: ((command: Command) => boolean) | undefined;
  readonly onEnd?: () => void;
  readonly limits: StateMachineLimits;
  readonly scheduler: SchedulerLike | null;
  /** Asked before each entry of a list. True: `state$` emits the entries before it first. */
  readonly isBatchFull?: () => boolean;
  /** `initialState` and each loaded state are frozen, and the outcome of each command must be. */
  readonly isFrozen?: boolean;
}

export const defaultLimits: StateMachineLimits = Object.freeze({
  maxCommandBytes: 4 << 20,
  maxPending: 65_536,
  maxPendingBytes: 64 << 20,
  maxBatchCommands: commandsPerEntry,
  maxBatchBytes: 1 << 20,
});

/** Applies the defaults. Throws a ConfigError that names the wrong option. */
export function stateMachineSettings<State, Command, Result, Batch, Data>(
  options: StateMachineOptions<State, Command, Result, Batch, Data>,
): StateMachineSettings<State, Command, Result, Batch, Data> {
  requireReducer(options.reducer);
  bothOrNone({ pack: options.pack, unpack: options.unpack });
  bothOrNone({ save: options.save, load: options.load });
  const limits = { ...defaultLimits, ...options.limits };
  const policy = snapshotEveryOf(options.snapshotEvery);
  const { entries = 65_536, commands = Infinity, bytes = 64 << 20, ms = Infinity } = policy;
  atLeastOne({ ...limits });
  if (limits.maxBatchCommands > commandsPerEntry) {
    const text = `it is ${limits.maxBatchCommands}, but must be at most ${commandsPerEntry}`;
    throw new ConfigError('maxBatchCommands', text);
  }
  atLeastOne({ 'snapshotEvery.entries': entries, 'snapshotEvery.bytes': bytes });
  atLeastOne({ 'snapshotEvery.commands': commands, 'snapshotEvery.ms': ms });
  const { trailerBytes = 0 } = options;
  if (trailerBytes > 0 && limits.maxBatchCommands > commandsPerEntry - 1) {
    limits.maxBatchCommands = commandsPerEntry - 1;
  }
  return {
    reducer: options.reducer,
    initialState: options.initialState,
    // The casts match the defaults of the type parameters: Batch is the list of commands, and Data
    // is the state.
    pack: options.pack ?? ((commands) => commands as Batch),
    unpack: options.unpack ?? ((batch) => batch as readonly Command[]),
    trailerBytes,
    copyCommands: options.copyCommands ?? true,
    save: options.save ?? ((state) => state as unknown as Data),
    load: options.load ?? ((data) => data as unknown as State),
    loadEntries: options.loadEntries ?? ((given) => given),
    snapshotEvery: { entries, commands, bytes, ms },
    sizeOfSnapshot: options.sizeOfSnapshot ?? byteLength,
    maxLog: options.maxLog ?? { entries: Infinity, bytes: Infinity },
    backlogOf: options.backlogOf ?? (() => ({ entries: 0, bytes: 0 })),
    sizeOf: options.sizeOf ?? byteLength,
    allowReplayDifferences: options.allowReplayDifferences ?? false,
    shrinksState: options.shrinksState,
    limits,
    scheduler: options.scheduler ?? null,
  };
}

/** The length of bytes or text, else 0. */
export function byteLength(value: unknown): number {
  if (ArrayBuffer.isView(value)) return value.byteLength;
  return typeof value === 'string' ? value.length : 0;
}

/** Checked at the start: without a reducer every command would fail. Throws a ConfigError. */
export function requireReducer(reducer: unknown): void {
  if (typeof reducer === 'function') return;
  throw new ConfigError(
    'reducer',
    'it must be a function: (state, command) => ({ state, result })',
  );
}

/** Rejects a plain number, which would be ignored. Throws a ConfigError. */
function snapshotEveryOf(given: unknown): SnapshotPolicy {
  const every = given ?? {};
  if (typeof every === 'object') return every;
  throw new ConfigError(
    'snapshotEvery',
    `it is ${String(given)}, but must be an object such as { entries: 1000 }`,
  );
}

function bothOrNone(pair: Record<string, unknown>): void {
  const missing = Object.entries(pair).filter(([, each]) => each === undefined);
  const [first] = missing;
  if (missing.length !== 1 || first === undefined) return;
  throw new ConfigError(first[0], `${Object.keys(pair).join(' and ')} must be given together`);
}

function atLeastOne(limits: Record<string, number>): void {
  for (const [field, value] of Object.entries(limits)) {
    if (typeof value === 'number' && value >= 1) continue;
    throw new ConfigError(field, `it is ${value}, but must be a number of at least 1`);
  }
}

/** Throws a TypeError unless a reducer has returned `{ state, result }` for the state `before`. */
export function requireOutcome(outcome: unknown, before?: unknown): void {
  const rule = 'a reducer must return { state, result }';
  if (typeof outcome !== 'object' || outcome === null || !('state' in outcome)) {
    throw new TypeError(rule);
  }
  if (isBareState(outcome, before)) throw new TypeError(`${rule}, not the next state itself`);
}
