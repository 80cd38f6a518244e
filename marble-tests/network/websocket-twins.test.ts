/** Two processes with one id at different addresses. */
import { afterEach, describe, expect, it } from 'vitest';
import { ConfigError } from '../../lib/config.js';
import type { Options } from './websocket-nodes.js';
import { cleanUp, Client, hello, Node, open, pair, Site, until, vote } from './websocket-nodes.js';

afterEach(cleanUp);

/** Another b, with a server of its own. */
async function secondB(servers: Site, options: Options = {}): Promise<Node> {
  const elsewhere = new Site();
  await elsewhere.open('b');
  return new Node(elsewhere, 'b', { peers: servers.address, ...options });
}

it('the newcomer ends, and the running node keeps its connection', async () => {
  const { servers, a, b } = await pair();
  await b.reaches('a', a, 'b');
  const twin = await secondB(servers);
  await until(() => (twin.send('a', vote('b', 99)), twin.errors.length > 0), 'the twin ends');
  expect(twin.errors).toEqual([expect.any(ConfigError)]);
  expect(String(twin.errors[0])).toContain('id: b already runs');
  await b.reaches('a', a, 'b');
  expect(a.inputs).not.toContainEqual({ type: 'received', message: vote('b', 99) });
  expect(a.of('refused')).toEqual([{ type: 'refused', from: 'b', reason: 'duplicate' }]);
  expect([b.errors, b.of('disconnected')]).toEqual([[], []]);
});

it('the newcomer also ends if it has connected first', async () => {
  const { servers, a, b } = await pair();
  const startedAt = Date.now();
  await until(() => Date.now() > startedAt, 'the clock moves');
  const twin = await secondB(servers);
  await twin.reaches('a', a, 'b');
  await until(() => {
    for (const each of [b, twin]) each.send('a', vote('b'));
    return twin.errors.length > 0;
  }, 'the twin ends');
  expect(b.errors).toEqual([]);
});

it('a node that moves gets in', async () => {
  const { servers, a, b } = await pair();
  await b.reaches('a', a, 'b');
  const moved = await secondB(servers);
  moved.send('a', vote('b'));
  b.subscription.unsubscribe();
  await moved.reaches('a', a, 'b');
  expect([moved.errors, a.of('refused')]).toEqual([[], []]);
});

it('nodes with a lineage keep their own rules', async () => {
  const lineage = { own: () => ({ incarnation: 0, history: null }), checkOf: () => () => null };
  const { servers, a, b } = await pair({ lineage });
  await b.reaches('a', a, 'b');
  const successor = await secondB(servers, { lineage });
  await successor.reaches('a', a, 'b');
  expect([successor.errors, a.of('refused')]).toEqual([[], []]);
});

describe('a second hello of a connected peer', () => {
  const run = (id: number, startedAt: number, ageMs: number) => [null, { id, startedAt, ageMs }];
  const hour = 3_600_000;
  const [welcome, duplicate] = ['["rxraft",2,"ours","a"]', '["refused","duplicate"]'];

  it.each<[string, unknown[], unknown[], string]>([
    ['of the same run', run(1, 0, hour), run(1, 0, hour), welcome],
    ['of a younger run', run(1, 0, hour), run(2, hour, 0), duplicate],
    ['of a younger run whose clock is behind', run(1, hour, hour), run(2, 0, 0), duplicate],
    ['of an older run whose clock is ahead', run(1, 0, 0), run(2, hour, hour), welcome],
    ['of a run that has started just after it', run(2, 5, 0), run(1, 6, 50), duplicate],
    [
      'of a run that has started with it, and has a higher id',
      run(1, 5, 0),
      run(2, 5, 0),
      duplicate,
    ],
    ['of a run that has started with it, and has a lower id', run(2, 5, 0), run(1, 5, 0), welcome],
    ['with a run, after one without', [], run(2, 0, hour), duplicate],
    ['without a run, after one with', run(1, 0, 0), [], '["refused","sender"]'],
    ['without a run, like the first', [], [], welcome],
  ])('%s', async (_, first, second, expected) => {
    const { servers } = await open({ handshakeTimeoutMs: 60_000 });
    const holder = new Client(servers, [...hello, ...first]);
    await until(() => holder.received.length > 0, 'the first welcome');
    const caller = new Client(servers, [...hello, ...second]);
    const loser = expected === welcome ? holder : caller;
    await until(() => caller.received.length > 0 && loser.ended !== null, 'one is closed');
    expect(caller.received).toEqual([expected]);
    expect((loser === holder ? caller : holder).ended).toBeNull();
  });

  it('replaces a half-open connection, whatever still arrives on that', async () => {
    const { servers } = await open({ pingMs: 60_000 });
    const holder = new Client(servers, [...hello, ...run(1, 0, hour)], { autoPong: false });
    holder.socket.on('ping', () => holder.socket.pong('of an earlier ping'));
    await until(() => holder.received.length > 0, 'the first welcome');
    const caller = new Client(servers, [...hello, ...run(2, hour, 0)]);
    await until(() => caller.received.length > 0 && holder.ended !== null, 'the second welcome');
    expect(caller.received).toEqual([welcome]);
  });
});
