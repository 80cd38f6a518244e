/** The page of the example `feed`, while its node is killed. */
import { chromium as engine } from 'playwright';
import { AsyncSubject } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { cleanUp } from '../clusters/processes/cluster.js';
import { startFeedExample } from '../clusters/processes/feed-example.js';
import { chromium } from './chromium.js';

it('resumes on another node without a marker, shows posts as text, and posts once', async () => {
  const example = await startFeedExample();
  onTestFinished(() => (example.kill(), cleanUp()));
  const browser = await engine.launch(chromium);
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 320, height: 640 } });
  await page.goto(example.urls[0] ?? '');
  const text = (id: string) => () => page.locator(`#${id}`).innerText();
  const posts = (): Promise<string[]> => page.locator('li').allInnerTexts();
  await expect.poll(text('banner')).toMatch(/^Live/);

  const markup = `<b>${'long'.repeat(40)}</b>`;
  await page.getByLabel('Your post').fill(markup);
  await page.keyboard.press('Enter');
  await expect.poll(posts).toEqual([markup]);
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(320);

  await example.type('kill -9 $(feed pid a); feed leader');
  await example.type(`curl ${example.urls[1] ?? ''}/posts -d second --fail --retry 20`);
  await expect.poll(posts).toEqual(['second', markup]);
  await expect.poll(text('banner')).toMatch(/^Live from node [bc]$/);
  expect(await text('markers')()).toBe('1');

  // The page is from a, and its post goes to another origin. It waits, as on a slow link.
  const clicked = new AsyncSubject<void>();
  await page.route('**/posts', (route) => void clicked.subscribe(() => void route.continue()));
  await page.getByLabel('Your post').fill('third');
  await page.getByRole('button').dblclick();
  clicked.next();
  clicked.complete();
  await expect.poll(() => page.getByLabel('Your post').inputValue()).toBe('');
  await example.type('feed start a');

  // Whichever node leads, each one takes the post of a page.
  for (const url of example.urls.slice(0, 3)) {
    const post = `fetch('${url}/posts', { method: 'POST', body: 'x' }).then(({ ok }) => ok)`;
    expect(await page.evaluate(post)).toBe(true);
  }
  await expect.poll(posts).toEqual(['x', 'x', 'x', 'third', 'second', markup]);
});
