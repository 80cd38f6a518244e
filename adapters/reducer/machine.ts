/** What a node replicates: a deterministic state machine, whose commands and results are bytes. */
import type { Observable } from 'rxjs';
import type { LogIndex, NodeId, Term } from '../../lib/position.js';
import type { Receiver } from '../clock/virtual-time.js';
import type { Codec } from '../codec/values.js';
import { crc32 } from '../codec/checksum.js';
import { Fingerprint } from '../codec/fingerprint.js';
import { freeze, freezeState, validateRestorable } from '../codec/freeze.js';
import type { ImmutableCollection } from '../codec/immutable.js';
import { findImmutable } from '../codec/immutable.js';
import { encodePieces } from '../codec/pieces.js';
import { valueCodec } from '../codec/values.js';
import { errorMessage } from '../errors.js';
import type { CommandPosition } from '../state-machine/options.js';
import { requireOutcome } from '../state-machine/options.js';
import { oldFormatAdvice } from './state/misread.js';
import { PurityWarning, sourceOf } from './checks/purity.js';
import { withUpgrade } from './state/active-format.js';
import type { VersionedReducer } from './state/versions.js';
import { VersionedState } from './state/versions.js';
import { unpackBatch } from '../replica/requests/command-log.js';
import type { RecentCommands } from '../replica/recent-commands.js';
import type { Budget } from '../replica/state/budget.js';
import { budgetNotice } from '../replica/state/budget.js';
import { decodeState } from './state/decode-state.js';
import { type FirstRules, firstRulesOf } from '../replica/state/first-rules.js';
import type { StateMemory } from './memory/heap-admission.js';
import { HeapAdmission } from './memory/heap-admission.js';
import { ReplayCheck } from './checks/replay-check.js';

/** The pieces of a snapshot, in their order. */
export type Pieces = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export interface Applied {
  readonly result: Uint8Array;
  /** False: the state is as before, and followers need not apply the command. */
  readonly isChanged: boolean;
  /** What `recent` keeps of the change. Default: the command. */
  readonly effect?: Uint8Array;
}

/** Lets an application wait until all members can apply its newer commands. */
export interface ApplicationUpgrade {
  /** Part of the replicated state. */
  isDone: boolean;
  /** False: no command has needed it yet, so older nodes can still return. Default true. */
  readonly isWanted?: boolean;
  /** The members that were older or silent when this node asked last. */
  awaited: readonly NodeId[];
}

/**
 * Lets the leader log commands of its own before a request, or delay it. The entries of earlier
 * leaders are applied by then. Both methods may throw a DecodeError.
 */
export interface RequestGate {
  /** Calls `log` with the receiver to use, or rejects `receiver`. */
  write<T>(command: Uint8Array, receiver: Receiver<T>, log: (receiver: Receiver<T>) => void): void;
  /** Resolves `receiver` when the query may be answered. */
  read(query: Uint8Array, isStructured: boolean, receiver: Receiver<unknown>): void;
}

/** Whether a node should lead before or after the others, whatever their priorities. */
export type Rank = 'first' | 'usual' | 'last';

/** What an application sees of its node. */
export interface NodeView {
  readonly recent: RecentCommands;
  readonly appliedIndex: LogIndex;
  /** Whether this node knows a leader. */
  readonly hasLeader: boolean;
}

/**
 * Every node applies the same commands in the same order and must reach the same state: no clock,
 * no random numbers, no I/O.
 */
