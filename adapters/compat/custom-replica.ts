/** `rxraft/replica/custom`, with two inner parts that releases 0.2 and 0.3 exported there. */
import type { NodeId } from '../../lib/position.js';
import type { ReplicaCodecs } from '../reducer/codecs.js';
import type { ReducerMachine } from '../reducer/machine.js';
import { reducerMachine } from '../reducer/machine.js';
import type { StateMemory } from '../reducer/memory/heap-admission.js';
import { heapLimit } from '../reducer/memory/heap-admission.js';
import type { ReducerOptions } from '../reducer/options.js';
import type { VersionedState } from '../reducer/state/versions.js';
import { logFormats } from '../replica/formats.js';
import type { Applied } from '../replica/machine.js';
import type { CommandPosition } from '../state-machine/options.js';

export * from '../reducer/custom-replica.js';
export {
  /** @deprecated Use `customReplica`. */
  replicaOn,
} from '../reducer/handle.js';

interface ReducerApplication<State, Command, Result> extends ReducerMachine<
  State,
  Command,
  Result
> {
  readonly versions: VersionedState<State, Command, Result> & {
    isOldCommand(command: Command): boolean;
  };
  apply(bytes: Uint8Array, at: CommandPosition, hasCustomId?: boolean): Applied;
  readonly upgrade: { isDone: boolean; readonly isWanted: boolean; awaited: readonly NodeId[] };
}

/** @deprecated Use `customReplica`. */
export function reducerApplication<State, Command, Result>(
  options: ReducerOptions<State, Command, Result>,
  memory: StateMemory<Command> | null = null,
): {
  readonly application: ReducerApplication<State, Command, Result>;
  readonly codecs: ReplicaCodecs<Command, Result>;
} {
  const machine = reducerMachine(options, memory && heapLimit(memory));
  const { format, codecs } = machine;
  const upgrade = {
    get isDone(): boolean {
      return format.active > 0;
    },
    set isDone(isDone: boolean) {
      format.active = isDone ? logFormats.transactions : 0;
    },
    get isWanted(): boolean {
      return format.wanted > 0;
    },
    awaited: [],
  };
  const versions = Object.assign(machine.versions, {
    isOldCommand: (command: Command) => machine.versions.misreadCommand(command) !== null,
  });
  return { application: Object.assign(machine, { upgrade, versions }), codecs };
}
