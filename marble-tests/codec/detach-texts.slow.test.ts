/** The addon of msgpackr decodes short neighbouring texts as slices of one string. */
import { expect, it } from 'vitest';
import { valueCodec } from '../../adapters/codec/values.js';
import { memoryInUse } from '../memory.js';

const codec = valueCodec<{ readonly text: string }[]>();
const count = 10_000;

it.each([13, 255, 256, 300])('a text of %i characters does not keep its batch', async (length) => {
  const batch = Array.from({ length: 200 }, (_, at) => ({ text: `${at}`.padEnd(length, 'x') }));
  const bytes = codec.encode(batch);
  const before = await memoryInUse();
  const kept = Array.from({ length: count }, () => codec.decode(bytes)[1]?.text);
  const bytesEach = (((await memoryInUse()) - before) * 2 ** 20) / count;
  expect(bytesEach).toBeLessThan(1000);
  expect(kept.at(-1)).toBe(batch[1]?.text);
});
