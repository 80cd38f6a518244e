/**
 * Measures `loop` and `replica` beside hashicorp/raft. Each contender has three processes with
 * synced logs, and its callers run in the process of node `a`. The contenders take turns,
 * and after each round all three nodes must have applied each command.
 */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freeAddresses, nodeProcess } from '../cluster/node-process.js';
import { inFolder } from '../cluster/part.js';
import type { Context, Part } from '../part.js';
import { hashicorpSetups } from '../peers/hashicorp.js';
import { alternate } from '../rounds.js';
import type { Baseline, Row } from '../row.js';
import { rowOf } from '../row.js';
import { median } from '../statistics.js';
import type { Round, Setup } from './cluster.js';
import { Cluster } from './cluster.js';
import type { CommandKind } from './commands.js';
import type { Wiring } from './worker.js';

interface Workload {
  readonly name: string;
  readonly kind: CommandKind;
  /** The first one is compared with each setup of hashicorp/raft. */
  readonly wirings: readonly Wiring[];
  readonly inFlight: readonly number[];
  /** The earlier rounds of our setups, whose rate rises while V8 compiles them. */
  readonly warmUp: number;
}

const doors: readonly Wiring[] = ['direct', 'scheduled', 'onLeader', 'onFollower'];

const workloads: readonly Workload[] = [
  { name: 'orders', kind: 'order', wirings: doors, inFlight: [256, 1], warmUp: 6 },
  {
    name: 'texts of 128 bytes',
    kind: 'text',
    wirings: [...doors, 'relayed', 'floor'],
    inFlight: [256],
    warmUp: 6,
  },
  { name: 'texts of 16 kB', kind: 'largeText', wirings: doors, inFlight: [256], warmUp: 3 },
];

const wiringNames: Record<Wiring, string> = {
  direct: 'loop',
  scheduled: 'loop with turnScheduler',
  onLeader: 'replica',
  onFollower: 'replica on a follower',
  relayed: 'loop through the relay',
  floor: 'floor, without Raft',
};

const roundMs = 1000;
const maxRounds = 7;

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

function ownSetup(wiring: Wiring): Setup {
  const command = [process.execPath, pathOf('worker.js'), wiring] as const;
  return { name: wiringNames[wiring], command, isRival: false };
}

export const librariesPart: Part = {
  name: 'libraries',
  about: 'loop and replica on three processes with synced logs, beside hashicorp/raft',
  run: (context) =>
    inFolder(async (programs) => {
      const rivals = hashicorpSetups(programs, context);
      const rows: Row[] = [];
      for (const each of workloads) {
        rows.push(...(await inFolder((folder) => runWorkload(each, rivals, folder, context))));
      }
      return rows;
    }),
};

/** Starts new clusters, so that the logs of only one workload are on the disk at a time. */
async function runWorkload(
  { name, kind, wirings, inFlight, warmUp }: Workload,
  rivals: readonly Setup[],
  folder: string,
  context: Context,
): Promise<Row[]> {
  const setups = [...wirings.map(ownSetup), ...rivals];
  const [address = '', ...free] = await freeAddresses(1 + 3 * setups.length);
  const relayArgs = [pathOf('../../adapters/cli/main.js'), 'relay', '--listen', address];
  const relay = wirings.includes('relayed') ? nodeProcess(process.execPath, relayArgs) : null;
  const clusters = setups.map(
    (setup, at) => new Cluster(setup, kind, join(folder, `${at}`), [...free.splice(0, 3), address]),
  );
  try {
    context.progress(`${name}, warm-up`);
    const own = clusters.filter(({ setup }) => !setup.isRival);
    const ms = roundMs * context.effort.share;
    await alternate(
      own.map((each) => async () => (await each.load(inFlight[0] ?? 1, ms)).perSecond),
      { rounds: 0, warmUp },
    );
    const rows: Row[] = [];
    for (const each of inFlight) rows.push(...(await measure(clusters, name, each, context)));
    return rows;
  } finally {
    await Promise.all(clusters.map((each) => each.stop()));
    relay?.kill();
    await relay?.ended;
  }
}

interface Result extends Setup, Baseline {
  readonly p99Ms: number;
}

/** Compares our setups with the best one of hashicorp/raft, and the first also with its others. */
async function measure(
  clusters: readonly Cluster[],
  name: string,
  inFlight: number,
  { effort, progress }: Context,
): Promise<Row[]> {
  const title = `${name}, ${inFlight} in flight`;
  const rounds = Math.min(effort.rounds, maxRounds);
  const measured = clusters.map((): Round[] => []);
  const rates = await alternate(
    clusters.map((each, at) => async () => {
      const round = await each.load(inFlight, roundMs * effort.share);
      measured[at]?.push(round);
      return round.perSecond;
    }),
    { rounds, warmUp: 1 },
    (round) => progress(`${title}, ${round === 0 ? 'warm-up' : `round ${round} of ${rounds}`}`),
  );
  const results = clusters.map(({ setup }, at) => ({
    ...setup,
    values: rates[at] ?? [],
    p99Ms: median((measured[at] ?? []).slice(-rounds).map((round) => round.p99Ms)),
  }));
  const [best, ...slower] = results
    .filter(({ isRival }) => isRival)
    .sort((a, b) => median(b.values) - median(a.values));
  const row = (own: Result, rival?: Result): Row => {
    const more = { p99Ms: own.p99Ms, ...(rival && { baselineP99Ms: rival.p99Ms }) };
    const heading = { part: 'libraries', case: `${title}, ${own.name}`, more };
    return rowOf({ ...heading, unit: 'perSecond' }, own.values, rival);
  };
  return results.flatMap((each, at) => {
    if (at > 0) return each.isRival ? [] : [row(each, best)];
    return [row(each, best), ...slower.map((rival) => row(each, rival))];
  });
}
