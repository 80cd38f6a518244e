/** The example `tabs` in real pages, which are closed, reloaded and suspended. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import type { Browser, BrowserContext, Page } from 'playwright';
import { chromium as engine } from 'playwright';
import { afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { Run } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { Snippets } from '../snippets.js';
import { chromium } from './chromium.js';
import { faint } from './contrast.js';

const folder = fileURLToPath(new URL('../../examples/tabs', import.meta.url));
const [host = '', relayHost = ''] = await freeAddresses(2);
const origin = `http://${host}`;
const portOf = (address: string): string => address.split(':')[1] ?? '';

/** As narrow as a phone, and low, because drawing without a GPU is slow. */
const viewport = { width: 320, height: 120 };

let browser: Browser;
let example: Run;

async function startExample(argument: string): Promise<void> {
  example = new Run(`npm run --silent example:tabs -- ${argument}`, { folder, isGroup: true });
  await example.waitForOutput(/Open .*\n/);
  expect(example.output).toContain(`Open ${origin}/ `);
}

beforeAll(async () => {
  [browser] = await Promise.all([engine.launch(chromium), startExample(`--serve=${host}`)]);
  return () => Promise.all([browser.close(), example.stop()]);
});

/** The tiles of the moves that were acknowledged in this test. Each move paints another one. */
let painted: number[] = [];
const uncaught: Error[] = [];

afterEach(async () => {
  await Promise.all(browser.contexts().map((profile) => profile.close()));
  painted = [];
  expect(uncaught.splice(0)).toEqual([]);
});

/** The pages of one profile share storage and locks. By default, the page gets a new profile. */
async function newPage(profile?: BrowserContext): Promise<Page> {
  const page = await (profile ?? (await browser.newContext({ viewport }))).newPage();
  return page.on('pageerror', (error) => uncaught.push(error));
}

async function visit(link: string, profile?: BrowserContext): Promise<Page> {
  const page = await newPage(profile);
  await page.goto(link);
  return page;
}

async function enter(link: string, profile?: BrowserContext): Promise<Page> {
  const page = await visit(link, profile);
  await expectText(page, '#status', /^Ready$/);
  return page;
}

const expectText = (page: Page, selector: string, text: string | RegExp): Promise<void> =>
  expect.poll(() => page.textContent(selector)).toMatch(text);
const expectCount = (page: Page, selector: string, count: number): Promise<void> =>
  expect.poll(() => page.locator(selector).count()).toBe(count);
const idOf = (page: Page): Promise<string | null> => page.getAttribute('.you', 'id');

/** Waits until a page shows this many voters, and has committed a move with them. */
async function expectVoters(page: Page, count: number): Promise<void> {
  await expectCount(page, '.online:is(.leader, .voter)', count);
  await paint(page);
}

async function leaderOf(pages: Page[]): Promise<Page> {
  return vi.waitUntil(async () => {
    const counts = await Promise.all(pages.map((page) => page.locator('.you.leader').count()));
    return pages[counts.indexOf(1)];
  }, 60_000);
}

/** Makes one move in each page. The numbers show that no move was lost or applied twice. */
async function paint(...pages: Page[]): Promise<void> {
  for (const page of pages) {
    const tile = painted.length;
    await page.dispatchEvent(`#board [value="${tile}"]`, 'click');
    await expectText(page, '#message', `Move ${tile + 1} is saved.`);
    painted.push(tile);
  }
}

async function expectAllMoves(...pages: Page[]): Promise<void> {
  const tiles = `[...document.querySelectorAll('#board [class]:not(.blank)')].map((b) => +b.value)`;
  for (const page of pages) {
    const shown = async () => new Set(await page.evaluate<number[]>(tiles));
    await expect.poll(shown).toEqual(new Set(painted));
  }
}

