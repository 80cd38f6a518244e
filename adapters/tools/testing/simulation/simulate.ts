/** Runs a simulated cluster from a seed: see `simulate`. */
import type { Returning } from '../../../state-machine/internal.js';
import type { Store } from '../../../storage/index.js';
import type { Application, Put, Registers } from './application.js';
import { registers } from './application.js';
import type { ClusterPlan } from './cluster.js';
import { SimulatedCluster } from './cluster.js';
import type { SimulatedDiskOptions } from './disk.js';
import type { FaultCounts, FaultKind } from './faults.js';
import { faultKinds } from './faults.js';
import type { Core } from './node.js';
import { Violation } from './violation.js';

export interface SimulationOptions<
  State = Registers,
  Command = Put,
  Result = number,
> extends Partial<Application<State, Command, Result>> {
  /** An integer. The same seed and options give the same run, on every machine and Node version. */
  readonly seed: number;
  /** Initial voters: 1 to 7. Two more nodes can be added during the run. Default 3. */
  readonly nodes?: number;
  /** Events before the faults end. Default 200 for each of `nodes`. */
  readonly steps?: number;
  /** Faults to inject. Default: all. */
  readonly faults?: readonly FaultKind[];
  /** Names of faults and requests to leave out: see `Violation.reproduction`. */
  readonly without?: readonly string[];
  /** Replaces `raft`, or wraps it: `(config, turn) => pipe(raft(config, turn), yours)`. */
  readonly core?: Core;
  /** Replaces the store in memory. Called at each start of a node. It can't use real I/O. */
  readonly openStore?: (place: SimulatedDiskOptions) => Store<Uint8Array, Uint8Array>;
  /** How many more runs may be used to shorten the history of a violation. Default 200. */
  readonly shrinkRuns?: number;
}

export interface SimulationReport {
  readonly seed: number;
  readonly steps: number;
  readonly virtualMs: number;
  readonly elections: number;
  /** Committed log entries. */
  readonly commits: number;
  /** Applied commands. */
  readonly commands: number;
  readonly reads: number;
  readonly messages: number;
  /** How writes, reads and membership changes ended. */
  readonly outcomes: {
    readonly done: number;
    readonly notApplied: number;
    readonly unknown: number;
    readonly failed: number;
  };
  readonly faults: Readonly<FaultCounts>;
  /** A hash of all events: equal if and only if two runs were equal. */
  readonly digest: string;
}

/**
 * Runs a cluster in virtual time: the real `raft`, `loop`, clock and state machine, on a simulated
 * network and disks with faults. After each event it checks the invariants of Raft (Figure 3 of the
 * paper), and that clients see linearizable results: no write is lost or applied twice. Then the
 * faults end for a majority, and the cluster must elect a leader, commit, converge, and answer
 * every request.
 *
 *     await simulate({ seed: 1 });
 *     await simulate({ seed: 1, reducer, initialState, command: (random) => random.below(10) });
 *
 * Rejects with a `Violation` if an invariant is broken. Its history is recorded by repeating the
 * run, and shortened by further runs with fewer steps and faults.
 */
export async function simulate<
  State = Registers,
  Command = Put,
  Result = number,
  Returned extends { readonly result: unknown } = { readonly result: Result },
>(
  options: SimulationOptions<State, Command, Result | Returned['result']> &
    Partial<Returning<State, Command, Returned>>,
): Promise<SimulationReport> {
  const plan = planOf(options);
  // Recording the history takes about a quarter more time, so only a repetition does it.
  const result = await runOnce({ ...plan, keepsHistory: false });
  if (!(result instanceof Violation)) return result;
  const recorded = await runOnce(plan);
  if (!(recorded instanceof Violation)) {
    const { rule, reproduction, history, decisions, digest } = result;
    const text = `${rule}: not in a second run, so the run depends on more than its seed`;
    throw new Violation(text, reproduction, history, decisions, digest);
  }
  const run = (change: Change) => runOnce({ ...plan, ...change });
  throw await shorten(recorded, options.shrinkRuns ?? 200, run);
}

