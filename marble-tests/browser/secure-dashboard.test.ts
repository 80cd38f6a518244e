/** The dashboard of nodes with certificates, in Chromium. */
import type { Browser } from 'playwright';
import { chromium as driver } from 'playwright';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { makeCertificates } from '../../adapters/tools/cli/cluster/certs-command.js';
import { cleanUp, Run, temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { chromium } from './chromium.js';

let browser: Browser;

beforeAll(async () => {
  browser = await driver.launch(chromium);
});
afterAll(async () => {
  await browser.close();
  await cleanUp();
});

it('shows all nodes by way of one, with the rights of the link', async () => {
  const folder = temporaryFolder();
  const addresses = await freeAddresses(3);
  const peers = addresses.map((address, at) => `n${at + 1}=${address}`).join();
  await makeCertificates(folder, { peers, client: ['guest=read'], days: 365 });
  const nodes = addresses.map((address, at) => {
    const id = `n${at + 1}`;
    const data = ['--data', `data-${id}`, '--certs', id];
    const place = ['--listen', address, '--peers', peers];
    return new Run(['node', '--id', id, ...place, ...data], { folder });
  });
  await Promise.all(nodes.map((node) => node.waitForOutput(/leads|follows/)));
  const login = new Run(['login', '--nodes', addresses.join(), '--certs', 'guest'], { folder });
  const [link = ''] = (await login.ended).stdout.toString().split('\n');

  // The browser trusts only the node that it has opened.
  const context = await browser.newContext({ ignoreHTTPSErrors: true });
  const page = await context.newPage();
  const sockets: string[] = [];
  page.on('websocket', (socket) => sockets.push(new URL(socket.url()).host));
  await page.goto(link);
  await page.locator('#headline', { hasText: /Healthy.* 3 of 3 nodes respond/ }).waitFor();
  expect(new Set(sockets)).toEqual(new Set([new URL(link).host]));
  await page.getByRole('button', { name: 'Put', exact: true }).click();
  await page.locator('.answers li', { hasText: 'guest has the role read' }).first().waitFor();
  // The other nodes still run, so the page must not tell the user to start them.
  nodes[addresses.indexOf(new URL(link).host)]?.kill('SIGKILL');
  await page.locator('#headline', { hasText: /No connection to .* rxraft login/ }).waitFor();
  await context.close();
});
