/** Replays recordings, and prints each turn. */
import { existsSync, lstatSync, realpathSync } from 'node:fs';
import { getHeapStatistics } from 'node:v8';
import type { RecordedInput } from '../../../trace/internal.js';
import { isRecording, summaryOf, textOfMessage } from '../../../trace/internal.js';
import type { ReplayedTurn } from '../../../trace/index.js';
import { errorMessage } from '../../../errors.js';
import { lossyTextOf } from '../../../node/server/internal.js';
import { stripControlCharsInLines } from '../../../codec/internal.js';
import { InputError, readAll } from '../shell/input.js';
import { openInput } from '../shell/lines.js';
import { exitCodes } from '../shell/output.js';
import { replay } from '../../../trace/index.js';

export async function replayFiles(files: readonly string[]): Promise<void> {
  const texts: string[] = [];
  for (const path of new Set(files.flatMap(pathsOf))) {
    const text = await textOf(path);
    if (!isRecording(text))
      throw new InputError(`${path} is not a recording. "rxraft node --record FILE" writes one`);
    texts.push(text);
  }
  let steps = 0;
  for (const turn of replay(texts)) {
    process.stdout.write(`${stripControlCharsInLines(describeTurn(turn))}\n`);
    if (turn.recorded !== null) steps += 1;
    if (!turn.isDifferent) continue;
    process.stdout.write('This version of rxraft differs here: see "recorded".\n');
    process.exitCode = exitCodes.refused;
    return;
  }
  if (steps === 0) throw new InputError('the recording has no complete state to begin with');
  process.stdout.write(`Replayed ${steps} steps. This version of rxraft acts as recorded.\n`);
}

/** The older half of a recording is in `FILE.1`. */
function pathsOf(path: string): string[] {
  const isLink = existsSync(path) && lstatSync(path).isSymbolicLink();
  const older = `${isLink ? realpathSync(path) : path}.1`;
  return existsSync(older) ? [older, path] : [path];
}

/** Rejects with an InputError. */
async function textOf(path: string): Promise<string> {
  const maxBytes = Math.min(Math.floor(getHeapStatistics().heap_size_limit / 2), 500 << 20);
  try {
    const bytes = await readAll(openInput(path), path, 'in this heap, a recording', maxBytes);
    // A crash may have cut the last line within a character.
    return lossyTextOf(bytes);
  } catch (cause) {
    if (cause instanceof InputError) throw cause;
    throw new InputError(`${path} can't be read: ${errorMessage(cause)}`, { cause });
  }
}

export function describeTurn(turn: ReplayedTurn): string {
  const { at, node, recorded, isStart, inputs, actions, error, isDifferent } = turn;
  const time = new Date(at).toISOString().slice(11);
  const { id, role, currentTerm, commitIndex, log } = node;
  const entries = `committed ${commitIndex} of ${log.lastPosition.index}`;
  const head = `${time}  ${id}  ${role} in term ${currentTerm}, ${entries}`;
  if (recorded === null) return `${head}, ${isStart ? 'node started' : 'recording begins'}`;
  return [
    head,
    ...inputs.map((input) => `    got   ${textOfInput(input)}`),
    ...(actions.length > 0 ? [`    did   ${summaryOf(actions)}`] : []),
    ...(recorded.values ?? []).map((value) => `    wrote ${value}`),
    ...(error === null ? [] : [`    ended ${error}`]),
    ...(isDifferent ? [`    recorded  ${recorded.did ?? recorded.error ?? ''}`] : []),
  ].join('\n');
}

function textOfInput(input: RecordedInput): string {
  switch (input.type) {
    case 'received':
      return `${textOfMessage(input.message)} from ${input.message.from}`;
    case 'persisted':
      return `persisted ${input.sequence}`;
    case 'proposed':
      return `${input.commands.length} commands`;
    case 'snapshotReceived':
      return `snapshot ${input.snapshot.position.index} from ${input.from}`;
    case 'snapshotTaken':
      return `own snapshot ${input.index}`;
    default:
      return input.type;
  }
}
