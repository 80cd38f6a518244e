/**
 * Measures the operator in `loop` beside hashicorp/raft. Each contender has three processes with
 * synced logs, and its callers run in the process of the leader.
 */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freeAddresses, nodeProcess } from '../cluster/node-process.js';
import { inFolder } from '../cluster/part.js';
import type { Context, Part } from '../part.js';
import { hashicorpSetups } from '../peers/hashicorp.js';
import { alternate } from '../rounds.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import { median } from '../statistics.js';
import type { Round, Setup } from './cluster.js';
import { Cluster } from './cluster.js';
import type { Kind } from './worker.js';

/** The commands in flight, and the aimed rate relative to the best setup of hashicorp/raft. */
const cases = [
  { inFlight: 1, least: 0.8 },
  { inFlight: 16, least: 2 },
  { inFlight: 256, least: 2.5 },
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

/** Compares the first contender with each of the others. */
async function measure(
  clusters: readonly Cluster[],
  { inFlight, least }: (typeof cases)[number],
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
    { rounds, warmUp: 2 },
    (round) => progress(`${title}, round ${round} of ${rounds}`),
  );
  const [own, ...others] = clusters.map(({ setup }, at) => ({
    ...setup,
    values: rates[at] ?? [],
    p99Ms: median((measured[at] ?? []).slice(-rounds).map((round) => round.p99Ms)),
  }));
  const rivals = others.filter(({ isRival }) => isRival);
  const best = rivals.sort((a, b) => median(b.values) - median(a.values))[0];
  return others.map((other) => {
    const more = { p99Ms: own?.p99Ms ?? NaN, baselineP99Ms: other.p99Ms };
    const aim = other === best && { aim: { of: 'ratio' as const, least } };
    const heading = { part: 'libraries', case: title, unit: 'perSecond' as const, more, ...aim };
    return rowOf(heading, own?.values ?? [], other);
  });
}