export interface Application {
  /** Throws to refuse a command; the state must then be as before. */
  apply(command: Uint8Array, at: CommandPosition, hasCustomId?: boolean): Applied;
  /**
   * The state as it is at the call. Its pieces are made one after the other, while later commands
   * are applied; each should take at most a few milliseconds. `reuseBuffer`: each piece is valid
   * only until the next one is taken. Default false.
   */
  snapshot(reuseBuffer?: boolean): Iterable<Uint8Array>;
  /**
   * Reads the pieces of a snapshot, and resolves with a function that replaces the state. Version 0
   * is the initial state, maybe without any pieces. Rejects with a DecodeError, or with a
   * ReducerVersionError if it lacks this version of the reducer. It may drop the old state first.
   * Queries, snapshots and checksums must then throw until it is replaced.
   */
  restore(pieces: Pieces, version: number): Promise<() => void>;
  /** Answers a client from the state. Throws a DecodeError for a query that it does not know. */
  query?(query: Uint8Array): Uint8Array;
  /** The same for a structured query. `index`: the last applied entry. */
  read?(query: Uint8Array, index: LogIndex): Uint8Array;
  /** Answers a client again and again, until the signal ends it. */
  subscribe?(query: Uint8Array, node: NodeView, signal: AbortSignal): AsyncIterable<Uint8Array>;
  /** A command as text, for recordings. Throws a DecodeError. */
  describe?(command: Uint8Array): string;
  /** Says what is wrong with a command that comes from a client, or null. */
  validate?(command: Uint8Array): string | null;
  /**
   * Called on the leader before it logs a command. Returns a receiver to use instead of `receiver`:
   * settling it frees the reserved memory. Without room, rejects `receiver` and returns null.
   */
  admit?<T>(command: Uint8Array, receiver: Receiver<T>): Receiver<T> | null;
  /**
   * Called on the leader instead of logging a command: the application logs what it makes of it,
   * and answers a repetition by itself. Default: the command is logged as it is.
   */
  propose?(command: Uint8Array, receiver: Receiver<Uint8Array>): void;
  /**
   * Yields a running checksum after each piece of the state as it is at the call. The last value is
   * the checksum of the state. Null: the state can't be compared. Default: the states of the nodes
   * are not compared.
   */
  checksums?(): Iterable<number | null>;
  /** Begins the fingerprint of the state as it is at the call. Null: it has none. */
  fingerprint?(): Fingerprint | null;
  /**
   * How long followers wait for the silent leader of this term, because the applied state says that
   * it has announced long work. Also called while a snapshot is loaded. Default 0.
   */
  patienceMs?(term: Term): number;
  /** Tells the developer of a mistake in the application. */
  warn?(text: string): void;
  /** The versions of the reducer. Default: there is only version 1. */
  readonly versions?: VersionedState<unknown, never, unknown>;
  /** Default: a restarted node does not compare its replay with its last run. */
  readonly replay?: ReplayCheck;
  /** Default: all releases can apply all its commands. */
  readonly upgrade?: ApplicationUpgrade;
  /** Default: requests pass at once. */
  readonly gate?: RequestGate;
  /** The number of keys, for the status of the node. */
  readonly keys?: number;
  /** The bytes of the state, for the status of the node. */
  readonly bytes?: number;
  /** For the metrics. Default: the state has no limit. */
  readonly budget?: Budget | undefined;
  /** Says that the state is nearly full: see `NodeStatus`. */
  readonly notice?: string | undefined;
  /** Why the node can't serve all of its data now. It follows the id of the node. */
  readonly unreadiness?: string | undefined;
  /** Replays its last value. Default `usual`. */
  readonly rank$?: Observable<Rank>;
}

/** Longer commands are recorded by size only. */
const maxDescribedBytes = 4096;

/** The commands of a log entry as texts. */
export function describeBatch(application: Application, batch: Uint8Array): string[] {
  const commands = unpackBatch(batch).flatMap((item) => ('command' in item ? [item.command] : []));
  return commands.map((command) => {
    const size = `${command.length} bytes`;
    try {
      return command.length > maxDescribedBytes ? size : (application.describe?.(command) ?? size);
    } catch {
      return `${size} that can't be decoded`;
    }
  });
}

/** Bytes for what is replicated. The default of each is `valueCodec()`, for plain values. */
export interface ReplicaCodecs<Command, Result> {
  readonly commands: Codec<Command>;
  readonly results: Codec<Result>;
  /** Only reads a snapshot that release 0.1 wrote with this codec. */
  readonly states?: Codec<unknown>;
}

export function codecsOf<Command, Result>(
  codecs: Partial<ReplicaCodecs<Command, Result>> = {},
): ReplicaCodecs<Command, Result> {
  return { commands: valueCodec(), results: valueCodec(), ...codecs };
}

/**
 * A reducer over a state that it never changes in place: snapshots are written while it works. The
 * state is frozen, so that a change in place fails at once.
 */
export class ReducerApplication<State, Command, Result> implements Application {
  readonly versions: VersionedState<State, Command, Result>;
  readonly replay: ReplayCheck;
  readonly upgrade: ApplicationUpgrade & { isWanted: boolean } = {
    isDone: false,
    isWanted: false,
    awaited: [],
  };
  private readonly immutable: ImmutableCollection | null;
  private readonly first: FirstRules | undefined;
  private readonly purity: PurityWarning;
  private readonly slowReducer: SlowReducerWarning;
  private readonly admission: HeapAdmission<Command> | null;
  /** Caches the bytes of the results null, undefined, true and false. */
  private readonly constantResults = new Map<Result, Uint8Array>();
  private hasOldCommands = false;

