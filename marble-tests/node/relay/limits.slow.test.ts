/** Each limit of the relay on real sockets, and that one client harms no other room. */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { VirtualTimeScheduler } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type { RelayLimits } from '../../../adapters/node/relay/relay.js';
import { advance } from '../../stepped-time.js';
import type { Client } from './clients.js';
import { TestRelay, until } from './clients.js';

const long = 'x'.repeat(16 << 10);

/** Passes a text from one client to the other. */
async function pass(from: Client, to: Client, text = 'hello'): Promise<void> {
  from.send(text);
  await once(to, 'message');
}

/** Returns when the relay has read all that the client has sent, and the client all answers. */
async function roundTrip(client: Client): Promise<void> {
  client.ping();
  await once(client, 'pong');
}

it.each<[keyof RelayLimits, string, string]>([
  ['connections', '/c', '503 the relay has its limit of 2 connections'],
  ['connectionsPerAddress', '/c', '429 the address has its limit of 2 connections'],
  ['connectionsPerRoom', '/a', '503 the room has its limit of 2 connections'],
  ['rooms', '/c', '503 the relay has its limit of 2 rooms'],
])('refuses beyond %s, until a client leaves', async (limit, path, refusal) => {
  const at = await TestRelay.start({ limits: { [limit]: 2 } });
  await at.join('/a');
  const second = await at.join(limit === 'rooms' ? '/b' : '/a');
  expect([await at.answer(path), at.reasons]).toEqual([refusal, [limit]]);
  expect(JSON.stringify(at.events.at(-1))).toContain(`raise ${limit} with --limit`);
  if (limit === 'rooms') expect(await at.answer('/a')).toBe('open');
  if (limit === 'connectionsPerRoom') expect(await at.answer('/b')).toBe('open');
  second.close();
  await until(() => at.count('closed') === 1);
  expect(await at.answer(path)).toBe('open');
});

it('holds 1,000 rooms of four with its defaults', async () => {
  const at = await TestRelay.start();
  const rooms: Client[][] = [];
  for (let room = 0; room < 1000; room += 1) {
    rooms.push(await Promise.all([1, 2, 3, 4].map(() => at.join(`/${room}`))));
  }
  rooms.forEach(([first], room) => first?.send(String(room)));
  const wanted = rooms.map((_, room) => `,${room},${room},${room}`);
  await expect
    .poll(() => rooms.map((all) => all.map(({ frames }) => frames).join()))
    .toEqual(wanted);
});

it.each([
  ['frameBytes', 'x'.repeat(101), '1009 a frame is longer than 100 bytes'],
  ['protocol', Buffer.from([0xff]), '1007'],
])('closes only the sender at %s', async (reason, frame, close) => {
  const at = await TestRelay.start({ limits: { frameBytes: 100 } });
  const [a, b, c] = [await at.join(), await at.join(), await at.join()];
  a.send(frame, { binary: false });
  expect([await a.closed, at.reasons]).toEqual([close, [reason]]);
  await pass(b, c, 'x'.repeat(100));
  expect(c.frames).toEqual(['x'.repeat(100)]);
});

describe('pings', () => {
  it('end a client that does not answer, and no other', async () => {
    const scheduler = new VirtualTimeScheduler();
    const at = await TestRelay.start({ scheduler });
    const [dead, alive] = [await at.join('/', { autoPong: false }), await at.join()];
    for (let pings = 0; pings < 3; pings += 1) {
      advance(scheduler, 15_000);
      await once(alive, 'ping');
      await roundTrip(alive);
    }
    expect([await dead.closed, at.reasons]).toEqual(['1006', ['pingMs']]);
  });

  it('spare a client whose pongs the relay does not read while it is paused', async () => {
    const scheduler = new VirtualTimeScheduler();
    const at = await TestRelay.start({ scheduler, limits: { roomBytesPerSecond: 100 } });
    const client = await at.join('/', { autoPong: false });
    client.send('x'.repeat(9076));
    await until(() => at.count('paused') === 1);
    // The pause takes 100 seconds. The first check after it is still too early.
    for (let pings = 0; pings < 7; pings += 1) {
      advance(scheduler, 15_000);
      await once(client, 'ping');
    }
    expect(at.reasons).toEqual([]);
    advance(scheduler, 15_000);
    expect([await client.closed, at.reasons]).toEqual(['1006', ['pingMs']]);
  });
});

