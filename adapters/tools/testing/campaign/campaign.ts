/** A campaign: one simulation for each of many seeds, on one or more threads, with their totals. */
import { once } from 'node:events';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import type { FaultCounts, FaultKind } from '../simulation/faults.js';
import { faultKinds, noFaults } from '../simulation/faults.js';
import type { SimulationOptions, SimulationReport } from '../simulation/simulate.js';
import { simulate } from '../simulation/simulate.js';
import { Violation } from '../simulation/violation.js';

/** Plain data, which threads can receive. */
export interface Campaign {
  readonly firstSeed: number;
  readonly seeds: number;
  /** Null: the default of `simulate`. */
  readonly steps: number | null;
  /** Cluster sizes. Successive seeds take them in turn. */
  readonly nodes: readonly number[];
  readonly faults: readonly FaultKind[];
}

export interface Totals {
  seeds: number;
  virtualMs: number;
  elections: number;
  commits: number;
  commands: number;
  reads: number;
  messages: number;
  faults: FaultCounts;
  /** Two integers of 32 bits. They do not depend on the order of the runs. */
  digest: [number, number];
  /** The lowest seed that broke an invariant. */
  violation: number | null;
}

/** Options that threads can't receive, because they are functions. */
export type CustomParts = Pick<SimulationOptions, 'core' | 'openStore'>;

/** The options of one run of a campaign. */
export function runOf({ steps, faults, nodes }: Campaign, seed: number): SimulationOptions {
  const size = nodes[seed % nodes.length] ?? 3;
  return { seed, nodes: size, faults, ...(steps === null ? {} : { steps }) };
}

/** Ends early with the first violation. */
export async function runCampaign(
  campaign: Campaign,
  parts: CustomParts = {},
  onProgress: (totals: Totals) => void = () => undefined,
): Promise<Totals> {
  const totals = noTotals();
  const end = campaign.firstSeed + campaign.seeds;
  for (let seed = campaign.firstSeed; seed < end && totals.violation === null; seed += 1) {
    try {
      addReport(totals, await simulate({ ...runOf(campaign, seed), ...parts, shrinkRuns: 0 }));
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      totals.seeds += 1;
      totals.violation = seed;
    }
    onProgress(totals);
  }
  return totals;
}

const seedsPerTask = 100;

/** Marks the threads of this file: it may itself be loaded within a thread of another program. */
const threadName = 'rxraft simulate';

/**
 * Like `runCampaign`, on several threads. After a violation the totals also count seeds that other
 * threads had begun. Works only in the built package, because threads run this file as JavaScript.
 */
export async function runParallelCampaign(
  campaign: Campaign,
  threads: number,
  onProgress: (totals: Totals) => void,
): Promise<Totals> {
  const totals = noTotals();
  const end = campaign.firstSeed + campaign.seeds;
  let next = campaign.firstSeed;
  const runThread = async (): Promise<void> => {
    const worker = new Worker(new URL(import.meta.url), {
      workerData: threadName,
      // Runs leave much garbage: a larger young generation is collected less often.
      resourceLimits: { maxYoungGenerationSizeMb: 64 },
    });
    while (next < end && totals.violation === null) {
      const firstSeed = next;
      next = Math.min(end, next + seedsPerTask);
      worker.postMessage({ ...campaign, firstSeed, seeds: next - firstSeed });
      // Rejects if the thread fails.
      const [part] = (await once(worker, 'message')) as [Totals];
      addTotals(totals, part);
      onProgress(totals);
    }
    await worker.terminate();
  };
  await Promise.all(Array.from({ length: threads }, runThread));
  return totals;
}

if (!isMainThread && workerData === threadName) {
  // Clients reject many requests with errors, and most of the cost of an error is its stack.
  Error.stackTraceLimit = 0;
  parentPort?.on('message', (campaign: Campaign) => {
    void runCampaign(campaign).then((totals) => parentPort?.postMessage(totals));
  });
}

function noTotals(): Totals {
  return {
    seeds: 0,
    virtualMs: 0,
    elections: 0,
    commits: 0,
    commands: 0,
    reads: 0,
    messages: 0,
    faults: noFaults(),
    digest: [0, 0],
    violation: null,
  };
}

function addReport(totals: Totals, report: SimulationReport): void {
  // An odd factor for each seed: equal runs must not cancel each other out.
  const half = (digits: string): number => Math.imul(parseInt(digits, 16), 2 * report.seed + 1);
  const digest: [number, number] = [half(report.digest.slice(0, 8)), half(report.digest.slice(8))];
  addTotals(totals, { ...report, seeds: 1, digest, violation: null });
}

function addTotals(totals: Totals, more: Readonly<Totals>): void {
  totals.seeds += more.seeds;
  totals.virtualMs += more.virtualMs;
  totals.elections += more.elections;
  totals.commits += more.commits;
  totals.commands += more.commands;
  totals.reads += more.reads;
  totals.messages += more.messages;
  for (const kind of faultKinds) totals.faults[kind] += more.faults[kind];
  totals.digest = [totals.digest[0] ^ more.digest[0], totals.digest[1] ^ more.digest[1]];
  const both = [totals.violation, more.violation].filter((each) => each !== null);
  totals.violation = both.length === 0 ? null : Math.min(...both);
}
