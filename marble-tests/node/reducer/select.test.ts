/** `select` with a path: what it emits, and how many lookups that takes. */
import * as fc from 'fast-check';
import { List, OrderedMap, Range } from 'immutable';
import type { Observable } from 'rxjs';
import { BehaviorSubject, concat, NEVER, take } from 'rxjs';
import { afterEach, describe, expect, expectTypeOf, it, vi } from 'vitest';
import { diffKeys } from '../../../adapters/node/reducer/changed-keys.js';
import { selectFrom } from '../../../adapters/node/reducer/select.js';
import { marbles } from '../../marbles.js';

afterEach(() => vi.restoreAllMocks());

function selecting<State>(initial: State) {
  const state$ = new BehaviorSubject(initial);
  return { state$, select: selectFrom(state$, () => state$.value) };
}

function valuesOf<T>(value$: Observable<T>): T[] {
  const values: T[] = [];
  value$.subscribe((value) => values.push(value));
  return values;
}

const numbers = (size: number) => OrderedMap(Range(0, size).map((n): [number, number] => [n, n]));

it('a path that an earlier subscriber of the state selects has the new value at once', () => {
  const { state$, select } = selecting({ a: 1, b: 1 });
  const seen: number[][] = [];
  state$.subscribe(({ b }) => b === 2 && seen.push(valuesOf(select('b'))));
  const others = valuesOf(select('a'));
  state$.next({ a: 2, b: 2 });
  expect([seen, others]).toEqual([[[2]], [1, 2]]);
});

it('a path can end with the size of a set, or the length of bytes', () => {
  const { select } = selecting({ set: new Set([1]), bytes: new Uint8Array(2) });
  expect([valuesOf(select('set', 'size')), valuesOf(select('bytes', 'length'))]).toEqual([
    [1],
    [2],
  ]);
});

describe('a path', () => {
  const states: Record<string, Record<string, string>> = {
    s: { a: 'p' },
    t: { a: 'p', b: 'x' },
    u: { a: 'q' },
    v: {},
  };

  it.each(['|', '#'])('emits its changes, and ends like the state: %s', (end) =>
    marbles((m) => {
      const state$ = m.hot(` -s-t-u-v-${end}`, states);
      const expected = `     -p---q-n-${end}`;
      const values = { p: 'p', q: 'q', n: undefined };
      m.expect(selectFrom(state$)('a')).toBeObservable(expected, values);
    })(),
  );

  it(
    'shares the subscription to the state, and gives a late subscriber the current value',
    marbles((m) => {
      const state$ = m.cold('  s-t---u', states);
      const select = selectFrom(state$);
      m.expect(select('a'), '  ^----!').toBeObservable('p');
      m.expect(select('b'), '  ---^---!').toBeObservable('---x--n', { x: 'x', n: undefined });
      m.expect(select('a'), '  ---------^-!').toBeObservable('---------p');
      m.expect(state$).toHaveSubscriptions(['^------!', '---------^-!']);
    }),
  );

  it.each<[string, unknown, unknown, unknown]>([
    ['an object', { a: 1 }, 'a', 1],
    ['an object with the key get', { get: 1 }, 'get', 1],
    ['an inherited property', {}, 'toString', undefined],
    ['an array', [5, 6], 1, 6],
    ['a Map', new Map([['a', 1]]), 'a', 1],
    ['an OrderedMap', OrderedMap({ a: 1 }), 'a', 1],
    ['a List', List([5, 6]), 1, 6],
    ['null', null, 'a', undefined],
  ])('looks into %s', (_, part, key, value) => {
    const { state$, select } = selecting<{ part?: Map<unknown, unknown> }>({});
    const values = valuesOf(select('part', key));
    state$.next({ part: part as never });
    expect(values.at(-1)).toBe(value);
  });

  it('has the new value when a subscriber of another path selects it', () => {
    const { state$, select } = selecting({ a: 0, b: { c: 0 } });
    select('b', 'c').subscribe();
    const values = valuesOf(concat(select('a').pipe(take(2)), select('b', 'c')));
    state$.next({ a: 1, b: { c: 2 } });
    state$.next({ a: 1, b: { c: 3 } });
    expect(values).toEqual([0, 1, 2, 3]);
  });

  it('is typed', () => {
    interface State {
      readonly users: OrderedMap<string, { readonly name: string }>;
      readonly stock: Readonly<Record<string, number>>;
      readonly log: readonly string[];
    }
    const select = selectFrom<State>(NEVER);
    expectTypeOf(select('log')).toEqualTypeOf<Observable<readonly string[]>>();
    expectTypeOf(select('log', 0)).toEqualTypeOf<Observable<string | undefined>>();
    expectTypeOf(select('stock', 'tea')).toEqualTypeOf<Observable<number | undefined>>();
    expectTypeOf(select('users', 'a', 'name')).toEqualTypeOf<Observable<string | undefined>>();
    // @ts-expect-error: the state has no such key.
    expect(valuesOf(select('orders'))).toEqual([]);
    // @ts-expect-error: the keys of the map are texts.
    expect(valuesOf(select('users', 1))).toEqual([]);
  });
});

