import { expect, it } from 'vitest';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';

it('oneOf also chooses null and undefined', () => {
  const random = Random.of(1, 1);
  const chosen = Array.from({ length: 50 }, () => random.oneOf('a', null, undefined));
  expect(new Set(chosen)).toEqual(new Set(['a', null, undefined]));
});
