/** The state of an app's triggers, by name. It is read only when the metrics are collected. */
import type { Registry } from 'prom-client';
import { Gauge } from 'prom-client';
import type { TriggerStatus } from '../../replica/node-status.js';

type Read = (trigger: TriggerStatus) => number | boolean | undefined;

const metrics: readonly (readonly [name: string, help: string, read: Read])[] = [
  [
    'active',
    '1 if the trigger has begun, and has no pass left.',
    ({ phase }) => phase === 'active',
  ],
  ['missed_changes', '1 if its table has changed without it.', (each) => each.hasMissed],
  ['pass_failing', '1 while its pass fails at a record.', ({ pass }) => pass?.hasFailed === true],
  ['pass_done_records', 'Records that its pass has done.', ({ pass }) => pass?.done],
  ['pass_records', 'All records of its pass.', ({ pass }) => pass?.total],
];

export function addTriggerMetrics(
  registry: Registry,
  triggers: () => readonly TriggerStatus[],
): void {
  for (const [name, help, read] of metrics) {
    new Gauge({
      name: `rxraft_app_trigger_${name}`,
      help,
      labelNames: ['name', 'table'],
      registers: [registry],
      collect(): void {
        this.reset();
        for (const trigger of triggers()) {
          const value = read(trigger);
          if (value === undefined) continue;
          this.set({ name: trigger.name, table: trigger.table }, Number(value));
        }
      },
    });
  }
}
