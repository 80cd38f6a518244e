/** The hooks under StrictMode. This test runs within a page. */
import { act, createElement } from 'react';
import { hydrateRoot } from 'react-dom/client';
import { firstValueFrom, of, Subject, timer, map } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  skip,
  useCommand,
  useLastValue,
  usePreloadedQuery,
  useQuery,
} from '../../adapters/data/app/client/react.js';
import { Refused } from '../../adapters/data/app/wire/errors.js';
import { fakeApi, mount, pass, useFakeTimers } from './mount.js';

const loading = { isLoading: true };
const error = new Refused('taken');

function mountRows() {
  const rows = { a: new Subject<number>(), b: new Subject<number>() };
  const query = vi.fn(({ row }: { row: 'a' | 'b' }) => rows[row]);
  return { rows, query, ...mount((row: 'a' | 'b') => useQuery(query, { row }), 'a') };
}

it('keeps its subscription for an equal input, and ends it with the component', () => {
  const { rows, query, render, last, unmount } = mountRows();
  expect(last()).toEqual(loading);
  query.mockClear();
  act(() => rows.a.next(1));
  render('a');
  expect(last()).toEqual({ value: 1, isLoading: false });
  expect(query).not.toHaveBeenCalled();
  unmount();
  expect(rows.a.observed).toBe(false);
});

it('never shows the value of an earlier input, even when that input returns', () => {
  const { rows, render, renders } = mountRows();
  act(() => rows.a.next(1));
  renders.length = 0;
  for (let turn = 0; turn < 30; turn += 1) render(turn % 2 === 0 ? 'b' : 'a');
  expect(renders.filter(({ isLoading }) => !isLoading)).toEqual([]);
  expect([rows.a.observed, rows.b.observed]).toEqual([true, false]);
});

it('shows the error of a query until the input changes', () => {
  const { rows, render, last } = mountRows();
  act(() => rows.a.error(error));
  expect(last()).toEqual({ error, isLoading: false });
  render('b');
  act(() => rows.b.next(2));
  expect(last()).toEqual({ value: 2, isLoading: false });
});

it('refuses a query that is a new function in each render', () => {
  const useInline = (): unknown => useQuery(() => new Subject());
  expect(() => mount(useInline, 0).render(1)).toThrow('useQuery(api.query.name, input)');
});

it('shows a value that comes at once', () => {
  const query = (value: number) => of(value);
  const { render, last } = mount((value: number) => useQuery(query, value), 1);
  render(2);
  expect(last().value).toBe(2);
});

it('is pending until all commands have settled, and keeps an error until the next one', async () => {
  const [first$, second$] = [new Subject<number>(), new Subject<number>()];
  const { last } = mount(
    () => useCommand((result$: Subject<number>) => firstValueFrom(result$)),
    0,
  );
  act(() => [first$, second$].forEach((result$) => void last().run(result$)));
  await act(async () => first$.error(error));
  expect(last()).toMatchObject({ isPending: true, error });
  await act(async () => second$.next(1));
  expect(last()).toMatchObject({ isPending: false, error });
  act(() => void last().run(second$));
  expect(last()).toMatchObject({ isPending: true, error: undefined });
});

describe('an input that changes often', () => {
  const echo = (input: number) => timer(20).pipe(map(() => input));

  it('gets an error and one warning if it is the time of the render', async () => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    useFakeTimers();
    const { last } = mount(() => useQuery(echo, Date.now()), 0);
    await pass(5000);
    expect(last()).toMatchObject({ isLoading: false, error: { code: 'rxraft/invalid' } });
    expect(warn.mock.calls).toEqual([[expect.stringContaining('an equal input')]]);
  });

  it.each([5, 20, 50])(
    'may be typed every %i ms, in one render with the last answer',
    async (ms) => {
      useFakeTimers();
      const { render, last } = mount((input: number) => useQuery(echo, input), 0);
      for (let input = 1; input <= 100; input += 1) {
        act(() => {
          vi.advanceTimersByTime(ms);
          render(input);
        });
      }
      await pass(1000);
      expect(last().value).toBe(100);
    },
  );

  it('may change together with 30 answers in a row', async () => {
    useFakeTimers();
    const { render, last } = mount((input: number) => useQuery(echo, input), 0);
    for (let input = 1; input <= 30; input += 1) {
      act(() => {
        vi.advanceTimersByTime(200);
        render(input);
      });
    }
    await pass(1000);
    expect(last()).toEqual({ value: 30, error: undefined, isLoading: false });
  });

  it('may change in a hidden Activity', () => {
    const query = (input: number) => of(input);
    const { render, last } = mount((input: number) => useQuery(query, input), 0);
    for (let input = 1; input <= 50; input += 1) render(input, 'hidden');
    render(50);
    expect(last().value).toBe(50);
  });
});

