/** Compiles the files in docs/guides/react.md, and renders them as a server does. */
import type { FunctionComponent } from 'react';
import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import type { App, Procedure } from '../../adapters/app/index.js';
import { AppCluster } from '../../adapters/testing/index.js';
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
const files = new Map(
  [...imported, ...blocksOf(guide)].map(([, name = '', extension, code = '']) => [
    name,
    guide.write(code, name, extension),
  ]),
);
files.set('fallback', guide.write(fallback, 'fallback', 'tsx'));
guide.write("export { api } from '../../examples/board/app/api.js';", 'board-api');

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
