/**
 * Measures what `--record` costs. Two clusters of the same program differ by more than that. So one
 * cluster switches its recording on and off, and each period is compared with its two neighbours.
 */
import { join } from 'node:path';
import type { Part } from '../part.js';
import type { Row } from '../row.js';
import { smallValues } from './load.js';
import { inFolder } from './part.js';
import { isRecorded, periodAt, periodMs } from './record-periods.js';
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
          const puts = new Map<number, number>();
          const onAnswer = (): void => {
            const period = periodAt(Date.now() - writeMs);
            puts.set(period, (puts.get(period) ?? 0) + 1);
          };
          const seconds = 180 * effort.share;
          await cluster.load({ ...smallValues, work: 'put', clients, seconds, onAnswer });
          rows.push(rowOfPeriods(name, puts));
        }
        return rows;
      } finally {
        cluster.stop();
      }
    }),
};

function rowOfPeriods(name: string, puts: ReadonlyMap<number, number>): Row {
  const count = (period: number): number => puts.get(period) ?? 0;
  const [first, last] = [Math.min(...puts.keys()), Math.max(...puts.keys())];
  // Compilers warm up at the beginning, and the last period is not complete.
  const skipped = Math.ceil((last - first) / 20) + 1;
  const periods = Array.from(
    { length: last - first - skipped - 1 },
    (_, at) => first + skipped + at,
  )
    .filter(isRecorded)
    .map((period) => ({ on: count(period), off: (count(period - 1) + count(period + 1)) / 2 }));
  const mean = (of: (each: { on: number; off: number }) => number): number =>
    periods.reduce((sum, each) => sum + of(each), 0) / periods.length;
  const [on, off] = [mean((each) => each.on), mean((each) => each.off)];
  const variance = mean((each) => (each.on - each.off - (on - off)) ** 2);
  const perSecond = 1000 / periodMs;
  return {
    ...{ part: 'record', case: name, unit: 'perSecond', value: on * perSecond, ratio: on / off },
    baseline: { name: 'off', value: off * perSecond },
    aim: { of: 'ratio', least: 0.97 },
    more: { 'standard error, %': (100 * Math.sqrt(variance / periods.length)) / off },
  };
}