describe('a room', () => {
  it('grows to eight pages, loses its founder, and shrinks to one with all moves', async () => {
    const founder = await enter(origin);
    const link = await founder.innerText('#link');
    await paint(founder);
    let pages: Page[] = [];
    while (pages.length < 7) pages.push(await enter(link));
    await paint(...pages);
    await expectCount(founder, '.online', 8);
    await expectVoters(founder, 5);

    const [foundersLink, foundersId] = [founder.url(), await idOf(founder)];
    await founder.close();
    const secondProfile = await enter(foundersLink);
    expect(await idOf(secondProfile)).not.toBe(foundersId);
    pages.push(secondProfile);
    await expectCount(secondProfile, '.online', 8);
    await expectVoters(secondProfile, 5);
    await expectAllMoves(...pages);

    while (pages.length > 1) {
      const leader = await leaderOf(pages);
      const leaving =
        pages.find((page) => (page === leader) === (pages.length % 2 === 0)) ?? leader;
      await paint(leaving);
      await leaving.dispatchEvent('#leave', 'click');
      await expectText(leaving, '#status', 'You have left.');
      await leaving.close();
      pages = pages.filter((page) => page !== leaving);
    }
    await expectVoters(await leaderOf(pages), 1);
    await expectAllMoves(...pages);
  });

  it('survives reloads and a restart of its relay, and sends a newcomer a snapshot', async () => {
    const a = await enter(origin);
    const b = await enter(a.url(), a.context());
    while (painted.length < 10) await paint(a, b);
    const ids = [await idOf(a), await idOf(b)];
    // A running member keeps recent entries in memory, and would send those.
    await Promise.all([b.reload(), a.reload()]);
    expect([await idOf(a), await idOf(b)]).toEqual(ids);
    await example.stop();
    await startExample(portOf(host));
    await paint(a, b);

    const c = await newPage();
    let frames = '';
    c.on('websocket', (socket) =>
      socket.on('framereceived', ({ payload }) => {
        frames += Buffer.from(String(payload).split(' ')[6] ?? '', 'base64').toString();
      }),
    );
    await c.goto(a.url());
    await expectAllMoves(a, b, c);
    expect(frames).toContain('snapshot');
  });

  it('shows its picture to the first page of the next day, which can go on alone', async () => {
    const a = await enter(origin);
    const link = a.url();
    const b = await enter(link);
    const nickname = await b.inputValue('#nickname');
    await expectVoters(b, 2);
    await paint(a);
    await Promise.all([a.close(), b.close()]);

    const first = await visit(link, a.context());
    await expectText(first, '#status', `Waiting for ${nickname}`);
    await expectAllMoves(first);
    await first.click('#alone');
    await paint(first);

    const second = await visit(link, b.context());
    await second.click('#change');
    await expectText(second, '#status', /^Ready$/);
    await paint(second);
    await expectAllMoves(first, second);
  });

  it('reopens the database of the tab that stayed last', async () => {
    const a = await enter(origin);
    const link = a.url();
    const b = await enter(link, a.context());
    await expectVoters(b, 2);
    await a.click('#leave');
    await expectVoters(b, 1);
    await paint(b);
    await Promise.all([a.close(), b.close()]);
    await expectAllMoves(await enter(link, a.context()));
  });

  it('I2: replaces a leader whose tab is suspended, on a BroadcastChannel', async () => {
    const a = await enter(`${origin}/?local`);
    const others = await Promise.all([enter(a.url(), a.context()), enter(a.url(), a.context())]);
    const pages = [a, ...others];
    await expectVoters(a, 3);
    const first = await leaderOf(pages);
    const session = await a.context().newCDPSession(first);
    await session.send('Debugger.enable');
    await session.send('Debugger.pause');
    await paint(await leaderOf(pages.filter((page) => page !== first)));
    await session.send('Debugger.disable');
    await paint(first);
    await expectCount(first, '.you.voter', 1);
    await expectAllMoves(...pages);
  });
});

