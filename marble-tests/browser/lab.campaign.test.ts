/** The lab in Chromium, from the built file, as it works from a disk. */
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright';
import { chromium as driver } from 'playwright';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { rerun, unpack } from '../../adapters/tools/lab/incident.js';
import { cleanUp, Run, temporaryFolder } from '../clusters/processes/cluster.js';
import { scriptedRun } from '../trace/simulation.js';
import { chromium } from './chromium.js';
import { faint } from './contrast.js';

const file = new URL('../../dist/adapters/lab/page/index.html', import.meta.url).href;
/** The scene "A leader on the wrong side of a cut". */
const cut = '#1;62.5.1400.760.4;350w2=1;450c135-24;550w2=7;880w1=8;1050h';

let browser: Browser;
const faults: string[] = [];

beforeAll(async () => {
  browser = await driver.launch(chromium);
});
afterAll(async () => {
  await browser.close();
  await cleanUp();
});
afterEach(async () => {
  for (const context of browser.contexts()) await context.close();
  expect(faults.splice(0)).toEqual([]);
});

async function open(hash = '', options: BrowserContextOptions = {}, address = file): Promise<Page> {
  const permissions = ['clipboard-read', 'clipboard-write'];
  const viewport = { width: 1280, height: 900 };
  const context = await browser.newContext({ viewport, permissions, ...options });
  const page = await context.newPage();
  page.on('pageerror', (error) => faults.push(error.stack ?? error.message));
  page.on('request', (request) => {
    if (!/^(file|data|blob):|^http:\/\/127/.test(request.url()))
      faults.push(`requests ${request.url()}`);
  });
  await page.goto(address + hash);
  return page;
}

const headline = (page: Page): Locator => page.locator('.headline');
const button = (page: Page, name: string | RegExp): Locator => page.getByRole('button', { name });
const copied = (page: Page): Promise<string> => page.evaluate('navigator.clipboard.readText()');

