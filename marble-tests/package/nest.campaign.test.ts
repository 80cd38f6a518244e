/** Builds and tests the project of docs/guides/nestjs.md, with the newest Nest 12. */
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { runScript, startCommand } from '../clusters/processes/terminal.js';
import { freeAddresses } from '../free-addresses.js';
import { Snippets } from '../snippets.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'rxraft-nest-'));
const project = join(folder, 'shop');
const page = new Snippets('docs/guides/nestjs.md', 'nest');
const env = {
  npm_config_yes: 'true',
  npm_config_audit: 'false',
  npm_config_ignore_scripts: 'true',
};

const write = (name: string, text: string): void => writeFileSync(join(project, name), text);

const shell = (script: string, cwd = project) => runScript(script, { folder: cwd, env });

/** Runs the built server until the test ends. */
async function serve() {
  const [address = ''] = await freeAddresses(1);
  const server = startCommand('exec node dist/main', {
    folder: project,
    env: { ...env, PORT: address.split(':')[1] },
  });
  const ask = (path: string, body?: object, cookie = 'ann'): Promise<Response> =>
    fetch(`http://${address}${path}`, {
      headers: { cookie, 'content-type': 'application/json' },
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    });
  await expect.poll(async () => (await ask('/seats/mine')).status).toBe(200);
  return { server, address, ask };
}

beforeAll(async () => {
  const commands = /```sh\n([^]*?)```/.exec(page.text)?.[1] ?? '';
  await shell(commands, folder);
  // Without its scripts, packing does not build the package again.
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as object;
  cpSync(join(root, 'dist'), join(folder, 'rxraft/dist'), { recursive: true });
  write('../rxraft/package.json', JSON.stringify({ ...manifest, scripts: {} }));
  await shell('npm install --install-links ../rxraft');
  for (const code of page.programs) write(/^\/\/ (\S+)/.exec(code)?.[1] ?? '', code);
  write('src/seats.ts', new Snippets('docs/guides/app-data.md', 'nest').programs[0] ?? '');
  write('src/your-code.ts', 'export const userOf = (id?: string) => (id ? { id } : null);');
  await shell('npm run build');
}, 600_000);

afterAll(() => rmSync(folder, { recursive: true }));

it('answers commands, refusals and bad requests with their statuses', async () => {
  const { ask } = await serve();
  expect((await ask('/seats', { seat: 'A1' })).status).toBe(201);
  expect((await ask('/seats', { seat: 'A1' }, 'bob')).status).toBe(409);
  expect((await ask('/seats', { seat: 'A2' }, '')).status).toBe(401);
  const invalid = await ask('/seats', { seat: 'aisle' });
  expect(invalid.status).toBe(400);
  expect(await invalid.json()).toMatchObject({ code: 'rxraft/invalid', issues: [{ path: [] }] });
});

it('ends at SIGTERM with an open stream and an open page, and frees its folder', async () => {
  const { server, address, ask } = await serve();
  await expect(shell('node dist/main 2>&1')).rejects.toThrow(/in use/);
  const socket = new WebSocket(`ws://${address}/live`, { headers: { cookie: 'ann' } });
  await once(socket, 'open');
  let events = '';
  const streamed = (await ask('/seats/rows/B')).body
    ?.pipeThrough(new TextDecoderStream())
    .pipeTo(new WritableStream({ write: (text) => void (events += text) }));
  await expect.poll(() => events).toContain('data: []');
  await ask('/seats', { seat: 'B1' });
  await expect.poll(() => events).toContain('data: ["B1"]');
  await Promise.all([streamed, server.stop('SIGTERM'), once(socket, 'close')]);
  const restarted = await serve();
  expect(await (await restarted.ask('/seats/mine')).json()).toContain('B1');
});

