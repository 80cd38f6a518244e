/**
 * The replicated application of a run: the user's reducer, observed by the checker of operations.
 */
import type { SchedulerLike } from 'rxjs';
import type { LogPosition } from '../../../../lib/index.js';
import { immutableIn, seal, unseal } from '../../../codec/internal.js';
import { stateCodec, valueCodec } from '../../../codec/index.js';
import type { Codec } from '../../../codec/index.js';
import type { Reducer } from '../../../state-machine/internal.js';
import type { StateMachine } from '../../../state-machine/state-machine.js';
import { stateMachine } from '../../../state-machine/state-machine.js';
import type { Random } from './faults.js';
import type { OperationHistory, TaggedCommand, TrackedState } from '../invariants/operations.js';
import type { Profile } from './profile.js';

export interface Application<State, Command, Result> {
  readonly reducer: Reducer<State, Command, Result>;
  /** A state that a snapshot takes. Commands and results are plain values: see `valueCodec`. */
  readonly initialState: State;
  /** Makes the command of a client's next write. `number` differs for each. */
  readonly command: (random: Random, number: number) => Command;
  /** Throws if a state is invalid. Called after every command, on every node. */
  readonly invariant?: (state: State) => void;
}

export type SimulatedStateMachine<State, Command> = StateMachine<
  TrackedState<State>,
  TaggedCommand<Command>,
  unknown,
  Uint8Array,
  Uint8Array
>;

/** The result of a command whose reducer threw: equal on every node. */
interface Thrown {
  readonly thrown: string;
}

/** Makes the state machines of the nodes. */
export class ReplicatedApplication<State, Command, Result> {
  private readonly commands = valueCodec<readonly TaggedCommand<Command>[]>();
  private readonly states: Codec<TrackedState<State>>;
  private readonly initialState: Uint8Array;

  constructor(
    private readonly application: Application<State, Command, Result>,
    private readonly operations: OperationHistory,
    private readonly profile: Profile,
    private readonly fail: (rule: string) => void,
  ) {
    const { initialState } = application;
    this.states = statesLike(initialState);
    this.initialState = this.states.encode({ inner: initialState, count: 0, chain: 0 });
  }

  encodeState(state: TrackedState<State>): Uint8Array {
    return this.states.encode(state);
  }

  stateMachine(
    node: string,
    scheduler: SchedulerLike | undefined,
  ): SimulatedStateMachine<State, Command> {
    const { commands, states, profile } = this;
    return stateMachine({
      reducer: (state: TrackedState<State>, { id, command }: TaggedCommand<Command>, at) => {
        const { inner, result } = this.reduce(state.inner, command, at);
        const count = state.count + 1;
        const chain = Math.imul(state.chain ^ id, 0x9e3779b1) ^ (state.chain >>> 15);
        const next = { inner, count, chain };
        this.operations.onApplied(node, next, { id, at, chain, result });
        this.checkInvariant(node, inner);
        return { state: next, result };
      },
      // Decoded for each node: a reducer that changes its state must not change that of others.
      initialState: states.decode(this.initialState),
      pack: (list) => commands.encode(list),
      unpack: (bytes) => commands.decode(bytes),
      save: (state) => {
        try {
          return states.encode(state);
        } catch (error) {
          // The state machine would only warn, and the run would test no snapshots.
          this.fail(`${node} died: ${String(error)}`);
          return undefined;
        }
      },
      load: (data) => states.decode(data),
      snapshotEvery: { entries: profile.snapshotEntries },
      limits: { maxPending: profile.maxPending, maxBatchCommands: profile.maxBatchCommands },
      ...(scheduler === undefined ? {} : { scheduler }),
    });
  }

  onRestore(node: string, data: Uint8Array, position: LogPosition): void {
    this.operations.onRestored(node, this.states.decode(data), position);
  }

  private reduce(
    inner: State,
    command: Command,
    at: Parameters<Reducer<State, Command, Result>>[2],
  ): { inner: State; result: Result | Thrown } {
    try {
      const { state, result } = this.application.reducer(inner, command, at);
      return { inner: state, result };
    } catch (error) {
      return { inner, result: { thrown: String(error) } };
    }
  }

  private checkInvariant(node: string, state: State): void {
    try {
      this.application.invariant?.(state);
    } catch (error) {
      this.fail(`(I) the state of ${node} breaks its invariant: ${String(error)}`);
    }
  }
}

/** Takes what `stateMachine` and `valueCodec` take together as a snapshot. */
function statesLike<State>(initialState: State): Codec<TrackedState<State>> {
  const states = stateCodec(valueCodec<TrackedState<State>>());
  const immutable = immutableIn(initialState);
  if (immutable === null) return states;
  return {
    encode: (state) => seal(state, immutable).$sealedState,
    decode: (bytes) => unseal({ $sealedState: bytes }, immutable) as TrackedState<State>,
  };
}

/** The state of the default application: three keys, each with a value and its version. */
export type Registers = Readonly<
  Record<string, { readonly value: number; readonly version: number }>
>;

/** The command of the default application. Its result is the new version. */
export interface Put {
  readonly key: string;
  readonly value: number;
}

export const registers: Application<Registers, Put, number> = {
  reducer: (state, { key, value }) => {
    const version = (state[key]?.version ?? 0) + 1;
    return { state: { ...state, [key]: { value, version } }, result: version };
  },
  initialState: {},
  command: (random, number) => ({ key: random.oneOf('a', 'b', 'c'), value: number }),
};
