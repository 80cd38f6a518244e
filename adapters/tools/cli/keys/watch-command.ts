/** The command `watch`: prints a line for each change. */
import type { LogIndex } from '../../../../lib/index.js';
import type { Lost, NamedAnswer, WatchRequest } from '../../../data/key-value/internal.js';
import { nodeDialer, nodeTimeouts } from '../../../node/server/internal.js';
import { watchRequest, watchThroughReconnects } from '../../../data/key-value/internal.js';
import type { KeyChange } from '../../../data/store/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { client, tlsOf } from '../shell/client-commands.js';
import { InputError, UsageError, keyOf } from '../shell/input.js';
import { jsonBytes } from '../../../data/key-value/server/internal.js';
import { printable, printableWord, stripControlChars, toJson } from '../../../codec/internal.js';
import { announceWait, flushAndExit } from '../shell/output.js';
import type { Command } from 'commander';
import { InvalidArgumentError } from 'commander';
import { finalize, fromEvent, lastValueFrom, merge, takeUntil, tap } from 'rxjs';

interface WatchFlags extends ClientFlags {
  readonly prefix?: string;
  readonly from?: LogIndex;
  readonly history?: string;
  readonly hex?: true;
  readonly json?: true;
}

/** The command fails when more output than this waits to be read. */
const maxBufferedBytes = 16 << 20;

function parseIndex(text: string): LogIndex {
  const index = Number(text);
  if (/^\d+$/.test(text) && index >= 1 && Number.isSafeInteger(index)) return index;
  throw new InvalidArgumentError('It must be a log index: a whole number of at least 1.');
}

export function addWatchCommand(program: Command): void {
  client(program, 'watch', 'Print changes as they are committed, until Ctrl-C.')
    .argument('[key]', 'watch only this key (default: all keys)')
    .option('--prefix <text>', 'watch all keys with this prefix')
    .option('--from <index>', 'start at this log index (default: now)', parseIndex)
    .option('--history <id>', 'the history of --from; give "" to have it printed')
    .option('--hex', 'the key or the prefix is given in hexadecimal')
    .option('--json', 'print each change as a line of JSON')
    .action(async (key: string | undefined, flags: WatchFlags) => {
      if (key !== undefined && flags.prefix !== undefined) {
        throw new UsageError('a key and --prefix exclude each other: use one of them');
      }
      const { prefix = '', from, history, hex = false } = flags;
      const watched = key === undefined ? { prefix, all: true as const } : { key };
      const options = { history, ...(from !== undefined && { from }) };
      await watch(
        watchRequest(watched, options, (text) => keyOf(text, hex)),
        flags,
      );
    });
}

async function watch(request: WatchRequest, flags: WatchFlags): Promise<void> {
  const { nodes, timeout, json } = flags;
  let { history } = flags;
  const stop$ = merge(
    ...['SIGINT', 'SIGTERM'].map((signal) => fromEvent(process, signal)),
    fromEvent(process.stdout, 'error'),
  );
  const endWait = announceWait('Waiting for changes. Ctrl-C stops it.');
  let isFirst = true;
  /** The errors printed since the last answer. Each is printed only once. */
  const causes = new Set<string>();
  const print = (answer: NamedAnswer | Lost): void => {
    if (answer.type === 'lost') {
      isFirst = true;
      if (causes.has(answer.cause)) return;
      if (causes.size >= 64) causes.clear();
      causes.add(answer.cause);
      process.stderr.write(`${stripControlChars(answer.cause)}: trying the next node\n`);
      return;
    }
    causes.clear();
    if (answer.history && answer.history !== history) {
      history = answer.history;
      process.stderr.write(`The history is ${stripControlChars(history)}.\n`);
    }
    const lines = linesOf(answer, json === true, isFirst);
    isFirst = answer.type !== 'current' || answer.isLast;
    if (lines.length === 0) return;
    endWait();
    process.stdout.write(`${lines.join('\n')}\n`);
    if (process.stdout.writableLength > maxBufferedBytes) {
      throw new InputError('the output is not read as fast as the store changes');
    }
  };
  const timeoutMs = timeout * 1000;
  const tls = tlsOf(flags);
  const followed$ = watchThroughReconnects({
    ...request,
    urls: nodes,
    timeoutMs,
    dialer: nodeDialer({ tls }),
    connectTimeoutMs: nodeTimeouts.connectTimeoutMs,
    retryDelayMs: () => 200,
  });
  await lastValueFrom(
    followed$.pipe(
      tap(print),
      takeUntil(stop$),
      finalize(() => setImmediate(flushAndExit)),
    ),
    { defaultValue: undefined },
  );
}

/**
 * The lines for an answer, without line ends. Current values can come in several answers; `isFirst`
 * marks the first of them. In JSON they stand between `compacted` and `complete`; if `complete` is
 * missing, the connection was lost before all values had come.
 */
export function linesOf(answer: NamedAnswer, isJson: boolean, isFirst: boolean): string[] {
  const { index, history } = answer;
  if (answer.type === 'watching') return [];
  if (answer.type === 'changes') {
    return answer.changes.map((change) => {
      const name = change.value === null ? 'delete' : 'put';
      return isJson ? jsonLine(answer, name, change) : textLine(index, name, change);
    });
  }
  const values = answer.values.map((change) =>
    isJson ? jsonLine(answer, 'current', change) : textLine(index, 'is', change),
  );
  const text = `${index} older changes were compacted; these are the current values:`;
  const first = isJson ? toJson({ index, history, type: 'compacted' }) : text;
  const last = toJson({ index, history, type: 'complete' });
  return [...(isFirst ? [first] : []), ...values, ...(isJson && answer.isLast ? [last] : [])];
}

function textLine(index: number, name: string, { key, value }: KeyChange): string {
  const parts = [String(index), name, printableWord(key)];
  if (value !== null && value.length > 0) parts.push(printable(value));
  return parts.join(' ');
}

function jsonLine(
  { index, history }: NamedAnswer,
  type: string,
  { key, value }: KeyChange,
): string {
  const change = { index, history, type, key: jsonBytes.decode(key) };
  return toJson(value === null ? change : { ...change, value: jsonBytes.decode(value) });
}