function planOf<State, Command, Result>(
  options: SimulationOptions<State, Command, Result>,
): ClusterPlan<State, Command, Result> {
  const { seed, nodes = 3, steps = 200 * nodes, faults = faultKinds, without = [] } = options;
  for (const [field, value] of Object.entries({ seed, nodes, steps })) {
    if (!Number.isSafeInteger(value) || value < 0) {
      throw new RangeError(`${field} must be an integer from 0, got ${value}`);
    }
  }
  if (nodes < 1 || nodes > 7) throw new RangeError(`nodes must be from 1 to 7, got ${nodes}`);
  return {
    seed,
    nodes,
    steps,
    faults,
    without,
    keepsHistory: true,
    application: applicationOf(options),
    core: options.core ?? null,
    openStore: options.openStore ?? null,
  };
}

function applicationOf<State, Command, Result>(
  options: SimulationOptions<State, Command, Result>,
): Application<State, Command, Result> {
  const { reducer, initialState, command, invariant } = options;
  if (reducer !== undefined && initialState !== undefined && command !== undefined) {
    return { reducer, initialState, command, ...(invariant === undefined ? {} : { invariant }) };
  }
  if (reducer !== undefined || initialState !== undefined || command !== undefined) {
    throw new TypeError('give reducer, initialState and command together, or none of them');
  }
  return registers as unknown as Application<State, Command, Result>;
}

async function runOnce<State, Command, Result>(
  plan: ClusterPlan<State, Command, Result>,
): Promise<SimulationReport | Violation> {
  const cluster = new SimulatedCluster(plan);
  await cluster.run();
  const { world, operations, stepsTaken, violation, network } = cluster;
  const { history, decisions, checker, time } = world;
  const { seed, nodes, without } = plan;
  const digest = history.digest.text;
  if (violation !== null) {
    const reproduction = { seed, nodes, steps: Math.min(stepsTaken, plan.steps), without };
    const { lines } = history;
    const end = lines.findIndex((line) => line.mark === '!') + 1;
    return new Violation(violation, reproduction, lines.slice(0, end), decisions.taken, digest);
  }
  const { reads, ...outcomes } = operations.counts;
  return {
    seed,
    steps: stepsTaken,
    virtualMs: time.now,
    elections: checker.elections,
    commits: checker.commits.lastIndex,
    commands: operations.applied,
    reads,
    outcomes,
    messages: network.messages,
    faults: decisions.counts,
    digest,
  };
}

interface Change {
  readonly steps?: number;
  readonly without?: readonly string[];
}

/**
 * Finds a shorter history that breaks the same invariant, with at most `runs` runs: fewer steps
 * first, then fewer faults and requests. Leaving one out hardly changes the rest of the run,
 * because each draws its random numbers from its own stream.
 */
async function shorten(
  first: Violation,
  runs: number,
  run: (change: Change) => Promise<SimulationReport | Violation>,
): Promise<Violation> {
  let best = first;
  let left = runs;
  const hasRunsLeft = (): boolean => left > 0;
  const attempt = async (change: Change): Promise<boolean> => {
    if (!hasRunsLeft()) return false;
    left -= 1;
    const { steps, without } = best.reproduction;
    const result = await run({ steps, without, ...change });
    if (!(result instanceof Violation) || invariantOf(result) !== invariantOf(best)) return false;
    best = result;
    return true;
  };
  const removeSteps = async (): Promise<void> => {
    for (let cut = best.reproduction.steps; cut >= 1; cut = Math.floor(cut / 2)) {
      while (best.reproduction.steps >= cut) {
        if (!(await attempt({ steps: best.reproduction.steps - cut }))) break;
      }
    }
  };
  /** Delta debugging: leaves out large groups first, then smaller ones. */
  const removeDecisions = async (): Promise<void> => {
    let size = Math.ceil(best.decisions.length / 2);
    while (size >= 1 && hasRunsLeft()) {
      let isShorter = false;
      for (let start = 0; start < best.decisions.length && hasRunsLeft();) {
        const without = [
          ...best.reproduction.without,
          ...best.decisions.slice(start, start + size),
        ];
        if (await attempt({ without })) isShorter = true;
        else start += size;
      }
      if (!isShorter || size > 1) size = size === 1 ? 0 : Math.ceil(size / 2);
    }
  };
  await removeSteps();
  await removeDecisions();
  await removeSteps();
  return best;
}

/** The part of a rule that does not depend on node names and indexes. */
function invariantOf({ rule }: Violation): string {
  return /^\([^)]*\)/.exec(rule)?.[0] ?? rule.replace(/\d+/g, '');
}
