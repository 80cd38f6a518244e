/** How long a batch waits for the measurement of the state. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { HeapGuard } from '../../adapters/state-machine/memory/heap-guard.js';
import { sharedStateSize } from '../../adapters/state-machine/memory/heap.js';

it.each([
  ['ends after 30 s in one term', 1, true],
  ['begins again when the node leads in a later term', 3, false],
])('the wait for a measurement %s', (_, laterTerm, isReady) => {
  vi.useFakeTimers();
  const mayBeFull = vi.spyOn(sharedStateSize(), 'mayBeFull').mockReturnValue(true);
  let term = 1;
  const guard = new HeapGuard<number, null, readonly number[]>(
    { pack: (commands) => commands, unpack: (batch) => batch },
    { readState: () => null, term: () => term, resume: () => undefined },
  );
  onTestFinished(() => {
    guard.stop();
    mayBeFull.mockRestore();
    vi.useRealTimers();
  });
  guard.start();
  const tip = guard.around({
    run: ({ batch }) => ({ batch, verdicts: new Map() }),
    onCaughtUp: () => undefined,
  });
  expect(tip.isReady?.([{ commands: [1], batch: [1] }])).toBe(false);
  vi.advanceTimersByTime(30_000);
  term = laterTerm;
  expect(tip.isReady?.([{ commands: [1], batch: [1] }])).toBe(isReady);
});
