/** The dashboard in Chromium, against a real cluster. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright';
import { chromium as driver } from 'playwright';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import {
  cleanUp,
  Cluster,
  freePorts,
  isAlive,
  Run,
  temporaryFolder,
  until,
} from '../clusters/processes/cluster.js';
import { chromium } from './chromium.js';
import { faint } from './contrast.js';

let browser: Browser;
let cluster: Cluster;
/** The address that `start` has printed, with the secret. */
let address: string;
const pageErrors: string[] = [];

beforeAll(async () => {
  browser = await driver.launch(chromium);
  cluster = await Cluster.start();
  address = /http:\S+\/#\S+/.exec(cluster.run.output)?.[0] ?? '';
});
afterAll(async () => {
  await browser.close();
  await cleanUp();
});
afterEach(async () => {
  for (const context of browser.contexts()) await context.close();
  expect(pageErrors.splice(0)).toEqual([]);
});

async function open(url = address, options: BrowserContextOptions = {}): Promise<Page> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, ...options });
  const page = await context.newPage();
  page.setDefaultTimeout(60_000);
  page.on('pageerror', (error) => pageErrors.push(error.stack ?? error.message));
  await page.goto(url);
  return page;
}

const headline = (page: Page): Locator => page.locator('#headline');

async function waitForText(where: Locator, text: RegExp): Promise<void> {
  await where.filter({ hasText: text }).first().waitFor();
}

async function leaderOf(page: Page): Promise<string> {
  await waitForText(headline(page), /leads in term \d+ · 3 of 3 nodes respond/);
  return (await headline(page).locator('b').first().textContent()) ?? '';
}

/** Retries: on a busy machine the leader can be lost at any time. */
async function putDone(page: Page): Promise<void> {
  const newest = page.locator('.answers li').first();
  await expect
    .poll(
      async () => {
        await page.getByRole('button', { name: 'Put', exact: true }).click();
        await page.locator('.answers li:not(.pending)').first().waitFor();
        return newest.textContent();
      },
      { timeout: 90_000, interval: 500 },
    )
    .toContain('done: stored on a majority');
}

const rowOf = (page: Page, id: string): Locator => page.locator(`[data-node="${id}"]`);

