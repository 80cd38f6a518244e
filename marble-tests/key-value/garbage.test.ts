/** When a node of the store starts a garbage collection. */
import { expect, it, vi } from 'vitest';
import { GarbageSchedule, startCollection } from '../../adapters/key-value/garbage.js';
import { memoryInUse } from '../memory.js';

it.each([
  ['few commands', 9, 1 << 20, 0],
  ['many bytes', 70, 1 << 20, 2],
  ['many short commands', 250_000, 30, 2],
])('collections for %s', (_, commands, bytes, expected) => {
  const collect = vi.fn();
  const schedule = new GarbageSchedule(collect);
  const command = new Uint8Array(bytes);
  for (let count = 1; count <= commands; count += 1) schedule.onApplied(command);
  expect(collect).toHaveBeenCalledTimes(expected);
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
