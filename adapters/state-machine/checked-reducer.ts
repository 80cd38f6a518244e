/**
 * Runs the reducer of a bare `stateMachine`, so that each node gets the same state or ends. The
 * leader logs only the commands that have succeeded in its trial. `lib/tried.ts` tells the nodes
 * which entries have only such commands.
 */
import type { LogPosition } from '../../lib/position.js';
import { currentScheduler } from '../clock/turn-scheduler.js';
import { differenceOf } from '../codec/difference.js';
import { fingerprintOf } from '../codec/fingerprint.js';
import type { ForStateMachine } from '../codec/for-state-machine.js';
import { freeze, freezeState, isChangeInPlace } from '../codec/freeze.js';
import { isRecord } from '../codec/realms.js';
import { shownPosition } from '../codec/shown-position.js';
import { CommandFailed, errorMessage, NotApplied, ReplayDiffers } from '../errors.js';
import { LoggedCommandCheck } from './checks/command-check.js';
import { ReplayCheck } from './checks/replay-check.js';
import { Unrepeatable } from './checks/unrepeatable.js';
import type { CommandPosition, StateMachineSettings } from './options.js';
import { requireOutcome } from './options.js';
import type { Verdict } from './pending.js';
import type { CoreLink, PackedCommands, Tip, Tried } from './trial.js';

interface Outcome<State, Result> {
  readonly state: State;
  readonly result: Result;
}

/** Has the last state of its proposal. Nothing sees the others, and each may be a large copy. */
class KeptOutcome<State, Result> implements Outcome<State, Result> {
  constructor(
    private readonly end: { readonly state: State },
    readonly result: Result,
  ) {}

  get state(): State {
    return this.end.state;
  }
}

const noVerdicts: ReadonlyMap<number, never> = new Map<number, never>();

/** A result may be the whole state, so the replay check compares only those with fewer parts. */
const resultParts = 64;

/** Whether the result is a short value, or a plain object of a few such values. */
function isSmall(result: unknown): boolean {
  if (typeof result !== 'object' || result === null) return isShort(result);
  if (!isRecord(result)) return false;
  const values = Object.values(result);
  return values.length < resultParts && values.every(isShort);
}

function isShort(value: unknown): boolean {
  return typeof value === 'string' ? value.length <= 1024 : Object(value) !== value;
}

const remedy =
  'Start the node with the reducer that it had, and keep what that does with logged commands. ' +
  'If you want the new state, set allowReplayDifferences: true until the next snapshot';

export class CheckedReducer<State, Command, Result, Batch, Data> {
  readonly replay: ReplayCheck;
  private readonly check = new LoggedCommandCheck();
  private link: CoreLink | null = null;
  private applied: () => State = () => this.settings.initialState;

  constructor(
    private readonly settings: StateMachineSettings<State, Command, Result, Batch, Data>,
    /** Reports a command that has failed in the trial, when its entry is applied. */
    private readonly onFailed: (at: CommandPosition, command: Command, error: unknown) => void,
  ) {
    this.replay = new ReplayCheck({
      state: settings.isFrozen ? () => this.applied() : null,
      allowsDifferences: settings.allowReplayDifferences,
      warn: (text) => console.warn(`rxraft: ${text}`),
      bare: { resultParts, remedy },
    });
  }

  /** Returns the digest of the initial state. */
  open(link: CoreLink, applied: () => State, store?: ForStateMachine): number | undefined {
    const { allowReplayDifferences, initialState } = this.settings;
    this.link = link;
    this.applied = applied;
    this.replay.open(store?.marks, currentScheduler());
    return allowReplayDifferences ? undefined : fingerprintOf(initialState) >>> 0;
  }

  close(): void {
    this.link = null;
    void this.replay.close();
  }

  /** Applies a committed command. Throws what the reducer throws, or what must end the node. */
  apply(
    state: State,
    command: Command,
    at: CommandPosition,
    kept: unknown,
  ): Outcome<State, Result> {
    const outcome = (kept as Outcome<State, Result> | undefined) ?? this.run(state, command, at);
    this.replay.onResult(at, outcome.result);
    return outcome;
  }

