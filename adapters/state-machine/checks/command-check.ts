/**
 * Catches a reducer that would make something else of a command on another node. A sample of the
 * commands runs again with an earlier and a later clock, and with other random numbers. Only the
 * outcomes are compared, so a reducer may measure its own time.
 */
import { differenceOf } from '../../codec/difference.js';
import { errorMessage } from '../../errors.js';
import { Novelty } from './novelty.js';
import { counting, hasSeenCalls, inOtherWorld } from './other-world.js';
import { thaw } from './thaw.js';
import { Unrepeatable } from './unrepeatable.js';

type Reduce<State, Command, Outcome> = (state: State, command: Command) => Outcome;

/** How much of the state a probe copies. An old log may begin at a large snapshot. */
const topValues = 2000;
const deepValues = 200_000;
const deepProbes = 16;

export class CommandCheck {
  protected readonly all = new Novelty();
  /** Of the commands that have called a clock or `Math.random`. */
  private readonly suspect = new Novelty();
  /** A reducer that was caught once has each command checked. */
  private hasCaught = false;

  /**
   * Returns what `reduce` returns, and throws what it throws. Also throws an Unrepeatable, or the
   * TypeError of a change in place. `copy` returns the command as it was before any run.
   */
  run<State, Command, Outcome extends object>(
    reduce: Reduce<State, Command, Outcome>,
    state: State,
    command: Command,
    copy: () => Command,
  ): Outcome {
    const isDue = this.all.isDue(command) || this.hasCaught;
    const isSafe = isDue && this.probe(reduce, state, copy, topValues);
    const outcome = counting(reduce, state, command);
    const isSuspect = hasSeenCalls() && (this.suspect.isDue(command) || this.hasCaught);
    const difference = isSafe || isSuspect ? compare(outcome, () => reduce(state, copy())) : null;
    this.hasCaught ||= difference !== null;
    if (difference !== null) throw new Unrepeatable(difference);
    if (isDue) this.all.onPassed();
    if (isSuspect) this.suspect.onPassed();
    return outcome;
  }

  /** Runs the command on a copy. Returns whether further runs on the state itself are harmless. */
  protected probe<State, Command>(
    reduce: Reduce<State, Command, unknown>,
    state: State,
    copy: () => Command,
    maxValues: number,
  ): boolean {
    const thawed = thaw(state, maxValues);
    if (thawed === null) return false;
    try {
      reduce(thawed.state, copy());
    } catch {
      // The run on the state itself gives the outcome.
    }
    const change = differenceOf(state, thawed.state);
    if (change === null) return true;
    this.hasCaught = true;
    throw new TypeError(
      `a state can't be changed in place, as state${change.path} is: return a changed copy`,
    );
  }
}

/** For a bare `stateMachine`, whose log may have commands that no leader has tried. */
export class LoggedCommandCheck extends CommandCheck {
  private oldProbes = 0;

  /** Only throws the TypeError of a change in place, for a command that is logged already. */
  requireUnchanged<State, Command>(
    reduce: Reduce<State, Command, unknown>,
    state: State,
    command: Command,
    copy: () => Command,
  ): void {
    if (!this.all.isDue(command)) return;
    this.probe(reduce, state, copy, this.oldProbes < deepProbes ? deepValues : topValues);
    this.oldProbes += 1;
    this.all.onPassed();
  }
}

/** Says how another run differs, or null. */
function compare(first: object, again: () => object): string | null {
  const differenceIn = (run: () => object): string | null => {
    try {
      const path = differenceOf(partsOf(first), partsOf(run()))?.path;
      return path === undefined ? null : `gives another ${path.slice(1)}`;
    } catch (error) {
      return `throws "${errorMessage(error)}"`;
    }
  };
  const later = differenceIn(() => inOtherWorld(1, again));
  if (hasSeenCalls()) return later ?? differenceIn(() => inOtherWorld(-1, again));
  // The replaced `Date` alone may have made the difference, as for `value.constructor === Date`.
  return later === null ? null : differenceIn(again);
}

function partsOf(outcome: object): object {
  const { state, result } = Object(outcome) as Record<string, unknown>;
  return { result, state };
}
