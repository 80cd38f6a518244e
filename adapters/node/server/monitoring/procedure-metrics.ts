/** The metrics of an app's code, by kind and name. They are read only when they are collected. */
import type { Registry } from 'prom-client';
import { Counter, Gauge } from 'prom-client';
import type { ProcedureFigures } from '../../replica/procedure-figures.js';

type Metric = readonly [name: string, help: string, read: (of: ProcedureFigures) => number | null];

const metrics: readonly Metric[] = [
  ['calls_total', 'Runs of the code on this node.', ({ total }) => total.calls],
  ['refusals_total', 'Runs that refused their caller or input.', ({ total }) => total.refusals],
  ['faults_total', 'Runs that threw, or reached a limit.', ({ total }) => total.faults],
  ['run_seconds_total', 'Total time of the runs.', ({ total }) => total.totalMs / 1000],
  ['records_read_total', 'Records that the runs have read.', ({ total }) => total.recordsRead],
  [
    'longest_run_seconds',
    'The longest run of the last five to ten minutes.',
    ({ recent }) => recent.longestMs / 1000,
  ],
  ['subscribers', 'Open subscriptions on this node.', ({ subscribers }) => subscribers],
];

export function addProcedureMetrics(
  registry: Registry,
  procedures: () => readonly ProcedureFigures[],
): void {
  for (const [name, help, read] of metrics) {
    const collect = function (this: Counter | Gauge): void {
      this.reset();
      for (const each of procedures()) {
        const value = read(each);
        if (value !== null) this.inc({ kind: each.kind, name: each.name }, value);
      }
    };
    const Type = name.endsWith('_total') ? Counter : Gauge;
    const labelNames = ['kind', 'name'];
    new Type({ name: `rxraft_app_${name}`, help, labelNames, registers: [registry], collect });
  }
}
