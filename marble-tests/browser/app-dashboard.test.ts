/** The dashboard of an app in Chromium. The nodes run from the source, with the built page. */
import { join } from 'node:path';
import type { Browser, Page } from 'playwright';
import { chromium as driver } from 'playwright';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../adapters/data/app/index.js';
import { startApp } from '../../adapters/data/app/node.js';
import { makeCertificates } from '../../adapters/tools/cli/cluster/certs-command.js';
import type { DeskNode } from '../data/app/desk.js';
import { markup, sendMail, startDesks, ticket, tickets } from '../data/app/desk.js';
import { newFolder } from '../data/app/served.js';
import { Run } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { chromium } from './chromium.js';
import { faint } from './contrast.js';
import { customerKey, startWallet } from './wallet.js';

vi.mock('../../adapters/node/server/dashboard/embedded.js', () =>
  vi.importActual('../../dist/adapters/node/server/dashboard/embedded.js'),
);

let browser: Browser;
beforeAll(async () => void (browser = await driver.launch(chromium)));
afterAll(() => browser.close());

async function open({ address }: Pick<DeskNode, 'address'>, view: string) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 720 } });
  const errors: Error[] = [];
  page.setDefaultTimeout(60_000);
  page.on('pageerror', (error) => errors.push(error));
  const user = { agrees: true, questions: [] as string[] };
  page.on('dialog', (dialog) => {
    user.questions.push(dialog.message());
    void (user.agrees ? dialog.accept() : dialog.dismiss());
  });
  onTestFinished(async () => {
    await page.close();
    expect(errors).toEqual([]);
  });
  await page.goto(`http://${address}/dashboard/?view=${view}`);
  return {
    page,
    user,
    press: (name: string | RegExp) => page.getByRole('button', { name, exact: true }).click(),
    keys: () =>
      page
        .locator('.app tbody th')
        .allTextContents()
        .then((keys) => keys.map((key) => key.trim())),
  };
}

async function expectReadable(page: Page): Promise<void> {
  for (const width of [360, 1280]) {
    await page.setViewportSize({ width, height: 720 });
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(width);
  }
  expect(await page.evaluate(faint)).toEqual([]);
  expect(await page.locator('img').count()).toBe(0);
}

it('pages and searches a table, and shows markup as text', async () => {
  const [node] = await startDesks(['a']);
  await node.command.put(tickets(60, (at) => ({ points: at, tags: ['bug'], due: new Date(at) })));
  await node.command.put({ [markup]: ticket({ title: markup, points: 99 }) });
  const { page, press, keys } = await open(node, '');
  await page.getByText('50 of 61').waitFor();
  await press('Next');
  await expect.poll(keys).toHaveLength(11);
  await press('Previous');
  await expect.poll(keys).toHaveLength(50);
  await page.getByLabel('Key begins with').fill('t102');
  await expect.poll(keys).toHaveLength(10);
  await page.getByLabel('Search by').selectOption('byState');
  await page.getByLabel('isOpen').fill('true');
  await page.getByRole('searchbox', { name: 'points' }).pressSequentially('> 57');
  await press('Last first');
  await expect.poll(keys).toEqual([markup, 't1059', 't1058']);
  await expectReadable(page);
  await press('others 0');
  await press('New record');
  await page.getByLabel('Key', { exact: true }).fill(' new\u202e');
  await page.getByLabel('JSON').fill('{"$bytes":"aGk="}');
  await press('Save');
  await page.getByRole('cell', { name: '2 bytes' }).waitFor();
  await press('" new\\u202e"');
  await press('Delete');
  await expect.poll(keys).toEqual([]);

  const text = ' two  spaces\nand a line';
  await press('New record');
  await page.getByLabel('Key', { exact: true }).fill('a  b\nc');
  await page.getByLabel('JSON').fill(JSON.stringify({ text, list: ['a  b'] }));
  await press('Save');
  await expect.poll(keys).toHaveLength(1);
  expect(await page.locator('.app td').allInnerTexts()).toEqual([text, '["a  b"]']);
  await page.locator('.row-key').click();
  expect(await page.locator('dialog[open] h2').innerText()).toBe('others / "a  b\\nc"');
  expect(JSON.parse(await page.getByLabel('JSON').inputValue())).toMatchObject({ text });
});

