/** Exports the deletions of an archive, and of one with a tenth of them, in a small heap. */
import { join } from 'node:path';
import { inFolder } from '../cluster/part.js';
import type { Context, Part } from '../part.js';
import { alternate } from '../rounds.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import { fillArchive } from './archives.js';
import { heapMB, runCommand } from './small-heap.js';

const part = 'deletions';
const fewDeletions = 50_000;
const maxRounds = 3;

export const deletionsPart: Part = {
  name: part,
  about: `export --deleted of 50,000 and 500,000 records, in a heap of ${heapMB} MB`,
  run: (context) => inFolder((folder) => measure(folder, context)),
};

async function measure(folder: string, { effort, progress }: Context): Promise<Row[]> {
  const few = 1000 * Math.ceil((fewDeletions * effort.share) / 1000);
  const peaks: [number[], number[]] = [[], []];
  const exports: (() => Promise<number>)[] = [];
  for (const [at, count] of [10 * few, few].entries()) {
    progress(`deleting ${count} records`);
    const home = join(folder, String(count));
    const archive = await fillArchive(home, count, true);
    const summary = `Exported ${count.toLocaleString('en-US')} deletions`;
    const args = ['--deleted', 'accounts', join(home, 'lost.jsonl'), '--from', archive];
    exports.push(async () => {
      const { ms, peakMB } = await runCommand(summary, 'export', ...args);
      peaks[at]?.push(peakMB);
      return ms;
    });
  }
  const rounds = Math.min(effort.rounds, maxRounds);
  const times = await alternate(exports, { rounds, warmUp: 0 }, (at) => progress(`round ${at}`));
  const row = (text: string, unit: 'ms' | 'MB', [many = [], values = []]: number[][]): Row =>
    rowOf({ part, case: `${text}, ${10 * few} deletions`, unit }, many, {
      name: `${few} deletions`,
      values,
    });
  return [row('time', 'ms', times), row('peak memory', 'MB', peaks)];
}
