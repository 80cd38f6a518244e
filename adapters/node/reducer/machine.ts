/** The user's reducer as a machine. */
import type { Observable } from 'rxjs';
import { EMPTY, filter, take } from 'rxjs';
import { ConfigError } from '../../../lib/index.js';
import type { Receiver } from '../../clock/internal.js';
import {
  checksumOf,
  crc32,
  encodePieces,
  findImmutable,
  Fingerprint,
  fingerprintOf,
  freeze,
  freezeRest,
  freezeUntried,
} from '../../codec/internal.js';
import type { ImmutableCollection } from '../../codec/internal.js';
import { endsNode, errorMessage, ReducerVersionError } from '../../errors.js';
import { onEach } from '../replica/duties/duty.js';
import type {
  Applied,
  Machine,
  MachineFork,
  MachineStatus,
  Pieces,
  Service,
} from '../replica/machine.js';
import { plainService } from '../replica/machine.js';
import type { NodeView } from '../replica/node-view.js';
import { holdWrites } from '../replica/requests/held-writes.js';
import type { RequestId, TriedCommand } from '../replica/requests/command-log.js';
import type {
  Capacity,
  CommandPosition,
  HeapAdmission,
  HeapBudget,
  HeapLimit,
  StateMemory,
} from '../../state-machine/internal.js';
import { CommandCheck, ReplayCheck, requireOutcome } from '../../state-machine/internal.js';
import { SlowReducerWarning } from './checks/slow-reducer.js';
import type { ReplicaCodecs } from './codecs.js';
import { codecsOf } from './codecs.js';
import type { ReducerOptions } from './options.js';
import { ReducerFormat, withFormat } from './state/active-format.js';
import type { VersionedReducer } from './state/versions.js';
import { VersionedState } from './state/versions.js';
import { decodeState } from './state/decode-state.js';
import { describeStricterRule, mayBeOfFirstRelease } from './checks/first-rules.js';
import type { Accept, Outcome, Place, Reduce } from './fork.js';
import { ReducerFork } from './fork.js';
import { VersionSwitch } from './version-switch.js';

/** Gets the commands that a `ReducerMachine` applies, for `applied$`. */
export interface ReducerListener<Command, Result> {
  /** True: `onApplied` reads the state, so the leader can't skip the states within an entry. */
  readonly readsEachState: boolean;
  /** Called when the node starts. The node subscribes to the result as a duty. */
  start(node: NodeView): Observable<never>;
  /** Returns whether the listener needs the outcome of this command. */
  beforeCommand(at: CommandPosition): boolean;
  onApplied(command: Command, result: Result, at: CommandPosition): void;
  onFailed?(command: Command, error: unknown, at: CommandPosition): void;
  /** A command was not reported, because a codec or the listener has thrown. */
  onGap(): void;
  /** A snapshot has replaced the state. */
  onRestored(): void;
}

/**
 * A reducer over a state that it never changes in place: snapshots are written while it works. The
 * state is frozen, so that a change in place fails at once.
 */
export class ReducerMachine<State, Command, Result> implements Machine {
  readonly versions: VersionedState<State, Command, Result>;
  readonly replay: ReplayCheck;
  readonly file = undefined;
  readonly loader = undefined;
  readonly trailer = undefined;
  readonly watchedState = (): unknown => this.versions.state;
  readonly format: ReducerFormat;
  readonly queries = {
    refusal: 'this node is a replica(), and has no keys: use client() or observe()',
  };
  private readonly immutable: ImmutableCollection | null;
  readonly check = new CommandCheck();
  /** Set it before the node starts. */
  listener: ReducerListener<Command, Result> | undefined;
  private readonly slowReducer: SlowReducerWarning;
  private readonly admission: HeapAdmission<Command> | null;
  private readonly memory: StateMemory<Command> | null;
  /** Caches the bytes of the results null, undefined, true and false. */
  private readonly constantResults = new Map<Result, Uint8Array>();
  private hasMisread = false;

  /** Throws a ConfigError. Without a `limit`, the state may take any memory. */
  constructor(
    reducer: VersionedReducer<State, Command, Result>,
    readonly codecs: ReplicaCodecs<Command, Result>,
    private readonly onWarning: (text: string) => void = () => undefined,
    limit: HeapLimit<Command> | null = null,
  ) {
    const warn = (text: string): void => this.warn(text);
    this.versions = new VersionedState(reducer);
    this.format = new ReducerFormat(this.versions);
    this.immutable = findImmutable(this.versions.initialStates);
    this.replay = new ReplayCheck({
      state: () => this.versions.state,
      versions: this.versions,
      allowsDifferences: reducer.allowReplayDifferences,
      warn,
    });
    this.slowReducer = new SlowReducerWarning(warn);
    this.admission = limit && limit(codecs.commands, warn);
    this.memory = this.admission?.memory ?? null;
  }