it('keeps an edit through refreshes, an error of the schema and a concurrent change', async () => {
  const [node] = await startDesks(['a']);
  const due = new Date(5);
  await node.command.put({ k: ticket({ due }) });
  const { page, press } = await open(node, 'tables');
  const stored = () => node.read((db) => db.tickets.get('k'));
  await press('k');
  const field = page.getByLabel('JSON');
  const json = await field.inputValue();
  await field.fill(json.replace('true', '"yes"'));
  await press('Save');
  await page.getByText(/breaks the schema.*isOpen/).waitFor();
  await field.fill(json.replace('Paper jam', 'mine').slice(0, -1));
  await node.command.put({ k: ticket({ title: 'theirs' }) });
  await page.getByText('theirs').waitFor();
  await page.keyboard.type('}');
  await press('Save');
  await page.locator('pre', { hasText: 'theirs' }).waitFor();
  expect(await stored()).toMatchObject({ title: 'theirs' });
  await expectReadable(page);
  await press('Save mine anyway');
  await expect.poll(stored).toEqual(ticket({ title: 'mine', due }));
});

it('retries a failed task, and cancels a timer, but no declared cron', async () => {
  const [node] = await startDesks(['a']);
  await node.command.remind();
  const { page, press, keys } = await open(node, 'code');
  await press('Timers 1 failed');
  await page.getByText('cron 0 8 29 2 * (Europe/Berlin)').waitFor();
  await expectReadable(page);
  await press('Failed 1');
  await expect.poll(keys).toEqual(['mail/now']);
  sendMail.mockResolvedValueOnce(undefined);
  await press('Retry');
  await press('All 2');
  expect(sendMail).toHaveBeenCalledTimes(2);
  await press('Cancel');
  await expect.poll(keys).toEqual([expect.stringMatching('yearly')]);
});

it('has on top a slow query that runs only on a follower, and names a missing node', async () => {
  const nodes = await startDesks(['a', 'b', 'c']);
  const [a, , c] = nodes;
  for (let round = 0; round < 10; round += 1) await a.command.put(tickets(20, () => ({})));
  for (const node of nodes) node.as('ann').query.count().subscribe({ error: vi.fn() });
  c?.as('ann').query.crawl().subscribe({ error: vi.fn() });
  const { page, press } = await open(a, 'code');
  const top = () => page.locator('.app tbody tr').first().innerText();
  await expect.poll(top).toMatch(/^crawl query.*on c.*\s21\s+1$/s);
  await expectReadable(page);
  await press('subscribers');
  await expect.poll(top).toMatch(/^count query.*\s3$/s);
  await c?.stop();
  await page.getByText('c does not respond, so its figures are missing').waitFor();
  await press('Cluster');
  await page.locator('.diagram .message').first().waitFor({ state: 'attached' });
});

it('shows error texts as text, with time and node, and names a node that is down', async () => {
  const [a, , c] = await startDesks(['a', 'b', 'c']);
  await a.command.remind();
  const { page, press } = await open(a, 'code');
  await c?.stop();
  await page.getByText('c does not respond, so').waitFor();
  await press('Last errors of task mail');
  const refusals = page.getByRole('group', { name: 'Refusals' });
  await refusals.getByText(`no-mailbox: ${markup}`).waitFor();
  await refusals.getByText(/^\d{4}-.*Z on a$/).waitFor();
  await page.getByText('No texts from c: the node does not respond.').waitFor();
  await expectReadable(page);
  await press('Close');
  await refusals.waitFor({ state: 'hidden' });
});

it('shows a chosen column as times, also after a reload, and edits the number', async () => {
  const [node] = await startDesks(['a']);
  await node.command.put({ k: ticket({ points: 1.8e12 }), late: ticket({ points: 9e15 }) });
  const { page, press } = await open(node, 'tables');
  const cells = () => page.locator('.app td:nth-child(3)').allInnerTexts();
  const numbers = ['1800000000000', '9000000000000000'];
  await expect.poll(cells).toEqual(numbers);
  await press(/as time/);
  await page.reload();
  await expect.poll(cells).toEqual(['2027-01-15T08:00:00.000Z', numbers[1]]);
  await press('k');
  expect(await page.getByLabel('JSON').inputValue()).toMatch('"points": 1800000000000');
  await press('Close');
  await press('Show points as time');
  await expect.poll(cells).toEqual(numbers);
});

