import { expect, it } from 'vitest';
import { noLoad } from '../../../../adapters/node/server/dashboard/summaries.js';
import { Samples } from '../../../../adapters/node/server/dashboard/page/charts.js';

it('adds the rates of successful requests of all nodes, however often each has reported', () => {
  const samples = new Samples();
  samples.onLoad('a', { ...noLoad, elapsedMs: 300, answered: 90, failed: 80 });
  samples.onLoad('a', { ...noLoad, elapsedMs: 300, answered: 5 });
  samples.onLoad('b', { ...noLoad, elapsedMs: 300, answered: 30 });
  samples.take(1000);
  expect(samples.list).toMatchObject([{ at: 1000, rate: 25 + 100 }]);
});