  /** The state, migrated to the newest version of the reducer. */
  get state(): State {
    return this.versions.migrated();
  }

  get capacity(): Capacity | undefined {
    return this.memory?.capacity;
  }

  get budget(): HeapBudget | undefined {
    return this.memory?.heap.budget();
  }

  get notice(): string | undefined {
    return this.admission?.notice;
  }

  apply(
    bytes: Uint8Array,
    at: CommandPosition,
    requestId: RequestId | null = null,
    tried?: TriedCommand,
    kept?: unknown,
  ): Applied {
    const { listener } = this;
    if (!listener?.beforeCommand(at)) return this.change(bytes, at, requestId, tried, kept);
    const { commands, results } = this.codecs;
    try {
      const applied = this.change(bytes, at, requestId, tried, kept);
      this.report(() =>
        listener.onApplied(commands.decode(bytes), results.decode(applied.result), at),
      );
      return applied;
    } catch (error) {
      this.report(() => listener.onFailed?.(commands.decode(bytes), error, at));
      throw error;
    }
  }

  /** Never throws: a listener must not make a command fail on this node only. */
  private report(notify: () => void): void {
    try {
      notify();
    } catch {
      this.listener?.onGap();
    }
  }

  private change(
    bytes: Uint8Array,
    at: CommandPosition,
    requestId: RequestId | null,
    tried?: TriedCommand,
    kept?: unknown,
  ): Applied {
    const { versions, replay } = this;
    const command = kept ? (kept as Outcome<Command>).command : this.decode(bytes, at, tried);
    this.memory?.heap.onCommand(command);
    // Only a warning: any client can send such a command, and it must not end the cluster.
    const misread = this.hasMisread ? null : versions.misreadCommand(command);
    if (misread !== null) {
      replay.onSuspicion(at, `has ${misread}`, mayBeOfFirstRelease(requestId));
      this.warn(`the log has ${misread}`);
    }
    this.hasMisread ||= misread !== null;
    if (tried?.digest !== undefined && tried.digest !== fingerprintOf(versions.state)) {
      versions.require(versions.logged || 1);
      replay.onOwnFault(
        at.index,
        'state',
        'the initialState is not the one on which the first command has run',
      );
    }
    const outcome = (kept as Outcome<Command> | undefined) ?? this.run(command, at, tried);
    if ('error' in outcome) {
      const { error, hasNewState } = outcome;
      if (endsNode(error) || tried?.hasFailed) throw error;
      const suspicion = describeStricterRule(error, hasNewState);
      const mayBeFirst = mayBeOfFirstRelease(requestId, hasNewState);
      if (suspicion !== null) replay.onSuspicion(at, suspicion, mayBeFirst);
      if (tried) replay.onOwnFailure(at.index, error);
      throw error;
    }
    // The leader's outcome counts, because its caller has got that.
    if (tried?.hasFailed) throw new Error('the command has failed on the leader');
    versions.state = outcome.state;
    versions.isUnused = false;
    replay.onResult(at, outcome.result);
    return outcome.applied;
  }

  private run(command: Command, at: CommandPosition, tried?: TriedCommand): Outcome<Command> {
    if (tried !== undefined) freezeRest(this.versions.state);
    return this.evaluate(this, command, at, tried ? freeze : (state) => freezeUntried(state));
  }

  fork(): MachineFork {
    freezeRest(this.versions.state);
    return new ReducerFork(this);
  }

  /** Runs a command, and leaves the state as it is. Never throws. */
  evaluate(
    { versions, format }: Place<Command, Result>,
    command: Command,
    at: CommandPosition,
    accept: Accept,
    around = (reduce: Reduce<Command>): ReturnType<Reduce<Command>> =>
      reduce(versions.state, command),
  ): Outcome<Command> {
    const before = versions.state;
    const reduce: Reduce<Command> = (state, each) => {
      const begin = this.slowReducer.sampleNextCommand() ? performance.now() : null;
      const outcome = withFormat(format, () => versions.run(each, at, state));
      if (begin !== null) this.slowReducer.onApplied(performance.now() - begin, before);
      return outcome;
    };
    let outcome: ReturnType<Reduce<Command>> | undefined;
    try {
      outcome = around(reduce);
      requireOutcome(outcome, before);
      // Checked first: what can't be sent or stored refuses the command on every node alike.
      const result = this.encodeResult(outcome.result as Result);
      const state = accept(outcome.state, before);
      const applied = { result, isChanged: state !== before };
      return { command, state, result: outcome.result, applied };
    } catch (error) {
      return { command, error, hasNewState: (outcome?.state ?? before) !== before };
    }
  }

