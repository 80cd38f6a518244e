/**
 * What a node replicates. Every node applies the same commands in the same order and must reach the
 * same state: no clock, no random numbers, no I/O. Commands and results are bytes.
 *
 * The node uses a reducer, the key-value store or an app only through this contract.
 * `marble-tests/node/replica/toy-machine.ts` implements all of its members. The machines differ
 * most in the `Service` that `start` returns:
 *
 *     machine     its write on the leader                           its duties
 *     reducer     checks the heap, and logs the command             switches versions
 *     key-value   removes overdue keys, checks the budget, logs     logs expiry
 *     app         runs the command, and logs its writes             runs timers, tasks, migrations
 */
import type { Observable, SchedulerLike } from 'rxjs';
import { noop, of } from 'rxjs';
import type { LogIndex, Term } from '../../../lib/index.js';
import type { Receiver } from '../../clock/internal.js';
import type { Fingerprint, ReplayMarkStore } from '../../codec/internal.js';
import type {
  ApplyCheck,
  Budget,
  Capacity,
  CommandPosition,
} from '../../state-machine/internal.js';
import type { Duty } from './duties/duty.js';
import type { StateFile } from './file/state-file.js';
import type { NodeStatus } from './node-status.js';
import type { NodeView } from './node-view.js';
import type { QueryRequest } from './protocol.js';
import type { ChangeSource } from './requests/changes.js';
import type { LoggedCommand, LogItem, RequestId, TriedCommand } from './requests/command-log.js';
import type { Loader } from './state/loader.js';
import type { MachineHead } from './state/snapshot-head.js';

export interface Machine {
  /** Throws to refuse a command; the state must then be as before. */
  apply(
    command: Uint8Array,
    at: CommandPosition,
    requestId: RequestId | null,
    tried: TriedCommand | undefined,
    kept: unknown,
  ): Applied;
  /** For a machine that runs code of the user: a second one, on which the leader tries commands. */
  readonly fork: (() => MachineFork) | undefined;
  /**
   * The state as it is at the call. Its pieces are made one after the other, while later commands
   * are applied; each should take at most a few milliseconds. `reuseBuffer`: each piece is valid
   * only until the next one is taken.
   */
  snapshot(reuseBuffer: boolean): Iterable<Uint8Array>;
  /**
   * Reads the pieces of a snapshot, and resolves with a function that replaces the state. Version 0
   * is the initial state, maybe without any pieces. A rejection ends the node. It may drop the old
   * state first: queries, snapshots and checksums must then throw until it is replaced.
   */
  restore(pieces: Pieces, version: number): Promise<() => void>;
  /**
   * Yields a running checksum after each piece of the state as it is at the call. The last value is
   * the checksum of the state. Null: the state can't be compared.
   */
  checksums(): Iterable<number | null>;
  /** Begins a second sum, which ignores the order of keys. Null: equal states have equal bytes. */
  fingerprint(): Fingerprint | null;
  /** The state as an immutable value, if clients run the commands themselves and check theirs. */
  readonly watchedState: (() => unknown) | undefined;
  readonly format: MachineFormat;
  readonly replay: Replay;
  /** Undefined: the state is in memory, and each start loads snapshot and log. */
  readonly file: StateFile | undefined;
  /** For a machine that derives indexes from its state, which is faster once, after a load. */
  readonly loader: Loader | undefined;

  /** Says what is wrong with a command that comes from a client, or null. */
  validate(command: Uint8Array): string | null;
  /**
   * On the leader: one more command for the end of a log entry, of at most `maxTrailerBytes`. No
   * client awaits its result. Null: this entry needs none. Undefined: no entry does.
   */
  readonly trailer: ((items: readonly LogItem[]) => Uint8Array | null) | undefined;
  /** Each node answers queries, or refuses them with this text. */
  readonly queries: Queries | { readonly refusal: string };
  /** Called once, when the node has its store, and before the first entry is applied. */
  start(node: NodeView): Service;
  /** Undefined: the state has no limit. */
  readonly capacity: Capacity | undefined;

  status(): MachineStatus;
  /** A command as text, for recordings, which leave out an empty one. Throws a DecodeError. */
  describe(command: Uint8Array): string;
  /** Tells the developer of a mistake or a fault. */
  warn(text: string): void;
}

