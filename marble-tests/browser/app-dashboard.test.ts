/** The dashboard of an app in Chromium. The nodes run from the source, with the built page. */
import { join } from 'node:path';
import type { Browser, Page } from 'playwright';
import { chromium as driver } from 'playwright';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../adapters/app/index.js';
import { startApp } from '../../adapters/app/node.js';
import { makeCertificates } from '../../adapters/cli/certs-command.js';
import type { DeskNode } from '../app/desk.js';
import { markup, sendMail, startDesks, ticket, tickets } from '../app/desk.js';
import { newFolder } from '../app/served.js';
import { Run } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { chromium } from './chromium.js';
import { faint } from './contrast.js';

vi.mock('../../adapters/server/dashboard/embedded.js', () =>
  vi.importActual('../../dist/adapters/server/dashboard/embedded.js'),
);

let browser: Browser;
beforeAll(async () => void (browser = await driver.launch(chromium)));
afterAll(() => browser.close());

/** The frames of the `older` nodes lack the new fields, and they close at a new request. */
async function open(
  { address }: Pick<DeskNode, 'address'>,
  view: string,
  older: readonly DeskNode[] = [],
) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 720 } });
  const errors: Error[] = [];
  page.setDefaultTimeout(60_000);
  page.on('pageerror', (error) => errors.push(error));
  page.on('dialog', (dialog) => void dialog.accept());
  onTestFinished(async () => {
    await page.close();
    expect(errors).toEqual([]);
  });
  for (const node of older) {
    await page.routeWebSocket(`ws://${node.address}/live`, (socket) => {
      const server = socket.connectToServer();
      server.onMessage((text) => {
        const frame = JSON.parse(String(text)) as object;
        const lacking = { canBrowse: undefined, keepsErrors: undefined, procedures: undefined };
        socket.send(JSON.stringify({ ...frame, ...lacking }));
      });
      socket.onMessage((text) => (text.includes('"list"') ? server.send(text) : socket.close()));
    });
  }
  await page.goto(`http://${address}/dashboard/?view=${view}`);
  return {
    page,
    press: (name: string | RegExp) => page.getByRole('button', { name, exact: true }).click(),
    keys: () => page.locator('.app tbody th').allInnerTexts(),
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
  await press('Tables');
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

it('shows error texts as text, with time and node, and does not ask an older node', async () => {
  const [a, ...older] = await startDesks(['a', 'b']);
  await a.command.remind();
  const { page, press } = await open(a, 'code', older);
  await page.getByText('b has no figures').waitFor();
  await press('Last errors of task mail');
  const refusals = page.getByRole('group', { name: 'Refusals' });
  await refusals.getByText(`no-mailbox: ${markup}`).waitFor();
  await refusals.getByText(/^\d{4}-.*Z on a$/).waitFor();
  await page.getByText('No texts from b: upgrade the node.').waitFor();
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
  await deploy({}).command.put(2);
  await shown.getByText('rxraft dismiss revenue').waitFor();
  await shown.getByText(/Absent.*missing on a/).waitFor();
  const metrics = await (await fetch(`http://${listen}/metrics`)).text();
  expect(metrics).toMatch('rxraft_app_trigger_missed_changes{name="revenue",table="orders"} 1');
});

it('avoids an older leader, and shows the plain list if all nodes are older', async () => {
  const nodes = await startDesks(['a', 'b']);
  const [a] = nodes;
  await a.command.put({ k: ticket() });
  const mixed = await open(a, 'tables', [a]);
  await expect.poll(mixed.keys).toEqual(['k']);
  await mixed.press('Code');
  await mixed.page.getByText('a has no figures: upgrade it').waitFor();
  const { page } = await open(a, 'tables', nodes);
  await page.locator('.data').getByText('Paper jam').waitFor();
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
  await button('Tables').click();
  await button('New record').waitFor();
  await button('apiKeys locked').click();
  await page.getByText('The table apiKeys is secret.').waitFor();
  expect(await button('New record').count()).toBe(0);
  await expectReadable(page);
  await button('Timers').click();
  await page.getByText('Timers may have values of the secret tables.').waitFor();
});