describe('the example', () => {
  it('works by keyboard on a narrow screen, and shows errors and nicknames as text', async () => {
    const page = await enter(origin);
    const id = await idOf(page);
    for (const key of ['Tab', 'ArrowDown', 'Enter', 'Enter']) await page.keyboard.press(key);
    await expectText(page, '#message', /this tile is \w+ already/);
    await page.fill('#nickname', '<b>WWWWWWWWWWWWWWWWW</b>');
    await page.keyboard.press('Enter');
    await expectText(page, '.you', '<b>W');
    expect(await idOf(page)).toBe(id);
    painted = [6];
    await expectAllMoves(page);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(viewport.width);
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme });
      expect(await page.evaluate(faint)).toEqual([]);
    }
  });

  it.each([
    ['a busy port', portOf(host), `Port ${portOf(host)} is in use`],
    ['an invalid port', '70000', '"70000" is not a port'],
  ])('names %s', async (_, port, cause) => {
    const run = promisify(execFile)(process.execPath, [`${folder}/start.mjs`, port]);
    const stderr = `${cause}. Choose a port, as in: npm run example:tabs -- 8090\n`;
    await expect(run).rejects.toMatchObject({ code: 1, stderr });
  });
});

describe('the standalone relay', () => {
  const url = `ws://${relayHost}`;

  beforeAll(async () => {
    const relay = new Run([portOf(relayHost), origin], { program: `${folder}/relay.mjs` });
    await vi.waitFor(() => fetch(`http://${relayHost}`), 60_000);
    return () => relay.stop();
  });

  async function connect(to: string, from = origin): Promise<WebSocket> {
    const socket = new WebSocket(to, { origin: from });
    await once(socket, 'open');
    onTestFinished(() => socket.terminate());
    return socket;
  }

  /** Bundles the program of a document that contains `part`. Its exports are in `program`. */
  async function bundle(document: string, part: string): Promise<string> {
    const program = new Snippets(document, 'tabs').programs.find((each) => each.includes(part));
    if (program === undefined) throw new Error(`${document} has no program with ${part}`);
    const contents = program.replaceAll('ws://127.0.0.1:8081', url);
    const stdin = { contents, resolveDir: folder, loader: 'ts' } as const;
    const built = await build({ stdin, bundle: true, write: false, globalName: 'program' });
    return built.outputFiles[0]?.text ?? '';
  }

  async function pageWith(content: string): Promise<Page> {
    // This address has the origin that the relay accepts, and runs no script.
    const page = await visit(`${origin}/style.css`);
    await page.addScriptTag({ content });
    return page;
  }

  it('keeps paths apart, and refuses other origins, as that of the example does', async () => {
    for (const each of [url, `ws://${host}`]) {
      await expect(connect(each, 'https://other.example')).rejects.toThrow(/40[13]/);
      const [a, b] = [await connect(`${each}/one`), await connect(`${each}/one?token=b`)];
      const [c, d] = [await connect(`${each}/two`), await connect(`${each}/two`)];
      const firstOfD = once(d, 'message');
      a.send('one');
      expect(String((await once(b, 'message'))[0])).toBe('one');
      c.send('two');
      expect(String((await firstOfD)[0])).toBe('two');
    }
  });

  it('serves the operator of the manual', async () => {
    const program = await bundle('docs/guides/operator.md', 'function join');
    const join = async (id: string) => {
      const page = await pageWith(program);
      const joined = `program.join('${id}', '${url}')`;
      await page.evaluate(`${joined}.then((counter) => void (window.counter = counter))`);
      return page;
    };
    const pages = [await join('a'), await join('b'), await join('c')];
    const dispatch = () => Promise.any(pages.map((page) => page.evaluate('counter.dispatch(7)')));
    await expect.poll(dispatch).toBeGreaterThanOrEqual(7);
    for (const page of pages) {
      await expect.poll(() => page.evaluate('counter.state')).toBeGreaterThanOrEqual(7);
    }
  });
});