  /** Throws what the codec throws. */
  decode(bytes: Uint8Array, at?: CommandPosition, tried?: TriedCommand): Command {
    try {
      return freezeUntried(this.codecs.commands.decode(bytes), true);
    } catch (error) {
      if (at && tried?.hasFailed === false) this.replay.onOwnFailure(at.index, error);
      throw error;
    }
  }

  start(node: NodeView): Service {
    const listening$ = this.listener?.start(node) ?? EMPTY;
    const versionSwitch = new VersionSwitch(node, this.versions, (text) => this.warn(text));
    const write: Service['write'] = (request, receiver) => {
      const admitted = this.admit(request.command, receiver);
      if (admitted !== null) versionSwitch.write(request, admitted);
    };
    const isBehind = (): boolean => this.memory !== null && node.inherited() !== 'nothing';
    const replayed$ = node.tracker.applied$.pipe(
      filter((index) => index >= node.stored.lastData),
      take(1),
    );
    return {
      ...plainService(node),
      write: holdWrites(node, isBehind, write),
      duties: [
        () => versionSwitch.run(),
        () => onEach(replayed$, () => this.memory?.heap.onLoaded?.()),
        () => listening$,
      ],
    };
  }

  status(): MachineStatus {
    const { budget, notice, versions } = this;
    return { budget, notice, reducer: versions.newest > 1 ? versions.status : undefined };
  }

  describe(bytes: Uint8Array): string {
    const withoutBigInts = (_: string, value: unknown): unknown =>
      typeof value === 'bigint' ? String(value) : value;
    return JSON.stringify(this.codecs.commands.decode(bytes) ?? null, withoutBigInts);
  }

  validate(command: Uint8Array): string | null {
    return this.admission?.validate(command) ?? null;
  }

  /** See `HeapAdmission`. */
  admit<T>(command: Uint8Array, receiver: Receiver<T>): Receiver<T> | null {
    return this.admission === null ? receiver : this.admission.admit(command, receiver);
  }

  snapshot(): Iterable<Uint8Array> {
    return this.piecesOf(this.versions.state);
  }

  async restore(pieces: Pieces, version: number): Promise<() => void> {
    this.versions.require(version);
    if (version === 0) return () => this.listener?.onRestored();
    const { immutable, codecs } = this;
    const state = await decodeState(pieces, { immutable }, codecs.states);
    this.versions.requireReadable(state, version);
    return () => {
      this.versions.replace(state, version);
      this.memory?.heap.onLoaded?.();
      this.listener?.onRestored();
    };
  }

  warn(text: string): void {
    try {
      this.onWarning(text);
    } catch {
      // A command must not fail on this node only.
    }
  }

  checksums(): Iterable<number | null> {
    return checksumsOf(this.versions.state, this.immutable, (text) => this.warn(text));
  }

  fingerprint(): Fingerprint {
    return new Fingerprint(this.versions.state);
  }

  piecesOf(state: unknown, converts: 'none' | 'all' = 'none'): Iterable<Uint8Array> {
    return encodePieces(state, { immutable: this.immutable, converts });
  }

  private encodeResult(result: Result): Uint8Array {
    try {
      return this.encodeCached(result);
    } catch (cause) {
      throw new TypeError(`the result can't be encoded: ${errorMessage(cause)}`, { cause });
    }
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
}

/** Throws a ConfigError. */
export function reducerMachine<State, Command, Result>(
  options: ReducerOptions<State, Command, Result>,
  limit: HeapLimit<Command> | null = null,
): ReducerMachine<State, Command, Result> {
  const { onWarning = (text) => console.warn(`rxraft: ${text}`) } = options;
  try {
    const machine = new ReducerMachine(options, codecsOf(options.codecs), onWarning, limit);
    const [own, migrated] = [options.initialState, machine.state].map((state) =>
      checksumOf(machine.piecesOf(state, 'all')),
    );
    // A log may begin with this version, or with an earlier one.
    if (own !== migrated) {
      throw new TypeError('it is not what migrate makes of the initialState in previous');
    }
    return machine;
  } catch (error) {
    if (error instanceof ConfigError) throw error;
    const field = error instanceof ReducerVersionError ? 'migrate' : 'initialState';
    throw new ConfigError(field, errorMessage(error));
  }
}

/** The bytes of a NaN depend on how it was computed. Then the equal fingerprints decide. */
function* checksumsOf(
  state: unknown,
  immutable: ImmutableCollection | null,
  warn: (text: string) => void,
): Generator<number | null> {
  let checksum = 0;
  try {
    for (const piece of encodePieces(state, { immutable, converts: 'all' })) {
      checksum = crc32(piece, checksum);
      yield checksum;
    }
  } catch (error) {
    // All nodes have this state, so an exception would end the cluster.
    warn(`the state can't be compared or saved in a snapshot: ${errorMessage(error)}`);
    yield null;
  }
}
