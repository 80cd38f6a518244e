/** Compiles the files in docs/guides/react.md and some more, and renders them as a server does. */
import type { FunctionComponent } from 'react';
import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import type { App, Procedure } from '../../adapters/data/app/index.js';
import { AppCluster } from '../../adapters/tools/index.js';
import { errorsOf, Snippets } from '../snippets.js';

type Seats = App<App['user'], App['tables'], { hold: Procedure<'command', true> }>;

const guide = new Snippets('docs/guides/react.md', 'react');
const blocksOf = ({ text }: Snippets): string[][] => [
  ...text.matchAll(/```tsx?\n\/\/ (\S+)\.(tsx?)\n([^]*?)```/g),
];
const imported = blocksOf(
  new Snippets(['docs/guides/app-data.md', 'docs/guides/pages.md'], 'react'),
).filter(([, name]) => name === 'seats' || name === 'api');
const fallback = `
  import { useRecovery } from 'rxraft/react';

  export function Fallback({ error, reset }: { error: Error; reset: () => void }) {
    useRecovery(error, reset);
    return <p role="alert">{error.message}</p>;
  }`;
const comments = `
  import { usePagedQuery } from 'rxraft/react';
  import { api } from '../../examples/board/app/api.js';

  export function Comments({ board, id }: { board: string; id: string }) {
    const list = usePagedQuery(api.query.comments.list, { board, id }, { size: 10 });
    return (
      <div>
        {list.value?.map(([key, { text }]) => <p key={key}>{text}</p>)}
        {list.hasMore && <button disabled={list.isLoadingMore} onClick={list.more}>Older</button>}
      </div>
    );
  }`;
const cards = `
  import { useQuery } from 'rxraft/react';
  import { api } from '../../examples/board/app/api.js';

  export function CardCount({ board }: { board: string }) {
    const { value: cards, error } = useQuery(api.query.cards.list, { board });
    if (error?.code === 'forbidden') return <p>Ask the owner to add you.</p>;
    if (cards === undefined) return <p>{error?.message ?? 'Loading'}</p>;
    return <p>{cards.length} cards</p>;
  }`;
const suspended = `
  import { Suspense } from 'react';
  import { useSuspenseQuery } from 'rxraft/react';
  import { api } from './api.js';

  const Count = () => <p>{useSuspenseQuery(api.query.mine).length} held</p>;

  export const Basket = () => <Suspense fallback="Loading"><Count /></Suspense>;`;
const files = new Map(
  [...imported, ...blocksOf(guide)].map(([, name = '', extension, code = '']) => [
    name,
    guide.write(code, name, extension),
  ]),
);
for (const [name, code] of Object.entries({ fallback, comments, cards, suspended })) {
  files.set(name, guide.write(code, name, 'tsx'));
}

const load = <T>(name: string): Promise<T> =>
  import(/* @vite-ignore */ files.get(name) ?? '') as Promise<T>;
const ann = { id: 'ann' };

async function render(file: string, name: string, props: object): Promise<string> {
  const components = await load<Record<string, FunctionComponent>>(file);
  return renderToString(createElement(components[name] as FunctionComponent, props));
}

async function clientWithSeat(): Promise<unknown> {
  const cluster = new AppCluster((await load<{ seats: Seats }>('seats')).seats);
  onTestFinished(() => cluster.stop());
  const api = cluster.connect(ann);
  await api.command.hold('A1');
  return api;
}

afterAll(() => guide.remove());

it('compiles', () => {
  expect(guide.text.match(/```ts/g)).toHaveLength(blocksOf(guide).length);
  expect(errorsOf([...files.values()])).toEqual([]);
});

it.each([
  ['row', 'Row', { row: 'A' }, '<p>Loading</p>'],
  ['search', 'Search', { text: 'A' }, 'aria-busy="true"'],
  ['search', 'Search', { text: '' }, 'aria-busy="false"'],
  ['comments', 'Comments', { board: 'launch', id: '1' }, '<div></div>'],
  ['form', 'HoldForm', {}, '<button>Hold</button>'],
  ['cards', 'CardCount', { board: 'launch' }, '<p>Loading</p>'],
  ['fallback', 'Fallback', { error: new Error('no'), reset: () => undefined }, '>no</p>'],
  ['suspended', 'Basket', {}, '</template>Loading'],
])('renders %s: %s with %j', async (file, name, props, html) => {
  expect(await render(file, name, props)).toContain(html);
});

it('renders a preloaded value, and keeps nothing for the next request', async () => {
  const api = await clientWithSeat();
  const route = await load<{ load: (node: object, user: object) => Promise<object> }>('rendered');
  const props = JSON.parse(JSON.stringify(await route.load({ as: () => api }, ann))) as object;
  expect(await render('rendered', 'Taken', props)).toBe('<p>A1</p>');
  expect(await render('rendered', 'Taken', {})).toBe('<p></p>');
});
