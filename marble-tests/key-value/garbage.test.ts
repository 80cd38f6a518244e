/** When a node of the store starts a garbage collection. */
import { expect, it, vi } from 'vitest';
import {
  collectYoung,
  GarbageSchedule,
  startCollection,
} from '../../adapters/key-value/garbage.js';
import { memoryInUse } from '../memory.js';

it.each([
  ['few commands', 3, 1 << 20, [0, 0]],
  ['many bytes', 9, 1 << 20, [2, 0]],
  ['many short commands', 250_000, 10, [0, 2]],
])('young and full collections for %s', async (_, commands, bytes, expected) => {
  const collect = { young: vi.fn(), full: vi.fn() };
  const schedule = new GarbageSchedule(collect);
  const command = new Uint8Array(bytes);
  for (let count = 1; count <= commands; count += 1) schedule.onApplied(command);
  await new Promise(setImmediate);
  expect([collect.young, collect.full].map(({ mock }) => mock.calls.length)).toEqual(expected);
});

it('a young collection frees new buffers', async () => {
  const buffers = (): number => process.memoryUsage().arrayBuffers;
  await memoryInUse();
  const before = buffers();
  Buffer.allocUnsafeSlow(10 << 20);
  collectYoung();
  // V8 frees buffers on another thread.
  await expect.poll(buffers).toBeLessThan(before + (5 << 20));
});

it('a collection frees what is in the old generation', async () => {
  const onFreed = vi.fn();
  const registry = new FinalizationRegistry(onFreed);
  const log = [new Uint8Array(1000)];
  log.forEach((entry) => registry.register(entry, null, log));
  await memoryInUse();
  log.pop();
  startCollection();
  await expect.poll(() => onFreed, { timeout: 4000 }).toHaveBeenCalled();
  registry.unregister(log);
});

it('a collection does not end a process whose address space is limited', () => {
  const allocate = vi.spyOn(Buffer, 'allocUnsafeSlow').mockImplementationOnce(() => {
    throw new RangeError('Array buffer allocation failed');
  });
  expect(startCollection).not.toThrow();
  allocate.mockRestore();
});