describe('the dashboard', () => {
  it('loads from its own server only, and shows the leader', async () => {
    const context = await browser.newContext();
    const page = await context.newPage();
    const requests: string[] = [];
    let bytes = 0;
    page.on('request', (request) => requests.push(request.url()));
    page.on('websocket', (socket) => requests.push(socket.url()));
    page.on('pageerror', (error) => pageErrors.push(error.message));
    page.on('response', (response) => {
      void response.body().then((body) => (bytes += body.length));
    });
    await page.goto(address);
    const leader = await leaderOf(page);
    await waitForText(rowOf(page, leader), /leader/);
    expect(await page.locator('.row.follower').count()).toBe(2);
    const hosts = [new URL(address).host, ...cluster.nodes];
    const foreign = requests.filter((url) => !hosts.includes(new URL(url).host));
    expect(foreign.filter((url) => !url.startsWith('data:'))).toEqual([]);
    expect(requests.length).toBeGreaterThan(5);
    expect(bytes).toBeGreaterThan(10_000);
    expect(bytes).toBeLessThan(150_000);
  });

  it('puts and gets keys, and shows the messages', async () => {
    const page = await open();
    await leaderOf(page);
    await page.getByRole('textbox', { name: 'Key' }).fill('fruit');
    await page.getByRole('textbox', { name: 'Value' }).fill('pear <b>&');
    await page.getByRole('button', { name: 'Put', exact: true }).click();
    const answers = page.locator('.answers li');
    await waitForText(answers.first(), /put fruit.*done: stored on a majority/);
    await page.locator('.diagram .message.append').first().waitFor({ state: 'attached' });
    await page.locator('.diagram .ownWrite').waitFor({ state: 'attached' });
    await page.getByRole('button', { name: 'Get' }).click();
    await waitForText(page.getByRole('status'), /^“pear <b>&”/);
    await waitForText(answers.first(), /get fruit.*pear <b>&/);
    const { stdout } = await cluster.client(['get', 'fruit']);
    expect(stdout.toString()).toBe('pear <b>&');
    await page.getByRole('textbox', { name: 'Key' }).fill('nothing of the kind');
    await page.getByRole('button', { name: 'Get' }).click();
    await waitForText(answers.first(), /key not found/);
  });

  it('stores and shows a pasted key and value as they are', async () => {
    const page = await open(address, { permissions: ['clipboard-read', 'clipboard-write'] });
    await leaderOf(page);
    const [key, value] = ['a  poem\nof mine', '  roses   are\n\tred <b>\nviolets'];
    for (const [name, text] of Object.entries({ Key: key, Value: value })) {
      await page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(text)})`);
      await page.getByRole('textbox', { name }).clear();
      await page.keyboard.press('ControlOrMeta+v');
    }
    await putDone(page);
    expect((await cluster.client(['get', key])).stdout.toString()).toBe(value);
    const newest = page.locator('.answers li').first();
    expect(await newest.innerText()).toContain(`put ${key}   roses   are\n\tred <b>… done`);
    expect(await page.locator('.story .ownWrite').innerText()).toContain(key);
    await page.getByRole('button', { name: 'Get' }).click();
    await expect.poll(() => newest.innerText()).toContain(`“${value}”`);
    const cells = page.locator('.data tr', { hasText: 'poem' }).locator('td');
    await cells.first().waitFor();
    expect((await cells.allInnerTexts()).slice(0, 2)).toEqual([key, value]);

    const field = page.getByRole('textbox', { name: 'Value' });
    await field.fill('ac');
    for (const each of ['ArrowLeft', 'b', 'Shift+Enter', 'Enter']) await field.press(each);
    await expect.poll(() => newest.innerText()).toContain(`put ${key} ab\nc `);
  });

  it('stores a long value whole, or refuses it', async () => {
    const page = await open();
    await leaderOf(page);
    await page.getByRole('textbox', { name: 'Key' }).fill('long');
    await page.getByRole('textbox', { name: 'Value' }).fill('v'.repeat(5000));
    await putDone(page);
    await page.getByRole('textbox', { name: 'Value' }).fill('v'.repeat(70_000));
    await page.getByRole('button', { name: 'Put', exact: true }).click();
    await waitForText(page.locator('.answers li').first(), /not done.*at most 65536 bytes/);
    expect((await cluster.client(['get', 'long'])).stdout).toHaveLength(5000);
  });

  it('kills the leader, shows the election, and starts the node again', async () => {
    const page = await open();
    const first = await leaderOf(page);
    await rowOf(page, first)
      .getByRole('button', { name: `Kill ${first}` })
      .click();
    await waitForText(
      headline(page),
      new RegExp(`(?!${first})n\\d leads in term \\d+ · 2 of 3 nodes`),
    );
    await waitForText(rowOf(page, first), /killed/);
    expect(await page.locator(':focus').getAttribute('aria-label')).toBe(`Start ${first}`);
    await waitForText(page.getByRole('status'), /does not answer: start it/);
    await waitForText(headline(page).locator('strong'), /^The cluster works, but [^.]*\.$/);
    await waitForText(headline(page).locator('.detail'), /does not answer: start it\./);
    await page.locator('.diagram .message.voteCall').first().waitFor({ state: 'attached' });
    await page.locator('.diagram .message.voteGranted').first().waitFor({ state: 'attached' });
    await waitForText(page.locator('.story'), /does not respond\./);
    await page.locator('.life.silent').first().waitFor({ state: 'attached' });
    await putDone(page);
    await rowOf(page, first)
      .getByRole('button', { name: `Start ${first}` })
      .click();
    expect(await leaderOf(page)).not.toBe(first);
    await waitForText(rowOf(page, first), /follower/);
  });

  it('claims no working cluster and no write after the loss of a majority', async () => {
    const page = await open();
    await leaderOf(page);
    const { leader, followers } = await cluster.live();
    const lost = [followers[0]?.id ?? '', leader.id];
    const press = (name: string): Promise<void> => page.getByRole('button', { name }).click();
    await press(`Kill ${lost[0]}`);
    await waitForText(headline(page), /does not answer: start it/);
    await page.evaluate(`window.headlines = [];
      new MutationObserver(() => headlines.push(headline.textContent))
        .observe(headline, { subtree: true, childList: true, characterData: true })`);
    try {
      await press(`Kill ${leader.id}`);
      await waitForText(headline(page), /No quorum/);
      await press('Put');
      await waitForText(page.locator('.answers li'), /not done|unknown whether it was done/);
      expect.soft(await page.locator('.story').innerText()).not.toContain('You put');
      const headlines = await page.evaluate<string[]>('headlines');
      const alone = headlines.filter((text) => text.includes('1 of 3 nodes respond'));
      expect(alone).not.toEqual([]);
      expect(alone.filter((text) => !text.includes('No quorum'))).toEqual([]);
    } finally {
      for (const id of lost) await press(`Start ${id}`);
      await leaderOf(page);
    }
  });

  it('freezes and thaws a node', async () => {
    const page = await open();
    const first = await leaderOf(page);
    await rowOf(page, first)
      .getByRole('button', { name: `Freeze ${first}` })
      .click();
    await waitForText(rowOf(page, first), /frozen/);
    expect(await headline(page).textContent()).not.toContain('Healthy');
    await page.locator(`.row.leader:not([data-node="${first}"])`).waitFor();
    await rowOf(page, first)
      .getByRole('button', { name: `Thaw ${first}` })
      .click();
    await waitForText(rowOf(page, first), /follower/);
    expect(await leaderOf(page)).not.toBe(first);
  });

  it('still controls the nodes after a reload', async () => {
    const page = await open();
    const leader = await leaderOf(page);
    await page.reload();
    await waitForText(headline(page), /leads in term/);
    await rowOf(page, leader)
      .getByRole('button', { name: `Kill ${leader}` })
      .waitFor();
    await expect.poll(() => page.locator('.life').count()).toBeGreaterThan(0);
  });

  it('is served by every node, without buttons to kill nodes', async () => {
    for (const node of cluster.nodes) {
      const page = await open(`http://${node}/`);
      await waitForText(headline(page), /leads in term \d+/);
      await putDone(page);
      expect(await page.getByRole('button', { name: /Kill/ }).count()).toBe(0);
      await page.close();
    }
  });

  it('writes continuously, and draws rate and latency up to the moment that is shown', async () => {
    const page = await open();
    await leaderOf(page);
    await page.getByText('50 per second').click();
    const curve = page.locator('.curve.median');
    await expect.poll(() => curve.getAttribute('d')).toContain('L');
    await page.getByText('off', { exact: true }).click();
    await waitForText(page.locator('figcaption').first(), /\b0 \/s/);
    await page.getByRole('slider', { name: 'Time' }).press('Home');
    expect(await curve.getAttribute('d')).toBe('');
  });
});

