/**
 * Measures the operator in `loop` beside hashicorp/raft. Each contender has three processes with
 * synced logs, and its callers run in the process of the leader. The contenders take turns,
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
import type { Kind } from './worker.js';

/**
 * The commands in flight and the
 * unmeasured rounds. The rate of a new Node process rises for ten rounds, while V8 compiles it.
 */
const cases = [
  { inFlight: 1, warmUp: 10 },
  { inFlight: 16, warmUp: 2 },
  { inFlight: 256, warmUp: 2 },
];

const roundMs = 2000;

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

function ownSetup(name: string, kind: Kind): Setup {
  return { name, command: [process.execPath, pathOf('worker.js'), kind], isRival: false };
}

export const librariesPart: Part = {
  name: 'libraries',
  about: 'the operator on three processes with synced logs, beside hashicorp/raft',
  run: (context) =>
    inFolder(async (folder) => {
      const setups = [
        ownSetup('loop', 'direct'),
        ...hashicorpSetups(folder, context),
        ownSetup('loop without announceCommits', 'unannounced'),
        ownSetup('tutorial, through the relay', 'tutorial'),
        ownSetup('floor, without Raft', 'floor'),
      ];
      const [address = '', ...free] = await freeAddresses(1 + 3 * setups.length);
      const program = pathOf('../../adapters/cli/main.js');
      const relay = nodeProcess(process.execPath, [program, 'relay', '--listen', address]);
      const clusters = setups.map(
        (setup, at) => new Cluster(setup, join(folder, `${at}`), [...free.splice(0, 3), address]),
      );
      try {
        const rows: Row[] = [];
        for (const each of cases) rows.push(...(await measure(clusters, each, context)));
        return rows;
      } finally {
        await Promise.all(clusters.map((each) => each.stop()));
        relay.kill();
        await relay.ended;
      }
    }),
};

interface Result extends Setup, Baseline {
  readonly p99Ms: number;
}

/** Compares our setups with the best one of hashicorp/raft, and the first also with its others. */
async function measure(
  clusters: readonly Cluster[],
  { inFlight, warmUp }: (typeof cases)[number],
  { effort: { rounds, share }, progress }: Context,
): Promise<Row[]> {
  const title = `${inFlight} in flight`;
  const measured = clusters.map((): Round[] => []);
  const rates = await alternate(
    clusters.map((each, at) => async () => {
      const round = await each.load(inFlight, roundMs * share);
      measured[at]?.push(round);
      return round.perSecond;
    }),
    { rounds, warmUp },
    (round) => progress(`${title}, round ${round} of ${rounds}`),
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
