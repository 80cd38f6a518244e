/** Replicas on a channel network: forwarded requests, and links that are slow or lose frames. */
import { first, firstValueFrom, map, pipe, Subject } from 'rxjs';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import { byteCodec } from '../../../adapters/codec/values.js';
import {
  channelNetwork,
  subjectChannel,
} from '../../../adapters/network/channel/channel-network.js';
import type { CustomReplicaOptions } from '../../../adapters/node/reducer/custom-replica.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { withPurpose } from '../../../adapters/node/replica/requests/purpose.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { Random } from '../../../adapters/tools/index.js';
import { VirtualRelay } from '../../network/virtual-relay.js';

type Options = CustomReplicaOptions<string[], string, number>;

const codecs = { commands: byteCodec, snapshots: byteCodec };
const list = {
  initialVoters: ['a', 'b', 'c'],
  initialState: [] as string[],
  reducer: (all: string[], text: string) => ({ state: [...all, text], result: all.length + 1 }),
};

const cleanups: (() => Promise<unknown>)[] = [];
afterEach(() => Promise.all(cleanups.splice(0).map((cleanup) => cleanup())));

/** Node a leads while it runs. */
function clusterOn(relay: VirtualRelay, options: Partial<Options> = {}) {
  const { time: scheduler, settle } = relay;
  const seeded = Random.of(1);
  const random = () => seeded.next();
  const warnings: string[] = [];
  const start = (
    id: string,
    around = (network: Options['network']) => network,
    disk = new MemoryDisk<Uint8Array, Uint8Array>(),
  ) => {
    const channels = subjectChannel(relay.subject(id), { scheduler, random });
    const node = customReplica({
      ...list,
      id,
      scheduler,
      priority: id === 'a' ? 2 : 1,
      clock: clock({ scheduler, random }),
      store: memoryStore(disk),
      network: around(channelNetwork({ cluster: 'ours', id, channels, scheduler, ...codecs })),
      onWarning: (text) => warnings.push(text),
      ...options,
    });
    cleanups.push(() => settle(node.stop()));
    return node;
  };
  return { start, settle, warnings };
}

async function threeOn(relay: VirtualRelay, options: Partial<Options> = {}) {
  const cluster = clusterOn(relay, options);
  const [a, b, c] = [cluster.start('a'), cluster.start('b'), cluster.start('c')];
  await relay.pass(4000);
  expect(await firstValueFrom(b.leader$)).toBe('a');
  return { ...cluster, a, b, c };
}

const texts = (count: number, length = 0) =>
  Array.from({ length: count }, (_, at) => String(at).padEnd(length));

describe('a follower', () => {
  it('forwards a burst of commands in order, and reads', async () => {
    const { b, c, settle } = await threeOn(new VirtualRelay());
    const results = await settle(Promise.all(texts(1500).map((text) => b.dispatch(text))));
    expect(results).toEqual(texts(1500).map((_, at) => at + 1));
    expect(await settle(c.read((all) => all))).toEqual(texts(1500));
  });

  it('sends a renewal before most of its own burst', async () => {
    const reducer = (state: string[], _: string, at: { index: number }) => ({
      state,
      result: at.index,
    });
    const { b, settle } = await threeOn(new VirtualRelay(), { reducer });
    const burst = Promise.all(texts(5000).map((text) => b.dispatch(text)));
    const renewal = await settle(b.dispatch('renew', withPurpose('renewal')));
    expect((await settle(burst)).filter((index) => index > renewal).length).toBeGreaterThan(2500);
  });

  it('refuses a whole burst soon without a leader', async () => {
    const relay = new VirtualRelay();
    const b = clusterOn(relay).start('b');
    let refused = 0;
    for (const text of texts(7000)) b.dispatch(text).catch(() => (refused += 1));
    await relay.pass(10_100);
    expect(refused).toBe(7000);
  });

  it('waits for room at the leader, and keeps its order', async () => {
    const limits = { maxPendingBytes: 3000 };
    const { a, b, c, settle } = await threeOn(new VirtualRelay(), { limits, timeoutMs: 60_000 });
    const commands = texts(60).map((text, at) => text.padEnd(at % 3 === 0 ? 900 : 0));
    const all = [a, b, c].flatMap((node) => commands.map((text) => node.dispatch(node.id + text)));
    await settle(Promise.all(all));
    expect(b.state.filter((text) => text.startsWith('b'))).toEqual(
      commands.map((text) => `b${text}`),
    );
  });

  it.each([
    ['request', 'b'],
    ['answer', 'a'],
  ])('applies a command once if the %s is lost', async (_, sender) => {
    const relay = new VirtualRelay();
    const { b, settle } = await threeOn(relay);
    await settle(b.dispatch('x'));
    relay.change = (text, from, to) => (from === sender && to !== 'c' ? null : text);
    const result = b.dispatch('y');
    await relay.pass(100);
    relay.change = (text) => text;
    expect([await settle(result), b.state]).toEqual([2, ['x', 'y']]);
  });

  it('applies each command once while the relay loses frames and restarts', async () => {
    const relay = new VirtualRelay();
    const { b, c, settle } = await threeOn(relay, { timeoutMs: 60_000 });
    const random = Random.of(2);
    relay.change = (text) => (random.next() < 0.1 ? null : text);
    for (const text of texts(40)) {
      const result = b.dispatch(text);
      if (random.next() < 0.3) relay.restart();
      await settle(result);
    }
    expect(await settle(c.read((all) => all))).toEqual(texts(40));
  });

  it('repeats a command at the next leader', async () => {
    const relay = new VirtualRelay();
    const { b, settle } = await threeOn(relay);
    await settle(b.dispatch('x'));
    relay.change = (text, from) => (from === 'a' ? null : text);
    expect(await settle(b.dispatch('y'))).toBe(2);
  });

  it('reports an unknown outcome if the relay fails for good', async () => {
    const relay = new VirtualRelay();
    const { b, settle } = await threeOn(relay);
    await settle(b.dispatch('x'));
    relay.change = () => null;
    await expect(settle(b.dispatch('y'))).rejects.toMatchObject({ outcome: 'unknown' });
    await expect(settle(b.dispatch('z'))).rejects.toMatchObject({ outcome: 'notApplied' });
  });

  it('rejects with NotLeader if the leader takes no requests', async () => {
    const relay = new VirtualRelay();
    const { start, settle } = clusterOn(relay);
    const a = start('a', (network) => (action$) => network(action$));
    const [b] = [start('b'), start('c')];
    await relay.pass(4000);
    await expect(settle(b.dispatch('x'))).rejects.toMatchObject({ leaderId: 'a' });
    expect(await settle(a.dispatch('y'))).toBe(1);
  });
});

