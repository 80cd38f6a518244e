/** Runs a copy of the example `board`, and opens its pages over links that a test controls. */
import { cpSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Browser, JSHandle, Page, WebSocketRoute } from 'playwright';
import { chromium as engine } from 'playwright';
import type { AppClient } from 'rxraft/app/client';
import { connect } from 'rxraft/app/client';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type { model } from '../../examples/board/model/index.js';
import { freePorts, Run, until } from '../clusters/processes/cluster.js';
import { chromium } from './chromium.js';

const root = fileURLToPath(new URL('../../', import.meta.url));

/** In each direction. */
const latencyMs = 100;

export class Example {
  /** Within the package, so that the copy finds its imports. */
  private readonly parent = join(root, `tmp/board-${crypto.randomUUID()}`);
  readonly folder = join(this.parent, 'board');
  /** The board of ann, bob and cy, and its card with twelve comments. */
  readonly paths = { board: '', card: '' };
  readonly cookies = new Map<string, string>();
  private browser: Browser | undefined;
  private run: Run | undefined;

  constructor(mode: 'dev' | 'built') {
    beforeAll(() => this.start(mode), 180_000);
    afterAll(async () => {
      await this.browser?.close();
      await this.run?.stop('SIGTERM');
      rmSync(this.parent, { recursive: true, force: true, maxRetries: 20 });
    });
  }

  get output(): string {
    return this.run?.output ?? '';
  }

  leader(): { id: string; pid: number } {
    const [, id = '', pid] = [...this.output.matchAll(/(\w) is the leader.* (\d+)/g)].at(-1) ?? [];
    return { id, pid: Number(pid) };
  }

  urlOf(node: string): string {
    return new RegExp(`${node} serves (\\S+)`).exec(this.output)?.[1] ?? '';
  }

  /** An empty tab, with the session of a user. An error in its page or console fails the test. */
  async tab(user = ''): Promise<Tab> {
    const page = await (this.browser as Browser).newPage();
    const [name, value] = this.cookies.get(user)?.split('=') ?? [];
    if (name && value) await page.context().addCookies([{ name, value, url: this.urlOf('a') }]);
    const errors: string[] = [];
    page.setDefaultTimeout(60_000);
    page.on('pageerror', ({ message }) => errors.push(message));
    page.on('console', (line) => {
      const isWrongPassword = line.location().url.includes('/sign-in/') && /401/.test(line.text());
      if (line.type() === 'error' && !isWrongPassword) errors.push(line.text());
    });
    onTestFinished(async () => {
      await page.close();
      expect(errors.filter((text) => !/^WebSocket connection to .*\/live/.test(text))).toEqual([]);
    });
    const tab = new Tab(page);
    await page.routeWebSocket(/\/live$/, (socket) => tab.link(socket));
    return tab;
  }

  async open(user: string, node = 'a', path = this.paths.card): Promise<Tab> {
    const tab = await this.tab(user);
    await tab.page.goto(this.urlOf(node) + path);
    await tab.page.getByLabel('Online').getByText(user).waitFor();
    return tab;
  }

  private async start(mode: 'dev' | 'built'): Promise<void> {
    const filter = (path: string): boolean => basename(path) !== 'dist';
    cpSync(join(root, 'examples/board'), this.folder, { recursive: true, filter });
    cpSync(join(root, 'examples/nodes.mjs'), join(this.parent, 'nodes.mjs'));
    this.browser = await engine.launch(chromium);
    const ports = await freePorts(6);
    const env = { PORTS: ports.slice(0, 3).join(), PAGES: ports.slice(3).join() };
    const program = join(this.folder, 'start.mjs');
    const run = (this.run = new Run([`--${mode}`], { program, folder: root, env, input: 'open' }));
    const ids = mode === 'dev' ? ['a'] : ['a', 'b', 'c'];
    const runs = (): boolean => ids.every((id) => this.urlOf(id)) && this.leader().id !== '';
    await until('it runs', async () => runs() || run.process.exitCode !== null, 150_000);
    expect(run.process.exitCode, run.output).toBeNull();
    await this.fill();
  }

