/** Builds the files of docs/guides/angular.md in a project of the current Angular, and runs it. */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Browser, Page } from 'playwright';
import { chromium as browserType } from 'playwright';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { cleanUp, freePorts, Run, temporaryFolder } from '../clusters/processes/cluster.js';
import { runScript, userEnv } from '../clusters/processes/terminal.js';
import { chromium } from './chromium.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const [port, nodePort] = await freePorts(2);
const origin = `http://127.0.0.1:${port}`;
const manual = readFileSync(join(root, 'docs/guides/angular.md'), 'utf8')
  .replaceAll('3000', String(port))
  .replace('startApp(seats)', `startApp(seats, { listen: '127.0.0.1:${nodePort}' })`);
const [, build = '', serve = ''] = /```sh\n(.*)\n(.*)\n```/.exec(manual) ?? [];

const folder = temporaryFolder();
const project = join(folder, 'shop');
const env = { ...userEnv, NG_CLI_ANALYTICS: 'false' };
const buildMs = 900_000;

const ownFiles = {
  'your-code.ts': `
    export function userOf(cookie?: string) {
      if (cookie === 'user=stalled') return new Promise(() => undefined);
      return cookie ? { id: cookie } : null;
    }`,
  'src/app/your-room.ts': `
    import { room } from 'rxraft/room';
    import { broadcastChannel } from 'rxraft/network/channel';
    export const room$ = room({
      name: 'clicks',
      channels: broadcastChannel('clicks'),
      create: true,
      initialState: 0,
      reducer: (state: number, step: number) => ({ state: state + step, result: null }),
    });`,
  'src/main.ts': `
    import { bootstrapApplication } from '@angular/platform-browser';
    import { App } from './app/app';
    import { appConfig } from './app/app.config';
    const texts = new Set<string>();
    const note = () => {
      texts.add(Array.from(document.querySelectorAll('p'), (p) => p.textContent).join('; '));
      document.body.dataset['texts'] = [...texts].join('\\n');
    };
    note();
    new MutationObserver(note)
      .observe(document.body, { subtree: true, childList: true, characterData: true });
    bootstrapApplication(App, appConfig).then((app) => {
      document.body.dataset['zone'] = String('Zone' in globalThis);
      app.isStable.subscribe((is) => (document.body.dataset['stable'] = String(is)));
    });`,
};

const additions = {
  'src/app/app.routes.ts': `
    import { Counter } from './counter';
    routes.push({ path: 'counter', component: Counter }, { path: 'plain/:row', component: Row });`,
  'src/app/app.config.ts': `
    import { provideZoneChangeDetection } from '@angular/core';
    if ('Zone' in globalThis) appConfig.providers.push(provideZoneChangeDetection());`,
};

const shell = (script: string, cwd = project) => runScript(script, { folder: cwd, env });

function filesOf(text: string): Record<string, string> {
  const blocks = [...text.matchAll(/```ts\n\/\/ (\S+)\n([^]*?)```/g)];
  return Object.fromEntries(blocks.map(([, name = '', code = '']) => [name, code]));
}

let browser: Browser;

beforeAll(async () => {
  await shell(`npm pack --silent --ignore-scripts --pack-destination ${folder}`, root);
  // The three tools need the same version, and a registry may get them at different times.
  await shell(
    `v=$(npm view @angular/ssr version)
     npx --yes @angular/cli@$v new shop --ssr --defaults --minimal --skip-git --skip-install
     cd shop
     npm install --no-audit @angular/cli@$v @angular/build@$v @angular/ssr@$v zone.js zod ../*.tgz`,
    folder,
  );
  const seats =
    filesOf(readFileSync(join(root, 'docs/guides/app-data.md'), 'utf8'))['seats.ts'] ?? '';
  const files = { ...filesOf(manual), ...ownFiles, 'seats.ts': seats };
  for (const [name, code] of Object.entries(files)) writeFileSync(join(project, name), code);
  for (const [name, code] of Object.entries(additions)) appendFileSync(join(project, name), code);
  browser = await browserType.launch(chromium);
  return () => browser.close();
}, buildMs);

