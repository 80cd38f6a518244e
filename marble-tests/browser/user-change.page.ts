/** No hook shows the data of the previous user. This test runs within a page. */
import { act } from 'react';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import type { Api } from '../../adapters/data/app/client/api.js';
import {
  useCommand,
  useLastValue,
  usePagedQuery,
  usePreloadedQuery,
  useQuery,
} from '../../adapters/data/app/client/react.js';
import { defineApp, Refused, table } from '../../adapters/data/app/index.js';
import { AppCluster } from '../../adapters/tools/testing/app-cluster.js';
import { pageWithLogin } from '../data/app/changing-user.js';
import { mount, pass, useFakeTimers } from './mount.js';

const { app, command, query } = defineApp({ user: z.string(), tables: { none: table(z.null()) } });
const mail = app({
  find: query(z.string(), ({ db, page, user }, text) => ({
    ...db.none.page(page),
    items: [`${text} of ${user}`],
  })),
  lowest: query(() => Infinity),
  send: command(({ user }) => {
    throw new Refused('no', `not for ${user}`);
  }),
});

type Props = [api: Api<typeof mail>, text: string];

function open() {
  useFakeTimers();
  const cluster = new AppCluster(mail, { ids: ['a'] });
  const ann = pageWithLogin(cluster, mail, 'ann');
  onTestFinished(async () => {
    ann.close();
    void cluster.stop();
    await pass(1000);
  });
  return { cluster, ann };
}

const lastValues: Record<string, (props: Props) => string[] | undefined> = {
  useQuery: ([api, text]) => useLastValue(useQuery(api.query.find, text)).value?.items,
  usePagedQuery: ([api, text]) => useLastValue(usePagedQuery(api.query.find, text)).value,
};

describe.each(Object.entries(lastValues))('useLastValue of %s', (_, useItems) => {
  it('keeps a value for the same client, but not for another one', async () => {
    const { cluster, ann } = open();
    const { render, renders, last } = mount(useItems, [ann, 'a']);
    await pass(2000);
    render([ann, 'b']);
    expect(last()).toEqual(['a of ann']);
    renders.length = 0;
    render([cluster.connect('bob'), 'b']);
    await pass(1000);
    expect(new Set(renders.flat())).toEqual(new Set([undefined, 'b of bob']));
  });
});

it('useLastValue drops the value of a closed client, also from a copied state', async () => {
  const { cluster, ann } = open();
  const useItems = ([api, text]: Props) =>
    useLastValue({ ...useQuery(api.query.find, text) }).value;
  const { render, last } = mount(useItems, [ann, 'a']);
  await pass(2000);
  expect(last()?.items).toEqual(['a of ann']);
  act(() => ann.close());
  render([cluster.connect('bob'), 'a']);
  expect(last()).toBeUndefined();
});

it('the kept value and the last error end when the client reconnects as another user', async () => {
  const { ann } = open();
  const useAll = (isLoading: boolean) => {
    const state = useQuery(ann.query.find, 'a');
    const slow = isLoading ? { ...state, value: undefined, isLoading } : { ...state };
    return { kept: useLastValue(slow).value?.items, send: useCommand(ann.command.send) };
  };
  const { render, last } = mount(useAll, false);
  act(() => void last().send.run());
  await pass(2000);
  render(true);
  expect([last().kept, last().send.error?.message]).toEqual([['a of ann'], 'not for ann']);
  ann.logIn('bob');
  await pass(1000);
  expect([last().kept, last().send.error?.message]).toEqual([undefined, undefined]);
});

it('a preloaded value does not return for another user', async () => {
  const { cluster, ann } = open();
  const preloaded = { name: 'lowest', input: undefined, value: 1 };
  const useLowest = (api: Props[0]) => usePreloadedQuery(preloaded, api.query.lowest).value;
  const first = mount(useLowest, ann);
  expect(first.last()).toBe(1);
  first.render(cluster.connect('bob'));
  expect(first.last()).toBeUndefined();
  first.render(ann);
  await pass(2000);
  first.unmount();
  ann.logIn('bob');
  await pass(1000);
  expect(mount(useLowest, ann).last()).toBeUndefined();
});

it('a preloaded value keeps its numbers on its way through plain JSON', () => {
  const { ann } = open();
  const preloaded = { name: 'lowest', input: undefined, value: Infinity, exact: '1e999' };
  const passed = JSON.parse(JSON.stringify(preloaded)) as typeof preloaded;
  expect(mount(() => usePreloadedQuery(passed, ann.query.lowest).value, null).last()).toBe(
    Infinity,
  );
});