/** Suspends processes with SIGSTOP while `body` runs. Their sockets stay open. */
async function whileSuspended(pids: readonly number[], body: () => Promise<void>): Promise<void> {
  for (const pid of pids) process.kill(pid, 'SIGSTOP');
  try {
    await body();
  } finally {
    for (const pid of pids) process.kill(pid, 'SIGCONT');
  }
}

describe('a node that does not respond', () => {
  it('is shown without a status until it responds again', async () => {
    const page = await open();
    await leaderOf(page);
    const { followers } = await cluster.live();
    const [{ id, pid } = { id: '', pid: 0 }] = followers;
    const row = rowOf(page, id);
    let isReconnecting = false;
    const address = new URL(`ws://${cluster.nodes[Number(id.slice(1)) - 1] ?? ''}`).host;
    await whileSuspended([pid], async () => {
      await waitForText(row, /no response\s*for \d+ s/);
      await waitForText(headline(page), /leads in term \d+ · 2 of 3 nodes respond/);
      expect(await row.locator('.number').allTextContents()).toEqual(['–', '–']);
      await page.getByRole('img', { name: `${id} is silent` }).waitFor();
      await waitForText(page.locator('.logs .silent'), new RegExp(id));
      await page.locator('.life.silent').first().waitFor({ state: 'attached' });
      // After its idle timeout the page connects again.
      page.on('websocket', (socket) => (isReconnecting ||= new URL(socket.url()).host === address));
      await expect.poll(() => isReconnecting).toBe(true);
      await waitForText(row, /no response/);
      await putDone(page);
    });
    await leaderOf(page);
    await waitForText(row, /follower/);
    await page.locator('.node.silent').waitFor({ state: 'detached' });
  });

  it('is not shown as leader any more, although it does not know its successor', async () => {
    const page = await open();
    await leaderOf(page);
    const { leader } = await cluster.live();
    await whileSuspended([leader.pid], async () => {
      const next = new RegExp(`(?!${leader.id})n\\d leads in term \\d+ · 2 of 3 nodes respond`);
      await waitForText(headline(page), next);
      await waitForText(rowOf(page, leader.id), /no response/);
      expect(await page.locator(`.row.leader[data-node="${leader.id}"]`).count()).toBe(0);
    });
    await waitForText(rowOf(page, leader.id), /follower/);
    await leaderOf(page);
  });

  it('is reported when the others have no majority', async () => {
    const { leader, followers } = await cluster.live();
    const page = await open(`http://${cluster.nodes[Number(leader.id.slice(1)) - 1] ?? ''}/`);
    await leaderOf(page);
    const pids = followers.map(({ pid }) => pid);
    await whileSuspended(pids, async () => {
      await waitForText(headline(page), /No quorum: 1 of 3 nodes answers.* 1 of 3 nodes respond/);
      await page.getByRole('button', { name: 'Put', exact: true }).click();
      await waitForText(
        page.locator('.answers li').first(),
        /not done|unknown whether it was done/,
      );
      await waitForText(headline(page), /No quorum/);
      // Longer texts do not change the height of the rows.
      const heights = await page.evaluate<number[]>(
        '[...document.querySelectorAll(".row[data-node]")].map((each) => each.offsetHeight)',
      );
      expect(new Set(heights).size).toBe(1);
    });
    await leaderOf(page);
    await putDone(page);
  });

  it('is replaced by the others when it served the page, and found again', async () => {
    const controls = await open();
    const id = await leaderOf(controls);
    const page = await open(`http://${cluster.nodes[Number(id.slice(1)) - 1] ?? ''}/`);
    await leaderOf(page);
    const row = rowOf(controls, id);
    await row.getByRole('button', { name: `Kill ${id}` }).click();
    await waitForText(rowOf(page, id), /unreachable/);
    await waitForText(headline(page), new RegExp(`(?!${id})n\\d leads in term \\d+ · 2 of 3`));
    await putDone(page);
    await row.getByRole('button', { name: `Start ${id}` }).click();
    await leaderOf(page);
    await waitForText(rowOf(page, id), /follower/);
  });
});

