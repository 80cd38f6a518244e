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
  for (const state of states) size.add(state);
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
  size.onCommand(4e6);
  size.refresh();
  size.onCommand(2e6);
  expect(megabytes()).toBe(6);
  vi.runAllTimers();
  expect(megabytes()).toBe(7);
});

it('waits 20 times the duration of a measurement before the next one', () => {
  const { size, states } = start(9);
  for (let ms = 0; ms < 200; ms += 1) {
    size.refresh();
    vi.advanceTimersByTime(1);
  }
  expect(states[0]?.snapshot).toHaveBeenCalledTimes(2);
});

it('counts a state that can not be encoded as unknown', () => {
  const { size, states } = start(1);
  states[0]?.snapshot.mockImplementation(() => {
    throw new TypeError('a function');
  });
  size.refresh();
  expect(size.bytes).toBe(Infinity);
});
