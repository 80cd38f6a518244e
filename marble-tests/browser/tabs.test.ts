/** The example `tabs` in real tabs, which are closed, reloaded and suspended. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import type { Browser, BrowserContext, Page } from 'playwright';
import { chromium as engine } from 'playwright';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
  vi,
} from 'vitest';
import { freeAddresses } from '../free-addresses.js';
import { Snippets } from '../snippets.js';
import { chromium } from './chromium.js';

const folder = fileURLToPath(new URL('../../examples/tabs', import.meta.url));

let browser: Browser;
let address = '';
let stop: () => void;

beforeAll(async () => {
  const [host] = await freeAddresses(1);
  const command = ['run', 'example:tabs', '--', `--serve=${host}`];
  const server = spawn('npm', command, { stdio: ['pipe', 'ignore', 'ignore'] });
  address = `http://${host}/`;
  // esbuild serves until its input ends.
  stop = () => server.stdin.end();
  await vi.waitFor(() => fetch(address), 30_000);
  browser = await engine.launch(chromium);
});

afterAll(async () => {
  await browser.close();
  stop();
});

/** The tabs of one test: they share storage and locks with each other, not with other tests. */
let tabs: BrowserContext;
beforeEach(async () => {
  tabs = await browser.newContext();
});
afterEach(() => tabs.close());

async function visit(): Promise<Page> {
  const page = await tabs.newPage();
  await page.goto(address);
  return page;
}

const text = (page: Page, id: string): Promise<string> => page.locator(`#${id}`).innerText();
const texts = (pages: Page[], id: string) => Promise.all(pages.map((page) => text(page, id)));
const sums = async (pages: Page[]) => (await texts(pages, 'sum')).map(Number);
const isNode = async (page: Page) => /^[abc]$/.test(await text(page, 'node'));

/** Opens tabs, and waits until each has become a node. */
async function open(count: number): Promise<Page[]> {
  const pages: Page[] = [];
  while (pages.length < count) {
    const page = await visit();
    await expect.poll(() => isNode(page)).toBe(true);
    pages.push(page);
  }
  return pages;
}

/** Waits until these tabs agree on a leader among them. */
async function leaderOf(pages: Page[]): Promise<Page> {
  let found: Page | undefined;
  const isAgreed = async (): Promise<boolean> => {
    const at = (await texts(pages, 'role')).indexOf('leader');
    const [nodes, leaders] = [await texts(pages, 'node'), await texts(pages, 'leader')];
    found = pages[at];
    return at >= 0 && leaders.every((each) => each === nodes[at]);
  };
  await expect.poll(isAgreed).toBe(true);
  if (found === undefined) throw new Error('no leader');
  return found;
}

/** Adds one, with retries until it is acknowledged, and returns the sum. */
async function add(page: Page): Promise<number> {
  for (let tries = 0; tries < 100; tries += 1) {
    await page.locator('#message').evaluate((element) => (element.textContent = ''));
    await page.locator('#add').click();
    await expect.poll(() => text(page, 'message')).not.toBe('');
    const [, sum] = /^it is (\d+)$/.exec(await text(page, 'message')) ?? [];
    if (sum !== undefined) return Number(sum);
  }
  throw new Error('nothing was acknowledged');
}

async function addInEach(pages: Page[]): Promise<number> {
  let sum = 0;
  for (const page of pages) {
    const next = await add(page);
    expect(next).toBeGreaterThan(sum);
    sum = next;
  }
  return sum;
}

