/** Generates small histories of one key with arbitrary results, of which many are faulty. */
import * as fc from 'fast-check';
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';

/** Few values and times, so that operations overlap. */
export const randomHistory: fc.Arbitrary<Operation[]> = (() => {
  const value = fc.constantFrom('a', 'b', 'c');
  const there = fc.oneof({ weight: 3, arbitrary: value }, fc.constant(null));
  const outcome = fc.constantFrom('ok', 'ok', 'ok', 'unknown', 'fail');
  const operation = fc
    .record({
      op: fc.constantFrom('put', 'get', 'get', 'cas', 'delete'),
      value,
      there,
      expected: there,
      call: fc.nat(9),
      duration: fc.nat(5),
      outcome,
      tells: fc.boolean(),
    })
    .map((each): Operation => {
      const { op, call, expected } = each;
      const timed = { client: 1, key: 'x', call, return: call + each.duration };
      const base = { ...timed, op, outcome: each.outcome } as Operation;
      if (op === 'delete') return each.tells ? { ...base, expected } : base;
      if (op === 'get') return { ...base, result: each.there };
      if (op === 'put') return { ...base, value: each.value };
      const cas = { ...base, value: each.value, expected };
      return base.outcome === 'fail' && each.tells ? { ...cas, result: each.there } : cas;
    });
  return fc.array(operation, { minLength: 1, maxLength: 6 });
})();
