/**
 * Builds and runs a project of the newest Next.js, with the tarball. Next.js bundles
 * one copy of rxraft for `instrumentation.ts`, and others for routes and pages.
 */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { chromium as browsers } from 'playwright';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { chromium } from '../browser/chromium.js';
import { Run } from '../clusters/processes/cluster.js';
import { runScript } from '../clusters/processes/terminal.js';
import { freeAddresses } from '../free-addresses.js';
import { Snippets } from '../snippets.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'rxraft-next-'));
const project = join(folder, 'shop');
const [web = '', live = '', peers = ''] = await freeAddresses(3);
const env = {
  NODE_ENV: undefined,
  NEXT_TELEMETRY_DISABLED: '1',
  npm_config_audit: 'false',
  npm_config_ignore_scripts: 'true',
};

const files: Record<string, string> = {
  'package.json': '{ "private": true, "type": "module" }',
  'next.config.ts': `
    export default {
      rewrites: async () => [{ source: '/live', destination: 'http://${live}/live' }],
    };`,
  'seats.ts': new Snippets('docs/guides/app-data.md', 'next').programs[0] ?? '',
  'instrumentation.ts': `
    export async function register() {
      if (process.env.NEXT_RUNTIME === 'nodejs') await import('./start');
    }`,
  'start.ts': `
    import { createServer } from 'node:http';
    import { Refused } from 'rxraft/app';
    import { startApp, type AppNode } from 'rxraft/app/node';
    import { seats } from './seats';

    declare global {
      var node: AppNode<typeof seats>;
      var RefusedOfNode: unknown;
    }
    globalThis.node = startApp(seats, { listen: '${peers}' });
    globalThis.RefusedOfNode = Refused;
    const server = createServer().listen(${live.split(':')[1]}, '127.0.0.1');
    node.attach(server, { authenticate: () => ({ id: 'ann' }) });`,
  'app/seats/route.ts': `
    import { AppError, Refused } from 'rxraft/app';

    export async function POST(request: Request) {
      try {
        await node.as({ id: 'bob' }).command.hold(await request.text());
        return new Response(null, { status: 201 });
      } catch (error) {
        if (!(error instanceof AppError)) throw error;
        const body = { code: error.code, hasOwnCopy: Refused !== RefusedOfNode };
        return Response.json(body, { status: error instanceof Refused ? 409 : 422 });
      }
    }`,
  'app/layout.tsx': `
    export default function Layout({ children }: { children: React.ReactNode }) {
      return <html><head><link rel="icon" href="data:," /></head><body>{children}</body></html>;
    }`,
  'app/page.tsx': `
    import { preload } from 'rxraft/app/client';
    import { Row } from './row';

    export const dynamic = 'force-dynamic';

    export default async function Page() {
      return <Row taken={await preload(node.as({ id: 'ann' }).query.taken, 'B')} />;
    }`,
  'app/row.tsx': `
    'use client';
    import { connect, type Preloaded } from 'rxraft/app/client';
    import { Refused, useCommand, usePreloadedQuery, useQuery } from 'rxraft/react';
    import type { seats } from '../seats';

    const api = connect<typeof seats>('/live');

    export function Row({ taken }: { taken: Preloaded<string[]> }) {
      const { value } = usePreloadedQuery(taken, api.query.taken, 'B');
      const { value: mine } = useQuery(api.query.mine);
      const { run, error } = useCommand(api.command.hold);
      return (
        <>
          <p id="taken">{value?.join()}</p>
          <p id="mine">{error instanceof Refused ? error.code : (mine?.length ?? 'loading')}</p>
          <button onClick={() => run('B3')}>Hold</button>
        </>
      );
    }`,
};

const options = { folder: project, env };
const shell = (script: string) => runScript(script, options);

const hold = (seat: string): Promise<Response> =>
  fetch(`http://${web}/seats`, { method: 'POST', body: seat });

let server: Run | undefined;

beforeAll(async () => {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(project, name)), { recursive: true });
    writeFileSync(join(project, name), text);
  }
  // Without its scripts, packing does not build the package again.
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as object;
  cpSync(join(root, 'dist'), join(folder, 'rxraft/dist'), { recursive: true });
  writeFileSync(join(folder, 'rxraft/package.json'), JSON.stringify({ ...manifest, scripts: {} }));
  await shell(`
    npm pack ../rxraft
    npm install ./rxraft-*.tgz rxjs zod next react react-dom typescript @types/react @types/node
    npx next build`);
  const [host = '', port = ''] = web.split(':');
  const program = 'node_modules/next/dist/bin/next';
  server = new Run(['start', '-H', host, '-p', port], { ...options, program, isGroup: true });
  await vi.waitUntil(() => fetch(`http://${web}`).catch(() => false), 60_000);
}, 900_000);

afterAll(async () => {
  await server?.stop();
  rmSync(folder, { recursive: true });
});

it('a route with its own copy of rxraft answers 409 for a refusal', async () => {
  expect((await hold('A1')).status).toBe(201);
  const refused = await hold('A1');
  expect(refused.status).toBe(409);
  expect(await refused.json()).toEqual({ code: 'taken', hasOwnCopy: true });
  expect((await hold('aisle')).status).toBe(422);
});

it('a page with hooks renders on the server, and is live in the browser', async () => {
  await hold('B1');
  expect(await (await fetch(`http://${web}`)).text()).toContain('<p id="taken">B1</p>');
  const browser = await browsers.launch(chromium);
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  const errors: unknown[] = [];
  page.on('pageerror', (error) => errors.push(error));
  page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
  await page.goto(`http://${web}`);
  const shown = (): Promise<string[]> => page.locator('p').allTextContents();
  await expect.poll(shown).toEqual(['B1', '0']);
  await hold('B2');
  await expect.poll(shown).toEqual(['B1,B2', '0']);
  await page.getByRole('button').click();
  await expect.poll(shown).toEqual(['B1,B2,B3', '1']);
  await page.getByRole('button').click();
  await expect.poll(shown).toEqual(['B1,B2,B3', 'taken']);
  expect(errors).toEqual([]);
});