it('follows a trigger through a failed pass, its repair, and missed changes', async () => {
  const tables = { orders: table(z.number()) };
  const { app, command, trigger } = defineApp({ user: z.string(), tables });
  const put = command.internal(z.number(), ({ db }, cents) => db.orders.set('k', cents));
  const revenue = trigger(
    'orders',
    (_, { after }) => {
      if (after === -1) throw new RangeError('a negative price');
    },
    { existing: true },
  );
  const [listen = ''] = await freeAddresses(1);
  const options = {
    listen,
    folder: newFolder(),
    onError: vi.fn(),
    onWarning: vi.fn(),
    timeoutMs: 20_000,
  };
  const deploy = (triggers: object) => {
    const node = startApp(app({ put, ...triggers }), options);
    onTestFinished(node.stop);
    return node;
  };
  const first = deploy({});
  await first.command.put(-1);
  await first.stop();
  const second = deploy({ revenue });
  await second.started;
  const { page, press } = await open(second, 'tables');
  const shown = page.getByRole('group', { name: 'Trigger revenue' });
  await press('Code 1 failed');
  await shown.getByText('0 of 1 records').waitFor();
  await expectReadable(page);
  await shown.getByText('last errors').click();
  await page
    .getByRole('group', { name: 'Faults' })
    .getByText('"k" of orders: a negative')
    .waitFor();
  await press('Close');
  await second.command.put(1);
  await shown.getByText('Active.').waitFor();
  await second.stop();
  const third = deploy({});
  await expect(third.command.put(2)).rejects.toThrow('lacks the trigger revenue');
  await shown.getByText(/Absent.*missing on a/).waitFor();
  await fetch(`http://${listen}/app`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ type: 'dismiss', name: 'revenue' }),
  });
  await third.command.put(2);
  await third.stop();
  await deploy({ revenue }).started;
  await shown.getByText('rxraft dismiss revenue').waitFor();
  const metrics = await (await fetch(`http://${listen}/metrics`)).text();
  expect(metrics).toMatch('rxraft_app_trigger_missed_changes{name="revenue",table="orders"} 1');
});

it('shows secret tables and the timers as locked to a role below admin', async () => {
  const folder = newFolder();
  const [listen = ''] = await freeAddresses(1);
  await makeCertificates(folder, { peers: `a=${listen}`, client: ['editor=write'], days: 365 });
  const tables = { apiKeys: table(z.string(), { secret: true }), notes: table(z.string()) };
  const { app } = defineApp({ user: z.string(), tables });
  const node = startApp(app({}), { listen, folder: newFolder(), certs: join(folder, 'a') });
  onTestFinished(node.stop);
  await node.started;
  const login = new Run(['login', '--nodes', listen, '--certs', 'editor'], { folder });
  const [link = ''] = (await login.ended).stdout.toString().split('\n');
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  onTestFinished(() => page.close());
  const button = (name: string) => page.getByRole('button', { name, exact: true });
  await page.goto(link);
  await button('New record').waitFor();
  expect(await button('Hold').count()).toBe(0);
  await button('apiKeys locked').click();
  await page.getByText('The table apiKeys is secret.').waitFor();
  expect(await button('New record').count()).toBe(0);
  await expectReadable(page);
  await button('Timers').click();
  await page.getByText('Timers may have values of the secret tables.').waitFor();
});

/** The cells that are outside the visible part of their table, or of the window. */
const cellsOffScreen = `[...document.querySelectorAll('.sheet :is(th, td)')].filter((cell) => {
  const { left, right } = cell.getBoundingClientRect();
  const sheet = cell.closest('.sheet').getBoundingClientRect();
  return left < sheet.left - 1 || right > Math.min(sheet.right, innerWidth) + 1;
}).map((cell) => cell.textContent)`;

