/** The reducer on the state at the end of the leader's log, for the trial of new commands. */
import {
  fingerprintOf,
  freezeState,
  isChangeInPlace,
  isStateRefusal,
} from '../../codec/internal.js';
import { errorMessage, NotApplied, ReducerVersionError } from '../../errors.js';
import { Unrepeatable } from '../../state-machine/internal.js';
import type { Applied, MachineFork } from '../replica/machine.js';
import { Unlogged } from '../replica/machine.js';
import type { CommandCheck, CommandPosition } from '../../state-machine/internal.js';
import { ReducerFormat } from './state/active-format.js';
import type { VersionedState } from './state/versions.js';

export type Reduce<Command> = (
  state: unknown,
  command: Command,
) => { readonly state: unknown; readonly result: unknown };

/** Freezes the state after a command. It throws to refuse that state. */
export type Accept = (state: unknown, before: unknown) => unknown;

export type Outcome<Command> = { readonly command: Command } & (
  | { state: unknown; readonly result: unknown; readonly applied: Applied }
  /** `hasNewState`: the reducer has returned another state, which the node has refused. */
  | { readonly error: unknown; readonly hasNewState: boolean }
);

export interface Place<Command, Result> {
  readonly versions: VersionedState<unknown, Command, Result>;
  readonly format: ReducerFormat;
}

/** What a fork needs of a `ReducerMachine`. */
interface Original<Command, Result> extends Place<Command, Result> {
  readonly check: CommandCheck;
  readonly listener: { readonly readsEachState: boolean } | undefined;
  decode(bytes: Uint8Array): Command;
  evaluate(
    place: Place<Command, Result>,
    command: Command,
    at: CommandPosition,
    accept: Accept,
    around: (reduce: Reduce<Command>) => ReturnType<Reduce<Command>>,
  ): Outcome<Command>;
}

export class ReducerFork<Command, Result> implements MachineFork {
  readonly versions: Place<Command, Result>['versions'];
  readonly format: ReducerFormat;
  private outcomes: Outcome<Command>[] = [];
  private last: { state: unknown } | null = null;
  private digested: { readonly state: unknown; readonly digest: number } | null = null;

  constructor(private readonly original: Original<Command, Result>) {
    this.versions = original.versions.fork();
    this.format = new ReducerFormat(this.versions);
    this.format.active = original.format.active;
  }

  apply(bytes: Uint8Array, at: CommandPosition): Applied {
    const { original, versions } = this;
    const command = original.decode(bytes);
    const outcome = original.evaluate(this, command, at, freezeState, (reduce) =>
      original.check.run(reduce, versions.state, command, () => original.decode(bytes)),
    );
    original.format.wanted = Math.max(original.format.wanted, this.format.wanted);
    const refusal = 'error' in outcome ? refusalOf(outcome.error) : null;
    if (refusal !== null) throw new Unlogged('', refusal);
    this.outcomes[at.offset] = outcome;
    if ('error' in outcome) throw outcome.error;
    // Nothing sees the states within an entry, and each may be a large copy.
    if (this.last !== null) this.last.state = undefined;
    versions.state = (this.last = outcome).state;
    return outcome.applied;
  }

  onCaughtUp(): void {
    this.versions.state = this.original.versions.state;
  }

  digest(): number {
    const { state } = this.versions;
    if (this.digested === null || this.digested.state !== state) {
      this.digested = { state, digest: fingerprintOf(state) };
    }
    return this.digested.digest;
  }

  takeOutcomes(areWanted: boolean): readonly unknown[] | undefined {
    const { outcomes } = this;
    this.outcomes = [];
    this.last = null;
    if (!areWanted || this.original.listener?.readsEachState) return undefined;
    outcomes.forEach((outcome) => 'state' in outcome && (outcome.state = this.versions.state));
    return outcomes;
  }
}

/** Null: the command is logged as failed. */
function refusalOf(cause: unknown): ErrorOptions | null {
  if (cause instanceof ReducerVersionError) {
    return { cause: new NotApplied(errorMessage(cause), { cause }) };
  }
  // A member of an older release freezes less, so it might apply the command.
  return cause instanceof Unrepeatable || isChangeInPlace(cause) || isStateRefusal(cause)
    ? { cause }
    : null;
}