  private run(state: State, command: Command, at: CommandPosition): Outcome<State, Result> {
    const { isFrozen, allowReplayDifferences, copy } = this.settings;
    const isTried = at.term > (this.link?.log.triedAfter ?? Infinity);
    try {
      if (isFrozen && !isTried && this.link !== null) {
        const reduce = (from: State, each: Command): unknown => this.reduce(from, each, at);
        this.check.requireUnchanged(reduce, state, command, () => copy?.(command) ?? command);
      }
      const outcome = this.reduce(state, command, at);
      if (isFrozen) freeze(outcome.state, state);
      return outcome;
    } catch (cause) {
      const failure = errorMessage(cause);
      // An older release did not freeze the state, so there the command has had its effect.
      if (isFrozen && !isTried && isChangeInPlace(cause) && !allowReplayDifferences) {
        const advice =
          'Make the reducer return a changed copy. Or give stateMachine a save and a load that ' +
          'copy the state, which turns off the trial of commands';
        throw new ReplayDiffers(at.index, 'results', `a command fails now (${failure})`, advice);
      }
      if (isTried) this.replay.onOwnFailure(at.index, cause);
      throw cause;
    }
  }

  private reduce(state: State, command: Command, at: CommandPosition): Outcome<State, Result> {
    const outcome = this.settings.reducer(state, command, shownPosition(at));
    requireOutcome(outcome, state);
    return outcome;
  }

  /** Begins a trial at the applied state. */
  tip(): Tip<Command, Result, Batch> {
    let tip = { state: this.applied() };
    return {
      run: (given, position, isJoined) => {
        if (!isJoined) tip = { state: tip.state };
        return this.try(tip, given, position);
      },
      onCaughtUp: () => void (tip = { state: this.applied() }),
      readState: () => tip.state,
    };
  }

  private try(
    tip: { state: State },
    { batch, commands: given }: PackedCommands<Command, Batch>,
    position: LogPosition,
    isRepacked = false,
  ): Tried<Result, Batch> {
    const { term, index } = position;
    const before = tip.state;
    const outcomes: Outcome<State, Result>[] = [];
    let failures: Map<number, Verdict<Result>> | undefined;
    const reduce = (state: State, command: Command): Outcome<State, Result> =>
      this.reduce(state, command, { term, index, offset: outcomes.length });
    try {
      // The reducer may change its command, so each run gets a copy of its own.
      const unpacked = this.settings.unpackMeasured?.(batch);
      const commands = unpacked?.commands ?? this.settings.unpack(batch);
      const spares: (Command | undefined)[][] = [];
      let [at, runs] = [0, 0];
      const copy = (): Command =>
        (spares[runs++] ??= [...this.settings.unpack(batch)])[at] as Command;
      for (; at < commands.length; at += 1, runs = 0) {
        try {
          const { state, result } = this.check.run(
            reduce,
            tip.state,
            commands[at] as Command,
            copy,
          );
          tip.state = freezeState(state, tip.state);
          outcomes.push(new KeptOutcome(tip, result));
        } catch (cause) {
          (failures ??= new Map()).set(at, {
            error: cause instanceof Unrepeatable ? cause : new CommandFailed(cause),
          });
        }
      }
      const verdicts = failures ?? noVerdicts;
      const isLarge = outcomes.some(({ result }) => !isSmall(result));
      if (verdicts.size === 0)
        return {
          batch,
          verdicts,
          outcomes,
          isLarge,
          unpacked: { commands, bytes: unpacked?.bytes },
        };
      const all = this.settings.unpack(batch);
      const onApplied = (): void => {
        let offset = outcomes.length;
        for (const [each, { error }] of verdicts) {
          if (!(error instanceof CommandFailed)) continue;
          this.onFailed({ term, index, offset: offset++ }, all[each] as Command, error.cause);
        }
      };
      const hasPassed = (_: Command, each: number): boolean => !verdicts.has(each);
      const passed = { commands: given.filter(hasPassed) };
      const rest = this.settings.pack(passed.commands);
      if (differenceOf(all.filter(hasPassed), [...this.settings.unpack(rest)]) !== null) {
        // As with a `pack` that appends the time.
        tip.state = before;
        const again = isRepacked ? null : this.try(tip, { ...passed, batch: rest }, position, true);
        if (again?.verdicts.size === 0) return { ...again, verdicts, onApplied };
        throw new TypeError('they come back changed once a failed one is left out');
      }
      return { batch: rest, verdicts, outcomes, isLarge, onApplied };
    } catch (cause) {
      tip.state = before;
      const error = new NotApplied(`the commands can't be packed: ${errorMessage(cause)}`, {
        cause,
      });
      return {
        batch: null,
        verdicts: new Map(given.map((_, at) => [at, failures?.get(at) ?? { error }])),
      };
    }
  }
}
