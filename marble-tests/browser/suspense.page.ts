/** `useSuspenseQuery` under StrictMode. This test runs within a page. */
import { act, createElement as h, startTransition, StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Refused, useRecovery, useSuspenseQuery } from '../../adapters/data/app/client/react.js';
import { Boundary, fakeApi, mount, pass, useFakeTimers } from './mount.js';

/** One component that reads a query for each letter. */
async function suspend(first: string) {
  useFakeTimers();
  const { source, query: original } = fakeApi();
  const query = vi.fn((input: string) => original(input));
  const element = document.createElement('div');
  const root = createRoot(element, { onCaughtError: () => undefined });
  const Counts = ({ inputs }: { inputs: string }) =>
    Array.from(inputs, (input) => useSuspenseQuery(query, input)).join();
  const render = (inputs: string, key = 0): void =>
    root.render(h(StrictMode, null, h(Boundary, { key }, inputs && h(Counts, { inputs }))));
  const textAfter = async (step: () => void): Promise<string> => {
    await act(async () => step());
    return element.textContent;
  };
  onTestFinished(() => act(() => root.unmount()));
  expect(await textAfter(() => render(first))).toBe('loading');
  return { query, source, render, textAfter };
}

it('suspends until the first value, stays live, and unsubscribes with its component', async () => {
  const { source, render, textAfter } = await suspend('a');
  expect(await textAfter(() => source('a').next(1))).toBe('1');
  await pass(10_000);
  expect(await textAfter(() => source('a').next(2))).toBe('2');
  await textAfter(() => render(''));
  expect(source('a').observed).toBe(false);
});

it('suspends for a new input, or stays live with the old one during a transition', async () => {
  const { source, render, textAfter } = await suspend('a');
  await textAfter(() => source('a').next(1));
  expect(await textAfter(() => startTransition(() => render('b')))).toBe('1');
  expect(await textAfter(() => source('a').next(2))).toBe('2');
  expect(await textAfter(() => source('b').next(3))).toBe('3');
  expect(await textAfter(() => render('a'))).toBe('loading');
  expect(await textAfter(() => source('a').next(4))).toBe('4');
  expect(source('b').observed).toBe(false);
});

it('subscribes once to each query, however long it waits', async () => {
  const { query, source, textAfter } = await suspend('ab');
  await textAfter(() => source('a').next(1));
  await pass(20_000);
  expect(query.mock.calls).toEqual([['a'], ['b']]);
  source('a').next(2);
  expect(await textAfter(() => source('b').next(3))).toBe('2,3');
});

it('ends the subscriptions of an abandoned render', async () => {
  const { source, render, textAfter } = await suspend('ab');
  await textAfter(() => source('a').next(1));
  await textAfter(() => render(''));
  await pass(10_000);
  expect([source('a').observed, source('b').observed]).toEqual([false, false]);
});

it.each(['before', 'after'])('throws an error %s the first value, and retries', async (when) => {
  const { source, render, textAfter } = await suspend('a');
  if (when === 'after') await textAfter(() => source('a').next(1));
  expect(await textAfter(() => source('a').error(new Refused('forbidden')))).toBe('forbidden');
  await pass(100);
  expect(await textAfter(() => render('a', 1))).toBe('loading');
  expect(await textAfter(() => source('a').next(2))).toBe('2');
});

const secondCopy = '/adapters/data/app/client/hooks/use-recovery.ts?copy';

it.each([
  ['the same copy', { useRecovery }],
  [
    'another copy',
    (await import(/* @vite-ignore */ secondCopy)) as { useRecovery: typeof useRecovery },
  ],
])('useRecovery of %s of its module notices the end of a refusal', async (_, copy) => {
  const { source, textAfter } = await suspend('a');
  const refusal = new Refused('forbidden');
  expect(await textAfter(() => source('a').next(refusal as never))).toBe('forbidden');
  const reset = vi.fn();
  onTestFinished(mount(() => copy.useRecovery(refusal, reset), null).unmount);
  await textAfter(() => source('a').next(1));
  expect(reset).toHaveBeenCalledOnce();
});

it('fails if its client closes before a value', async () => {
  const { source, textAfter } = await suspend('a');
  expect(await textAfter(() => source('a').complete())).toBe('rxraft/unavailable');
});
