/** Compiles the files in the guide to apps, and runs them on real nodes. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { IncomingMessage, RequestListener } from 'node:http';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import express from 'express';
import type { FastifyInstance } from 'fastify';
import type { Observable } from 'rxjs';
import { filter, firstValueFrom } from 'rxjs';
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import type { AppClient } from '../../adapters/data/app/client/connect.js';
import type { App, Procedure } from '../../adapters/data/app/index.js';
import type { AppNode } from '../../adapters/data/app/node.js';
import { startApp } from '../../adapters/data/app/node.js';
import { AppCluster } from '../../adapters/tools/index.js';
import { freeAddresses } from '../free-addresses.js';
import { errorsOf, Snippets } from '../snippets.js';

type Guide = App<
  App['user'],
  App['tables'],
  Record<'hold' | 'pay' | 'buy', Procedure<'command', true>> &
    Record<'mine' | 'progress', Procedure<'query', true>>
>;

const pages = ['app-data', 'background-work', 'app-server', 'pages', 'changing-an-app'].map(
  (page) => `docs/guides/${page}.md`,
);
const guide = new Snippets(pages, 'apps');
const ports = (await freeAddresses(4)).map((address) => address.split(':')[1] ?? '');
const text = guide.text.replace(/\b(?:3000|700[123])\b/g, (port) => ports[Number(port) % 10] ?? '');
const files = new Map(
  [...text.matchAll(/```tsx?\n\/\/ (\S+)\.(tsx?)\n([^]*?)```/g)].map(
    ([, name = '', extension, code = '']) => [name, guide.write(code, name, extension)],
  ),
);
const yourCode = guide.write(
  `export const userOf = (cookie?: string) => (cookie ? { id: cookie } : null);
   export const keys: string[] = [];
   export async function chargeCard(_who: string, _cents: number, how: Options): Promise<void> {
     if (keys.push(how.idempotencyKey) === 1) throw new Error('the answer was lost');
   }
   type Options = { idempotencyKey: string; signal: AbortSignal };`,
  'your-code',
);

const load = <T>(name: string): Promise<T> =>
  import(/* @vite-ignore */ files.get(name) ?? '') as Promise<T>;
const plain = () => load<Record<'mine' | 'hold', (id?: string) => Observable<unknown>>>('plain');
const ann = { id: 'ann' };
const getMine = { url: '/seats/mine', headers: { cookie: ann.id } };

class AnnsSocket extends WebSocket {
  constructor(url: string) {
    super(url, { headers: { cookie: ann.id } });
  }
}

async function serve(
  routes?: RequestListener,
  authenticate = ({ headers }: IncomingMessage): object | null => ({ id: headers.cookie }),
): Promise<AppNode<Guide>> {
  const node = startApp((await load<{ seats: Guide }>('seats')).seats);
  const server = createServer(routes).listen(Number(ports[0]), '127.0.0.1');
  node.attach(server, { authenticate });
  onTestFinished(async () => {
    await node.stop();
    server.close();
  });
  return node;
}

afterAll(() => guide.remove());