describe('the cluster', () => {
  it('plays, and elects another leader when the user kills the first', async () => {
    const page = await open();
    await expect.poll(() => headline(page).textContent()).toContain('No leader');
    await button(page, 'Play').click();
    await expect.poll(() => headline(page).textContent()).toMatch(/n2 leads term\s+1/);
    await button(page, 'Kill n2').click();
    await expect.poll(() => headline(page).textContent()).toMatch(/n[^2] leads term\s+2/);
  });

  it('is cut by a click on a link, and healed by another', async () => {
    const page = await open(cut.replace('.760.', '.300.'));
    await button(page, 'Cut the link n1 – n2').press('Enter');
    await expect.poll(() => headline(page).textContent()).toContain('reaches 4 of 5');
    await button(page, 'Heal the link n1 – n2').press('Enter');
    await expect.poll(() => headline(page).textContent()).toContain('reaches 5 of 5');
  });

  it('shows a click at once, also between two milliseconds', async () => {
    const page = await open('#1;62.5.660.300.0');
    await page.getByRole('slider', { name: 'Time' }).press('ArrowRight');
    await button(page, 'Kill n1').click();
    await expect.poll(() => headline(page).textContent()).toContain('reaches 4 of 5');
  });

  it('writes a key where the user says so', async () => {
    const page = await open('#1;10.3.500.400.0');
    await page.getByLabel('Key').fill('y');
    await page.getByLabel('Value').fill('42');
    await button(page, 'Write').click();
    await page.getByRole('slider', { name: 'Time' }).press('End');
    await page.locator('.story').getByText('y = 42 is on 3 of 3 disks').waitFor();
    await expect.poll(() => page.url()).toMatch(/#1;10\.3\.1100\.1100\.0;400w\d:y=42$/);
  });
});

it('describes the symbol of the diagram that is under the pointer', async () => {
  const page = await open('#1;10.3.2000.2000.0;500w1=1;1500w1=2', {
    viewport: { width: 1280, height: 1100 },
  });
  const marks = page.locator('.diagram .mark.committed');
  const { width = 0 } = (await marks.boundingBox()) ?? {};
  const tooltipAt = async (x: number): Promise<string | null> => {
    await marks.hover({ position: { x, y: 7 } });
    return marks.locator('title').textContent();
  };
  await expect.poll(() => tooltipAt(7)).toContain('x = 1 is on');
  await expect.poll(() => tooltipAt(width - 7)).toContain('x = 2 is on');
  // The diagram moves under the pointer.
  await page.getByRole('slider', { name: 'Time' }).press('+');
  await expect.poll(() => marks.locator('title').textContent()).toBe('');
});

describe('the past', () => {
  it('changes when a pill is dragged, shows the differences, and comes back', async () => {
    const page = await open(cut);
    const pill = button(page, /^cut off n2, n4/);
    const box = await pill.locator('rect').boundingBox();
    if (box === null) throw new Error('the pill is not shown');
    const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
    await page.mouse.move(x, y);
    await page.mouse.down();
    await page.mouse.move(x + 150, y, { steps: 8 });
    await page.mouse.up();
    await page.locator('.story .new').first().waitFor();
    await page.locator('.story .gone').first().waitFor();
    await page.locator('.story').getByText('x = 7 is on 5 of 5 disks').waitFor();
    await button(page, 'Undo').click();
    await page.locator('.story .new').first().waitFor({ state: 'detached' });
    await expect.poll(() => page.url()).toContain('450c135-24');
  });

  it('changes by keyboard, and a pill keeps the focus when it passes another', async () => {
    const page = await open(cut.replace('880w', '555w'));
    await button(page, /^x = 7/).press('ArrowRight');
    await button(page, /^x = 7, at 560 ms/).waitFor();
    await page.keyboard.press('Delete');
    await expect.poll(() => page.url()).not.toContain('w2=7');
    expect(await page.locator('.head:focus').count()).toBe(1);
  });

  it('loses the steps of a node with the step that adds it, so that the link opens', async () => {
    const page = await open('#1;4.3.1200.500.0;300w2=1;400a4;700k4');
    await button(page, /^add n4/).press('Delete');
    await expect.poll(() => new URL(page.url()).hash).not.toContain('400a4');
    expect(new URL(page.url()).hash).toBe('#1;4.3.1200.500.0;300w2=1');
  });

  it('gets fewer nodes and another length, and loses the steps that do not fit', async () => {
    const page = await open(`${cut};600k5;700c4-5`);
    const hash = (): string => new URL(page.url()).hash;
    await page.getByLabel('Number of nodes').selectOption('3 nodes');
    await page.getByLabel('Length of the run').selectOption('1 s');
    await expect.poll(hash).toBe('#1;62.3.1000.760.4;350w2=1;450c13-2;550w2=7;880w1=8');
    await button(page, 'Undo').click();
    await expect.poll(() => page.getByLabel('Length of the run').inputValue()).toBe('1400');
  });

  it('steps to the next heartbeat far from an edit in a long run', async () => {
    const page = await open('#1;62.3.60000.30000.0');
    await button(page, 'Other delays').click();
    await button(page, 'Undo').waitFor();
    // Both keys come before the next frame, as on a slow machine.
    await page.evaluate(`for (const key of ['PageUp', 'ArrowUp'])
      document.querySelector('.head').dispatchEvent(new KeyboardEvent('keydown', { key }))`);
    await expect.poll(() => page.locator('.clock').textContent()).toMatch(/^360\d\d ms/);
  });

  it('adds a node with an id that the run does not have', async () => {
    const page = await open('#1;4.3.1200.500.0;400a5');
    await button(page, 'Add a node').click();
    await expect.poll(() => new URL(page.url()).hash).toContain('500a4');
  });
});

describe('a long story', () => {
  const writes = Array.from({ length: 30 }, (_, number) => `;${500 + 100 * number}w1=${number}`);
  const long = `#1;62.5.4000.2000.0${writes.join('')}`;
  const scroll = "document.querySelector('.story ol').scrollTop += 40";

  it.each<[string, (page: Page) => Promise<unknown>]>([
    ['points at it', (page) => page.locator('.story ol').hover()],
    ['moves the focus into it', (page) => page.locator('.story .current button').focus()],
    ['scrolls it, as a screen reader does', (page) => page.evaluate(scroll)],
  ])('has the events near the moment after an edit, and all when the user %s', async (_, use) => {
    const page = await open(long);
    await button(page, 'Kill n4').click();
    const current = page.locator('.story .current.new');
    const all = Number(await current.getAttribute('aria-setsize'));
    const rows = page.locator('.story li');
    expect(await rows.count()).toBeLessThan(all / 2);
    const top = async (): Promise<number> => (await current.boundingBox())?.y ?? NaN;
    const before = await top();
    await use(page);
    await expect.poll(() => rows.count()).toBe(all);
    expect(Math.abs((await top()) - before)).toBeLessThan(42);
  });
});

describe('a run', () => {
  it('is copied as a link, which opens it', async () => {
    const page = await open(cut);
    await button(page, 'Copy link').click();
    await page.getByText('The link to this run is copied.').waitFor();
    expect(await copied(page)).toBe(file + cut);
  });

  it('is copied as a test', async () => {
    const page = await open(cut);
    await button(page, 'Copy as test').click();
    await page.getByRole('dialog').getByText('This run as a test: copied').waitFor();
    const text = await copied(page);
    expect(text).toContain("450: cut('n1 n3 n5 | n2 n4'),");
    expect(text).toContain("expect(run.confirmed).toEqual(['x = 1', 'x = 8']);");
  });

  it('is copied as a picture', async () => {
    const page = await open(cut);
    await button(page, 'Copy picture').click();
    await page.getByText('The picture is copied.').waitFor();
    const types = 'navigator.clipboard.read().then(([item]) => item.types)';
    expect(await page.evaluate(types)).toEqual(['image/png']);
  });
});

it('is served by `rxraft lab`, with a run, and may do there what it does on a disk', async () => {
  const server = new Run(['lab', '--no-open', cut], { folder: temporaryFolder() });
  await server.waitForOutput(/Ctrl-C ends it/);
  const page = await open('', {}, /http:\S+/.exec(server.output)?.[0]);
  await expect.poll(() => headline(page).textContent()).toMatch(/n5 leads term\s+2/);
  await page.getByRole('switch', { name: 'One vote in a term' }).click();
  await button(page, 'Find the harm').click();
  await page.locator('.story .violation').first().waitFor();
  await button(page, 'Copy picture').click();
  await page.getByText('The picture is copied.').waitFor();
  await server.stop('SIGINT');
});

describe('the files of a real cluster', () => {
  it('are shown, and can not be changed', async () => {
    const cluster = scriptedRun({ withTimes: true });
    const leader = cluster.leader();
    cluster.propose(leader);
    cluster.advance(500);
    const page = await open();
    const chooser = page.waitForEvent('filechooser');
    await button(page, 'Open recordings').click();
    const buffer = Buffer.from(cluster.lines.join('\n'));
    await (await chooser).setFiles([{ name: 'a.jsonl', mimeType: '', buffer }]);
    await page.locator('.story').getByText(`${leader} leads term 1`).waitFor();
    await page.getByRole('slider', { name: 'Time' }).press('End');
    await expect.poll(() => headline(page).textContent()).toMatch(/^\s*\w leads term\s+1\s*$/);
    await page.getByRole('img', { name: `${leader} leads in term 1` }).waitFor();
    expect(await button(page, /^Kill/).count()).toBe(0);
    expect(await button(page, 'Copy link').count()).toBe(0);
  });

  it('can be shared as a link, and copied as a test that passes', async () => {
    const cluster = scriptedRun({ withTimes: true });
    const leader = cluster.leader();
    cluster.advance(500);
    const page = await open();
    const chooser = page.waitForEvent('filechooser');
    await button(page, 'Open recordings').click();
    const files = [...cluster.recordings].map(([name, lines]) => ({
      name,
      mimeType: '',
      buffer: Buffer.from(lines.join('\n')),
    }));
    await (await chooser).setFiles(files);
    const sentence = page.locator('.story').getByText(`${leader} leads term 1`);
    await sentence.waitFor();
    await sentence.click();
    const whatIf = page.getByRole('region', { name: 'What if?' });
    await whatIf.getByText(`→ ${leader}: votes`).first().waitFor();
    const votes = whatIf.getByRole('listitem').filter({ hasText: `→ ${leader}: votes` });
    const lose = votes.getByRole('button', { name: 'Lose it' }).first();
    const isGone = async (): Promise<number> => page.locator('.gone').count();
    while ((await isGone()) === 0) await lose.click();
    const inAddress = () => unpack(new URL(page.url()).hash).catch(() => '');
    await expect.poll(inAddress).toContain('"change":"lost"');
    const changed = await open(new URL(page.url()).hash);
    await changed.locator('.notice').getByText('no longer acts as recorded').waitFor();
    await button(page, 'Undo').click();
    await expect.poll(isGone).toBe(0);
    await lose.waitFor();
    await button(page, 'Copy as test').click();
    const text = (await page.locator('dialog pre').textContent()) ?? '';
    await button(page, 'Close').click();
    const [, incident = ''] = /`([^`]+)`/.exec(text) ?? [];
    const run = await rerun(incident);
    expect(run.events.some(({ mark }) => mark === 'leader')).toBe(true);
    expect(run.violations).toEqual([]);
    await button(page, 'Copy link').click();
    await page.getByText('The link to this run is copied.').waitFor();
    const other = await open(new URL(await copied(page)).hash);
    await other.locator('.story').getByText(`${leader} leads term 1`).waitFor();
  });

  it('offer each of their elections', async () => {
    const cluster = scriptedRun({ withTimes: true });
    const first = cluster.leader();
    cluster.advance(70_000);
    cluster.member(first).crash();
    cluster.advance(3000);
    const page = await open();
    const chooser = page.waitForEvent('filechooser');
    await button(page, 'Open recordings').click();
    const buffer = Buffer.from(cluster.lines.join('\n'));
    await (await chooser).setFiles([{ name: 'all', mimeType: '', buffer }]);
    const story = page.locator('.story');
    await story.getByText(`${cluster.leader()} leads term`).waitFor();
    expect(await story.getByText(`${first} leads term 1`).count()).toBe(0);
    await page.getByLabel('Election or start to show').selectOption({ index: 1 });
    await story.getByText(`${first} leads term 1`).waitFor();
  });

  it('must be recordings', async () => {
    const page = await open();
    const chooser = page.waitForEvent('filechooser');
    await button(page, 'Open recordings').click();
    await (await chooser).setFiles([{ name: 'a', mimeType: '', buffer: Buffer.from('{}\n1') }]);
    await page.getByText('These files are not recordings.').waitFor();
  });
});

it('goes on to the harm that a switched rule does in this run', async () => {
  const page = await open();
  await page.getByLabel('Scene', { exact: true }).selectOption('5');
  await page.getByRole('switch', { name: 'Count only entries' }).click();
  await page.locator('.story .violation.current').waitFor();
});

it('finds the harm of a broken rule, in a worker', async () => {
  const page = await open();
  await page.getByRole('switch', { name: 'One vote in a term' }).click();
  await button(page, 'Find the harm').click();
  await page
    .getByText(/Two leaders in term/)
    .first()
    .waitFor();
});

describe('the layout', () => {
  it.each([320, 390, 768, 1061, 1440])('fits a width of %i pixels', async (width) => {
    const page = await open(cut, { viewport: { width, height: 800 } });
    const scroll = await page.evaluate('document.documentElement.scrollWidth');
    expect(scroll).toBeLessThanOrEqual(width);
  });

  it('shows the legend, and whole time labels, in a window of 900 pixels', async () => {
    const page = await open('#1;62.7.120000.0.0');
    const legend = await page.locator('.legend').boundingBox();
    expect(legend && legend.y + legend.height).toBeLessThanOrEqual(900);
    const diagram = await page.locator('.diagram').boundingBox();
    const last = await page.locator('.tick', { hasText: '120000' }).boundingBox();
    expect(last && last.x + last.width).toBeLessThan(diagram ? diagram.x + diagram.width : 0);
  });

  it.each(['light', 'dark'] as const)(
    'has enough contrast (WCAG 1.4.3): %s',
    async (colorScheme) => {
      const page = await open(cut, { colorScheme });
      expect(await page.evaluate(faint)).toEqual([]);
    },
  );
});