it('unsubscribes in a hidden Activity, and returns with its value', () => {
  const { rows, render, renders, last } = mountRows();
  act(() => rows.a.next(1));
  renders.length = 0;
  render('a', 'hidden');
  expect(rows.a.observed).toBe(false);
  render('a');
  act(() => rows.a.next(2));
  expect(renders.filter(({ isLoading }) => isLoading)).toEqual([]);
  expect(last().value).toBe(2);
});

it('renders queries together that change together', () => {
  const { query, source } = fakeApi();
  const { renders } = mount(() => [useQuery(query, 'a').value, useQuery(query, 'b').value], 0);
  act(() => ['a', 'b'].forEach((input) => source(input).next(1)));
  expect(new Set(renders.map(String))).toEqual(new Set([',', '1,1']));
});

it('keeps the last value while an input loads, but not after skip or an error', () => {
  const { query, source } = fakeApi();
  const { render, last } = mount((row: string) => useLastValue(useQuery(query, row || skip)), 'a');
  act(() => source('a').next(1));
  render('b');
  render('c');
  expect(last()).toEqual({ value: 1, isLoading: true });
  render('');
  expect([last(), source('c').observed]).toEqual([{ isLoading: false }, false]);
  render('a');
  expect(last()).toEqual(loading);
  act(() => source('a').next(2));
  act(() => source('a').error(error));
  render('b');
  expect(last()).toEqual(loading);
});

it('checks the types of inputs, with and without skip', () => {
  const [none, two] = [() => of(0), (text: string, count: number) => of(text.repeat(count))];
  const useAll = (isOn: boolean): unknown[] => {
    // @ts-expect-error An argument is missing.
    useQuery(two, 'a');
    // @ts-expect-error An argument has the wrong type.
    useQuery(two, 1, skip);
    return [
      useQuery(none, isOn ? undefined : skip).value,
      useQuery(two, 'a', isOn ? 2 : skip).value,
    ];
  };
  expect(mount(useAll, true).last()).toEqual([0, 'aa']);
  expect(mount(useAll, false).last()).toEqual([undefined, undefined]);
});

describe('a preloaded value', () => {
  function goLive() {
    const { query, source } = fakeApi();
    const preloaded = { name: 'count', input: 'a', value: 1 };
    const useCount = (input: string) => usePreloadedQuery(preloaded, query, input);
    const mounted = mount(useCount, 'a');
    act(() => source('a').next(2));
    return { ...mounted, source, preloaded, useCount };
  }

  it.each([
    ['count', { b: 2, a: 1 }, { value: 1, isLoading: false }],
    ['count', { a: 1, b: 3 }, loading],
    ['other', { a: 1, b: 2 }, loading],
  ])('of %s with %j gives %j', (name, input, state) => {
    const { query } = fakeApi();
    const useCount = () => usePreloadedQuery({ name, input, value: 1 }, query, { a: 1, b: 2 });
    expect(mount(useCount, 0).renders[0]).toEqual(state);
  });

  it('does not come back with its input, or with its component', () => {
    const { render, renders, last, unmount, useCount } = goLive();
    expect(new Set(renders.map(({ value }) => value))).toEqual(new Set([1, 2]));
    render('b');
    expect(last()).toEqual(loading);
    render('a');
    expect(last().value).toBe(2);
    unmount();
    expect(mount(useCount, 'a').renders[0]?.value).toBe(2);
  });

  it('does not come back after a refusal', () => {
    const { source, useCount } = goLive();
    act(() => source('a').error(error));
    expect(mount(useCount, 'a').renders[0]).toEqual(loading);
  });

  it('is not shown for another client, nor is the live value', () => {
    const [ann, bob] = [fakeApi(), fakeApi()];
    const preloaded = { name: 'count', input: 'a', value: 1 };
    const useCount = ({ query }: typeof ann) => usePreloadedQuery(preloaded, query, 'a');
    const { render, last } = mount(useCount, ann);
    act(() => ann.source('a').next(2));
    render(bob);
    expect(last()).toEqual(loading);
  });

  it('hydrates a late part of a live page without a mismatch', () => {
    const { useCount } = goLive();
    const element = Object.assign(document.createElement('div'), { innerHTML: '<p>1</p>' });
    const Count = () => createElement('p', null, useCount('a').value);
    const onRecoverableError = vi.fn();
    act(() => void hydrateRoot(element, createElement(Count), { onRecoverableError }));
    expect([element.textContent, onRecoverableError.mock.calls]).toEqual(['2', []]);
  });
});
