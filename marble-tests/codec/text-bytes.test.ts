import { expect, it } from 'vitest';
import { textBytes } from '../../adapters/codec/values.js';

it.each(['a', 'ä', '€', '😀', 'a😀'])(
  'textBytes counts repetitions of %s as UTF-8 does',
  (unit) => {
    for (const count of [0, 1, 17, 127, 128, 255, 256, 16_384, 65_537, 200_000]) {
      const text = unit.repeat(count);
      expect(textBytes(text)).toBe(new TextEncoder().encode(text).length);
    }
  },
);
