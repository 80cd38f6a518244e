/** The options `--from` and `--at`, with which a command reads past data instead of a cluster. */
import type { Command } from 'commander';
import { InvalidArgumentError } from 'commander';
import type { Moment, Past, PastOptions } from '../../../data/archive/internal.js';
import { stripControlChars, stripControlCharsInLines } from '../../../codec/internal.js';
import { interruptible } from '../../../node/server/internal.js';
import { UsageError } from '../shell/input.js';
import { abandonOutput } from '../shell/output.js';
import { withProgress } from '../shell/progress.js';

export interface PastFlags {
  readonly from?: string;
  readonly since?: Moment;
  readonly at?: Moment;
}

export const fromHelp = 'an archive, a backup, or the folder of a stopped node';
export const atHelp = 'a revision, or a time such as 2027-03-01T14:01Z (default: the newest)';

const timeForm = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d(?:\.\d+)?)? ?(Z|[+-]\d\d(?::?\d\d)?)?$/;

/** Parses `--at` and `--since`. Throws the InvalidArgumentError that commander prints. */
export function parseMoment(text: string): Moment {
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return { revision: Number(text) };
  const [, day, minute = '', seconds = ':00', zone] = timeForm.exec(text.toUpperCase()) ?? [];
  if (day === undefined) {
    throw new InvalidArgumentError(
      'It must be a revision, or a time with a zone, such as 2027-03-01T14:01Z.',
    );
  }
  if (zone === undefined) {
    throw new InvalidArgumentError('The time needs a zone: add Z for UTC, or one such as +01:00.');
  }
  const offset = zone === 'Z' ? zone : `${zone.slice(0, 3)}:${zone.slice(3).slice(-2) || '00'}`;
  const time = Date.parse(`${day}T${minute}${seconds}${offset}`);
  // Date.parse takes February 30 for a day in March.
  if (!Number.isNaN(time) && new Date(day).toISOString().startsWith(day)) return { time };
  throw new InvalidArgumentError('This date or time does not exist.');
}

/** Parses `--from`. An unset variable of the shell must not stand for the current folder. */
export function parseSource(text: string): string {
  if (text !== '') return text;
  throw new InvalidArgumentError(`It must be the path of ${fromHelp}.`);
}

/** Lets a client command read past data. */
export function addPastOptions(command: Command): Command {
  return command
    .option('--from <path>', `read ${fromHelp}`, parseSource)
    .option('--at <moment>', `with --from: ${atHelp}`, parseMoment)
    .hook('preAction', () => {
      const { from, at } = command.opts<PastFlags>();
      if (from !== undefined || at === undefined) return;
      throw new UsageError(`--at needs --from with ${fromHelp}: a cluster has only today's data`);
    });
}

/** The `--from` of `watch` is a position in a running cluster. */
export function readsPast(command: Command): boolean {
  const hasSource = command.options.some(({ parseArg }) => parseArg === parseSource);
  return hasSource && command.opts<PastFlags>().from !== undefined;
}

/**
 * Rebuilds the data of a moment, and prints the point that it has reached. Ctrl-C aborts `signal`,
 * and ends the process when `use` has settled and the temporary data is removed.
 */
export async function withPastOf<T>(
  from: string,
  { at, takesAll }: Pick<PastOptions, 'at' | 'takesAll'>,
  use: (past: Past, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { describePoint, withPast } = await import('../../../data/archive/internal.js');
  return whileReading((options, endProgress) =>
    withPast(from, { ...options, at, takesAll }, async (past) => {
      await endProgress();
      printNote(`Read ${from} up to ${describePoint(past.point)}.`);
      return use(past, options.signal);
    }),
  );
}

export type ReadOptions = PastOptions & { readonly signal: AbortSignal };

/** Gives a reader Ctrl-C, and prints its progress and its warnings on standard error. */
export function whileReading<T>(
  read: (options: ReadOptions, endProgress: () => Promise<void>) => Promise<T>,
  isInPlace: boolean = process.stderr.isTTY,
): Promise<T> {
  return interruptible((signal) => {
    signal.addEventListener('abort', abandonOutput);
    let progress = 'Reading.';
    let end: () => void;
    const ended = new Promise<void>((resolve) => (end = resolve));
    const shown = withProgress(ended, () => stripControlChars(progress), isInPlace);
    const endProgress = (): Promise<void> => {
      end();
      return shown;
    };
    const options: ReadOptions = {
      signal,
      onProgress: (text) => void (progress = text),
      onWarning: (text) => printNote(`Warning: ${text}`),
    };
    return read(options, endProgress).finally(endProgress);
  });
}

export function printNote(text: string): void {
  process.stderr.write(`${stripControlCharsInLines(text)}\n`);
}
