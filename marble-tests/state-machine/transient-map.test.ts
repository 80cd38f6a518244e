/** A TransientMap behaves like a Map. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { TransientMap } from '../../adapters/state-machine/transient-map.js';

it('has the entries of a Map after any changes', () => {
  const change = fc.tuple(fc.constantFrom('set', 'set', 'delete', 'clear'), fc.nat(3));
  fc.assert(
    fc.property(fc.array(change, { minLength: 100 }), (changes) => {
      const [map, reference] = [new TransientMap<number, number>(), new Map<number, number>()];
      for (const [at, [method, key]] of changes.entries()) {
        for (const each of [map, reference]) each[method](key, at);
        expect([...map]).toEqual([...reference]);
      }
    }),
    { numRuns: 20 },
  );
});
