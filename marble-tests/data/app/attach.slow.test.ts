/** Pages on the app's own HTTP server. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import fastifyWebsocket from '@fastify/websocket';
import express from 'express';
import Fastify from 'fastify';
import { firstValueFrom } from 'rxjs';
import { webSocket } from 'rxjs/webSocket';
import { describe, expect, it, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { ConfigError } from '../../../adapters/data/app/index.js';
import { ann } from './notes.js';
import { authenticate, listen, page, patiently, PlainPage, serve, startOne } from './served.js';

const add = { type: 'command', name: 'add' };
const failure = (code: string): object => ({
  error: { code: `rxraft/${code}`, outcome: 'notApplied' },
});

describe('beside other routes', () => {
  const echo = (socket: WebSocket): void => void socket.on('message', (data) => socket.send(data));

  async function expectAllServed(url: string): Promise<void> {
    const [live, other] = [
      await PlainPage.open(`${url}/live?ann`),
      await PlainPage.open(`${url}/echo`),
    ];
    expect(await live.ask(add)).toMatchObject({ type: 'result' });
    expect(await other.ask({})).toEqual({ id: 1 });
    expect(await (await fetch(url, { headers: { connection: 'close' } })).text()).toBe('home');
    other.socket.close();
  }

  it.each(['first', 'last'])('Express and ws work and close, attached %s', async (order) => {
    const node = await startOne();
    const server = express()
      .get('/', (_, response) => void response.send('home'))
      .listen(0, '127.0.0.1');
    if (order === 'first') node.attach(server, { authenticate });
    const other = new WebSocketServer({ server, path: '/echo' }).on('connection', echo);
    if (order === 'last') node.attach(server, { authenticate });
    await once(server, 'listening');
    await expectAllServed(await listen(server));
    other.close();
    await once(server.close(), 'close');
    await node.stop();
    expect(server.listenerCount('upgrade')).toBe(0);
  });

  it.each(['first', 'last'])('Fastify works and closes, attached %s', async (order) => {
    const [node, fastify] = [await startOne(), Fastify()];
    if (order === 'first') node.attach(fastify.server, { authenticate });
    await fastify.register(fastifyWebsocket);
    fastify.get('/', () => 'home').get('/echo', { websocket: true }, echo);
    const url = await fastify.listen({ host: '127.0.0.1', port: 0 });
    // Fastify serves the second address of localhost like this.
    const second = createServer().on(
      'upgrade',
      fastify.server.emit.bind(fastify.server, 'upgrade'),
    );
    if (order === 'last') node.attach(fastify.server, { authenticate });
    await expectAllServed(url);
    const live = await PlainPage.open(`${await listen(second)}/live?ann`);
    expect(await live.ask(add)).toMatchObject({ value: 2 });
    await fastify.close();
  });

  it('refuses invalid options and a path that is taken', async () => {
    const { node, server } = await serve();
    expect(() => node.attach(express() as never, { authenticate })).toThrow(/app.listen/);
    for (const wrong of [{ path: '/live' }, { path: 'x' }, { origins: 'x' }, { authenticate: 1 }]) {
      const options = { authenticate, path: '/free', ...wrong };
      expect(() => node.attach(server, options as never)).toThrow(ConfigError);
    }
  });
});

describe('a page', () => {
  it('needs only rxjs/webSocket', async () => {
    const { url } = await serve();
    await page(`${url}?ann`).command.write(['k', '']);
    const socket = webSocket<{ id: number }>({
      url: `${url}?ann`,
      WebSocketCtor: WebSocket as never,
    });
    const mine$ = socket.multiplex(
      () => ({ id: 1, type: 'subscribe', name: 'mine', minRevision: 1 }),
      () => ({ id: 1, type: 'unsubscribe' }),
      ({ id }) => id === 1,
    );
    expect(await firstValueFrom(mine$)).toMatchObject({ type: 'next', value: ['k'] });
  });

  it('must be of an allowed origin', async () => {
    const { url } = await serve({}, { origins: ['https://shop.example'] });
    for (const origin of [new URL(url).origin, 'https://shop.example']) {
      await PlainPage.open(`${url}?ann`, { origin });
    }
    for (const origin of ['null', 'http://shop.example', 'http://127.0.0.1:1']) {
      await expect(PlainPage.open(`${url}?ann`, { origin })).rejects.toThrow('403');
    }
  });

  it('retries if authenticate throws to onError, and is refused after its logout', async () => {
    const onError = vi.fn();
    const check = vi.fn().mockRejectedValueOnce(new Error('down')).mockResolvedValueOnce(ann);
    const { url, node } = await serve({ onError }, { authenticate: check });
    const [client, statuses] = [page(url), [] as string[]];
    client.status$.subscribe(({ type }) => statuses.push(type));
    await client.command.add();
    await node.disconnect(ann);
    await expect(client.command.add()).rejects.toMatchObject({ code: 'rxraft/unauthenticated' });
    expect(statuses).toEqual(['connecting', 'reconnecting', 'live', 'reconnecting', 'refused']);
    expect(onError.mock.calls).toEqual([
      [new Error('down'), 'authenticate', { kind: 'authenticate' }],
    ]);
  });

  it('is refused after a logout during authenticate', async () => {
    const check = vi.fn();
    const { url, node } = await serve({}, { authenticate: check });
    check.mockReturnValueOnce({
      then: (done: (user: object) => void) => node.disconnect(ann).then(() => done(ann)),
    });
    expect(await (await PlainPage.open(url)).closed).toBe(4401);
  });

  it('reaches only what is public, and only its own request ids', async () => {
    const { url } = await serve({ onError: vi.fn() });
    const [own, other] = [await PlainPage.open(`${url}?ann`), await PlainPage.open(`${url}?bob`)];
    for (const name of ['reset', 'secrets', 'mail', '$disconnect', '__proto__', 'constructor']) {
      for (const type of ['command', 'subscribe']) {
        expect(await own.ask({ type, name, isTrusted: true })).toMatchObject(failure('not-found'));
      }
    }
    expect(JSON.stringify(await own.ask({ type: 'subscribe', name: 'broken' }))).not.toMatch(
      'secret',
    );
    for (const [each, value] of [
      [own, 1],
      [other, 2],
      [own, 1],
    ] as const) {
      expect(await each.ask({ ...add, requestId: 'r' })).toMatchObject({ value });
    }
  });

  it('gets an error for each malformed frame, and goes on', async () => {
    const own = await PlainPage.open(`${(await serve()).url}?ann`);
    const deep = '['.repeat(7000) + ']'.repeat(7000);
    const frames = [
      ...['', 'null', '[]', '{"id":{},"type":"ping"}', '{"id":0,"type":"put"}', Buffer.of(255)],
      ...[
        '"requestId":1',
        '"requestId":""',
        '"requestId":"\\ud800"',
        '"sequence":-1',
        `"input":${deep}`,
      ].map((field) => `{"id":0,"type":"command","name":"add",${field}}`),
      `{"id":0,"type":"subscribe","name":"text","input":${deep}}`,
      '{"id":0,"type":"command","name":"erase","input":{"__proto__":1}}',
    ];
    for (const frame of frames) own.socket.send(frame);
    await own.ask(add);
    expect(own.frames).toMatchObject([...frames.map(() => failure('invalid')), { value: 1 }]);
  });

  it('does not get the result of an input that JSON writes alike', async () => {
    const own = await PlainPage.open(`${(await serve()).url}?ann`);
    own.socket.send('{"id":0,"type":"subscribe","name":"echo","input":1e999}');
    expect(await own.ask({ type: 'subscribe', name: 'echo', input: null })).toMatchObject({
      value: 'null',
    });
  });

  it('skips values while it is slow', async () => {
    const { url, node } = await serve();
    const slow = await PlainPage.open(`${url}?ann`);
    await slow.ask({ type: 'subscribe', name: 'text', input: 'k' });
    slow.socket.pause();
    for (const letter of 'abcdefghij')
      await node.as(ann).command.write(['k', letter.repeat(40_000)]);
    await node.as(ann).command.write(['k', 'newest']);
    slow.socket.resume();
    await expect.poll(() => slow.frames.at(-1), patiently).toMatchObject({ value: 'newest' });
    expect(slow.frames).toHaveLength(4);
  });
});

describe('the limits of a user', () => {
  it('cover connections, request ids and the length of a frame', async () => {
    const { url } = await serve({ userLimits: { connections: 1, frameBytes: 200, requestIds: 1 } });
    const own = await PlainPage.open(`${url}?ann`);
    expect(await (await PlainPage.open(`${url}?ann`)).closed).toBe(1013);
    await own.ask({ ...add, requestId: 'one' });
    own.socket.send('x'.repeat(201));
    expect(await own.closed).toBe(1009);
    await expect(page(`${url}?ann`).command.add()).rejects.toThrow('requestIds');
    const other = page(`${url}?bob`);
    await expect(other.command.erase('x'.repeat(200))).rejects.toThrow('too long');
    expect([await other.command.add(), await other.command.add()]).toEqual([2, 3]);
  });

  it('hold back frames, also those of a new connection', async () => {
    const { url } = await serve({ userLimits: { framesPerSecond: 1 } });
    const own = await PlainPage.open(`${url}?ann`);
    // This frame uses the rate of a minute.
    await own.ask({ ...add, input: 'x'.repeat(250_000) });
    own.socket.terminate();
    const other = await PlainPage.open(`${url}?bob`);
    await other.ask(add);
    void (await PlainPage.open(`${url}?ann`)).ask(add);
    expect(await page(`${url}?cy`).command.add()).toBe(3);
  });

  it('let the frames that wait follow in order', async () => {
    const { url } = await serve({ userLimits: { framesPerSecond: 100 } });
    const own = await PlainPage.open(`${url}?ann`);
    const expected = Array.from({ length: 120 }, (_, at) => ({ value: at + 1 }));
    expect(await Promise.all(expected.map(() => own.ask(add)))).toMatchObject(expected);
  });
});

it('a node that stops leaves no timer or socket, also during authenticate', async () => {
  const running = (): number =>
    process.getActiveResourcesInfo().filter((kind) => /TCP|Timeout/.test(kind)).length;
  const before = running();
  const check = vi
    .fn()
    .mockReturnValueOnce(ann)
    .mockReturnValue(new Promise(() => undefined));
  const { node, server, url } = await serve({}, { authenticate: check });
  const client = page(url);
  client.query.mine().subscribe();
  await client.command.remind(600_000);
  const refused = expect(PlainPage.open(url)).rejects.toThrow('503');
  await expect.poll(() => check.mock.calls, patiently).toHaveLength(2);
  await Promise.all([node.stop(), refused]);
  client.close();
  await once(server.close(), 'close');
  await expect.poll(running, patiently).toBeLessThanOrEqual(before + 1);
});
