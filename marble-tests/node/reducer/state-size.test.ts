/** The budget of a reducer counts its own state, not the other memory of the program. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { fits } from '../../../adapters/state-machine/memory/budget.js';
import { StateSize } from '../../../adapters/state-machine/memory/state-size.js';

/** Each takes 1 MB. */
const text = 'x'.repeat(1e6);
const records = Array(15_625).fill({ id: 1, done: false });
const bytes = new Uint8Array(1e6);

/** The heap has 100 MB, so the budget is 40 MB, less 10 MB for the node. */
function start(stateMB: number, heapMB: number, buffersMB = 0, piece: unknown = text) {
  const usage = { heap: heapMB * 1e6, young: 0, buffers: buffersMB * 1e6 };
  const size = new StateSize(100e6, () => ({ ...usage }));
  const state = {
    stateMB,
    read: vi.fn((): unknown => Array(state.stateMB).fill(piece)),
    get versions(): { state: unknown } {
      return { state: state.read() };
    },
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
  ['a small state beside buffers', 1, 15, 900, text, 1, 0],
  ['a small state beside objects', 1, 75, 0, text, 1, 1],
  ['small records beside an older cache', 20, 60, 0, records, 20, 0],
  ['each reference to a text', 100, 20, 0, text, 100, 0],
  ['a state of bytes', 200, 5, 900, bytes, 200, 0],
])('measures %s', (_, estimate, heap, buffers, piece, expected, warnings) => {
  const { size, state, measuredMB } = start(estimate, heap, buffers, piece);
  expect(measuredMB(1000)).toBe(expected);
  expect(size.mayBeFull()).toBe(false);
  expect(state.warn).toHaveBeenCalledTimes(warnings);
});

it('does not measure in a small process', () => {
  expect(start(5, 7).state.read).not.toHaveBeenCalled();
});

it('adds the states of a process', () => {
  const { size, state, measuredMB } = start(5, 30);
  size.track(state);
  expect(measuredMB(1000)).toBe(10);
});

it('does not count garbage or a new cache', () => {
  const { size, usage, measuredMB } = start(20, 25);
  Object.assign(usage, { heap: 70e6, buffers: 900e6 });
  vi.advanceTimersByTime(1);
  size.budget();
  expect(size.mayBeFull()).toBe(false);
  expect(measuredMB()).toBe(20);
});

it('does not count a cache that grows together with the state', () => {
  const { size, state, usage, measuredMB } = start(5, 10, 0, records);
  for (const stateMB of [10, 15, 20]) {
    [state.stateMB, usage.heap] = [stateMB, 3e6 * stateMB];
    size.onCollected();
    expect([measuredMB(1000), size.budget().maxBytes]).toEqual([stateMB, 30e6]);
  }
  expect(state.warn).not.toHaveBeenCalled();
});

it('lowers the limit while the heap is nearly exhausted, but not for a small state', () => {
  const { size, usage, measuredMB } = start(20, 25);
  const limits = [77e6, 95e6, 25e6].map((heap) => {
    usage.heap = heap;
    size.onCollected();
    expect(measuredMB(1000)).toBe(20);
    return Math.round(size.budget().maxBytes / 1e6);
  });
  expect(limits).toEqual([15, 4, 30]);
});

it.each([
  ['parts of long texts', Array(70).fill(text.slice(0, 20)), text, false],
  ['short texts', Array(70).fill(text.slice(0, 20)), text.slice(0, 20), true],
  ['numbers, after long texts', records, text, true],
])('in a nearly exhausted heap, judges a small state of %s', (_, piece, body, hasRoom) => {
  const { size, measuredMB } = start(1, 78, 0, piece);
  size.onCommand({ body });
  measuredMB(1000);
  expect(fits(size.budget())).toBe(hasRoom);
});

it('notices growth without large commands, and shrinking, both without a collection', () => {
  const { size, state, usage, measuredMB } = start(20, 25);
  [state.stateMB, usage.heap] = [45, 50e6];
  expect(measuredMB()).toBe(45);
  [state.stateMB, usage.heap] = [1, 5e6];
  size.onCommand(null);
  expect(measuredMB()).toBe(1);
});

it('counts commands as growth until a measurement that began after them has ended', () => {
  const { size, state, measuredMB } = start(20, 60);
  state.read.mockImplementationOnce(() => {
    const slow = {
      get part() {
        return void vi.advanceTimersByTime(10);
      },
    };
    return [slow, Array(20).fill(records)];
  });
  size.onCommand(Array(15).fill(text));
  size.budget();
  size.onCommand(Array(15).fill(text));
  vi.runAllTimers();
  expect(size.mayBeFull()).toBe(true);
  expect(measuredMB(20)).toBe(20);
  expect(size.mayBeFull()).toBe(false);
});

it('limits pending commands to the free heap', () => {
  const limits = [5, 70, 90].map((heap) => start(1, heap).size.pendingLimitBytes);
  expect(limits).toEqual([25e6, 10e6, 100e6 / 32]);
});

it('takes the heap for the size of a state that can not be encoded', () => {
  const { state, measuredMB } = start(1, 30);
  const circle: unknown[] = [];
  circle.push(circle);
  state.read.mockReturnValue(circle);
  expect(measuredMB(1000)).toBe(30);
});

it('measures again at once when a state has stopped', () => {
  const { size, state, measuredMB } = start(45, 50);
  size.untrack(state);
  expect([size.isMeasured, measuredMB(), size.isMeasured]).toEqual([false, 0, true]);
});