it('opens on the data and the work, with all fields and inputs within 1,200 pixels', async () => {
  const { node } = await startWallet(60);
  const { page, press } = await open(node, '');
  await page.setViewportSize({ width: 1200, height: 800 });
  await page.getByRole('columnheader', { name: 'isVerified' }).waitFor();
  await page.getByRole('button', { name: 'refund 60' }).waitFor();
  expect(await page.evaluate(cellsOffScreen)).toEqual([]);
  const key = page.getByRole('button', { name: customerKey(7), exact: true });
  const [end, cell] = [await key.locator('span').last().boundingBox(), await key.boundingBox()];
  expect(cell?.width).toBeLessThan(300);
  expect(end?.x).toBeLessThan((cell?.x ?? 0) + (cell?.width ?? 0));

  await press('Timers 1 failed');
  await page.getByRole('cell', { name: 'the card was declined' }).waitFor();
  const input = page.getByRole('cell', { name: '{cents: 0, iban: "DE89370400440532013000"}' });
  for (const [width, maxHeight] of [
    [1200, 60],
    [360, 150],
  ] as const) {
    await page.setViewportSize({ width, height: 800 });
    expect(await page.evaluate(cellsOffScreen)).toEqual([]);
    const isCut = ({ scrollWidth, clientWidth }: Record<'scrollWidth' | 'clientWidth', number>) =>
      scrollWidth > clientWidth;
    expect(await input.evaluate(isCut)).toBe(false);
    expect((await input.locator('..').boundingBox())?.height).toBeLessThan(maxHeight);
  }
  await expectReadable(page);
});

it('holds with one click, cancels all of one name in batches, and resumes', async () => {
  const { node, greet } = await startWallet(1200);
  const { page, press, user } = await open(node, 'cluster');
  const banner = page.getByRole('group', { name: 'Hold' });
  const work = () => page.getByLabel('Pending work').getByRole('button').allInnerTexts();
  await press('Hold');
  await banner.getByText('On hold.').waitFor();
  expect(user.questions).toEqual([]);
  await node.command.welcome();
  await press('Tables');
  await press('greet 1');
  await page.getByRole('cell', { name: 'due, on hold' }).waitFor();
  await press('refund 1,200');
  await expectReadable(page);

  user.agrees = false;
  await press('Cancel all 1,200');
  await press('Resume');
  expect(user.questions).toEqual([
    expect.stringMatching(/all 1,200 .* named refund/),
    expect.stringMatching('Resume'),
  ]);
  user.agrees = true;
  await press('Cancel all 1,200');
  await page.getByText('Cancelled 1,200 of refund.').waitFor();
  await expect.poll(work).toEqual(['charge\n1', 'greet\n1']);
  expect(greet).not.toHaveBeenCalled();

  await press('Resume');
  await banner.waitFor({ state: 'hidden' });
  await expect.poll(work).toEqual(['charge\n1']);
  expect(greet).toHaveBeenCalledOnce();
});

it('shows the progress of a cancellation, and how far it came if it is cut off', async () => {
  const { node } = await startWallet(1200);
  const { page, press } = await open(node, 'timers');
  let cut = (): Promise<void> => Promise.resolve();
  await page.routeWebSocket(/live/, (socket) => {
    const server = socket.connectToServer();
    socket.onMessage((text) => {
      if (/"cancelAll".*"after"/.test(String(text))) cut = () => socket.close();
      else server.send(text);
    });
  });
  await page.reload();
  await press('refund 1,200');
  await press('Cancel all 1,200');
  await page.getByText('Cancelling refund: 500 of 1,200.').waitFor();
  await cut();
  await page.getByText('Cancelling refund stopped after 500 of 1,200.').waitFor();
  await page.getByRole('button', { name: 'Cancel all 700', disabled: false }).waitFor();
});

it('shows the hold and the work to a writer, without their buttons', async () => {
  const certs = newFolder();
  const [node] = await startDesks(['a'], { certs, client: ['editor=write'] });
  await node.command.remind();
  const run = (command: string, client: string) =>
    new Run([command, '--nodes', node.address, '--certs', client], { folder: certs }).ended;
  await run('hold', 'operator');
  const [link = ''] = (await run('login', 'editor')).stdout.toString().split('\n');
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  onTestFinished(() => page.close());
  await page.goto(link);
  await page.getByText('On hold.', { exact: true }).waitFor();
  await page.getByRole('button', { name: 'mail 2' }).click();
  await page.getByRole('button', { name: 'mail/later' }).waitFor();
  expect(await page.getByRole('button', { name: /Hold|Resume|Cancel all/ }).count()).toBe(0);
});
