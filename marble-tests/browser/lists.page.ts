/** `usePagedQuery` under StrictMode, on `connect`. This test runs within a page. */
import { act } from 'react';
import type { Observable } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '../../adapters/data/app/client/connect.js';
import { skip, usePagedQuery } from '../../adapters/data/app/client/react.js';
import type { Page, PageRequest } from '../../adapters/data/app/wire/page.js';
import { mount, pass, useFakeTimers } from './mount.js';

/** The letters of a text. A cursor is a position. */
function pageOf(text: string, { size, after, until }: PageRequest): Page<string> {
  const start = Number(after ?? 0);
  const stop = until === null ? text.length : Number(until ?? start + size);
  const items = Array.from(text.slice(start, stop));
  const hasMore = stop < text.length;
  return {
    items,
    hasMore,
    cursors: { end: hasMore ? `${stop}` : null, count: items.length, splits: [], list: '' },
  };
}

function mountLetters(first: string, isPreloaded = false) {
  useFakeTimers();
  const subscribed = new Set<number>();
  class FakeSocket {
    onopen?: () => void;
    onmessage?: (event: { data: string }) => void;
    readonly close = (): void => undefined;

    constructor() {
      setTimeout(() => this.onopen?.());
    }

    send(text: string): void {
      type Frame = { id: number; type: string; input: string; page: PageRequest };
      const { id, type, input, page } = JSON.parse(text) as Frame;
      const answer = (frame: object): unknown =>
        setTimeout(
          () => this.onmessage?.({ data: JSON.stringify({ id, revision: 1, ...frame }) }),
          100,
        );
      if (type === 'ping') answer({ type: 'pong' });
      if (type === 'unsubscribe') subscribed.delete(id);
      if (type !== 'subscribe') return;
      subscribed.add(id);
      answer({ type: 'next', value: pageOf(input, page) });
    }
  }
  const api = connect('/live', { webSocket: FakeSocket });
  onTestFinished(api.close);
  const { letters } = api.query as { letters: (text: string) => Observable<Page<string>> };
  const size = 2;
  const preloaded = isPreloaded
    ? { name: 'letters', input: first, value: pageOf(first, { size }) }
    : undefined;
  const mounted = mount(
    (text: string) => usePagedQuery(letters, text || skip, { size, preloaded }),
    first,
  );
  const shown = () =>
    mounted.renders
      .map(({ value }) => value?.join(''))
      .filter((text, at, all) => at === 0 || text !== all[at - 1]);
  const more = async (): Promise<void> => {
    act(mounted.last().more);
    await pass(1000);
  };
  return { ...mounted, shown, more, subscribed };
}

it('loads page by page, begins again for another input, and unsubscribes for skip', async () => {
  const { last, render, shown, more, subscribed } = mountLetters('abcde');
  await pass(1000);
  act(last().more);
  expect(last()).toMatchObject({ hasMore: true, isLoading: false, isLoadingMore: true });
  await pass(1000);
  await more();
  expect(last()).toMatchObject({ hasMore: false, isLoadingMore: false });
  render('vwxyz');
  await pass(1000);
  render('');
  expect(shown()).toEqual([undefined, 'ab', 'abcd', 'abcde', undefined, 'vw', undefined]);
  expect(subscribed.size).toBe(0);
});

it('does not shrink after a hidden Activity', async () => {
  const { render, shown, more, subscribed } = mountLetters('abcdefghi');
  await pass(1000);
  await more();
  await more();
  render('abcdefghi', 'hidden');
  expect(subscribed.size).toBe(0);
  render('abcdefghi');
  await pass(1000);
  await more();
  expect(shown()).toEqual([undefined, 'ab', 'abcd', 'abcdef', 'abcdefgh']);
});

it('begins with a preloaded page, and takes a call of more before it is live', async () => {
  const { shown, more } = mountLetters('abcde', true);
  await more();
  expect(shown()).toEqual(['ab', 'abcd']);
});
