/** Measures real edits of the lab's page in Chromium, from the input until the frame is painted. */
import { existsSync } from 'node:fs';
import type { Browser, Page } from 'playwright';
import { watchStealTime } from '../machine.js';
import type { Part } from '../part.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import { median } from '../statistics.js';

const file = new URL('../../adapters/lab/page/index.html', import.meta.url).href;
const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';

/** A minute with 7 nodes and 14 steps. */
const link =
  '#1;62.7.60000.30000.0;1000w1=1;5000k2;8000w3=2;12000s2;16000c123-4567;18000w1=3;' +
  '20000w5=4;24000h;32000d3=200;36000w4=5;40000p1;44000g1;50000w6=6;55000r2';
const writes = Array.from({ length: 40 }, (_, count) => `;${25_000 + 700 * count}w1=${count}`);

const cases = [
  { name: '14 steps', hash: link },
  { name: '54 steps', hash: link + writes.join('') },
  // Has two leaders for half of the time.
  { name: '14 steps, no majority', hash: link.replace('.0;', '.0.m;') },
];

interface Edit {
  readonly ms: number;
  /** Of the page's main thread. Other work on the machine affects it less. */
  readonly cpuMs: number;
  /** The host of this virtual machine took a core away during the edit. */
  readonly hasStealTime: boolean;
}

export const labPart: Part = {
  name: 'lab',
  about: 'edits of a run of a minute with 7 nodes, in Chromium',
  run: async ({ effort, progress, note }) => {
    if (!existsSync(executablePath)) {
      note(`The part lab needs Chromium at ${executablePath}. CHROMIUM sets another path.`);
      return [];
    }
    const { chromium } = await import('playwright');
    const args = ['--no-sandbox', '--disable-gpu', '--disable-background-networking'];
    const browser = await chromium.launch({ executablePath, args });
    try {
      const results = cases.map((each) => ({ ...each, rounds: [] as Edit[][] }));
      for (let round = 1; round <= effort.rounds; round += 1) {
        progress(`round ${round} of ${effort.rounds}`);
        for (const { hash, rounds } of results) rounds.push(await editsOf(browser, hash));
      }
      return results.map(({ name, rounds }) => summaryOf(name, rounds));
    } finally {
      await browser.close();
    }
  },
};

function summaryOf(name: string, rounds: readonly Edit[][]): Row {
  const all = rounds.flat();
  const slow = all.filter(({ ms }) => ms > 50);
  const more = {
    'median ms': median(all.map(({ ms }) => ms)),
    'median CPU ms': median(all.map(({ cpuMs }) => cpuMs)),
    'first edit ms': median(rounds.map(([first]) => first?.ms ?? NaN)),
    'longest of all rounds, ms': Math.max(...all.map(({ ms }) => ms)),
    'max CPU ms': Math.max(...all.map(({ cpuMs }) => cpuMs)),
    'edits over 50 ms': slow.length,
    'of these, with steal time': slow.filter(({ hasStealTime }) => hasStealTime).length,
  };
  const aim = { of: 'value', most: 50 } as const;
  return rowOf(
    { part: 'lab', case: `longest of ten edits, ${name}`, unit: 'ms', aim, more },
    rounds.map((edits) => Math.max(...edits.map(({ ms }) => ms))),
  );
}

/** Opens a new page. After a second, it edits the run nine times, and then moves in time. */
async function editsOf(browser: Browser, hash: string): Promise<Edit[]> {
  const page = await browser.newPage({ viewport: { width: 1440, height: 1000 } });
  const { mouse, keyboard } = page;
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  const cpuMs = async (): Promise<number> => {
    const { metrics } = await session.send('Performance.getMetrics');
    return 1000 * (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? NaN);
  };
  const edits: Edit[] = [];
  const edit = async (eventType: string, act: () => Promise<void>): Promise<void> => {
    const timer = await page.evaluateHandle(timeUntilPainted, eventType);
    const [address, before] = [page.url(), await cpuMs()];
    const stealTime = watchStealTime();
    await act();
    const ms = await timer.evaluate(({ ms }) => ms);
    edits.push({ ms, hasStealTime: stealTime() > 0, cpuMs: (await cpuMs()) - before });
    // Fails if the input has not changed the run.
    await page.waitForURL(({ href }) => href !== address);
  };
  const click = async (selector: string, text: string): Promise<void> => {
    await pointAt(page, selector, text);
    await edit('click', () => mouse.down().then(() => mouse.up()));
  };
  await page.goto(file + hash);
  await page.waitForTimeout(1000);
  await click('.ring .node', 'n5');
  await click('.controls button', 'Write');
  await click('header button', 'Other delays');
  await click('.ring .node', 'n5');
  const [x, y] = await pointAt(page, '.pill', 'cut off');
  await mouse.down();
  await page.waitForTimeout(100);
  for (const pixels of [12, 24, 36]) await edit('pointermove', () => mouse.move(x - pixels, y));
  await mouse.up();
  await page.waitForTimeout(100);
  await edit('keydown', () => keyboard.press('ArrowRight'));
  await click('.controls button', 'Heal all');
  // An edit leaves out heartbeats. A move in time needs them.
  await page.locator('.diagram .head').focus();
  await page.waitForTimeout(100);
  await edit('keydown', () => keyboard.press('PageUp'));
  await page.close();
  return edits;
}

async function pointAt(page: Page, selector: string, hasText: string): Promise<[number, number]> {
  const box = await page.locator(selector, { hasText }).boundingBox();
  if (box === null) throw new Error(`the lab does not show "${hasText}"`);
  const point: [number, number] = [box.x + box.width / 2, box.y + box.height / 2];
  await page.mouse.move(...point);
  return point;
}

/** Runs in the page. A message that is posted in a frame arrives after the frame is painted. */
function timeUntilPainted(eventType: string): { readonly ms: Promise<number> } {
  const ms = new Promise<number>((resolve) => {
    const start = (): void => {
      const begin = performance.now();
      const { port1, port2 } = new MessageChannel();
      port1.onmessage = () => resolve(performance.now() - begin);
      requestAnimationFrame(() => port2.postMessage(null));
    };
    addEventListener(eventType, start, { once: true, capture: true });
  });
  return { ms };
}
