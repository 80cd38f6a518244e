/** The estimate of the heap that the states of a process take. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { pack } from '../../../adapters/codec/message-pack.js';
import { StateSize } from '../../../adapters/server/monitoring/state-size.js';

/** Estimated at 1 MB. */
const piece = pack(Array<number>(7575).fill(0));

function start(...pieceCounts: number[]) {
  const size = new StateSize(10e6);
  const states = pieceCounts.map((count) => ({
    snapshot: vi.fn(() => Array<Uint8Array>(count).fill(piece)),
  }));
  for (const state of states) size.track(state);
  return { size, states, megabytes: () => Math.round(size.bytes / 1e6) };
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([
  [[1], 1, 1],
  [[5], Infinity, 5],
  [[5, 3], Infinity, 8],
  [[11], Infinity, Infinity],
])('states of %j MB count as %d at once, and as %d when measured', (counts, atOnce, later) => {
  const { size, megabytes } = start(...counts);
  size.refresh();
  expect(megabytes()).toBe(atOnce);
  vi.runAllTimers();
  expect(megabytes()).toBe(later);
});

it('counts a command until a measurement that began after it has ended', () => {
  const { size, megabytes } = start(5);
  size.addCommandBytes(4e6);
  size.refresh();
  size.addCommandBytes(2e6);
  expect(megabytes()).toBe(6);
  vi.runAllTimers();
  expect(megabytes()).toBe(7);
});

it.each([
  [false, 1, 1000],
  [true, 0, 1000],
  [true, 1, 100],
])(
  'after 50 ms of work, with urgent: %s and %i new bytes, waits %i ms',
  (isUrgent, bytes, delayMs) => {
    const size = new StateSize(10e6);
    const snapshot = vi.fn(() => {
      vi.advanceTimersByTime(50);
      return [piece, piece, piece];
    });
    size.track({ snapshot });
    size.refresh();
    vi.runAllTimers();
    size.addCommandBytes(bytes);
    for (const [ms, calls] of [
      [delayMs - 1, 1],
      [1, 2],
    ] as const) {
      vi.advanceTimersByTime(ms);
      size.refresh(isUrgent);
      expect(snapshot).toHaveBeenCalledTimes(calls);
    }
  },
);

it('counts a state that can not be encoded as unknown', () => {
  const { size, states } = start(1);
  states[0]?.snapshot.mockImplementation(() => {
    throw new TypeError('a function');
  });
  size.refresh();
  expect(size.bytes).toBe(Infinity);
});