/** Texts in the table that are cut off. */
const clipped =
  '[...document.querySelectorAll(".row > *, .cell")]' +
  '.filter((each) => each.scrollWidth > each.clientWidth).map((each) => each.textContent)';

describe('the layout', () => {
  it('fits a narrow screen without scrolling sideways', async () => {
    for (const width of [320, 390, 768, 1061, 1280]) {
      const page = await open(address, { viewport: { width, height: 700 } });
      await leaderOf(page);
      await page.locator('.life').first().waitFor({ state: 'attached' });
      const [inner, scroll] = await page.evaluate<[number, number]>(
        'new Promise((done) => requestAnimationFrame(() => ' +
          'done([innerWidth, document.documentElement.scrollWidth])))',
      );
      expect(scroll, `${width}`).toBeLessThanOrEqual(inner);
      expect(await page.evaluate(clipped), `${width}`).toEqual([]);
      expect(await page.locator('.logs thead th').count(), `${width}`).toBeGreaterThan(3);
      await page.close();
    }
  });

  it('has every control reachable by keyboard', async () => {
    const page = await open();
    const leader = await leaderOf(page);
    await rowOf(page, leader)
      .getByRole('button', { name: `Kill ${leader}` })
      .waitFor();
    // An election would add buttons.
    await page.getByRole('button', { name: 'Pause' }).click();
    const all = await page.evaluate<string[]>(
      '[...document.querySelectorAll("button:enabled, input, textarea, a, [tabindex]")]' +
        '.filter((each) => each.type !== "radio" || each.checked)' +
        '.map((each, at) => (each.id ||= "control-" + at))',
    );
    const reached = new Set<string>();
    const outline =
      '(({ outlineStyle, outlineWidth }) => outlineStyle + " " + outlineWidth)' +
      '(getComputedStyle(document.activeElement))';
    for (let each = 0; each < all.length + 5; each += 1) {
      await page.keyboard.press('Tab');
      const id = await page.evaluate<string>('document.activeElement.id');
      reached.add(id);
      if (all.includes(id)) expect(await page.evaluate(outline), id).toBe('solid 2px');
    }
    expect(all.filter((id) => !reached.has(id))).toEqual([]);
    expect(all.length).toBeGreaterThan(20);
  });

  it('moves by keyboard or pointer, and describes the last message', async () => {
    const page = await open();
    await leaderOf(page);
    const routine = page.locator('.way.faint');
    expect(await routine.count()).toBe(0);
    await page.getByRole('button', { name: 'still leads' }).click();
    await routine.first().waitFor({ state: 'attached' });
    const time = page.getByRole('slider', { name: 'Time' });
    // A screen reader would announce each new value.
    expect(await time.getAttribute('aria-valuenow')).toBe('1');
    await time.press('Home');
    await time.press('ArrowUp');
    const text = /Last message: n\d: .*term \d+.* → n\d/;
    expect(await time.getAttribute('aria-valuetext')).toMatch(text);
    const first = await time.getAttribute('aria-valuenow');
    await page.locator('.diagram').click({ position: { x: 60, y: 60 } });
    expect(await time.getAttribute('aria-valuenow')).not.toBe(first);
    await time.press('End');
    await waitForText(page.locator('.caption'), text);
  });

  it('is paused as a whole, and can go back', async () => {
    const page = await open();
    const leader = await leaderOf(page);
    const commit = rowOf(page, leader).locator('.number').first();
    await page.getByRole('button', { name: 'Pause' }).click();
    const paused = await commit.textContent();
    await putDone(page);
    expect(await commit.textContent()).toBe(paused);
    await page.getByRole('slider', { name: 'Seconds before the end' }).press('Home');
    await waitForText(headline(page), /not open yet.*Paused/s);
    expect(await commit.textContent()).toBe('–');
    await page.getByRole('button', { name: 'Play' }).click();
    await leaderOf(page);
    await expect.poll(() => commit.textContent()).not.toBe(paused);
  });

  it('moves smoothly, or once a second with reduced motion', async () => {
    /** The numbers of different positions and of different seconds in 40 frames. */
    const watch =
      'new Promise((done) => { const seen = new Set(), seconds = new Set(); let left = 40;' +
      'const look = () => {' +
      'const at = document.querySelector(".moving").getAttribute("transform");' +
      'seen.add(at); seconds.add(Math.floor(performance.now() / 1000)); left -= 1;' +
      'left > 0 ? requestAnimationFrame(look) : done([seen.size, seconds.size]); }; look(); })';
    const still = await open(address, { reducedMotion: 'reduce' });
    await leaderOf(still);
    const [steps = 0, seconds = 0] = await still.evaluate<number[]>(watch);
    expect(steps).toBeLessThanOrEqual(seconds + 1);
    const moving = await open(address, { reducedMotion: 'no-preference' });
    await leaderOf(moving);
    const [places = 0] = await moving.evaluate<number[]>(watch);
    expect(places).toBeGreaterThan(20);
  });

  it('follows the colour scheme of the system', async () => {
    const color = async (colorScheme: 'light' | 'dark'): Promise<unknown> => {
      const page = await open(address, { colorScheme });
      return page.evaluate('getComputedStyle(document.body).backgroundColor');
    };
    expect(await color('light')).toBe('rgb(246, 245, 241)');
    expect(await color('dark')).toBe('rgb(15, 18, 24)');
  });

  it('has enough contrast in light and dark (WCAG 1.4.3)', async () => {
    for (const colorScheme of ['light', 'dark'] as const) {
      const page = await open(address, { colorScheme });
      const leader = await leaderOf(page);
      await rowOf(page, leader)
        .getByRole('button', { name: `Kill ${leader}` })
        .waitFor();
      await page.locator('.life').first().waitFor({ state: 'attached' });
      await page.getByRole('button', { name: 'asks for a vote', exact: true }).click();
      await putDone(page);
      expect(await page.evaluate(faint), colorScheme).toEqual([]);
      await page.close();
    }
  });
});

