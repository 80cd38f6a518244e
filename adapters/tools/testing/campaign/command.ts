/** The command `rxraft simulate`: runs simulated clusters and reports violations. */
import type { Command } from 'commander';
import { InvalidArgumentError, Option } from 'commander';
import { availableParallelism } from 'node:os';
import type { FaultKind } from '../simulation/faults.js';
import { faultKinds } from '../simulation/faults.js';
import type { SimulationOptions } from '../simulation/simulate.js';
import { Violation } from '../simulation/violation.js';
import type { Campaign, CustomParts, Totals } from './campaign.js';

interface Output {
  write(text: string): unknown;
  readonly isTTY?: boolean;
}

export interface SimulateSettings {
  /** Default: the standard output. */
  readonly out?: Output;
  /** Called with the exit code: 0, or 1 after a violation. Default: sets `process.exitCode`. */
  readonly exit?: (code: number) => void;
  /** A core or a store of your own. Runs on one thread. */
  readonly parts?: CustomParts;
}

interface Flags {
  readonly seed?: number;
  readonly seeds?: number;
  readonly steps?: number;
  readonly nodes: readonly number[];
  readonly faults: readonly FaultKind[];
  readonly threads: number;
}

/** Adds the command to a program. */
export function addSimulateCommand(program: Command, settings: SimulateSettings = {}): void {
  program
    .command('simulate')
    .description('Run simulated clusters in virtual time, with faults, and check all invariants.')
    .option('--seed <number>', 'the first seed; without --seeds: only this one', integerFrom(0))
    .option('--seeds <number>', 'how many seeds (5,000)', integerFrom(1))
    .option('--steps <number>', 'events before the faults end (200 per node)', integerFrom(0))
    .addOption(
      new Option('--nodes <list>', 'cluster sizes, in turn')
        .argParser(parseSizes)
        .default([3, 5, 7], '3,5,7'),
    )
    .addOption(
      // Blanks after the commas let a terminal wrap the line.
      new Option('--faults <list>', `none, or some of: ${faultKinds.join(', ')}`)
        .argParser(parseFaults)
        .default(faultKinds, 'all'),
    )
    .option('--threads <number>', 'worker threads', integerFrom(1), availableParallelism())
    .action(async (flags: Flags) => {
      const exit = settings.exit ?? ((code: number) => (process.exitCode = code));
      exit(await run(flags, settings));
    });
}

async function run(flags: Flags, { out = process.stdout, parts }: SimulateSettings) {
  const { runCampaign, runOf, runParallelCampaign } = await import('./campaign.js');
  const { seed, steps = null, nodes, faults, threads } = flags;
  const seeds = flags.seeds ?? (seed === undefined ? 5000 : 1);
  const campaign: Campaign = { firstSeed: seed ?? 1, seeds, steps, nodes, faults };
  const startedAt = performance.now();
  const onProgress = progressOn(out, seeds);
  const totals =
    parts !== undefined || threads === 1 || seeds < 200
      ? await runCampaign(campaign, parts, onProgress)
      : await runParallelCampaign(campaign, threads, onProgress);
  if (out.isTTY === true) out.write('\r\u001b[K');
  const { violation } = totals;
  if (violation !== null) out.write(await reproduce(runOf(campaign, violation), parts));
  out.write(summaryOf(totals, (performance.now() - startedAt) / 1000));
  return violation === null ? 0 : 1;
}

/** Repeats a run that broke an invariant, and describes its shortened history. */
async function reproduce(run: SimulationOptions, parts: CustomParts = {}): Promise<string> {
  const { simulate } = await import('../simulation/simulate.js');
  try {
    await simulate({ ...run, ...parts });
    return `seed ${run.seed}: a second run does not reproduce the violation. Please report it\n`;
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    return describeViolation(error, run);
  }
}

/** On a terminal: one line that is overwritten, ten times a second at most. */
function progressOn(out: Output, seeds: number): (totals: Totals) => void {
  if (out.isTTY !== true) return () => undefined;
  let shownAt = 0;
  return (totals) => {
    const now = performance.now();
    if (now - shownAt < 100) return;
    shownAt = now;
    const percent = Math.floor((100 * totals.seeds) / seeds);
    out.write(`\r\u001b[K${percent} %  ${totals.seeds} of ${seeds} seeds`);
  };
}

function integerFrom(least: number): (text: string) => number {
  return (text) => {
    const number = Number(text);
    if (/^\d+$/.test(text) && number >= least && number < 2 ** 32) return number;
    throw new InvalidArgumentError(`Give an integer from ${least}.`);
  };
}

function parseSizes(text: string): readonly number[] {
  const list = text.split(',').map(Number);
  if (list.every((each) => Number.isInteger(each) && each >= 1 && each <= 7)) return list;
  throw new InvalidArgumentError('Give sizes from 1 to 7, separated by commas.');
}

function parseFaults(text: string): readonly FaultKind[] {
  if (text === 'none') return [];
  const names = text.split(',');
  const unknown = names.find((name) => !(faultKinds as readonly string[]).includes(name));
  if (unknown === undefined) return faultKinds.filter((kind) => names.includes(kind));
  throw new InvalidArgumentError(`Unknown fault "${unknown}". Give none, or: ${faultKinds.join()}`);
}

function summaryOf(totals: Totals, seconds: number): string {
  const { seeds, virtualMs, faults, violation } = totals;
  const speed = Math.round(virtualMs / 1000 / seconds);
  const digest = totals.digest.map((half) => (half >>> 0).toString(16).padStart(8, '0')).join('');
  const rows: (readonly [string, string])[] = [
    ['seeds', withCommas(seeds)],
    ['virtual hours', (virtualMs / 3_600_000).toFixed(3)],
    ['seconds', `${seconds.toFixed(1)}, ${withCommas(speed)} times faster than real time`],
    ['elections', withCommas(totals.elections)],
    ['commits', `${withCommas(totals.commits)} entries, ${withCommas(totals.commands)} commands`],
    ['reads', withCommas(totals.reads)],
    ['messages', withCommas(totals.messages)],
    ...faultKinds.map((kind) => [kind, withCommas(faults[kind])] as const),
    ['digest', digest],
    ['violations', violation === null ? '0' : `1, seed ${violation}`],
  ];
  return rows.map(([name, value]) => `${name.padEnd(16)}${value}\n`).join('');
}

/** Independent of the locale, unlike `toLocaleString`. */
function withCommas(number: number): string {
  return String(number).replace(/\B(?=(\d{3})+$)/g, ',');
}

function describeViolation(violation: Violation, run: SimulationOptions): string {
  const { rule, reproduction, history, decisions, diagram } = violation;
  const { seed, nodes = 3, steps, faults = faultKinds } = run;
  const command = [`rxraft simulate --seed ${seed} --nodes ${nodes}`];
  if (steps !== undefined) command.push(`--steps ${steps}`);
  if (faults.length === 0) command.push('--faults none');
  else if (faults.length < faultKinds.length) command.push(`--faults ${faults.join()}`);
  return [
    `VIOLATION, seed ${seed}: ${rule}`,
    `to reproduce: ${command.join(' ')}`,
    `The shortest history found has ${reproduction.steps} steps with faults, ` +
      `${decisions.length} faults and requests, and ${history.length} events. Its end:`,
    ...['', diagram, '', ''],
  ].join('\n');
}
