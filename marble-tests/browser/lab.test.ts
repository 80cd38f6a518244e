/** The lab in Chromium tells what has happened. The tests share one page. */
import type { Browser, Locator, Page } from 'playwright';
import { chromium as driver } from 'playwright';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { chromium } from './chromium.js';

const file = new URL('../../dist/adapters/lab/page/index.html', import.meta.url).href;

let browser: Browser;
let page: Page;
const errors: Error[] = [];

beforeAll(async () => {
  browser = await driver.launch(chromium);
  page = await browser.newPage({ permissions: ['clipboard-read', 'clipboard-write'] });
  page.on('pageerror', (error) => errors.push(error));
});
afterAll(() => browser.close());
afterEach(() => expect(errors.splice(0)).toEqual([]));

async function open(link: string): Promise<void> {
  await page.goto('about:blank');
  await page.goto(new URL(link, file).href);
}

const button = (name: string | RegExp): Locator => page.getByRole('button', { name });
const current = (): Promise<string> => page.locator('.story .current span').innerText();

it('keeps the steps through a reload during Play', async () => {
  await open('#1;62.5.120000.500.0');
  await button('Play').click();
  await button(/^Kill n4/).press('Enter');
  await button(/^Kill n5/).press('Enter');
  await button(/^kill n5, at/).waitFor({ state: 'attached' });
  await page.reload();
  const steps = await page.locator('.story .you span').allInnerTexts();
  expect(steps.join()).toMatch(/n4 is killed.*n5 is killed/);
});

it('copies a link that opens at the event that is shown', async () => {
  for (const sentence of ['x = 1 is on', 'n2 leads term 1', 'x = 2 is on']) {
    await open('#1;62.5.1300.0.0;350w2=1;450w2=2');
    await page.locator('.story').getByText(sentence).click();
    await button('Copy link').click();
    await page.getByText('The link to this run is copied.').waitFor();
    await open(await page.evaluate<string>('navigator.clipboard.readText()'));
    expect(await current()).toContain(sentence);
  }
});

it('keeps the chosen action and node when a key and a node are added', async () => {
  await open('#1;4.3.1200.500.0;400a5');
  await page.getByLabel('What to do').selectOption({ label: 'Pause' });
  await page.getByLabel('To which node').selectOption('n5');
  await page.getByRole('textbox', { name: 'Key' }).fill('y');
  await button(/^Write/).click();
  await button('Add a node').click();
  await button(/^add n4/).waitFor();
  await button('Do it').click();
  await expect.poll(() => page.locator('.pill').count()).toBe(4);
  expect(await page.locator('.story').innerText()).toContain('n5 is paused');
});

it('tells that a step has no effect', async () => {
  await open('#1;62.5.1300.1000.0;500k2;1000s2');
  await button(/^kill n2/).press('Delete');
  await expect.poll(current).toContain('Nothing happens: n2 runs already.');
});

it('counts both majorities while the members change', async () => {
  await open('#');
  await page.getByLabel('Scene', { exact: true }).selectOption('8');
  await button(/^Kill n2/).click();
  await page.locator('.story').getByText('leads term 2').click();
  await expect.poll(current).toContain('2 of 3 old and 3 of 4 new votes');
  expect(await page.locator('.headline').innerText()).toContain('2 of 3 old and 3 of 4 new nodes');
  expect(await page.locator('.logs').innerText()).not.toContain('no vote');
});