  /** Throws a ConfigError. `memory`: see `StateMemory`. Default: it is unlimited. */
  constructor(
    reducer: VersionedReducer<State, Command, Result>,
    private readonly codecs: ReplicaCodecs<Command, Result>,
    private readonly onWarning: (text: string) => void = () => undefined,
    private readonly memory: StateMemory<Command> | null = null,
  ) {
    const warn = (text: string): void => this.warn(text);
    this.first = firstRulesOf(codecs);
    this.versions = new VersionedState(reducer, !this.first);
    this.immutable = findImmutable(this.versions.initialStates);
    const source = sourceOf(reducer.reducer);
    this.purity = new PurityWarning(warn, source);
    this.replay = new ReplayCheck({
      versions: this.versions,
      allowsDifferences: reducer.allowReplayDifferences === true,
      source,
      fingerprint: this.first?.fingerprint,
      isImpure: () => this.purity.hasWarned,
      warn,
    });
    this.slowReducer = new SlowReducerWarning(warn);
    this.admission = memory && new HeapAdmission(memory, codecs.commands, warn);
  }

  /** The state, migrated to the newest version of the reducer. */
  get state(): State {
    return this.versions.migrated();
  }

  get budget(): Budget | undefined {
    return this.memory?.heap.budget();
  }

  get notice(): string | undefined {
    const remedy = 'shrink the state, or raise --max-old-space-size';
    return this.memory ? budgetNotice(this.memory.heap.budget(), remedy) : undefined;
  }

  apply(bytes: Uint8Array, at: CommandPosition, hasCustomId = false): Applied {
    const { first } = this;
    const before = this.versions.state;
    const command = this.codecs.commands.decode(bytes);
    if (!first) freeze(command);
    this.memory?.heap.onCommand(command);
    // Only a warning: any client can send such a command, and it must not end the cluster.
    if (!this.hasOldCommands && this.versions.isOldCommand(command)) {
      this.hasOldCommands = true;
      this.warn(`the log has ${oldFormatAdvice}`);
    }
    const begin = this.slowReducer.sampleNextCommand() ? performance.now() : null;
    const outcome = withUpgrade(this.upgrade, () =>
      this.purity.run(() => this.versions.run(command, at)),
    );
    if (begin !== null) this.slowReducer.onApplied(performance.now() - begin, before);
    requireOutcome(outcome, before);
    // Checked first: what can't be sent or stored refuses the command on every node alike.
    const result = this.encoded(outcome.result, hasCustomId ? undefined : first?.lostResult);
    this.versions.state = first ? outcome.state : freezeState(outcome.state);
    this.replay.onResult(at, outcome.result);
    return { result, isChanged: outcome.state !== before || first !== undefined };
  }

  describe(bytes: Uint8Array): string {
    const withoutBigInts = (_: string, value: unknown): unknown =>
      typeof value === 'bigint' ? String(value) : value;
    return JSON.stringify(this.codecs.commands.decode(bytes) ?? null, withoutBigInts);
  }

  validate(command: Uint8Array): string | null {
    return this.admission?.validate(command) ?? null;
  }

  admit<T>(command: Uint8Array, receiver: Receiver<T>): Receiver<T> | null {
    return this.admission === null ? receiver : this.admission.admit(command, receiver);
  }

  snapshot(): Iterable<Uint8Array> {
    return (this.first?.encode ?? encodePieces)(this.versions.state, { immutable: this.immutable });
  }

  async restore(pieces: Pieces, version: number): Promise<() => void> {
    this.versions.require(version);
    if (version === 0) return () => undefined;
    const { immutable, codecs, first } = this;
    const state = await decodeState(pieces, { immutable }, codecs.states, !first);
    this.versions.requireReadable(state, version);
    return () => this.versions.replace(state, version);
  }

  warn(text: string): void {
    try {
      this.onWarning(text);
    } catch {
      // A command must not fail on this node only.
    }
  }

  checksums(): Iterable<number | null> {
    const lazy = checksumsOf(this.versions.state, this.immutable, (text) => this.warn(text));
    return this.first?.checksums(lazy) ?? lazy;
  }