describe('on links of 2 Mbit/s with 50 ms of latency', () => {
  it('a late node gets a log of 2 MB once, without an election', async () => {
    const relay = new VirtualRelay(50, 250);
    const { start, settle } = clusterOn(relay);
    const disk = new MemoryDisk<Uint8Array, Uint8Array>();
    const [a, b, early] = [start('a'), start('b'), start('c', undefined, disk)];
    await relay.pass(4000);
    await settle(early.stop());
    for (const text of texts(20, 100_000)) await settle(a.dispatch(text));
    const { term } = await firstValueFrom(a.status$);
    relay.sent = 0;
    const c = start('c', undefined, disk);
    await relay.pass(2000);
    expect([await settle(b.dispatch('x')), c.state]).toEqual([21, []]);
    await settle(firstValueFrom(c.state$.pipe(first((all) => all.length === 21))));
    expect(await firstValueFrom(b.status$)).toMatchObject({ term });
    expect(relay.sent).toBeLessThan(4_000_000);
  });

  it('a leader stays if its link was much faster before', async () => {
    const relay = new VirtualRelay(50);
    const { a, settle } = await threeOn(relay);
    const { term } = await firstValueFrom(a.status$);
    await settle(a.dispatch('x'.repeat(1_000_000)));
    await relay.pass(2000);
    relay.bytesPerMs = 250;
    expect(await settle(a.dispatch('y'.repeat(200_000)))).toBe(2);
    expect(await firstValueFrom(a.status$)).toMatchObject({ term });
  });

  it.each([
    ['one command of 1 MB', texts(1, 1_000_000)],
    ['commands faster than the link', texts(40, 30_000)],
  ])('a follower sends %s, without an election', async (_, commands) => {
    const relay = new VirtualRelay(50, 250);
    const { b, c, settle } = await threeOn(relay);
    await settle(c.stop());
    const { term } = await firstValueFrom(b.status$);
    const results = [];
    for (const text of commands) {
      results.push(b.dispatch(text));
      await relay.pass(50);
    }
    expect(await settle(Promise.all(results))).toEqual(commands.map((_, at) => at + 1));
    expect(await firstValueFrom(b.status$)).toMatchObject({ term });
  });
});

it.each([
  ['the leader', 'a', 5],
  ['a follower', 'b', 5],
  ['a distant follower', 'b', 100],
] as const)('%s writes a rare 1 MB at 10 Mbit/s, without an election', async (_, id, latencyMs) => {
  const relay = new VirtualRelay(latencyMs, 1250);
  const cluster = await threeOn(relay);
  const { term } = await firstValueFrom(cluster.c.status$);
  for (const count of [1, 2]) {
    expect(await relay.settle(cluster[id].dispatch('x'.repeat(1_000_000)))).toBe(count);
    await relay.pass(90_000);
  }
  expect(await firstValueFrom(cluster.c.status$)).toMatchObject({ term });
});

it('drops messages that JSON has changed, says so once, and keeps running', async () => {
  const relay = new VirtualRelay();
  const { start, settle, warnings } = clusterOn(relay);
  let isJson = true;
  const changed = <T>(input: T) => (isJson ? (JSON.parse(JSON.stringify(input)) as T) : input);
  start('a');
  const b = start('b');
  const c = start('c', (network) => Object.assign(pipe(network, map(changed)), network));
  await relay.pass(4000);
  await settle(b.dispatch('x'));
  await relay.pass(1000);
  expect([c.state, warnings]).toEqual([[], [expect.stringMatching(/^c drops .* JSON/)]]);
  isJson = false;
  expect(await settle(c.dispatch('y'))).toBe(2);
});

it('a node returns with an empty store', async () => {
  const bus$ = new Subject<string>();
  const start = (id: string) => {
    const network = channelNetwork({
      cluster: 'ours',
      id,
      channels: subjectChannel(bus$),
      ...codecs,
    });
    const options = { id, network, timeoutMs: 30_000 };
    const node = customReplica({ ...list, ...options, store: memoryStore() });
    onTestFinished(() => node.stop());
    return node;
  };
  const [a, b, c] = [start('a'), start('b'), start('c')];
  await c.dispatch('x');
  await c.stop();
  const again = start('c');
  expect(await again.dispatch('y')).toBe(2);
  await Promise.all([a, b, again].map((node) => node.stop()));
  await start('a').stop();
  expect(bus$.observed).toBe(false);
});
