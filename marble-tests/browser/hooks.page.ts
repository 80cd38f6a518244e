/** The hooks under StrictMode. This test runs within a page. */
import { act, createElement, StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { firstValueFrom, of, Subject } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { useCommand, useQuery } from '../../adapters/app/client/react.js';
import { Refused } from '../../adapters/app/errors.js';

vi.stubGlobal('IS_REACT_ACT_ENVIRONMENT', true);

const loading = { isLoading: true };
const error = new Refused('taken');

function mount<Input, Result>(useHook: (input: Input) => Result, first: NoInfer<Input>) {
  const root = createRoot(document.createElement('div'));
  const renders: Result[] = [];
  const Probe = ({ input }: { input: Input }): undefined => void renders.push(useHook(input));
  const render = (input: Input): void =>
    act(() => root.render(createElement(StrictMode, null, createElement(Probe, { input }))));
  render(first);
  return {
    render,
    renders,
    last: () => renders.at(-1) as Result,
    unmount: () => act(() => root.unmount()),
  };
}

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
