/** When a node of the store starts a garbage collection. */
import { Subject } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { fullCollectionsDue, youngCollectionTrigger } from '../../adapters/key-value/garbage.js';
import { collectYoung, startCollection } from '../../adapters/server/monitoring/collect.js';
import { memoryInUse } from '../memory.js';

it.each([
  [2, 1 << 20, 0],
  [7, 1 << 20, 2],
  [50_000, 200, 0],
])('%i commands of %i bytes start %i young collections', async (commands, bytes, expected) => {
  const collect = vi.fn();
  const onApplied = youngCollectionTrigger(collect);
  const command = new Uint8Array(bytes);
  for (let count = 1; count <= commands; count += 1) onApplied(command);
  await new Promise(setImmediate);
  expect(collect).toHaveBeenCalledTimes(expected);
});

it.each([
  ['after each growth of about 5 MiB', [30, 33, 36, 39, 42], '--x-x'],
  ['after a growth from the lowest use', [30, 20, 26], '--x'],
  ['after a greater growth if much is in use', [1000, 1030, 1040], '--x'],
])('a full collection is due %s', (_, periodsMiB, expected) => {
  const bytes$ = new Subject<number>();
  const diagram = periodsMiB.map(() => '-');
  let period = 0;
  bytes$.pipe(fullCollectionsDue(3)).subscribe(() => (diagram[period] = 'x'));
  for (const lowest of periodsMiB) {
    // Young garbage comes and goes.
    for (const young of [16 * period, 0, 80]) bytes$.next((lowest + young) * 2 ** 20);
    period += 1;
  }
  expect(diagram.join('')).toBe(expected);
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