/** Replaces the provider with a node in memory, as the page advises. */
const controllerSpec = `
  import { Test } from '@nestjs/testing';
  import { AppCluster } from 'rxraft/testing';
  import request from 'supertest';
  import { AppModule } from './app.module';
  import { seats } from './seats';
  import { SEATS } from './seats.provider';

  jest.mock('./your-code', () => ({ userOf: () => ({ id: 'ann' }) }));

  it('refuses a seat that is taken', async () => {
    const cluster = new AppCluster(seats);
    const module = await Test.createTestingModule({ imports: [AppModule] })
      .overrideProvider(SEATS)
      .useValue(cluster.node('a'))
      .compile();
    const app = await module.createNestApplication().init();
    try {
      const hold = () => request(app.getHttpServer()).post('/seats').send({ seat: 'A1' });
      await hold().expect(201);
      await hold().expect(409, { code: 'taken', message: 'A1 is taken', outcome: 'notApplied' });
    } finally {
      await app.close();
      await cluster.stop();
    }
  }, 30_000);`;

/** A real node under Jest, with the page's provider, filter and controller. */
const furtherSpecs = `
  import { Body, Controller, Post, type INestApplication } from '@nestjs/common';
  import { Test } from '@nestjs/testing';
  import { IsString } from 'class-validator';
  import { finalize } from 'rxjs';
  import { AppError, defineApp, Refused } from 'rxraft/app';
  import { AppCluster } from 'rxraft/testing';
  import request from 'supertest';
  import { z } from 'zod';
  import { AppModule } from './app.module';
  import { SEATS } from './seats.provider';

  const define = defineApp({ user: z.string(), tables: {} });
  const echo = define.command(z.object({ text: z.string() }), (_, note) => note);
  const cluster = new AppCluster(define.app({ echo }));
  class NoteDto { @IsString() text: string; }
  @Controller('notes')
  class Notes {
    @Post() add(@Body() note: NoteDto) { return cluster.node('a').as('ann').command.echo(note); }
  }

  let app: INestApplication;
  const post = (path: string) => request(app.getHttpServer()).post(path).set('cookie', 'ann');
  const nextApi = (api: object) => jest.spyOn(app.get(SEATS), 'as').mockReturnValueOnce(api);
  beforeAll(async () => {
    const builder = Test.createTestingModule({ imports: [AppModule], controllers: [Notes] });
    app = (await builder.compile()).createNestApplication();
    await app.listen(0, '127.0.0.1');
  });
  afterAll(() => Promise.all([app.close(), cluster.stop()]));

  it('passes a whole DTO', () => post('/notes').send({ text: 'a' }).expect(201, { text: 'a' }));

  it.each([
    [403, new Refused('not-held')],
    [429, new AppError('rxraft/limit', '')],
    [500, new AppError('rxraft/internal', '')],
    [504, new AppError('rxraft/unavailable', '', 'unknown')],
    [507, new AppError('rxraft/full', '')],
  ])('answers %i', (status, error) => {
    nextApi({ command: { hold: () => Promise.reject(error) } });
    return post('/seats').send({ seat: 'C1' }).expect(status, error.toJSON());
  });

  it('ends a query when its client leaves', async () => {
    const taken$ = app.get(SEATS).as({ id: 'ann' }).query.taken('C');
    const ended = new Promise<void>((resolve) => {
      nextApi({ query: { taken: () => taken$.pipe(finalize(resolve)) } });
    });
    const url = (await app.getUrl()) + '/seats/rows/C';
    await (await fetch(url, { headers: { cookie: 'ann' } })).body?.cancel();
    await ended;
  });

  it('answers 503 after the node has stopped', async () => {
    await post('/seats').send({ seat: 'C1' }).expect(201);
    await app.get(SEATS).stop();
    await post('/seats').send({ seat: 'C2' }).expect(503);
  });`;

it('passes its tests with the generated configuration of Jest, which then exits', async () => {
  write('src/seats.controller.spec.ts', controllerSpec);
  write('src/further.spec.ts', furtherSpecs);
  const jest = async (script: string): Promise<unknown> =>
    JSON.parse(
      await shell(`npm run -s ${script} -- -i --json --testTimeout 60000 --cacheDirectory cache`),
    );
  expect(await jest('test')).toMatchObject({ numPassedTests: 10 });
  expect(await jest('test:e2e')).toMatchObject({ numPassedTests: 1 });
}, 600_000);
