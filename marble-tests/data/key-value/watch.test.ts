/** Watches of keys: the changes from an index on, or the current values if those are gone. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { encodeCommand } from '../../../adapters/data/store/commands.js';
import type { WatchAnswer } from '../../../adapters/data/key-value/protocol.js';
import { OrderedMap } from '../../../adapters/data/store/engine/ordered-map.js';
import { watchKeys } from '../../../adapters/data/key-value/watch.js';
import { RecentCommands } from '../../../adapters/node/replica/recent-commands.js';
import { FrozenRange } from '../../../adapters/data/store/frozen-range.js';
import { onlyKey } from '../../../adapters/data/store/keys.js';

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));

/** A store with its recent changes, in place of a node. */
class Store {
  readonly recent = new RecentCommands();
  readonly values = new OrderedMap();
  readonly client = new AbortController();
  appliedIndex = 0;
  hasLeader = true;
  isLoading = false;

  set(key: string, value: Uint8Array): void {
    this.values.set({ key, value, revision: 1, expiry: 0 });
  }

  put(name: string, text = 'v', index = this.appliedIndex + 1): void {
    const [key, value] = [bytes(name), bytes(text)];
    this.appliedIndex = index;
    this.set(name, value);
    const command = encodeCommand({ type: 'put', key, value, condition: null });
    this.recent.add({ term: 1, index }, command);
    this.recent.notify();
  }

  /** Removes the recent changes, as a snapshot does. */
  reset(index = this.appliedIndex): void {
    this.appliedIndex = index;
    this.recent.reset(index);
    this.recent.notify();
  }

  watch(
    key = '',
    isPrefix = true,
    from: number | null = null,
    idleMs = 60_000,
  ): AsyncGenerator<WatchAnswer> {
    const request = { type: 'watch', key: bytes(key), isPrefix, from } as const;
    return watchKeys(
      request,
      () => (this.isLoading ? null : this.values),
      this,
      this.client.signal,
      idleMs,
    );
  }
}

async function next(watch: AsyncGenerator<WatchAnswer>): Promise<string> {
  const result = await watch.next();
  if (result.done === true) return 'end';
  const { value } = result;
  if (value.type === 'watching') return `watching ${value.index}`;
  const list = value.type === 'changes' ? value.changes : value.values;
  const keys = list.map(({ key }) => Buffer.from(key).toString());
  const end = value.type === 'current' && value.isLast ? '!' : '';
  return `${value.type} ${value.index} ${keys.join()}${end}`;
}

