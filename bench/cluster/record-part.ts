/**
 * Measures what `--record` costs. Two clusters of the same program differ by about as much, so this
 * compares many new pairs of clusters, and reports the mean of their ratios.
 */
import { join } from 'node:path';
import type { Part } from '../part.js';
import type { Row } from '../row.js';
import type { Start } from './part.js';
import { compare, withClients } from './part.js';
import { rxraftCluster } from './rxraft.js';

const recording: Start = (folder) =>
  rxraftCluster(folder, 'recording', { flagsOf: (id) => ['--record', join(folder, id)] });

const plain: Start = (folder) => rxraftCluster(folder);

export const recordPart: Part = {
  name: 'record',
  about: 'puts with --record on all nodes, beside puts without',
  run: async (context) => {
    const cases = [1, 64].map((clients) => withClients(clients, {}));
    const effort = { rounds: Math.min(context.effort.rounds, 10), warmUp: 2, share: 0.5 };
    const pairs: Row[][] = [];
    while (pairs.length < context.effort.rounds) {
      // Each cluster starts first in half of the pairs.
      const isSwapped = pairs.length % 2 === 1;
      const starts = isSwapped ? [plain, recording] : [recording, plain];
      const rows = await compare({ ...context, effort }, 'record', starts, cases);
      pairs.push(isSwapped ? rows.map(inverse) : rows);
    }
    return cases.map(({ name }) =>
      meanRow(
        name,
        pairs.flat().filter((row) => row.case === name),
      ),
    );
  },
};

function inverse({ value, baseline, ratio = NaN, ...row }: Row): Row {
  return { ...row, value: baseline?.value ?? NaN, baseline: { name: '', value }, ratio: 1 / ratio };
}

function meanRow(name: string, rows: readonly Row[]): Row {
  const mean = (of: (row: Row) => number | undefined): number =>
    rows.reduce((sum, row) => sum + (of(row) ?? NaN), 0) / rows.length;
  const ratio = mean((row) => row.ratio);
  const variance = mean((row) => ((row.ratio ?? NaN) - ratio) ** 2);
  return {
    ...{ part: 'record', case: name, unit: 'perSecond', value: mean((row) => row.value), ratio },
    baseline: { name: 'rxraft', value: mean((row) => row.baseline?.value) },
    aim: { of: 'ratio', least: 0.97 },
    more: { 'standard error of the ratio, %': 100 * Math.sqrt(variance / (rows.length - 1)) },
  };
}
