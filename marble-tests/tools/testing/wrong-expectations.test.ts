/** A diagram with a wrong expectation fails. */
import * as immutable from 'immutable';
import { EMPTY, of, scan, Subject } from 'rxjs';
import type { RunHelpers } from 'rxjs/testing';
import { describe, expect, it, vi } from 'vitest';
import { CommandFailed } from '../../../adapters/errors.js';
import { checkEqual } from '../../../adapters/tools/testing/check.js';
import { diagram, record } from '../../../adapters/tools/testing/diagrams.js';

const emits = (actual: unknown, a: unknown) =>
  diagram((m) => m.expectObservable(of(actual)).toBe('(a|)', { a }));

describe('a diagram refuses', () => {
  it('an async function, and does not run it', () => {
    const run = vi.fn();
    // @ts-expect-error: it is async.
    expect(diagram(async () => (await run()) as unknown)).toThrow('must be synchronous');
    expect(run).not.toHaveBeenCalled();
  });

  it('a function that returns a promise, whose rejection it handles', async () => {
    // @ts-expect-error: it returns a promise.
    expect(diagram(() => Promise.reject(new Error('late')))).toThrow('must be synchronous');
    await new Promise((resolve) => setTimeout(resolve));
  });

  it('a generator', () => {
    const test = diagram(function* () {
      yield 1;
    });
    expect(test).toThrow('must be synchronous');
  });

  it('to be the result of a test', async () => {
    const test = async () => diagram(() => undefined);
    await expect(test()).rejects.toThrow('the diagram has not run');
  });

  it.each<[string, (m: RunHelpers) => unknown]>([
    ['expectObservable(…) has no toBe', (m) => m.expectObservable(EMPTY)],
    ['expectSubscriptions(…) has no toBe', (m) => m.expectSubscriptions([])],
    [
      'takes only one toBe',
      (m) => {
        const expectation = m.expectObservable(EMPTY);
        for (const marbles of ['a', '|']) expectation.toBe(marbles);
      },
    ],
  ])('an expectation that is never compared: %s', (text, test) => {
    expect(diagram(test)).toThrow(text);
  });

  it('an expectation after its end', () => {
    let late = (): void => undefined;
    diagram((m) => (late = () => m.expectObservable(EMPTY).toBe('a')))();
    expect(late).toThrow('after the end of its diagram');
  });
});

it('a diagram takes toEqual, a flush, and a function that returns a subscription', () => {
  const test = diagram(({ cold, expectObservable, expectSubscriptions, flush }) => {
    const source$ = cold('-a|');
    expectObservable(source$).toEqual(cold('-a|'));
    const expectation = expectSubscriptions(source$.subscriptions);
    flush();
    expectation.toBe('^-!');
    return EMPTY.subscribe();
  });
  expect(test).not.toThrow();
});

class Money {
  readonly #cents: number;

  constructor(cents: number) {
    this.#cents = cents;
  }

  get cents(): number {
    return this.#cents;
  }

  get negated(): Money {
    return new Money(-this.#cents);
  }
}

class Secret {
  readonly #code: number;

  constructor(code: number) {
    this.#code = code;
  }

  is(code: number): boolean {
    return code === this.#code;
  }
}

const mark = Symbol('mark');
const failure = (fields: object): Error => Object.assign(new Error('no'), fields);
const circular = (n: number): object => {
  const value = { n, self: {} };
  return (value.self = value);
};

it.each<[string, (n: number) => unknown]>([
  ['Maps', (n) => new Map([['a', n]])],
  ['Sets', (n) => new Set([{ n }])],
  ['Dates', (n) => new Date(n === 1 ? NaN : 0)],
  ['bytes', (n) => Uint8Array.of(n)],
  ['ArrayBuffers', (n) => Uint8Array.of(n).buffer],
  ['DataViews', (n) => new DataView(Uint8Array.of(n).buffer)],
  ['RegExps', (n) => new RegExp(String(n))],
  ['URLs', (n) => new URL(`https://example.com/${n}`)],
  ['Headers', (n) => new Headers({ n: String(n) })],
  ['boxed values', (n) => Object(n) as object],
  ['bigints', (n) => (n === 1 ? 1n : 1)],
  ['NaN', (n) => (n === 1 ? NaN : null)],
  ['undefined fields', (n) => (n === 1 ? { a: undefined } : {})],
  ['symbol keys', (n) => ({ [mark]: n })],
  ['circular values', circular],
  ['the names of errors', (n) => (n === 1 ? new Error() : new TypeError())],
  ['the outcomes of errors', (n) => failure({ outcome: n === 1 ? 'failed' : 'unknown' })],
  ['a code that only the expected error has', (n) => failure(n === 1 ? {} : { code: 'full' })],
  ['private fields with getters', (n) => new Money(n)],
  ['classes', (n) => (n === 1 ? new Money(1) : {})],
  ['OrderedMaps', (n) => immutable.OrderedMap({ a: [n] })],
  ['unordered Sets', (n) => immutable.Set([{ n }])],
])('diagram and checkEqual compare %s', (_, make) => {
  expect(emits(make(1), make(1))).not.toThrow();
  expect(emits(make(1), make(2))).toThrow('the stream differs from its diagram');
  expect(() => checkEqual(make(1), make(2), 'wrong')).toThrow('wrong');
});

it.each<[string, (n: number) => unknown]>([
  ['a promise', (n) => Promise.resolve(n)],
  ['a function', (n) => () => n],
  ['a WeakMap', () => new WeakMap()],
  ['an instance that shows no content', (n) => new Secret(n)],
])('%s equals only itself', (_, make) => {
  const value = make(1);
  expect(emits({ value }, { value })).not.toThrow();
  expect(emits({ value }, { value: make(2) })).toThrow('differs');
});

it.each<[string, unknown, unknown]>([
  ['a Buffer', Buffer.of(1), Uint8Array.of(1)],
  ['an error with more fields', failure({ code: 'full' }), new Error('no')],
  ['an error with another cause', new CommandFailed(new Error('no')), new CommandFailed('no')],
  ['a List with another history', immutable.List([0, 1]).shift(), immutable.List([1])],
])('a diagram accepts %s', (_, actual, expected) => {
  expect(emits(actual, expected)).not.toThrow();
});

describe('a value is compared as it was emitted', () => {
  const pushing = scan((all: string[], each: string) => (all.push(each), all), []);

  it('in a diagram', () => {
    const test = (marbles: string) =>
      diagram(({ cold, expectObservable }) => {
        const all$ = cold('ab').pipe(scan((all, each) => (all.push(each), all), [] as string[]));
        expectObservable(all$).toBe(marbles, { x: ['a'], y: ['a', 'b'] });
      });
    expect(test('xy')).not.toThrow();
    expect(test('yy')).toThrow('differs');
  });

  it('in a recording', () => {
    const letter$ = new Subject<string>();
    const recording = record(letter$.pipe(pushing), { now: () => 0, schedule: vi.fn() });
    for (const letter of 'ab') letter$.next(letter);
    expect(() => recording.toBe('(xy)', { x: ['a'], y: ['a', 'b'] })).not.toThrow();
    expect(() => recording.toBe('(yy)', { y: ['a', 'b'] })).toThrow('differs');
  });
});
