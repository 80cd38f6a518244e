/** Each hook for queries under StrictMode, on a node in memory. This test runs within a page. */
import type { ReactNode } from 'react';
import { act, createElement as h, startTransition, StrictMode, useActionState } from 'react';
import { createRoot } from 'react-dom/client';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import type { AppClient, Preloaded } from '../../adapters/data/app/client/connect.js';
import { optimistic } from '../../adapters/data/app/client/connect.js';
import type { QueryState } from '../../adapters/data/app/client/react.js';
import {
  useCommand,
  usePagedQuery,
  usePreloadedQuery,
  useQuery,
  useSuspenseQuery,
} from '../../adapters/data/app/client/react.js';
import type { Page } from '../../adapters/data/app/index.js';
import { defineApp, Refused, table } from '../../adapters/data/app/index.js';
import { AppCluster } from '../../adapters/tools/testing/app-cluster.js';
import { Boundary, pass, useFakeTimers } from './mount.js';

const { app, command, query } = defineApp({
  user: z.string(),
  tables: { letters: table(z.null()), bans: table(z.boolean()) },
});
const letters = app({
  add: command(z.string(), ({ db }, letter) => db.letters.set(letter, null)),
  ban: command(z.boolean(), ({ db, user }, isBanned) => db.bans.set(user, isBanned)),
  list: query(({ db, user, page }) => {
    if (db.bans.get(user)) throw new Refused('forbidden');
    const found = db.letters.page(page);
    return { ...found, items: found.items.map(([letter]) => letter) };
  }),
});

type List = AppClient<typeof letters>['query']['list'];

function textOf({ value, error }: QueryState<string[] | { items: string[] }>): string {
  const items = Array.isArray(value) ? value : value?.items;
  return items?.join('') ?? error?.code ?? 'loading';
}

const hooks: Record<string, (list: List) => string> = {
  useQuery: (list) => textOf(useQuery(list)),
  usePagedQuery: (list) => textOf(usePagedQuery(list, undefined)),
  usePreloadedQuery: (list) => textOf(usePreloadedQuery(undefined, list)),
  useSuspenseQuery: (list) => useSuspenseQuery(list).items.join(''),
};

/** The list has the letter `a`. The node works only within `textAfter`. */
async function open() {
  useFakeTimers();
  const cluster = new AppCluster(letters, { ids: ['a'] });
  const api = cluster.connect('ann');
  const element = document.body.appendChild(document.createElement('div'));
  const root = createRoot(element, { onCaughtError: () => undefined });
  const render = (...children: ReactNode[]): void =>
    root.render(h(StrictMode, null, ...children.map((child) => h(Boundary, null, child))));
  const textAfter = async (step: () => unknown, ms = 1000): Promise<string> => {
    await act(async () => void step());
    await pass(ms);
    return element.innerText;
  };
  onTestFinished(async () => {
    await textAfter(() => [root.unmount(), cluster.stop()]);
    element.remove();
  });
  await textAfter(() => api.command.add('a'), 2000);
  return { cluster, api, element, render, textAfter };
}

describe.each(Object.entries(hooks))('%s', (_, useText) => {
  it.each(['action', 'useActionState', 'startTransition'] as const)(
    'shows an optimistic update and isPending within %s',
    async (kind) => {
      const { api, element, render, textAfter } = await open();
      const add = optimistic(api.command.add, (view, letter) =>
        view.update(api.query.list, undefined, ({ items }) => void items.push(letter)),
      );
      function Form(): ReactNode {
        const { run, isPending } = useCommand(add);
        const action = async (): Promise<void> => {
          await run('b');
        };
        const actions = {
          action,
          useActionState: useActionState(action, undefined)[1],
          startTransition: () => startTransition(action),
        };
        return h('form', { action: actions[kind] }, useText(api.query.list), isPending && '…');
      }
      expect(await textAfter(() => render(h(Form)))).toBe('a');
      const during = await textAfter(() => element.querySelector('form')?.requestSubmit(), 0);
      expect([during, await textAfter(() => undefined)]).toEqual(['ab…', 'ab']);
    },
  );

  const Text = ({ list }: { list: List }): string => useText(list);

  it('follows a right that arrives, is lost, and arrives again', async () => {
    const { api, render, textAfter } = await open();
    await textAfter(() => api.command.ban(true));
    const texts = [await textAfter(() => render(h(Text, { list: api.query.list })), 10_000)];
    for (const isBanned of [false, true, false])
      texts.push(await textAfter(() => api.command.ban(isBanned)));
    texts.push(await textAfter(() => api.command.add('b')));
    expect(texts).toEqual(['forbidden', 'a', 'forbidden', 'a', 'ab']);
  });

  it('mounts offline with the value that the page has, and goes live', async () => {
    const { cluster, api, render, textAfter } = await open();
    const text = h(Text, { list: api.query.list });
    await textAfter(() => render(text));
    await textAfter(() => cluster.node('a').stop(), 3000);
    expect(await textAfter(() => render(text, text))).toBe('aa');
    expect(await textAfter(() => cluster.start('a').as('bob').command.add('b'), 10_000)).toBe(
      'abab',
    );
  });
});

describe.each<[string, (list: List, preloaded: Preloaded<Page<string>>) => string]>([
  ['usePreloadedQuery', (list, preloaded) => textOf(usePreloadedQuery(preloaded, list))],
  ['usePagedQuery', (list, preloaded) => textOf(usePagedQuery(list, undefined, { preloaded }))],
])('the preloaded value of %s', (name, useText) => {
  function componentOf(list: List): () => string {
    const cursors = { end: null, count: 1, splits: [], list: '' };
    const value = { items: ['new'], hasMore: false, cursors };
    const preloaded = { name: 'list', input: undefined, value };
    return () => useText(list, preloaded);
  }

  it('is not replaced by an older one of a page that is offline', async () => {
    const { cluster, api, render, textAfter } = await open();
    const header = h(() => hooks[name]?.(api.query.list));
    await textAfter(() => render(header));
    await textAfter(() => cluster.node('a').stop(), 3000);
    expect(await textAfter(() => render(header, ' ', h(componentOf(api.query.list))))).toBe(
      'a new',
    );
  });

  it('is replaced by a refusal, and then by the live value', async () => {
    const { api, render, textAfter } = await open();
    await textAfter(() => api.command.ban(true));
    expect(await textAfter(() => render(h(componentOf(api.query.list))))).toBe('forbidden');
    expect(await textAfter(() => api.command.ban(false))).toBe('a');
  });
});
