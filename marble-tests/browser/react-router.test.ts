/** The example `board` on the development server of React Router, which uses StrictMode. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Example } from './board.js';

const example = new Example('dev');

function edit(name: string, change: (text: string) => string): void {
  const file = join(example.folder, 'app', name);
  writeFileSync(file, change(readFileSync(file, 'utf8')));
}

it('renders on the server what each user may see', async () => {
  const { card } = example.paths;
  const visits = [
    ['ann', card],
    ['cy', card],
    ['ann', '/boards/other'],
    ['nobody', card],
  ] as const;
  const pages = visits.map(async ([user, path]) => {
    const headers = { cookie: example.cookies.get(user) ?? '' };
    const response = await fetch(example.urlOf('a') + path, { headers, redirect: 'manual' });
    const html = await response.text();
    const texts = ['Add a card', '>Draw a logo<', '>Chapter 12 is ready.<'];
    return [response.status, ...texts.map((text) => html.includes(text))];
  });
  expect(await Promise.all(pages)).toEqual([
    [200, true, true, true],
    [200, false, true, true],
    [403, false, false, false],
    [302, false, false, false],
  ]);
});

it('hydrates with the values of the server, and goes live without going back', async () => {
  const bob = await example.open('bob');
  const ann = await example.tab('ann');
  let runScripts = (): void => undefined;
  const mayRun = new Promise<void>((resolve) => (runScripts = resolve));
  await ann.page.route(/entry\.client/, (route) => mayRun.then(() => route.continue()));
  const release = ann.holdAnswers();
  await ann.page.goto(example.urlOf('a') + example.paths.card, { waitUntil: 'commit' });
  await ann.page.getByText('Older').waitFor();
  const seen = await ann.watch('Draw a logo');
  const rendered = await ann.page.getByText('Pick a name').evaluateHandle((card) => card);

  await bob.drag('Draw a logo', 'Done');
  await bob.comment('Moved');
  runScripts();
  await ann.page.waitForFunction((card) => Object.keys(card).join().includes('__react'), rendered);
  expect(await seen.jsonValue()).toEqual({ columns: ['To do'], comments: [5] });
  release();
  await ann.page.getByText('Moved').waitFor();
  await ann.page.getByLabel('Online').getByText('ann').waitFor();
  expect(await seen.jsonValue()).toEqual({ columns: ['To do', 'Done'], comments: [5] });
  expect(await rendered.evaluate((card) => card.isConnected)).toBe(true);
});

it('keeps values and loaded pages through hot reloads of a component and of the client', async () => {
  const ann = await example.open('ann');
  await ann.drag('Pick a name', 'Doing');
  await ann.page.getByText('Older').click();
  await ann.page.locator('ol li').nth(9).waitFor();
  await ann.page.locator('main[aria-busy=false]').waitFor();
  // A full reload would destroy this handle.
  const seen = await ann.watch('Pick a name');

  edit('comments.tsx', (text) => text.replace('>Comments<', '>Edited<'));
  await ann.page.getByText('Edited').waitFor();
  edit('board.tsx', (text) => text.replace('Search words', 'Find words'));
  await ann.page.getByPlaceholder('Find words').waitFor();
  await ann.comment('After the component');

  const release = ann.holdAnswers();
  edit('api.ts', (text) => `${text}\nexport const isEdited = true;\n`);
  await ann.page.locator('.connecting, .reconnecting').waitFor();
  expect(await ann.page.locator('header li').allInnerTexts()).toContain('ann');
  release();
  await ann.comment('After the client');

  const { columns, comments } = await seen.jsonValue();
  expect(columns).toEqual(['Doing']);
  expect(Math.min(...comments)).toBe(10);
});