it('a subscriber that is added after many changes gets the next change', () => {
  const { state$, select } = selecting(numbers(5000));
  select(1).subscribe();
  for (let value = 0; value < 100; value += 1) state$.next(state$.value.set(2, value));
  const values = valuesOf(select(2));
  state$.next(state$.value.set(2, 100));
  expect(values).toEqual([99, 100]);
});

describe('1,000 subscribers of an OrderedMap', () => {
  const records = numbers(5000);

  function subscribed() {
    const { state$, select } = selecting({ records, other: 0 });
    const subscriptions = [...Range(0, 1000)].map((key) => select('records', key).subscribe());
    const get = vi.spyOn(Object.getPrototypeOf(records) as typeof records, 'get');
    const lookupsFor = (next: typeof records): number => {
      get.mockClear();
      state$.next({ records: next, other: 1 });
      return get.mock.calls.length;
    };
    return { subscriptions, lookupsFor };
  }

  it.each([
    ['another part changes', records, 0],
    ['other keys change', records.set(2000, 0).set(-1, 0).delete(3000), 0],
    ['two of their keys change', records.set(1, 0).delete(2).set(2000, 0), 2],
    ['a snapshot replaces the map', numbers(5000), 1000],
  ])('cost lookups only for what may differ: %s', (_, next, lookups) => {
    expect(subscribed().lookupsFor(next)).toBe(lookups);
  });

  it('cost nothing after they have unsubscribed', () => {
    const { subscriptions, lookupsFor } = subscribed();
    for (const each of subscriptions.slice(1)) each.unsubscribe();
    expect(lookupsFor(numbers(5000))).toBe(1);
  });
});

describe('the changed keys of an OrderedMap', () => {
  type Numbers = OrderedMap<number, number>;
  const key = fc.nat(1100);
  const change = fc.oneof(
    fc.tuple(key, fc.nat(2)).map((entry) => (map: Numbers) => map.set(...entry)),
    key.map((each) => (map: Numbers) => map.delete(each)),
    key.map((count) => (map: Numbers) => map.deleteAll(map.keySeq().take(count))),
    fc.nat(70).map((count) => (map: Numbers) => map.deleteAll(map.keySeq().reverse().take(count))),
    key.map((size) => (map: Numbers) => map.merge(numbers(size))),
    fc.constant((map: Numbers) => map.reverse()),
  );

  it('include each key whose value differs', async () => {
    const steps = fc.array(fc.array(change, { maxLength: 3 }), { maxLength: 8 });
    await fc.assert(
      fc.property(fc.constantFrom(0, 31, 33, 1055, 1057), steps, (size, batches) => {
        let before = numbers(size);
        for (const batch of batches) {
          const after = batch.reduce((map, each) => each(map), before);
          const keys = diffKeys(before, after, Infinity);
          const isMissed = (n: number) => before.get(n) !== after.get(n) && keys?.has(n) === false;
          expect([...before.keys(), ...after.keys()].filter(isMissed)).toEqual([]);
          before = after;
        }
      }),
    );
  });

  const map = numbers(3);
  const like = (fields: object): unknown => Object.assign(Object.create(map) as object, fields);
  const withTail = (_tail: unknown) => like({ _list: { _root: null, _tail } });

  it.each([
    ['too many have changed', map, map.set(0, 9).set(1, 9).set(2, 9)],
    ['a key is an object', map, OrderedMap<unknown, number>(map).set(new Date(0), 1)],
    ['the maps have other private fields', like({ _list: undefined }), map],
    ['their lists have other fields', like({ _list: { root: [] } }), map],
    ['their trees have other fields', withTail({ items: [1] }), withTail({ items: [2] })],
    ['the entries are elsewhere', withTail(null), withTail(null)],
    ['the entries do not explain the size', withTail(null), withTail({ array: [[0, 0]] })],
  ])('are unknown if %s', (_, before, after) => {
    expect(diffKeys(before, after, 2)).toBeNull();
  });
});

it('does not take the data of a client for an OrderedMap', () => {
  const forged = (value: number) => ({
    '@@__IMMUTABLE_MAP__@@': true,
    size: 1,
    color: value,
    _list: { _root: { array: [['other', value]] }, _tail: null },
  });
  const { state$, select } = selecting(forged(1));
  const colors = valuesOf(select('color'));
  state$.next(forged(2));
  expect(colors).toEqual([1, 2]);
});
