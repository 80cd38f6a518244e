/**
 * Measures what `--record` and `select` cost. Two clusters of the same program differ by more than
 * that. So one cluster switches the feature on and off, and each period is compared with its two
 * neighbours.
 */
import { join } from 'node:path';
import type { Part } from '../part.js';
import type { Row } from '../row.js';
import type { ClusterContender } from './contender.js';
import type { Load } from './load.js';
import { smallValues } from './load.js';
import { inFolder } from './part.js';
import { isEnabledPeriod, periodAt, periodMs } from './periods.js';
import { programs, rxraftCluster } from './rxraft.js';

const probe = new URL('record-probe.js', import.meta.url).href;

/** A node writes its recording just after the end of a period. That counts for this period. */
const writeMs = 10;

export const recordPart: Part = {
  name: 'record',
  about: 'puts while all nodes record, beside puts while they do not',
  run: ({ effort, progress }) =>
    inFolder(async (folder) => {
      const cluster = await rxraftCluster(folder, 'recording', {
        program: ['--import', probe, ...programs.keyValue],
        flagsOf: (id) => ['--record', join(folder, id)],
      });
      try {
        const rows: Row[] = [];
        for (const clients of [1, 64]) {
          const name = clients === 1 ? '1 client' : `${clients} clients`;
          progress(name);
          const load = {
            ...smallValues,
            work: 'put',
            clients,
            seconds: 180 * effort.share,
          } as const;
          rows.push(rowOfPeriods('record', name, await answersByPeriod(cluster, load, writeMs)));
        }
        return rows;
      } finally {
        cluster.stop();
      }
    }),
};

const selections = [
  { name: 'by key', flag: '--subscribers=1000' },
  { name: 'by function', flag: '--selectors=1000' },
];

export const selectPart: Part = {
  name: 'select',
  about: 'commands for a million records, with 1,000 subscribers on each node and without',
  run: async ({ effort, progress }) => {
    const keys = 1_000_000 * effort.share;
    const seconds = 90 * effort.share;
    const rows: Row[] = [];
    for (const { name, flag } of selections) {
      progress(name);
      const answers = await inFolder(async (folder) => {
        const flagsOf = (): string[] => [`--records=${keys}`, flag];
        const cluster = await rxraftCluster(folder, 'select', {
          program: programs.replica,
          flagsOf,
        });
        const load = { ...smallValues, work: 'dispatch', clients: 64, keys, seconds } as const;
        return answersByPeriod(cluster, load).finally(() => cluster.stop());
      });
      rows.push(rowOfPeriods('select', name, answers));
    }
    return rows;
  },
};

/** An answer within the first `delayMs` of a period counts for the period before. */
async function answersByPeriod(
  cluster: ClusterContender,
  load: Load,
  delayMs = 0,
): Promise<Map<number, number>> {
  const answers = new Map<number, number>();
  const onAnswer = (): void => {
    const period = periodAt(Date.now() - delayMs);
    answers.set(period, (answers.get(period) ?? 0) + 1);
  };
  await cluster.load({ ...load, onAnswer });
  return answers;
}

function rowOfPeriods(part: string, name: string, answers: ReadonlyMap<number, number>): Row {
  const count = (period: number): number => answers.get(period) ?? 0;
  const [first, last] = [Math.min(...answers.keys()), Math.max(...answers.keys())];
  // Compilers warm up at the beginning, and the last period is not complete.
  const skipped = Math.ceil((last - first) / 20) + 1;
  const periods = Array.from(
    { length: last - first - skipped - 1 },
    (_, at) => first + skipped + at,
  )
    .filter(isEnabledPeriod)
    .map((period) => ({ on: count(period), off: (count(period - 1) + count(period + 1)) / 2 }));
  const mean = (of: (each: { on: number; off: number }) => number): number =>
    periods.reduce((sum, each) => sum + of(each), 0) / periods.length;
  const [on, off] = [mean((each) => each.on), mean((each) => each.off)];
  const variance = mean((each) => (each.on - each.off - (on - off)) ** 2);
  const perSecond = 1000 / periodMs;
  return {
    part,
    case: name,
    unit: 'perSecond',
    value: on * perSecond,
    ratio: on / off,
    baseline: { name: 'off', value: off * perSecond },
    more: { 'standard error, %': (100 * Math.sqrt(variance / periods.length)) / off },
  };
}
