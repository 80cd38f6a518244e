import * as fc from 'fast-check';
import { beforeEach, expect, it } from 'vitest';
import { OrderedMap } from '../../../adapters/data/store/engine/ordered-map.js';
import { fieldsOf } from '../../../adapters/data/store/record.js';
import { Sorter, sortLimits } from '../../../adapters/data/store/sorter.js';
import { fields, name } from './records-acceptance.js';

beforeEach(() => {
  const usual = { ...sortLimits };
  Object.assign(sortLimits, { runBytes: 200, chunkBytes: 60, mergedRuns: 4 });
  return () => void Object.assign(sortLimits, usual);
});

it('sorts any keys, and leaves nothing in its tree', async () => {
  const key = fc.string({ unit: fc.constantFrom('\0', 'a', '\xff', 'long'.repeat(60)) });
  const property = fc.property(fc.uniqueArray(key, { maxLength: 100, size: 'max' }), (keys) => {
    const scratch = new OrderedMap();
    const sorter = new Sorter(scratch, '#');
    const recordOf = (each: string) => fields(each, each.length % 3, each.length);
    for (const each of keys) sorter.add(recordOf(each));
    expect([...sorter.sorted()].flat().map(fieldsOf)).toEqual([...keys].sort().map(recordOf));
    expect(scratch.size).toBe(0);
  });
  await fc.assert(property, { numRuns: 30 });
});

it('holds only a chunk of each merged run in memory, however many runs there are', () => {
  const scratch = new OrderedMap();
  const sorter = new Sorter(scratch, '#');
  let storedBytes = 0;
  scratch.listeners.add((_, old, value) => {
    storedBytes += (value?.length ?? 0) - (old ? fieldsOf(old).value.length : 0);
  });
  for (let n = 0; n < 1000; n += 1) sorter.add(fields(name((n * 617) % 1000), 2));
  let [leftBytes, mostBytes] = [1000 * 30, 0];
  for (const records of sorter.sorted()) {
    leftBytes -= 30 * records.length;
    mostBytes = Math.max(mostBytes, leftBytes - storedBytes);
  }
  expect([leftBytes, mostBytes]).toEqual([0, 4 * 60]);
});
