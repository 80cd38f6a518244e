/** Our histogram against the one of prom-client. */
import fc from 'fast-check';
import { Histogram, Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { DurationHistogram } from '../../../adapters/server/monitoring/duration-histogram.js';

const buckets = [0.5, 1, 2];
const values = fc.array(
  fc.tuple(fc.constantFrom(0, 0.5, 0.75, 1, 2, 3), fc.constantFrom('read', 'a "quoted" label')),
);

it.each([undefined, 'type'])('prints the text of prom-client (label: %s)', async (labelName) => {
  await fc.assert(
    fc.asyncProperty(values, async (list) => {
      const [ours, theirs] = [new Registry(), new Registry()];
      const [name, help, labelNames] = ['time', 'The time.', labelName ? [labelName] : []];
      const histogram = new DurationHistogram(name, help, buckets, labelName).registerIn(ours);
      const reference = new Histogram({ name, help, buckets, labelNames, registers: [theirs] });
      for (const [seconds, label] of list) {
        histogram.record(seconds, labelName && label);
        reference.observe(labelName ? { [labelName]: label } : {}, seconds);
      }
      expect(await ours.metrics()).toBe(await theirs.metrics());
    }),
  );
});
