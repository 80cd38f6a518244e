/**
 * A hidden tab with Chromium's real throttling, which Playwright turns off. It needs the whole
 * browser, because the headless shell hides no tab.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo, Server, Socket } from 'node:net';
import { connect, createServer as createForwarder } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { defineApp } from '../../adapters/data/app/index.js';
import { startApp } from '../../adapters/data/app/node.js';
import { relay } from '../../adapters/node/relay/relay.js';
import { freeAddresses } from '../free-addresses.js';
import { chromium } from './chromium.js';

/** Each page reports its states, and the beats of a plain interval, which the browser throttles. */
const program = `
  import { distinctUntilChanged, map, switchMap } from 'rxjs';
  import { connect } from '../../adapters/data/app/client/connect.js';
  import { webSocketChannel } from '../../adapters/network/channel/channel-network.js';
  import { room } from '../../adapters/node/room/room.js';

  const { tab, kind, link } = Object.fromEntries(new URLSearchParams(location.search));
  const report = (what) => fetch('/report/' + tab + '/' + what);
  setInterval(() => report('beat'), 1000);
  const isUp$ = kind === 'app'
    ? connect(link + '/live').status$.pipe(map(({ type }) => type === 'live'))
    : room({
        name: tab,
        channels: webSocketChannel(link + '/relay/' + tab),
        create: true,
        initialState: 0,
        reducer: (state) => ({ state, result: null }),
      }).pipe(switchMap(({ status$ }) => status$), map(({ isConnected }) => isConnected));
  isUp$.pipe(distinctUntilChanged()).subscribe((isUp) => report(isUp ? 'up' : 'down'));`;

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Passes connections on to `port`, until they are silenced. */
async function linkTo(port: number, onDial: () => 'passes' | 'silent') {
  const pairs: [Socket, Socket][] = [];
  const server = createForwarder((page) => {
    page.on('error', () => undefined);
    if (onDial() === 'silent') return;
    const upstream = connect(port, '127.0.0.1').on('error', () => undefined);
    page.pipe(upstream).pipe(page);
    pairs.push([page, upstream]);
  });
  onTestFinished(() => pairs.flat().forEach((each) => each.destroy()));
  const silence = () => pairs.flat().forEach((each) => each.unpipe().resume());
  return { url: `ws://127.0.0.1:${await listen(server)}`, silence };
}

async function serve(folder: string, events: string[]): Promise<number> {
  const resolveDir = fileURLToPath(new URL('.', import.meta.url));
  const stdin = { contents: program, resolveDir };
  const { outputFiles } = await build({ stdin, bundle: true, write: false });
  const server = createServer(({ url = '' }, response) => {
    if (url.startsWith('/report/')) events.push(url.slice('/report/'.length));
    if (url === '/page.js') response.end(outputFiles[0]?.text);
    else response.end('<!doctype html><meta charset="utf-8"><script src="/page.js"></script>');
  });
  const port = await listen(server);
  const running = relay({ server, path: '/relay' }).subscribe();
  const [address = ''] = await freeAddresses(1);
  const app = defineApp({ user: z.string(), tables: {} }).app({});
  const node = startApp(app, { id: 'a', nodes: { a: address }, folder: join(folder, 'node') });
  node.attach(server, { authenticate: () => 'ann', origins: [`http://127.0.0.1:${port}`] });
  onTestFinished(async () => {
    running.unsubscribe();
    await node.stop();
  });
  return port;
}

/** Opens a tab, and returns a function that opens another in front of it. */
function launch(profile: string, url: string): (url: string) => Promise<unknown> {
  const browser = spawn(
    process.env['CHROMIUM'] ?? '/usr/bin/chromium',
    [
      ...(chromium.args ?? []),
      '--headless',
      '--remote-debugging-port=0',
      `--user-data-dir=${profile}`,
      // This only shortens the time after which the throttling begins.
      '--enable-features=IntensiveWakeUpThrottling:grace_period_seconds/2',
      url,
    ],
    { stdio: 'ignore' },
  );
  const closed = once(browser, 'close');
  onTestFinished(async () => {
    browser.kill();
    await closed;
  });
  return async (next) => {
    const [port] = (await readFile(join(profile, 'DevToolsActivePort'), 'utf8')).split('\n');
    const target = `http://127.0.0.1:${port}/json/new?${encodeURIComponent(next)}`;
    return fetch(target, { method: 'PUT' });
  };
}

it.each(['room', 'app'])(
  'the %s of a hidden tab is back before a visible tab has given up two connections',
  async (kind) => {
    const folder = await mkdtemp(join(tmpdir(), 'hidden-tab-'));
    onTestFinished(() => rm(folder, { recursive: true, force: true, maxRetries: 20 }));
    const events: string[] = [];
    const port = await serve(folder, events);
    let isCut = false;
    const hidden = await linkTo(port, () => 'passes');
    const visible = await linkTo(port, () => {
      events.push('visible/dial');
      return isCut ? 'silent' : 'passes';
    });
    const page = (tab: string, link: string) =>
      `http://127.0.0.1:${port}/?${new URLSearchParams({ tab, kind, link }).toString()}`;
    const count = (event: string, from = 0) =>
      events.slice(from).filter((each) => each === event).length;

    const openTab = launch(join(folder, 'profile'), page('hidden', hidden.url));
    await expect.poll(() => events).toContain('hidden/up');
    await openTab(page('visible', visible.url));
    await expect.poll(() => events).toContain('visible/up');
    const missedBeats = () => count('visible/beat', events.lastIndexOf('hidden/beat') + 1);
    await expect.poll(missedBeats, { message: 'the throttling begins' }).toBeGreaterThan(10);

    events.length = 0;
    isCut = true;
    hidden.silence();
    visible.silence();
    await expect.poll(() => count('visible/dial')).toBeGreaterThan(1);
    const changes = events.filter((each) => /^hidden\/(up|down)/.test(each));
    expect(changes).toEqual(['hidden/down', 'hidden/up']);
    expect(count('hidden/beat')).toBeLessThan(2);
  },
);
