/** When the id of an event may have the mark of its history. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { markSupport } from '../../adapters/key-value/http/event-id.js';

it('marks begin when no older member responds, and asking ends when all are new', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const statuses = [{}, null, { readsMarks: true }];
  const ask = vi.fn(async () => statuses.splice(0, 1));
  const readsMarks = markSupport(ask);
  const answers = [];
  for (let round = 0; round < 5; round += 1) {
    answers.push(await readsMarks());
    await vi.advanceTimersByTimeAsync(5000);
  }
  expect(answers).toEqual([false, false, true, true, true]);
  expect(ask).toHaveBeenCalledTimes(3);
});