  private async signUp(name: string): Promise<AppClient<typeof model>> {
    const origin = this.urlOf('a');
    const response = await fetch(`${origin}/api/auth/sign-up/email`, {
      method: 'POST',
      headers: { origin, 'content-type': 'application/json' },
      body: JSON.stringify({ name, email: `${name}@example.com`, password: crypto.randomUUID() }),
    });
    expect(response.status, await response.text()).toBe(200);
    const cookie = response.headers.get('set-cookie')?.split(';')[0] ?? '';
    this.cookies.set(name, cookie);
    class WithCookie extends WebSocket {
      constructor(url: string) {
        super(url, { headers: { cookie } });
      }
    }
    return connect<typeof model>(`${origin}/live`, { webSocket: WithCookie });
  }

  private async fill(): Promise<void> {
    const [ann, bob, cy] = await Promise.all([
      this.signUp('ann'),
      this.signUp('bob'),
      this.signUp('cy'),
    ]);
    const { boards, cards, invitations } = ann.command;
    const board = await boards.create('Launch');
    await invitations.send({ board, email: 'bob@example.com', role: 'editor' });
    await invitations.send({ board, email: 'cy@example.com', role: 'reader' });
    for (const { command } of [bob, cy]) await command.invitations.accept({ board });
    const id = await cards.add({ board, column: 'To do', title: 'Write the manual' });
    await cards.add({ board, column: 'To do', title: 'Draw a logo' });
    await cards.add({ board, column: 'To do', title: 'Test a failover' });
    await cards.add({ board, column: 'Done', title: 'Pick a name' });
    for (let at = 1; at <= 12; at += 1) {
      await bob.command.comments.add({ board, id, text: `Chapter ${at} is ready.` });
    }
    for (const client of [ann, bob, cy]) client.close();
    this.paths.board = `/boards/${board}`;
    this.paths.card = `/boards/${board}?card=${id}`;
  }
}

export class Tab {
  sockets = 0;
  private released = Promise.resolve();

  constructor(readonly page: Page) {}

  /** The page receives nothing until the result is called. */
  holdAnswers(): () => void {
    let release = (): void => undefined;
    this.released = new Promise((resolve) => (release = resolve));
    return release;
  }

  link(near: WebSocketRoute): void {
    const far = near.connectToServer();
    this.sockets += 1;
    carry(near, far, () => undefined);
    carry(far, near, () => this.released);
  }

  async drag(title: string, column: string): Promise<void> {
    await this.page.locator('article', { hasText: title }).dragTo(this.page.getByLabel(column));
  }

  async enter(label: string, text: string): Promise<void> {
    await this.page.getByLabel(label).first().fill(text);
    await this.page.keyboard.press('Enter');
  }

  async comment(text: string): Promise<void> {
    await this.enter('Write a comment', text);
    await this.page.locator('ol').getByText(text).waitFor();
  }

  /** Records each change of the columns that have this card, and of the number of comments. */
  watch(title: string): Promise<JSHandle<{ columns: string[]; comments: number[] }>> {
    return this.page.evaluateHandle((text) => {
      const seen = { columns: [] as string[], comments: [] as number[] };
      const look = (): void => {
        const columns = Array.from(document.querySelectorAll('article'))
          .filter((card) => card.textContent === text)
          .map((card) => card.parentElement?.ariaLabel)
          .join();
        const comments = document.querySelectorAll('ol li').length;
        if (seen.columns.at(-1) !== columns) seen.columns.push(columns);
        if (seen.comments.at(-1) !== comments) seen.comments.push(comments);
      };
      const all = { subtree: true, childList: true, characterData: true, attributes: true };
      new MutationObserver(look).observe(document, all);
      look();
      return seen;
    }, title);
  }
}

function carry(from: WebSocketRoute, to: WebSocketRoute, gate: () => unknown): void {
  let queue: Promise<unknown> = Promise.resolve();
  from.onMessage((message) => {
    queue = Promise.all([queue, sleep(latencyMs), gate()]).then(() => to.send(message));
  });
}
