/** Runs a node as a process: signals stop it, and it reports events as lines or IPC messages. */
import { fromEvent, merge, ReplaySubject, take } from 'rxjs';
import { patienceAdvice, patienceText } from '../../../clock/internal.js';
import type {
  KeyValueEvent,
  KeyValueNodeOptions,
} from '../../../data/key-value/server/internal.js';
import { runNode } from '../../../data/key-value/server/internal.js';
import { timingOf } from '../../../node/replica/internal.js';
import { describeEvent, timeoutOption } from '../../../node/server/internal.js';
import { stripControlChars } from '../../../codec/internal.js';

/** Time limit of a graceful stop. */
const stopMs = 1500;

/**
 * Runs a node until SIGINT, SIGTERM, or the end of the parent process. Rejects with the error that
 * ended the node. SIGHUP does nothing, so that a node outlives its terminal.
 */
export async function nodeProcess(options: KeyValueNodeOptions): Promise<void> {
  const stop$ = new ReplaySubject<unknown>(1);
  const signals = ['SIGINT', 'SIGTERM', 'disconnect'];
  const signal$ = merge(...signals.map((name) => fromEvent(process, name)));
  process.on('SIGHUP', () => undefined);
  const watch = signal$.pipe(take(1)).subscribe(stop$);
  // The parent ended before this process listened for 'disconnect'.
  if (process.send !== undefined && !process.connected) stop$.next('disconnect');
  const limitMs = timingOf(options).scaled(stopMs);
  // Without this listener a second signal would end the process at once.
  const forceExit = signal$.subscribe(() => {
    setTimeout(() => process.exit(process.exitCode ?? 0), limitMs).unref();
  });
  try {
    await runNode(options, stop$, reporter(options));
  } finally {
    watch.unsubscribe();
    forceExit.unsubscribe();
    if (process.connected) process.disconnect?.();
  }
}

function reporter({ id, folder }: KeyValueNodeOptions): (event: KeyValueEvent) => void {
  // `rxraft start` sets this. An IPC channel is no sign of it: supervisors such as PM2 open one.
  const parentPrints = process.env['RXRAFT_PARENT_PRINTS'] === '1';
  const isDue = linesToPrint();
  return (event) => {
    const line = lineOf(event, folder);
    if (event.type === 'network' && (line === null || !isDue(event.event.type, line))) return;
    if (line !== null && !parentPrints) {
      process.stdout.write(`${stripControlChars(`${id} ${line}`)}\n`);
    }
    if (process.send !== undefined && process.connected) {
      // The empty callback ignores errors: the parent may have ended.
      process.send(event, undefined, undefined, () => undefined);
    }
  };
}

/** The most lines about one type of network events in a minute. */
const maxLines = 10;

/**
 * Returns a function that tells whether to print a line about a network event. Nodes reconnect all
 * the time, so each line is printed once a minute. Any program can connect under many names, so the
 * number of lines is limited, too.
 */
export function linesToPrint(
  now = () => performance.now(),
): (type: string, line: string) => boolean {
  let since = -Infinity;
  const printed = new Map<string, Set<string>>();
  return (type, line) => {
    if (now() - since >= 60_000) {
      since = now();
      printed.clear();
    }
    const lines = printed.get(type) ?? new Set();
    printed.set(type, lines);
    const isNew = !lines.has(line) && lines.size < maxLines;
    if (isNew) lines.add(line);
    return isNew;
  };
}

/** The line to print for an event, without the id of the node. Null: print nothing. */
export function lineOf(event: KeyValueEvent, folder: string): string | null {
  switch (event.type) {
    case 'removed':
      return `was removed from the cluster and stops: ${folder} is no longer needed`;
    case 'traceEnded':
      return `goes on without a trace or recording: can't write ${event.path} (${event.cause})`;
    case 'warning':
      if (!event.text.endsWith(patienceAdvice)) return `warns: ${event.text}`;
      return `${patienceText}: if this lasts, raise ${timeoutOption}`;
    default:
      return describeEvent(event, folder);
  }
}
