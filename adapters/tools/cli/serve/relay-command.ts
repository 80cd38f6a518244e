/** The command `relay`: runs the server of rooms, and prints what it refuses. */
import type { Command } from 'commander';
import type { Observable, OperatorFunction } from 'rxjs';
import {
  connect,
  defer,
  EMPTY,
  filter,
  fromEvent,
  ignoreElements,
  lastValueFrom,
  concatWith,
  exhaustMap,
  map,
  merge,
  of,
  startWith,
  takeUntil,
  tap,
  timer,
} from 'rxjs';
import { ConfigError } from '../../../../lib/index.js';
import { counted } from '../../../codec/internal.js';
import type { RelayEvent, RelayOptions } from '../../../node/relay/internal.js';
import { defaultLimits, defaultListen } from '../../../node/relay/internal.js';
import { isLoopback } from '../../../node/rpc/internal.js';
import { UsageError } from '../shell/input.js';

interface RelayFlags {
  readonly listen: string;
  readonly origin?: string;
  readonly limit?: string;
  readonly insecure?: true;
}

const limitsHelp = Object.entries(defaultLimits).map(([name, value]) => `  ${name}=${value}`);

const help = `
The path of a URL names the room, as in ws://${defaultListen}/game-7.
The relay prints each refusal with its cause. For each cause it prints at most
five different lines a minute, and counts the others.

The limits and their defaults:
${limitsHelp.join('\n')}`;

export function addRelayCommand(program: Command): void {
  program
    .command('relay')
    .description('Run the relay that connects the pages of rooms.')
    .option('--listen <host:port>', 'address for the pages', defaultListen)
    .option('--origin <origin,…>', 'web pages that may connect (on loopback: also all local ones)')
    .option('--limit <name=number,…>', 'change limits')
    .option('--insecure', 'allow other machines to enter any room')
    .addHelpText('after', help)
    .action(async (flags: RelayFlags) => {
      const { relay } = await import('../../../node/relay/relay.js');
      const signal$ = merge(...['SIGINT', 'SIGTERM'].map((name) => fromEvent(process, name)));
      const line$ = defer(() => relay(relayOptions(flags))).pipe(
        tap((event) => event.type === 'listening' && process.stdout.write(greeting(event.url))),
        refusalLines(),
        tap((line) => process.stderr.write(`${line}\n`)),
        takeUntil(signal$),
      );
      await lastValueFrom(line$.pipe(ignoreElements()), { defaultValue: null }).catch(inFlags);
    });
}

function relayOptions({ listen, origin, limit, insecure }: RelayFlags): RelayOptions {
  const limits = (limit?.split(',') ?? []).map((item): [string, number] => {
    const [, name = item, digits] = /^(\w+)=(\d+)$/.exec(item) ?? [];
    if (digits !== undefined) return [name, Number(digits)];
    throw new UsageError(`--limit: write ${JSON.stringify(item)} as in rooms=100`);
  });
  const origins = origin?.split(',') ?? [];
  return { listen, origins, insecure: insecure === true, limits: Object.fromEntries(limits) };
}

/** Names the flag instead of the option. */
function inFlags(error: unknown): never {
  if (!(error instanceof ConfigError)) throw error;
  throw new UsageError(error.message.replace(/^(\w+?)s?:/, '--$1:'));
}

function greeting(url: string): string {
  const isLocal = isLoopback({ host: new URL(url).hostname.replace(/^\[|\]$/g, '') });
  const who = isLocal
    ? 'Pages of any local port may connect.'
    : 'Each program that reaches this port can enter any room, and nothing is encrypted.';
  return `The relay listens at ${url}\n${who} Ctrl-C ends it.\n`;
}

const minuteMs = 60_000;
const linesPerReason = 5;

/**
 * The refusals and pauses as lines. A refused page retries each second, so each minute has a line
 * only once, and five lines for each reason. A last line counts the others.
 *
 *     events   -a-a-b-a- … ----a-
 *     lines    -a---b--- … -2--a-      2: two more, a minute after the first
 */
export function refusalLines(): OperatorFunction<RelayEvent, string> {
  return (event$) =>
    event$.pipe(
      filter((event) => event.type === 'refused' || event.type === 'paused'),
      connect((refusal$) =>
        refusal$.pipe(
          exhaustMap((first) =>
            minute(refusal$.pipe(startWith(first), takeUntil(timer(minuteMs)))),
          ),
        ),
      ),
    );
}

type Refusal = Extract<RelayEvent, { readonly text: string }>;

function minute(refusal$: Observable<Refusal>): Observable<string> {
  const printed = new Map<string, string[]>();
  let omitted = 0;
  const isNew = (event: Refusal): boolean => {
    const reason = event.type === 'refused' ? event.reason : event.type;
    const lines = printed.get(reason) ?? [];
    const isOmitted = lines.length >= linesPerReason || lines.includes(event.text);
    if (isOmitted) omitted += 1;
    else printed.set(reason, [...lines, event.text]);
    return !isOmitted;
  };
  const summary$ = defer(() =>
    omitted === 0 ? EMPTY : of(`and ${counted(omitted, 'more time')} in the last minute`),
  );
  return refusal$.pipe(
    filter(isNew),
    map(({ text }) => text),
    concatWith(summary$),
  );
}
