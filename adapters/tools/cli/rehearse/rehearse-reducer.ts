/** Tries a new reducer on the log of a stopped node, and prints where it differs. */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import type { PositionedEntry } from '../../../../lib/index.js';
import { errorMessage } from '../../../errors.js';
import { interruptible, requireReplica, withStoppedNode } from '../../../node/server/internal.js';
import type { Outcome, Rehearsal, RehearsalOptions } from '../../../node/reducer/internal.js';
import { stripControlChars, table } from '../../../codec/internal.js';
import { InputError } from '../shell/input.js';
import { exitCodes } from '../shell/output.js';
import { rehearse } from '../../../node/reducer/internal.js';

export async function rehearseReducer(data: string, reducer: string): Promise<void> {
  const options = await optionsIn(reducer);
  // The reducers run without the lock, so that Ctrl-C can end them at once.
  const state = await interruptible((signal) =>
    withStoppedNode(resolve(data), async (node) => {
      await requireReplica(resolve(data), node);
      const pieces: Uint8Array[] = [];
      for await (const piece of node.state.pieces) {
        signal.throwIfAborted();
        pieces.push(new Uint8Array(piece));
      }
      const entries: PositionedEntry<Uint8Array>[] = [];
      for await (const entry of node.state.entries) entries.push(entry);
      return { pieces, entries };
    }),
  );
  const rehearsal = await rehearse(state, options);
  process.stdout.write(formatRehearsal(rehearsal));
  process.exitCode = rehearsal.difference === null ? exitCodes.done : exitCodes.refused;
}

/** The exports of a module, or those of its default export. Rejects with an InputError. */
async function optionsIn(path: string): Promise<RehearsalOptions> {
  try {
    const module = (await import(pathToFileURL(resolve(path)).href)) as {
      readonly default?: RehearsalOptions;
    };
    return module.default ?? (module as RehearsalOptions);
  } catch (cause) {
    throw new InputError(`${path} can't be loaded: ${errorMessage(cause)}`, { cause });
  }
}

export function formatRehearsal({ commands, comparesStates, difference }: Rehearsal): string {
  if (difference === null) {
    if (comparesStates) return `The reducers do the same with all ${commands} commands.\n`;
    return (
      `The reducers give the same results for all ${commands} commands.\n` +
      'Their states were not compared, because the new version has migrate.\n'
    );
  }
  const { index, command, outcomes } = difference;
  const rows = [
    ['  command', textOf(command)],
    ...outcomes.map((outcome) => [`  version ${outcome.version}`, outcomeText(outcome)]),
  ];
  const [before, after] = outcomes.map(outcomeText);
  const part = before === after ? 'state' : 'result';
  const head = `The reducers differ from log entry ${index} on, in the ${part}:`;
  return `${head}\n\n${table(rows.map((row) => row.map(stripControlChars)))}\n`;
}

function outcomeText({ result, error }: Outcome): string {
  return error === undefined ? textOf(result) : `throws ${error}`;
}

function textOf(value: unknown): string {
  return inspect(value, { depth: 4, breakLength: Infinity });
}
