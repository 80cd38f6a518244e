import { onTestFinished, vi } from 'vitest';
import * as duties from '../../../adapters/node/replica/duties/duty.js';
import { randomOf } from '../../../adapters/tools/testing/storage-model.js';

/** Until the end of the test, each node starts its duties in another order. */
export function shuffleDuties(seed: number) {
  const random = randomOf(seed);
  const { alongside } = duties;
  const spy = vi.spyOn(duties, 'alongside').mockImplementation((node, all) => {
    const drawn = all.map((duty) => ({ duty, place: random() })).sort((a, b) => a.place - b.place);
    return alongside(
      node,
      drawn.map(({ duty }) => duty),
    );
  });
  onTestFinished(() => spy.mockRestore());
  return spy;
}