describe('three tabs', () => {
  it('elect another leader when its tab is closed, and lose no acknowledged change', async () => {
    const pages = await open(3);
    expect((await texts(pages, 'node')).sort()).toEqual(['a', 'b', 'c']);
    const first = await leaderOf(pages);
    const before = await addInEach(pages);
    expect(before).toBeGreaterThanOrEqual(3);
    await expect.poll(() => sums(pages)).toEqual([before, before, before]);

    await first.close();
    const rest = pages.filter((page) => page !== first);
    await leaderOf(rest);
    const after = await addInEach(rest);
    expect(after).toBeGreaterThanOrEqual(before + 2);
    const [third] = await open(1);
    if (third !== undefined) rest.push(third);
    await expect.poll(() => sums(rest)).toEqual([after, after, after]);
  });

  it('recover from IndexedDB after a reload, and after all were closed', async () => {
    const pages = await open(3);
    await leaderOf(pages);
    const sum = await addInEach(pages);
    const nodes = await texts(pages, 'node');
    await Promise.all(pages.map((page) => page.reload()));
    await leaderOf(pages);
    await expect.poll(() => sums(pages)).toEqual([sum, sum, sum]);
    expect(await texts(pages, 'node')).toEqual(nodes);
    await Promise.all(pages.map((page) => page.close()));
    const again = await open(3);
    await leaderOf(again);
    await expect.poll(() => sums(again)).toEqual([sum, sum, sum]);
  });

  it('are the maximum: a fourth is refused until another one is closed (G10)', async () => {
    const [first] = await open(3);
    const fourth = await visit();
    await expect.poll(() => text(fourth, 'message')).toContain('three tabs are open already');
    await first?.close();
    const becomesNode = async (): Promise<boolean> => {
      await fourth.reload();
      const isDecided = async () =>
        (await isNode(fourth)) || (await text(fourth, 'message')) !== '';
      await expect.poll(isDecided).toBe(true);
      return isNode(fourth);
    };
    await expect.poll(becomesNode).toBe(true);
  });

  it('I2: replace a leader whose tab is suspended, and make it a follower afterwards', async () => {
    const pages = await open(3);
    const first = await leaderOf(pages);
    const before = await add(first);
    const session = await tabs.newCDPSession(first);
    await session.send('Debugger.enable');
    await session.send('Debugger.pause');
    const second = await leaderOf(pages.filter((page) => page !== first));
    const after = await add(second);
    expect(after).toBeGreaterThan(before);
    await session.send('Debugger.disable');
    expect(await leaderOf(pages)).toBe(second);
    await expect.poll(() => sums(pages)).toEqual([after, after, after]);
  });
});

describe('pages that share no storage', () => {
  let port = '';
  beforeEach(async () => {
    port = (await freeAddresses(1))[0]?.split(':')[1] ?? '';
  });

  function startRelay() {
    const relay = spawn(process.execPath, [`${folder}/relay.mjs`, port, new URL(address).origin]);
    onTestFinished(() => void relay.kill());
    return relay;
  }

  async function newPage(): Promise<Page> {
    const own = await browser.newContext();
    onTestFinished(() => own.close());
    return own.newPage();
  }

  /** A page that runs a program of the documents. Its exports are in `program`. */
  async function pageWith(contents: string): Promise<Page> {
    const stdin = { contents, resolveDir: folder, loader: 'ts' } as const;
    const bundle = await build({ stdin, bundle: true, write: false, globalName: 'program' });
    const page = await newPage();
    await page.goto(`${address}?relay`);
    await page.addScriptTag({ content: bundle.outputFiles[0]?.text ?? '' });
    return page;
  }

  it('agree through a relay: after a snapshot, a closed leader and a restart', async () => {
    const relay = startRelay();
    const [a, b, c] = [await newPage(), await newPage(), await newPage()];
    const join = (page: Page, id: string) => page.goto(`${address}?relay=${port}&node=${id}`);
    await Promise.all([join(a, 'a'), join(b, 'b')]);
    let sum = 0;
    while (sum < 15) sum = await addInEach([a, b]);
    // A running node keeps recent entries in memory, and would send those.
    await Promise.all([a.reload(), b.reload()]);
    let frames = '';
    c.on('websocket', (socket) =>
      socket.on('framereceived', ({ payload }) => {
        frames += Buffer.from(String(payload).split(' ')[6] ?? '', 'base64').toString();
      }),
    );
    await join(c, 'c');
    await expect.poll(() => sums([a, b, c])).toEqual([sum, sum, sum]);
    expect(frames).toContain('snapshot');

    const first = await leaderOf([a, b, c]);
    await first.close();
    relay.kill('SIGKILL');
    await once(relay, 'exit');
    startRelay();
    const rest = [a, b, c].filter((page) => page !== first);
    const second = await leaderOf(rest);
    const after = await addInEach(rest.filter((page) => page !== second));
    expect(after).toBeGreaterThan(sum);
    await expect.poll(() => sums(rest)).toEqual([after, after]);
  });

  it('run the operator of the README', async () => {
    startRelay();
    const [program = ''] = new Snippets('README.md', 'readme').programs;
    const join = async (id: string) => {
      const page = await pageWith(program);
      const joined = `program.join('${id}', 'ws://127.0.0.1:${port}')`;
      await page.evaluate(`${joined}.then((counter) => void (window.counter = counter))`);
      return page;
    };
    const pages = [await join('a'), await join('b')];
    const dispatch = () => Promise.any(pages.map((page) => page.evaluate('counter.dispatch(7)')));
    await expect.poll(dispatch).toBeGreaterThanOrEqual(7);
    const late = await join('c');
    await expect.poll(() => late.evaluate('counter.state')).toBeGreaterThanOrEqual(7);
  });
});
