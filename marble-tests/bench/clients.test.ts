import { expect, it, onTestFinished, vi } from 'vitest';
import { runClients, smallValues } from '../../bench/cluster/load.js';

it('measures a round whose first answer comes after its end', async () => {
  let now = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now);
  onTestFinished(() => clock.mockRestore());
  const ask = (): Promise<void> => {
    now += 2000;
    return Promise.resolve();
  };
  const measured = await runClients(ask, { ...smallValues, work: 'put', clients: 1, seconds: 1 });
  expect(measured.p50Ms).toBe(2000);
});
