/** The budget of a reducer counts its own state, not the other memory of the program. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { pack } from '../../../adapters/codec/message-pack.js';
import { StateSize } from '../../../adapters/server/monitoring/state-size.js';

/** Each is estimated at 1 MB. */
const text = new Uint8Array(pack('x'.repeat(500_000)));
const records = new Uint8Array(pack(Array(1450).fill({ a: 1 })));
const bytes = new Uint8Array(pack(new Uint8Array(1e6)));

/** The heap has 100 MB, so the budget is 40 MB. The node adds 10 MB to the estimate. */
function start(estimateMB: number, heapMB: number, buffersMB = 0, piece = text) {
  const usage = { heap: heapMB * 1e6, young: 0, buffers: buffersMB * 1e6 };
  const size = new StateSize(100e6, () => ({ ...usage }));
  const state = {
    estimateMB,
    snapshot: vi.fn((): Uint8Array[] => Array<Uint8Array>(state.estimateMB).fill(piece)),
    warn: vi.fn(),
  };
  size.track(state);
  const measuredMB = (afterMs = 1): number => {
    vi.advanceTimersByTime(afterMs);
    size.budget();
    vi.runAllTimers();
    return Math.round(size.budget().bytes / 1e6);
  };
  size.onCollected();
  measuredMB();
  return { size, state, usage, measuredMB };
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([
  ['a small state beside buffers', 1, 15, 900, text, 11, 0],
  ['a small state beside objects', 1, 75, 0, text, 11, 1],
  ['an estimate above the heap', 100, 20, 0, text, 20, 0],
  ['a state of bytes', 200, 5, 900, bytes, 200, 0],
])('measures %s', (_, estimate, heap, buffers, piece, expected, warnings) => {
  const { size, state, measuredMB } = start(estimate, heap, buffers, piece);
  expect(measuredMB(1000)).toBe(expected);
  expect(size.mayBeFull).toBe(false);
  expect(state.warn).toHaveBeenCalledTimes(warnings);
});

it('does not measure in a small process', () => {
  expect(start(5, 9).state.snapshot).not.toHaveBeenCalled();
});

it('adds the states of a process', () => {
  const { size, state, measuredMB } = start(5, 30);
  size.track(state);
  expect(measuredMB(1000)).toBe(20);
});

it('does not count garbage or a new cache', () => {
  const { size, usage, measuredMB } = start(90, 20);
  Object.assign(usage, { heap: 70e6, buffers: 900e6 });
  vi.advanceTimersByTime(1);
  size.budget();
  expect(size.mayBeFull).toBe(false);
  expect(measuredMB()).toBe(20);
});

it('does not count a cache that survives collections', () => {
  const { size, usage, measuredMB } = start(90, 20);
  for (const heap of [50e6, 50e6, 20e6]) {
    usage.heap = heap;
    size.onCollected();
    expect(measuredMB(1000)).toBe(20);
  }
});

it.each([
  ['beside an older cache', 0, 40, 55, 25],
  ['up to a full state beside a cache', 0, 40, 75, 45],
  ['that a collection sees before a measurement', 90, 20, 45, 45],
])('counts growth %s', (_, estimate, heap, grownHeap, expected) => {
  const { size, state, usage, measuredMB } = start(estimate, heap, 0, records);
  [state.estimateMB, usage.heap] = [315, grownHeap * 1e6];
  size.onCollected();
  measuredMB(1000);
  size.onCollected();
  expect(measuredMB()).toBe(expected);
});

it('notices growth without large commands, and shrinking, both without a collection', () => {
  const { size, state, usage, measuredMB } = start(90, 20);
  [state.estimateMB, usage.heap] = [215, 50e6];
  expect(measuredMB()).toBe(45);
  state.estimateMB = 40;
  size.onSettled(32);
  expect(measuredMB()).toBe(10);
});

it('counts commands as growth until a measurement that began after them has ended', () => {
  const { size, state, measuredMB } = start(20, 60);
  state.snapshot.mockImplementationOnce(() => {
    vi.advanceTimersByTime(10);
    return Array<Uint8Array>(20).fill(text);
  });
  size.onSettled(20e6);
  size.budget();
  size.onSettled(20e6);
  vi.runAllTimers();
  expect(size.mayBeFull).toBe(true);
  expect(measuredMB(20)).toBe(30);
  expect(size.mayBeFull).toBe(false);
});

it('limits pending commands to the free heap', () => {
  const limits = [5, 70, 90].map((heap) => start(1, heap).size.pendingLimitBytes);
  expect(limits).toEqual([25e6, 10e6, 100e6 / 32]);
});

it('takes the heap for the size of a state that can not be encoded', () => {
  const { state, measuredMB } = start(1, 30);
  state.snapshot.mockImplementation(() => {
    throw new TypeError('a function');
  });
  expect(measuredMB(1000)).toBe(30);
});