/** Begins with the state of its machine, and never changes that. */
export interface MachineFork extends Pick<Machine, 'apply' | 'format'> {
  /** The fingerprint of the state. */
  digest(): number;
  /** The machine has applied all that the fork has. */
  onCaughtUp(): void;
  /**
   * What `apply` of the machine gets as `kept`, by offset, for the commands since the last call.
   * `areWanted` false: it only drops them.
   */
  takeOutcomes(areWanted: boolean): readonly unknown[] | undefined;
}

/** A fork throws it for a command that must not be logged. The caller gets the `cause`. */
export class Unlogged extends Error {}

/** With what a batch adds to a command. */
export const maxTrailerBytes = 32;

/** The pieces of a snapshot, in their order. */
export type Pieces = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export interface Applied {
  readonly result: Uint8Array;
  /** False: the state is as before, and followers need not apply the command. */
  readonly isChanged: boolean;
  /** What `recent` keeps of the change. Default: the command. */
  readonly effect?: Uint8Array;
}

/** Both throw a DecodeError for a query that they do not know. */
export interface Queries {
  /** `index`: the last applied entry. */
  answer(request: QueryRequest, index: LogIndex): Uint8Array;
  /** Answers again and again, until the signal ends it. */
  subscribe(query: Uint8Array, node: ChangeSource, signal: AbortSignal): AsyncIterable<Uint8Array>;
}

export interface MachineStatus extends Pick<
  NodeStatus,
  'keys' | 'bytes' | 'reducer' | 'readsMarks' | 'isApp' | 'triggers' | 'isHeld' | 'work' | 'notice'
> {
  readonly budget?: Budget | undefined;
  /** Why the node can't serve all of its data now. It follows the id of the node. */
  readonly unreadiness?: string | undefined;
}

/** What a machine does on a running node. */
export interface Service {
  /** On the leader: logs a command, or what the machine makes of it, or rejects it. */
  readonly write: (command: LoggedCommand, receiver: Receiver<Uint8Array>) => void;
  /** On the leader: resolves when the answer to the query would be linearizable. */
  readonly read: (request: QueryRequest, receiver: Receiver<unknown>) => void;
  /** How long followers wait for the silent leader of this term, which has announced long work. */
  readonly patienceMs: (term: Term) => number;
  /** Emits at once. */
  readonly rank$: Observable<Rank>;
  readonly duties: readonly Duty[];
}

/**
 * Whether a node should lead before or after the others, whatever their priorities. A node that
 * loads its data or fills an index is last, so it hands the leadership back after a transfer.
 */
export type Rank = 'first' | 'usual' | 'last';

/** Logs each command as it is. */
export function plainService({ log: { requests } }: NodeView): Service {
  return {
    write: (command, receiver) => requests.dispatch(command, receiver),
    read: (_, receiver) => requests.read(receiver),
    patienceMs: () => 0,
    rank$: of('usual'),
    duties: [],
  };
}

/** The rules that the log has activated. They change at one entry, on all nodes alike. */
export interface MachineFormat {
  /** The newest of `logFormats` that an upgrade has activated, or 0. */
  active: number;
  /** The leader activates this one when all members can read it. */
  readonly wanted: number;
  /** Of the user's code. */
  version(): number;
  /** Throws a ReducerVersionError, which ends the node. */
  switchTo(version: number): void;
  /** What the first piece of a snapshot keeps of them. */
  head(): MachineHead;
  onRestored(head: MachineHead): void;
}

/** For a machine with one version, whose own pieces show which format is active. */
export function plainFormat(active = 0, wanted = active): MachineFormat {
  return {
    active,
    wanted,
    version: () => 1,
    switchTo: noop,
    head: () => ({ version: 1 }),
    onRestored: noop,
  };
}

/** Compares the replay of the log with the last run. While it is pending, the state is hidden. */
export interface Replay extends ApplyCheck {
  /** Emits when the replay has passed. Only completes if the node ends before. */
  readonly passed$: Observable<unknown>;
  open(marks: ReplayMarkStore | undefined, scheduler: SchedulerLike): void;
  close(): Promise<void>;
}

/** For a machine that runs no code of the user when it applies a command. */
export const trustedReplay: Replay = {
  isPending: false,
  passed$: /* @__PURE__ */ of(null),
  open: noop,
  verify: () => undefined,
  onApplied: noop,
  onSnapshot: noop,
  onRestored: noop,
  close: () => Promise.resolve(),
};
