/** A large array of a state has its own methods for copies. Programs see no difference. */
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { freeze, freezeState, freezeUntried } from '../../adapters/codec/freeze.js';

const range = (length = 300) => Array.from({ length }, (_, at) => at);

function outcomeOf(array: readonly unknown[], name: string, args: unknown[]): unknown {
  try {
    return Reflect.apply(Reflect.get(array, name) as () => unknown, array, args);
  } catch (error) {
    return (error as Error).name;
  }
}

describe.each([freeze, freezeState, freezeUntried])('an array of %o', (frozen) => {
  it('has these methods only if it is large, and equals a plain array', () => {
    const [small, large] = [frozen(range(10)), frozen(range())];
    expect([Object.hasOwn(small, 'with'), Object.hasOwn(large, 'with')]).toEqual([false, true]);
    expect(large).toStrictEqual(range());
    expect(isDeepStrictEqual(large, range())).toBe(true);
    expect(() => large.push(1)).toThrow(TypeError);
  });

  it('gives the results and errors of a plain array', async () => {
    const array = frozen(range());
    const odd = fc.constantFrom(undefined, null, NaN, Infinity, -Infinity, 1.5, '7');
    const args = fc.array(fc.oneof(fc.integer({ min: -400, max: 400 }), odd), { maxLength: 3 });
    const name = fc.constantFrom('with', 'toSpliced', 'toReversed', 'slice');
    await fc.assert(
      fc.property(name, args, (method, given) => {
        expect(outcomeOf(array, method, given)).toStrictEqual(outcomeOf(range(), method, given));
      }),
    );
  });

  it('may be behind a Proxy that binds its methods', () => {
    const get = (target: object, key: PropertyKey): unknown => {
      const value: unknown = Reflect.get(target, key);
      return typeof value === 'function' ? value.bind(target) : value;
    };
    expect(new Proxy<number[]>(frozen(range()), { get }).slice(1)).toEqual(range().slice(1));
  });

  it('lets a draft read only the items of its slice', () => {
    const array = frozen(range(1000));
    const get = vi.fn((_: unknown, key: PropertyKey): unknown => Reflect.get(array, key));
    const draft = new Proxy<number[]>([], { get, has: (_, key) => key in array });
    expect(draft.slice(0, 100)).toEqual(range(100));
    expect(get.mock.calls.length).toBeLessThan(110);
  });

  it('may be sealed by the program', () => {
    expect(Object.isFrozen(frozen(Object.seal(range())))).toBe(true);
  });
});

it('a slice of an old state keeps its holes, and its subclass', () => {
  const sparse = range();
  Reflect.deleteProperty(sparse, 5);
  expect(5 in freezeUntried(sparse).slice()).toBe(false);
  class List extends Array<number> {}
  expect(freezeUntried(List.from(range())).slice()).toBeInstanceOf(List);
});