it('compiles', () => {
  expect(text.match(/```ts/g)).toHaveLength(files.size);
  expect(errorsOf([...files.values()])).toEqual([]);
});

it('repeats a charge with the same idempotency key, and charges an order once', async () => {
  const { billing } = await load<{ billing: Guide }>('billing');
  const cluster = new AppCluster(billing, { onError: () => undefined });
  onTestFinished(() => cluster.stop());
  const { command, query } = cluster.connect(ann);
  const id = crypto.randomUUID();
  await command.buy(id);
  await command.buy(id);
  const end$ = query.progress(id).pipe(filter((each) => each !== 'charging'));
  expect(await firstValueFrom(end$)).toBe('paid');
  const { keys } = (await import(/* @vite-ignore */ yourCode)) as { keys: string[] };
  expect(keys).toEqual([expect.any(String), keys[0]]);
});

describe('in an empty folder', () => {
  const logged: unknown[] = [];

  beforeEach(() => {
    const [before, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), 'apps-'))];
    process.chdir(folder);
    logged.length = 0;
    vi.spyOn(console, 'log').mockImplementation((value) => logged.push(value));
    vi.stubGlobal('WebSocket', AnnsSocket);
    onTestFinished(() => {
      process.chdir(before);
      rmSync(folder, { recursive: true });
    });
  });

  it('starts one node, which grows to three with its data', async () => {
    await load('try');
    expect(logged.at(-1)).toEqual(['A1']);
    const { seats } = await load<{ seats: Guide }>('seats');
    const nodes = Object.fromEntries(
      ['a', 'b', 'c'].map((id, at) => [id, `127.0.0.1:${ports[at + 1]}`]),
    );
    const start = (id: string) =>
      startApp(seats, { id, nodes, initialVoters: id === 'a' ? ['a'] : [] });
    const [a, b, c] = [start('a'), start('b'), start('c')];
    onTestFinished(async () => {
      await Promise.all([a, b, c].map((node) => node.stop()));
    });
    await a.changeVoters(['a', 'b', 'c']);
    await a.stop();
    await b.as(ann).command.hold('A2');
    expect(await firstValueFrom(c.as(ann).query.mine())).toEqual(['A1', 'A2']);
  });

  it('serves rxjs/webSocket with node:http, also after a disconnect', async () => {
    const node = await serve();
    const { mine, hold } = await plain();
    const subscription = mine().subscribe(console.log);
    onTestFinished(() => subscription.unsubscribe());
    await firstValueFrom(hold('A1'));
    await expect(firstValueFrom(hold('A1'))).rejects.toThrow('taken');
    await node.disconnect(ann);
    await firstValueFrom(hold('A2'));
    await expect.poll(() => logged.at(-1)).toEqual(['A1', 'A2']);
  });

  it('serves connect with Express, and streams the sales', async () => {
    const node = await serve(express());
    const { sales } = await load<{ sales: (node: unknown) => Observable<string> }>('sales');
    const sold = firstValueFrom(sales(node));
    await node.as(ann).command.hold('A1');
    vi.stubGlobal('location', new URL(`http://127.0.0.1:${ports[0] ?? ''}`));
    onTestFinished((await load<{ api: { close: () => void } }>('api')).api.close);
    await load('page');
    expect(logged).toEqual([['A1'], 'taken']);
    await node.as(ann).command.pay('A1');
    expect(await sold).toBe('A1 is sold');
  });

  it('renews a token that the server refuses', async () => {
    await serve(undefined, ({ url }) => (url === '/live?token=new' ? ann : null));
    vi.stubGlobal('location', new URL(`http://127.0.0.1:${ports[0] ?? ''}`));
    const guide = await load<{ connectWith: (getToken: unknown) => AppClient<Guide> }>('token-api');
    const api = guide.connectWith((mustRenew: boolean) => (mustRenew ? 'new' : 'old'));
    onTestFinished(api.close);
    expect(await firstValueFrom(api.query.mine())).toEqual([]);
  });

  it('serves with Fastify, and stops with it', async () => {
    const { fastify } = await load<{ fastify: FastifyInstance }>('fastify');
    onTestFinished(() => fastify.close());
    expect(await firstValueFrom((await plain()).mine())).toEqual([]);
    expect((await fastify.inject(getMine)).json()).toEqual([]);
    expect((await fastify.inject('/seats/mine')).statusCode).toBe(401);
  });

  it('answers a GET with 503 if its node has no majority', async () => {
    const [a, b, c] = await freeAddresses(3);
    const options = `timeoutMs: 200, id: 'a', nodes: ${JSON.stringify({ a, b, c })}`;
    const code = readFileSync(files.get('fastify') ?? '', 'utf8');
    const alone = code.replace('timeoutMs: 10_000', options);
    const { fastify } = await guide.start<{ fastify: FastifyInstance }>(alone, 'alone');
    onTestFinished(() => fastify.close());
    expect((await fastify.inject(getMine)).statusCode).toBe(503);
  });
});