describe('a watch', () => {
  it('has the changes from now on, one answer per entry', async () => {
    const store = new Store();
    store.put('before');
    const watch = store.watch();
    expect(await next(watch)).toBe('watching 1');
    store.put('a');
    store.put('b', 'v', 3);
    store.put('c', 'v', 3);
    expect(await next(watch)).toBe('changes 2 a');
    expect(await next(watch)).toBe('changes 3 b,c');
    const waiting = next(watch);
    store.put('d');
    expect(await waiting).toBe('changes 4 d');
  });

  it('begins with the requested index', async () => {
    const store = new Store();
    for (const key of ['a', 'b', 'c']) store.put(key);
    const watch = store.watch('', true, 2);
    expect(await next(watch)).toBe('watching 1');
    expect(await next(watch)).toBe('changes 2 b');
    expect(await next(watch)).toBe('changes 3 c');
  });

  it('does not use the values of a watch that has read them all', async () => {
    const store = new Store();
    store.reset(9);
    for (const [key, expected] of [
      ['a', 'current 9 !'],
      ['b', 'current 10 a!'],
    ] as const) {
      const watch = store.watch('', true, 1);
      await watch.next();
      expect(await next(watch)).toBe(expected);
      store.put(key);
      await watch.next();
    }
  });

  it.each([
    ['ends', '4', 'too slowly'],
    ['goes on', '3', 'complete'],
  ])(
    '%s at the limit of old values if key %s changes, and 0 to 3 are read',
    async (_, name, text) => {
      const store = new Store();
      const value = new Uint8Array(1 << 20);
      for (let key = 0; key < 5; key += 1) store.set(`${key}`, value);
      store.reset(9);
      const watch = store.watch('', true, 1);
      await watch.next();
      for (let read = 0; read < 4; read += 1) await watch.next();
      // All readers share one limit.
      const readers = Array.from({ length: 128 }, () => new FrozenRange(store.values, onlyKey('')));
      onTestFinished(() => readers.forEach((reader) => reader.release()));
      store.set(name, value);
      const readRest = async (): Promise<string> => {
        while (!(await next(watch)).endsWith('!'));
        return 'complete';
      };
      expect(await readRest().catch(String)).toContain(text);
    },
  );

  it.each([
    ['the missed changes', 1, 'changes 10 w'],
    ['the values again', 300_000, 'current 49 w'],
  ])('gets %s after other writes overflow the recent commands', async (_, length, expected) => {
    const store = new Store();
    for (let i = 0; i < 6; i += 1) store.set(`w${i}`, new Uint8Array(300_000));
    store.reset(9);
    const watch = store.watch('w', true, 1);
    await watch.next();
    for (let turn = 0; turn < 5; turn += 1) {
      await watch.next();
      store.put('w', 'v'.repeat(length));
      for (let times = 0; times < 7; times += 1) store.put('other', 'v'.repeat(400_000));
    }
    expect([await next(watch), await next(watch)]).toEqual(['current 9 w5!', expected]);
  });

  it('gets the values again if changes were dropped while it read them', async () => {
    const store = new Store();
    store.reset(9);
    const watch = store.watch('w', true, 1);
    await watch.next();
    const current = next(watch);
    store.put('w1');
    store.reset();
    store.put('w2');
    expect([await current, await next(watch)]).toEqual(['current 9 !', 'current 11 w1,w2!']);
  });

  it('waits for the current values while a snapshot is being loaded', async () => {
    const store = new Store();
    store.reset(9);
    store.put('a');
    store.isLoading = true;
    const watch = store.watch('', true, 1, 1);
    expect([await next(watch), await next(watch)]).toEqual(['watching 0', 'watching 0']);
    store.isLoading = false;
    expect(await next(watch)).toBe('current 10 a!');
  });

  it('limits the number of values in an answer', async () => {
    const store = new Store();
    for (let i = 0; i < 5000; i += 1) store.set(`k${i}`, bytes(''));
    store.reset(9);
    const watch = store.watch('', true, 1);
    await watch.next();
    const { value } = (await watch.next()) as { value: { values: readonly unknown[] } };
    expect(value.values.length).toBeLessThanOrEqual(1024);
  });

  it.each<[string, boolean, string]>([
    ['user/', true, 'changes 2 user/1'],
    ['user', false, 'changes 4 user'],
    ['', false, 'changes 5 '],
  ])('of %j has no other keys', async (key, isPrefix, expected) => {
    const store = new Store();
    const watch = store.watch(key, isPrefix);
    await next(watch);
    for (const each of ['other', 'user/1', 'use', 'user', '']) store.put(each);
    expect(await next(watch)).toBe(expected);
  });

  it('of an unchanged key reports the index of the log', async () => {
    const store = new Store();
    const watch = store.watch('quiet', false);
    await next(watch);
    const waiting = next(watch);
    for (let i = 0; i < 1000; i += 1) store.put('loud');
    expect(await waiting).toBe('watching 1000');
  });

  it('of an unchanged key sends regular answers', async () => {
    const store = new Store();
    store.put('a');
    const watch = store.watch('', true, null, 10);
    for (let i = 0; i < 3; i += 1) expect(await next(watch)).toBe('watching 1');
    store.put('b');
    expect(await next(watch)).toBe('changes 2 b');
    expect(await next(watch)).toBe('watching 2');
    store.client.abort();
    expect(await next(watch)).toBe('end');
  });

  it('of an unchanged key sends regular answers while other keys change', async () => {
    const store = new Store();
    const watch = store.watch('quiet', false, null, 20);
    await next(watch);
    const writing = setInterval(() => store.put('loud'), 1);
    const [sign, index] = (await next(watch)).split(' ');
    clearInterval(writing);
    expect(sign).toBe('watching');
    expect(Number(index)).toBeLessThan(1000);
  });

  it.each([3, 1e15])('begins with the current values if the log ends before %i', async (from) => {
    const store = new Store();
    store.put('a');
    const watch = store.watch('', true, from);
    expect(await next(watch)).toBe('current 1 a!');
    store.put('b');
    expect(await next(watch)).toBe('changes 2 b');
  });

  it('begins with the current values if the changes are no longer kept', async () => {
    const store = new Store();
    for (const key of ['a', 'b', 'other']) store.put(key);
    store.reset();
    const watch = store.watch('', true, 2);
    expect(await next(watch)).toBe('watching 1');
    expect(await next(watch)).toBe('current 3 a,b,other!');
    store.put('c');
    expect(await next(watch)).toBe('changes 4 c');
  });

  it('of a slow client continues with the current values', async () => {
    const store = new Store();
    const watch = store.watch();
    await next(watch);
    for (let i = 0; i < 9000; i += 1) store.put(`k${i % 2}`);
    expect(await next(watch)).toBe('current 9000 k0,k1!');
  });

  it('sends many values in pieces, all of the same index', async () => {
    const store = new Store();
    for (let i = 0; i < 5; i += 1) store.put(`k${i}`, 'v'.repeat(200_000));
    store.reset();
    const watch = store.watch('', true, 1);
    await next(watch);
    const first = await next(watch);
    store.put('k9');
    const all = [first, await next(watch), await next(watch)].join(' ');
    expect(all).toMatch(/^current 5 k.,k. current 5 k.,k. current 5 k.!$/);
    expect(all.match(/k./g)?.sort().join()).toBe('k0,k1,k2,k3,k4');
    expect(await next(watch)).toBe('changes 6 k9');
  });

  it('yields to the event loop after each piece', async () => {
    const store = new Store();
    for (let i = 0; i < 40_000; i += 1) store.set(`k${i}`, bytes(''));
    store.reset(9);
    const watch = store.watch('', true, 1);
    await watch.next();
    let turns = 0;
    const count = (): void => {
      turns += 1;
      counting = setImmediate(count);
    };
    let counting = setImmediate(count);
    let pieces = 0;
    let keys = 0;
    for (let isLast = false; !isLast; pieces += 1) {
      const { value } = (await watch.next()) as { value: WatchAnswer };
      if (value.type !== 'current') throw new Error(value.type);
      ({ isLast } = value);
      keys += value.values.length;
    }
    clearImmediate(counting);
    expect(keys).toBe(40_000);
    expect(pieces).toBeGreaterThan(2);
    expect(turns).toBeGreaterThanOrEqual(pieces - 1);
  });

  it.each<[string, boolean, string]>([
    ['user/', true, 'user/1,user/2'],
    ['user', false, 'user'],
    ['unused', false, ''],
  ])('of %j begins with only its values', async (key, isPrefix, expected) => {
    const store = new Store();
    for (const each of ['user/1', 'use', 'user', 'user/2', 'other']) store.put(each);
    store.reset();
    const watch = store.watch(key, isPrefix, 1);
    await next(watch);
    expect(await next(watch)).toBe(`current 5 ${expected}!`);
  });

  it('ends when its client disconnects', async () => {
    const store = new Store();
    const watch = store.watch();
    await next(watch);
    const waiting = next(watch);
    store.client.abort();
    expect(await waiting).toBe('end');
  });
});