  fingerprint(): Fingerprint | null {
    const { state } = this.versions;
    return this.first ? this.first.fingerprint(state) : new Fingerprint(state);
  }

  private encodeCached(result: Result): Uint8Array {
    const isConstant = result === null || result === undefined || typeof result === 'boolean';
    if (!isConstant) return this.codecs.results.encode(result);
    let bytes = this.constantResults.get(result);
    if (bytes === undefined) {
      bytes = this.codecs.results.encode(result);
      this.constantResults.set(result, bytes);
    }
    return bytes;
  }

  private encoded(result: Result, fallback: Uint8Array | undefined): Uint8Array {
    try {
      return this.encodeCached(result);
    } catch (cause) {
      if (fallback !== undefined) return fallback;
      throw new TypeError(`the result can't be encoded: ${errorMessage(cause)}`, { cause });
    }
  }
}

/** Also warns of the first value that a snapshot would restore differently. */
function* checksumsOf(
  state: unknown,
  immutable: ImmutableCollection | null,
  warn: (text: string) => void,
): Generator<number | null> {
  let checksum = 0;
  let hasNaN = false;
  let fault: string | null = null;
  const visit = (value: unknown): void => {
    // The bytes of NaN depend on how it was computed.
    if (Number.isNaN(value)) hasNaN = true;
    if (fault !== null || typeof value !== 'object' || value === null) return;
    fault = validateRestorable(value);
    if (fault !== null) warn(`a restarted node may differ, because the state has ${fault}`);
  };
  try {
    for (const piece of encodePieces(state, { immutable, visit })) {
      checksum = crc32(piece, checksum);
      yield hasNaN ? null : checksum;
    }
  } catch (error) {
    // All nodes have this state, so an exception would end the cluster.
    warn(`the state can't be compared or saved in a snapshot: ${errorMessage(error)}`);
    yield null;
  }
}

/** A command is slow from this time on: it limits the node to 500 commands a second. */
const slowMs = 2;

/**
 * Warn when slow commands outnumber fast ones by this many. A single slow command may be a pause
 * for garbage collection.
 */
const slowCommands = 20;

/** While the reducer is fast, one in this many commands is timed. */
const sampleInterval = 13;

/** Copying fewer entries than this can't explain a slow reducer. */
const manyEntries = 1000;

/** Warns once when a reducer is slow, and names the collection that it probably copies. */
export class SlowReducerWarning {
  private slow = 0;
  private samplePosition = 0;

  constructor(private readonly warn: (text: string) => void) {}

  /** Call it once before each command. Returns whether to time the reducer. */
  sampleNextCommand(): boolean {
    this.samplePosition = (this.samplePosition + 1) % sampleInterval;
    return this.slow > 0 || this.samplePosition === 1;
  }

  /** Records the duration of a sampled command. `state` is the reducer's input. */
  onApplied(ms: number, state: unknown): void {
    if (ms < slowMs) {
      this.slow = Math.max(this.slow - 1, 0);
      return;
    }
    this.slow += 1;
    if (this.slow !== slowCommands) return;
    this.slow = Infinity;
    this.warn(`the reducer takes ${Math.round(ms)} ms for a command. ${adviceFor(state)}`);
  }
}

function adviceFor(state: unknown): string {
  const [name, entries] = largestIn(state);
  if (entries < manyEntries) return 'All other commands wait meanwhile';
  return (
    `${name} has ${entries} entries, and a reducer that copies them takes longer with each. ` +
    'Use an OrderedMap or a List of the package "immutable": a change of it copies only a few'
  );
}

type Part = readonly [name: string, entries: number];

/** The state, or the part of it with the most entries that are copied for a change. */
function largestIn(state: unknown): Part {
  const own: Part = ['the state', entriesOf(state)];
  if (own[1] >= manyEntries || own[1] === 0) return own;
  return Object.entries(state as object)
    .map(([key, value]): Part => [`state.${key}`, entriesOf(value)])
    .reduce((largest, each) => (each[1] > largest[1] ? each : largest), own);
}

function entriesOf(value: unknown): number {
  if (value instanceof Map || value instanceof Set) return value.size;
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return 0;
  const prototype: unknown = Object.getPrototypeOf(value);
  const isCopied = prototype === Object.prototype || prototype === Array.prototype;
  return isCopied ? Object.keys(value).length : 0;
}
