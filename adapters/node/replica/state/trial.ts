/**
 * The leader's trial of a replica's items. It applies them to a fork of the replicated state, so it
 * runs exactly the commands that the nodes will run. A command that fails is still logged, because
 * its request id must keep that answer. The last item of the entry says which ones have failed.
 */
import type { LogPosition } from '../../../../lib/index.js';
import { CommandFailed, errorMessage, NotApplied, RequestError } from '../../../errors.js';
import type { PackedCommands, Tip, Tried, Verdict } from '../../../state-machine/internal.js';
import type { MachineFork } from '../machine.js';
import { Unlogged } from '../machine.js';
import type { LogItem } from '../requests/command-log.js';
import { markedItems, packBatch } from '../requests/command-log.js';
import type { ReplicatedState } from './replicated-state.js';

type Bytes = Uint8Array;

export class ReplicaTip<Batch> implements Tip<LogItem, Bytes, Batch | Bytes> {
  private readonly state: ReplicatedState;

  constructor(
    applied: ReplicatedState,
    private readonly machine: MachineFork,
  ) {
    this.state = applied.fork(machine);
  }

  onCaughtUp(): void {
    this.machine.onCaughtUp();
  }

  run(
    { commands: items, batch }: PackedCommands<LogItem, Batch | Bytes>,
    { term, index }: LogPosition,
    isJoined = false,
  ): Tried<Bytes, Batch | Bytes> {
    const { state, machine } = this;
    const logged: LogItem[] = [];
    const failed: number[] = [];
    const verdicts = new Map<number, Verdict<Bytes>>();
    let commands = 0;
    let digest: number | null = null;
    for (const [at, item] of items.entries()) {
      const isCommand = 'command' in item;
      if (isCommand && commands === 0 && !state.hasData) digest = machine.digest();
      try {
        state.apply(item, { term, index, offset: logged.length });
      } catch (error) {
        if (!isCommand || error instanceof Unlogged) {
          verdicts.set(at, { error: refusalOf(error) });
          continue;
        }
        failed.push(logged.length);
      }
      if (isCommand) commands += 1;
      logged.push(item);
    }
    // A check or a new version needs the state within the entry. A proposal keeps only one state.
    const outcomes = machine.takeOutcomes(commands === logged.length && !isJoined);
    if (commands === 0 && verdicts.size === 0) return { batch, verdicts };
    // Until a command has had an effect, a new cluster may still change its initial state.
    const mark = { failed, digest: state.hasData ? digest : null };
    const unpacked = { commands: markedItems(logged, mark), bytes: undefined };
    return { batch: packBatch(logged, mark), verdicts, outcomes, unpacked };
  }
}

function refusalOf(error: unknown): RequestError {
  if (!(error instanceof Unlogged)) return new NotApplied(errorMessage(error), { cause: error });
  return error.cause instanceof RequestError ? error.cause : new CommandFailed(error.cause);
}