afterAll(cleanUp);

const stable = (page: Page) => page.locator('[data-stable=true]').waitFor();

async function visit(user: string, path: string, isOffline = false): Promise<Page> {
  const page = await browser.newPage();
  const errors: string[] = [];
  page.on('pageerror', ({ message }) => errors.push(message));
  page.on('console', (line) => line.type() === 'error' && errors.push(line.text()));
  onTestFinished(async () => {
    await page.close();
    expect(errors).toEqual([]);
  });
  await page.context().addCookies([{ name: 'user', value: user, url: origin }]);
  if (isOffline) await page.routeWebSocket('**/live', (socket) => socket.close());
  await page.goto(origin + path);
  await stable(page);
  return page;
}

async function hold(user: string, row: string): Promise<void> {
  const page = await visit(user, `/rows/${row}`);
  await page.getByText('Hold').click();
  await page.getByText(`Mine: ${row}1`).waitFor();
}

async function htmlOf(user: string, path: string): Promise<string> {
  return (await fetch(origin + path, { headers: user ? { cookie: `user=${user}` } : {} })).text();
}

describe.each([false, true])('with zone.js: %s', (hasZone) => {
  beforeAll(async () => {
    const polyfills = JSON.stringify(hasZone ? ['zone.js'] : []);
    await shell(`npx ng config projects.shop.architect.build.options.polyfills '${polyfills}'
                 rm -rf data
                 ${build}`);
    const server = new Run(`exec env ${serve}`, { folder: project, env });
    const stop = () => server.stop();
    const serves = async (): Promise<void> =>
      expect(await htmlOf('ann', '/rows/A').catch(String), server.output).toContain('Count: 0');
    await vi.waitFor(serves, 60_000).catch(async (error: unknown) => {
      await stop();
      throw error;
    });
    return stop;
  }, buildMs);

  it('becomes stable, and shows live values and refusals', async () => {
    const bob = await visit('bob', '/rows/A');
    expect(await bob.getAttribute('body', 'data-zone')).toBe(String(hasZone));
    await hold('ann', 'A');
    await bob.getByText('Hold').click();
    for (const text of ['Taken: A1', 'Count: 1', 'A1 is taken'])
      await bob.getByText(text).waitFor();
    await stable(bob);
  });

  it("renders each of many requests with its own user's values", async () => {
    await hold('B', 'B');
    await hold('C', 'C');
    const users = Array.from('BCBCBCBCBC');
    const pages = await Promise.all(users.map((user) => htmlOf(user, '/plain/Z')));
    // Once in the template, and once for the page's client.
    expect(pages.map((html) => html.match(/(?<=Mine: |\\")[A-Z]1/g))).toEqual(
      users.map((user) => [`${user}1`, `${user}1`]),
    );
  });

  it.each([
    ['D', false],
    ['E', true],
  ])('hydrates row %s without a flash; offline: %s', async (row, isOffline) => {
    await hold(row, row);
    const page = await visit(row, `/rows/${row}`, isOffline);
    if (!isOffline) {
      await page.getByText('Hold').click();
      await page.getByText('is taken').waitFor();
    }
    expect(await page.getAttribute('body', 'data-texts')).toBe(
      `Mine: ${row}1; Taken: ${row}1; Count: 1; On arrival: ${row}1`,
    );
  });

  it.each([
    ['is refused', ''],
    ['gets no answer', 'stalled'],
  ])('ends a render that %s, also if nothing catches the error', async (_, user) => {
    expect(await htmlOf(user, '/plain/A')).toContain('<app-root');
    expect(await htmlOf(user, '/rows/A')).toContain('Log in, or try again later.');
  });

  it('stays stable with a room in the page', async () => {
    const page = await visit('ann', '/counter');
    for (const count of [0, 1]) await page.getByText(`Clicks: ${count}`).click();
    await page.getByText('Clicks: 2').waitFor();
    await stable(page);
  });
});
