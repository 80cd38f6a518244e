/** The page of the example `feed`, while its node is killed. */
import { chromium as engine } from 'playwright';
import { expect, it, onTestFinished } from 'vitest';
import { cleanUp } from '../cluster/cluster.js';
import { startFeedExample } from '../cluster/feed-example.js';
import { chromium } from './chromium.js';

it('resumes on another node without a marker, and shows posts as text', async () => {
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
  await example.type(`curl -L ${example.urls[1] ?? ''}/posts -d second --fail --retry 20`);
  await expect.poll(posts).toEqual(['second', markup]);
  await expect.poll(text('banner')).toMatch(/^Live from node [bc]$/);
  expect(await text('markers')()).toBe('1');
});
