/**
 * Applies a copy of a log twice: with the versions of the reducer that were active, and with the
 * newest one. So a new reducer can be compared with the old one before it is deployed. It holds
 * the whole log in memory.
 */
import { ConfigError } from '../../../../lib/index.js';
import type { LogIndex, PositionedEntry } from '../../../../lib/index.js';
import { checksumOf } from '../../../codec/internal.js';
import { errorMessage, ReducerVersionError } from '../../../errors.js';
import type { ReplicaCodecs } from '../codecs.js';
import { codecsOf } from '../codecs.js';
import { ReducerMachine } from '../machine.js';
import type { LogItem } from '../../replica/requests/command-log.js';
import { unpackBatch } from '../../replica/requests/command-log.js';
import { ReplicatedState } from '../../replica/state/replicated-state.js';
import type { CommandPosition } from '../../../state-machine/internal.js';
import type { VersionedReducer } from '../state/versions.js';
import type { Pieces } from '../../replica/machine.js';

export interface RehearsalOptions extends VersionedReducer<unknown, unknown, unknown> {
  readonly codecs?: Partial<ReplicaCodecs<unknown, unknown>>;
}

export interface Outcome {
  readonly version: number;
  readonly result?: unknown;
  /** What the reducer threw. */
  readonly error?: string;
}

/** The first command after which something differs: the results, or only the states. */
export interface Difference {
  readonly index: LogIndex;
  readonly command: unknown;
  readonly outcomes: readonly [before: Outcome, after: Outcome];
}

export interface Rehearsal {
  /** The number of commands in the log after the last snapshot. */
  readonly commands: number;
  /**
   * False if the new version has `migrate`: migrating at the end can give another state than
   * running the new version from the start.
   */
  readonly comparesStates: boolean;
  readonly difference: Difference | null;
}

interface Step {
  readonly item: LogItem;
  readonly at: CommandPosition;
}

/**
 * Rejects with a ConfigError for a reducer that is invalid or has no new version, and with a
 * ReducerVersionError if it lacks a version that the log needs, or if `migrate` throws.
 */
export async function rehearse(
  { pieces, entries }: { pieces: Pieces; entries: readonly PositionedEntry<Uint8Array>[] },
  options: RehearsalOptions,
): Promise<Rehearsal> {
  const steps: Step[] = [];
  for (const { position, entry } of entries) {
    if (entry.type !== 'command') continue;
    for (const [offset, item] of unpackBatch(entry.command).entries()) {
      steps.push({ item, at: { ...position, offset } });
    }
  }
  const commands = steps.filter(({ item }) => 'command' in item).length;
  const switches = steps.flatMap(({ item }) => ('version' in item ? item.version : []));
  const comparesStates = options.migrate === undefined;
  const begin = async (): Promise<Comparison> => {
    const comparison = new Comparison(options);
    await comparison.restore(pieces, switches);
    return comparison;
  };
  const differsAfter = async (count: number): Promise<boolean> => {
    const comparison = await begin();
    const resultsDiffer = steps.slice(0, count).some((step) => comparison.apply(step));
    return resultsDiffer || (comparesStates && comparison.statesDiffer());
  };
  if (!(await differsAfter(steps.length))) return { commands, comparesStates, difference: null };
  // Comparing the states after each command would take too long.
  let [equal, different] = [0, steps.length];
  while (different - equal > 1) {
    const middle = (equal + different) >> 1;
    if (await differsAfter(middle)) different = middle;
    else equal = middle;
  }
  const comparison = await begin();
  for (const step of steps.slice(0, equal)) comparison.apply(step);
  return { commands, comparesStates, difference: comparison.describe(steps[equal] as Step) };
}

class Comparison {
  private readonly codecs: ReplicaCodecs<unknown, unknown>;
  private readonly before: ReducerMachine<unknown, unknown, unknown>;
  private readonly after: ReducerMachine<unknown, unknown, unknown>;
  private readonly states: readonly [ReplicatedState, ReplicatedState];

  constructor(options: RehearsalOptions) {
    this.codecs = codecsOf(options.codecs);
    this.before = new ReducerMachine(options, this.codecs);
    this.after = new ReducerMachine(options, this.codecs);
    this.states = [new ReplicatedState(this.before), new ReplicatedState(this.after)];
  }

  /** `switches`: the versions that the log activates after the snapshot. */
  async restore(pieces: Pieces, switches: number[]): Promise<void> {
    for (const state of this.states) (await state.restore(pieces))();
    const { active, newest } = this.after.versions;
    if (active === newest || switches.includes(newest)) {
      const hint = 'give the new reducer the next version, and export the old one as previous';
      throw new ConfigError(
        'version',
        `${newest} is active in this data already, or has no previous: ${hint}`,
      );
    }
    this.after.versions.switchTo(newest);
  }

  /** Returns whether the results differ. */
  apply(step: Step): boolean {
    const [before, after] = this.states.map((state) => outcomeOf(state, step));
    return before !== after;
  }

  /** Call it last: it activates the newest version. */
  statesDiffer(): boolean {
    this.before.versions.switchTo(this.after.versions.newest);
    return checksumOf(this.before.snapshot()) !== checksumOf(this.after.snapshot());
  }

  describe({ item, at }: Step): Difference {
    const command = 'command' in item ? this.codecs.commands.decode(item.command) : null;
    const [before, after] = [this.before, this.after].map(({ versions }): Outcome => {
      const version = versions.logged;
      try {
        return { version, result: versions.run(command, at).result };
      } catch (error) {
        return { version, error: errorMessage(error) };
      }
    }) as [Outcome, Outcome];
    return { index: at.index, command, outcomes: [before, after] };
  }
}

/** The encoded result, or what the reducer threw. */
function outcomeOf(state: ReplicatedState, { item, at }: Step): string {
  // The leader has tried the command with another reducer.
  const untried = 'command' in item ? { requestId: item.requestId, command: item.command } : item;
  try {
    return Buffer.from(state.apply(untried, at)).toString('latin1');
  } catch (error) {
    if (error instanceof ReducerVersionError) throw error;
    return `threw ${errorMessage(error)}`;
  }
}
