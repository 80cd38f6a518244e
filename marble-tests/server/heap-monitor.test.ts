/** The decisions of the heap monitor, for a simulated heap of 800 MB. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { HeapRuntime } from '../../adapters/server/monitoring/heap.js';
import { HeapMonitor } from '../../adapters/server/monitoring/heap.js';

class SimulatedHeap implements HeapRuntime {
  readonly limit = 800e6;
  readonly monitor = new HeapMonitor(this);
  private collections = 0;

  constructor(
    public oldMB: number,
    private youngMB = 0,
  ) {}

  usage() {
    return { heap: (this.oldMB + this.youngMB) * 1e6, young: this.youngMB * 1e6, buffers: 0 };
  }

  collectYoung(): void {
    this.youngMB = 0;
  }

  startCollection(): void {
    this.collections += 1;
    setTimeout(() => this.monitor.onCollected(), 50);
  }

  /** Reports a command every 10 ms, and returns the decisions after the last one. */
  commands(count: number, commandMB = 10) {
    const { monitor } = this;
    for (let left = count; left > 0; left -= 1) {
      vi.advanceTimersByTime(10);
      monitor.onCommand(commandMB * 1e6);
    }
    const pendingMB = monitor.pendingLimitBytes / 1e6;
    return { pendingMB, isFull: monitor.isNearlyFull(), collections: this.collections };
  }
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([
  [10, 0, { pendingMB: 200, collections: 0 }],
  [250, 200, { pendingMB: 95, collections: 0 }],
  [250, 400, { pendingMB: 195, collections: 0 }],
  [550, 0, { pendingMB: 26, collections: 1 }],
  [600, 0, { pendingMB: 0, collections: 1 }],
])('%i MB of old objects and %i MB of young garbage: %o', (oldMB, youngMB, expected) => {
  expect(new SimulatedHeap(oldMB, youngMB).commands(3)).toEqual({ ...expected, isFull: false });
});

it('is full from the third collection until memory is freed, and collects less and less often', () => {
  const heap = new SimulatedHeap(600);
  expect(heap.commands(20)).toEqual({ pendingMB: 0, isFull: false, collections: 2 });
  expect(heap.commands(20)).toEqual({ pendingMB: 25, isFull: true, collections: 3 });
  expect(heap.commands(6000)).toEqual({ pendingMB: 25, isFull: true, collections: 18 });
  heap.oldMB = 500;
  expect(heap.commands(1)).toMatchObject({ pendingMB: 70, isFull: false });
});

it.each([
  [310, Infinity, false],
  [330, Infinity, true],
  [500, 130, false],
  [500, 150, true],
])(
  'keeps room for a second state: %i MB used, %d MB of state, full: %s',
  (usedMB, stateMB, isFull) => {
    const heap = new SimulatedHeap(usedMB);
    vi.spyOn(heap.monitor.stateSize, 'refresh').mockReturnValue();
    vi.spyOn(heap.monitor.stateSize, 'bytes', 'get').mockReturnValue(stateMB * 1e6);
    expect(heap.commands(40).isFull).toBe(isFull);
  },
);

it('measures the state only if more than a quarter of the heap is used', () => {
  const areMeasured = [190, 210].map((usedMB) => {
    const heap = new SimulatedHeap(usedMB);
    const refresh = vi.spyOn(heap.monitor.stateSize, 'refresh');
    heap.commands(1);
    return refresh.mock.calls.length > 0;
  });
  expect(areMeasured).toEqual([false, true]);
});

it('is not full while a snapshot keeps old values, and collects when that ends', () => {
  const heap = new SimulatedHeap(600);
  const endSnapshot = heap.monitor.onSnapshotStarted();
  expect(heap.commands(700)).toEqual({ pendingMB: 0, isFull: false, collections: 8 });
  endSnapshot();
  // A later snapshot keeps no old values, so it must not delay commands that shrink the state.
  heap.monitor.onSnapshotStarted();
  expect(heap.commands(1).collections).toBe(9);
  expect(heap.commands(40).isFull).toBe(true);
});

it('is not full because of overwrites that are not measured yet', () => {
  const heap = new SimulatedHeap(550);
  const refresh = vi.spyOn(heap.monitor.stateSize, 'refresh').mockReturnValue();
  heap.monitor.onSettled(200e6);
  expect(heap.commands(100)).toMatchObject({ pendingMB: 0, isFull: false });
  expect(refresh).toHaveBeenLastCalledWith(true);
  refresh.mockRestore();
  expect(heap.commands(1).pendingMB).toBe(26);
});

it('notices that short commands fill the heap', () => {
  const heap = new SimulatedHeap(10);
  heap.commands(1);
  heap.oldMB = 600;
  expect(heap.commands(260, 0.0001).pendingMB).toBe(0);
});

it('unblocks after a collection without any command, as on a follower', () => {
  const heap = new SimulatedHeap(600);
  heap.monitor.onCollected();
  heap.oldMB = 100;
  heap.monitor.onCollected();
  expect(heap.monitor.pendingLimitBytes).toBe(200e6);
});

it.each([
  ['few commands are unmeasured', 400, 10, false],
  ['unmeasured commands may soon block others', 400, 100, true],
  ['the estimate exceeds the used heap anyway', 300, 400, false],
  ['commands are blocked', 330, 400, true],
])('%s (%i MB used, %i MB unmeasured), urgent measurement: %s', (_, usedMB, newMB, isUrgent) => {
  const heap = new SimulatedHeap(usedMB);
  const refresh = vi.spyOn(heap.monitor.stateSize, 'refresh').mockReturnValue();
  heap.monitor.onSettled(newMB * 1e6);
  heap.commands(2);
  expect(refresh).toHaveBeenLastCalledWith(isUrgent);
});

it('confirms a full heap without long delays after a slow measurement', () => {
  const heap = new SimulatedHeap(600);
  const refresh = vi.spyOn(heap.monitor.stateSize, 'refresh').mockReturnValue();
  heap.monitor.onSettled(1e6);
  expect(heap.commands(1000).isFull).toBe(false);
  refresh.mockRestore();
  expect(heap.commands(550).isFull).toBe(true);
});

it('stays full just below the limit', () => {
  const heap = new SimulatedHeap(600);
  heap.commands(40);
  heap.oldMB = 570;
  expect(heap.commands(1).isFull).toBe(true);
});

it('collects every five seconds while a large command does not fit', () => {
  const heap = new SimulatedHeap(500);
  expect(heap.commands(1000).collections).toBe(1);
  expect(heap.commands(1000, 90).collections).toBe(3);
});

it('refuses commands if the heap has filled without large commands', () => {
  const heap = new SimulatedHeap(10);
  heap.commands(1);
  heap.oldMB = 600;
  heap.monitor.onCollected();
  expect(heap.commands(1, 0.001).pendingMB).toBe(0);
});