describe('a client that does not read', () => {
  it.each([
    ['bufferedBytes', /^1008 the client reads too slowly: more than 1000000 bytes wait/],
    ['totalBufferedBytes', /^1008 the client reads too slowly, and the buffers of the relay/],
  ])('is closed at %s, while its room and the others go on', async (limit, close) => {
    const at = await TestRelay.start({ limits: { [limit]: 1e6 } });
    const [sender, reader, slow] = [await at.join(), await at.join(), await at.join()];
    const [a, b] = [await at.join('/other'), await at.join('/other')];
    slow.pause();
    let sent = 0;
    for (; at.reasons.length === 0 && sent < 5000; sent += 1) {
      await Promise.all([pass(sender, reader, long), pass(a, b)]);
    }
    expect(at.reasons).toEqual([limit]);
    slow.send('too late');
    slow.resume();
    expect(await slow.closed).toMatch(close);
    await pass(sender, reader);
    expect([reader.frames.length, b.frames.length, sender.frames]).toEqual([sent + 1, sent, []]);
  });

  it('still gets a snapshot of 12 MB in order, if it reads later', async () => {
    const at = await TestRelay.start();
    const [sender, slow] = [await at.join(), await at.join()];
    slow.pause();
    const texts = Array.from({ length: 750 }, (_, index) => String(index).padEnd(16 << 10));
    for (const text of texts) sender.send(text);
    await roundTrip(sender);
    slow.resume();
    expect((await slow.received(750)).map(Number)).toEqual(texts.map(Number));
    expect(at.reasons).toEqual([]);
  });
});

describe('a client that floods', () => {
  it('is paused at the pace of its room and loses nothing, while other rooms go on', async () => {
    const scheduler = new VirtualTimeScheduler();
    const at = await TestRelay.start({ scheduler, limits: { roomBytesPerSecond: 1e6 } });
    const [flooder, reader] = [await at.join(), await at.join()];
    const [a, b] = [await at.join('/other'), await at.join('/other')];
    const texts = Array.from({ length: 300 }, (_, index) => String(index).padEnd(16 << 10));
    for (const text of texts) flooder.send(text);
    await until(() => at.count('paused') === 1);
    for (let turn = 0; turn < 300; turn += 1) await pass(a, b);
    // 29 texts fill the pace, and the socket has read a few more.
    expect(reader.frames.length).toBeLessThan(50);
    while (reader.frames.length < texts.length) {
      if (scheduler.actions.length > 4) advance(scheduler, 100);
      await setImmediate();
    }
    expect(reader.frames.map(Number)).toEqual(texts.map(Number));
    expect([at.count('paused'), at.reasons]).toEqual([1, []]);
  });

  it.each(['ping', 'pong'] as const)('with %s frames is paused too', async (kind) => {
    const scheduler = new VirtualTimeScheduler();
    const at = await TestRelay.start({ scheduler, limits: { roomBytesPerSecond: 10_000 } });
    const flooder = await at.join();
    for (let count = 0; count < 10; count += 1) flooder[kind]();
    await expect.poll(() => at.count('paused')).toBe(1);
  });

  it('takes turns with other rooms, even within one packet', async () => {
    const at = await TestRelay.start();
    const [flooder, reader] = [await at.join(), await at.join()];
    const [a, b] = [await at.join('/other'), await at.join('/other')];
    const emptyText = Buffer.from([0x81, 0x80, 0, 0, 0, 0]);
    const { _socket: wire } = flooder as unknown as { _socket: Socket };
    wire.write(Buffer.alloc(6 * 5000, emptyText));
    await once(reader, 'message');
    await pass(a, b);
    expect(reader.frames.length).toBeLessThan(100);
    expect(await reader.received(5000)).toHaveLength(5000);
  });
});