describe('rxraft start', () => {
  it('can be killed and restarted: the buttons work again with the new address', async () => {
    const ports = await freePorts(4);
    const folder = temporaryFolder();
    const [pagePort, ...nodes] = ports.map(String);
    const args = ['start', '--ports', nodes.join(','), '--page', pagePort ?? ''];
    const first = new Run(args, { folder });
    await first.waitForOutput(/Ctrl-C stops the cluster/);
    const page = await open(/http:\S+\/#\S+/.exec(first.output)?.[0]);
    await leaderOf(page);
    const kill = page.getByRole('button', { name: /^Kill n\d/ });
    await expect.poll(() => kill.count()).toBe(3);
    const titles = await page.evaluate<string[]>(
      '[...document.querySelectorAll(".row .id[title]")].map((each) => each.title)',
    );
    const pids = titles.map((title) => Number(/process (\d+)/.exec(title)?.[1]));
    first.kill('SIGKILL');
    await waitForText(headline(page), /No node answers: start the nodes.* 0 of 3 nodes respond/);
    await waitForText(page.locator('.heading'), /start does not respond/);
    await waitForText(page.locator('.row.unreachable').nth(2), /unreachable/);
    await expect.poll(() => page.locator('.row button:enabled').count()).toBe(0);
    await until('the nodes have ended', async () => !pids.some(isAlive));
    // It has a new secret now, so it refuses the commands of this page.
    const second = new Run(args, { folder });
    await second.waitForOutput(/Ctrl-C stops the cluster/);
    await leaderOf(page);
    await waitForText(page.locator('.heading'), /open the new address/);
    await page.goto(/http:\S+\/#\S+/.exec(second.output)?.[0] ?? '');
    await page.getByRole('button', { name: 'Kill n1' }).click();
    await page.getByRole('button', { name: 'Start n1', disabled: false }).waitFor();
    await second.stop('SIGINT');
  });
});

describe('a page of another site', () => {
  it('is refused by nodes and by rxraft start (H3)', async () => {
    const server = createServer((_, response) => {
      response.setHeader('content-type', 'text/html');
      response.end('<!doctype html><title>evil</title>');
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as AddressInfo;
    const page = await open(`http://127.0.0.1:${port}/`);
    const [node] = cluster.nodes;
    const secret = new URL(address);
    const attempts: readonly (readonly string[])[] = [
      [`ws://${node}/live`, 'rxraft.live.1'],
      [`ws://${secret.host}/control?token=${secret.hash.slice(1)}`],
    ];
    for (const [url = '', protocol = ''] of attempts) {
      const args = [url, protocol]
        .filter((each) => each !== '')
        .map((each) => JSON.stringify(each));
      const end = await page.evaluate(
        `new Promise((done) => { const socket = new WebSocket(${args.join(', ')});` +
          'socket.onopen = () => done("open"); socket.onerror = () => done("refused"); })',
      );
      expect(end, url).toBe('refused');
    }
    server.closeAllConnections();
    server.close();
  });
});
