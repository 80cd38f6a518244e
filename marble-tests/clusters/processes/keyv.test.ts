/** The adapter for Keyv, on three processes. `keyv-suite.campaign.test.ts` has Keyv's own tests. */
import { Keyv as Keyv6 } from 'keyv';
import { Keyv } from 'keyv-5';
import { from, lastValueFrom, toArray } from 'rxjs';
import { afterAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { KeyvRxraft } from '../../../adapters/data/key-value/keyv.js';
import { cleanUp, Cluster } from './cluster.js';

const { nodes } = await Cluster.start();
const client = keyValueClient(nodes, { webSocket: WebSocket });
const adapter = (): KeyvRxraft => new KeyvRxraft(client);

afterAll(async () => {
  client.close();
  await cleanUp();
});

it.each([
  [60_000, 'number', true],
  [Infinity, 'undefined', true],
  [-1, 'undefined', false],
])('gives the store a time to live of %d', async (ttl, type, exists) => {
  const keyv = new Keyv(adapter(), { namespace: 'ttl', useKeyPrefix: false });
  expect(await keyv.set('a', 1, ttl)).toBe(true);
  expect(typeof (await client.getEntry('keyv/ttl/a'))?.expiresAt).toBe(type);
  expect(await keyv.has('a')).toBe(exists);
});

it('iterates over several pages, and clears only its own namespace', async () => {
  const store = adapter();
  const keyv = new Keyv(store, { namespace: 'a' });
  const other = new Keyv(adapter(), { namespace: 'a/b' });
  const keys = Array.from({ length: 30 }, (_, at) => String(at + 10));
  const entries = keys.map((key) => ({ key, value: 'x'.repeat(100_000) }));
  expect(await keyv.setMany(entries)).toEqual(keys.map(() => true));
  await other.set('10', 'kept');
  const seen: string[] = [];
  for await (const [key] of store.iterator()) seen.push(key);
  expect(seen).toEqual(keys.map((key) => `a:${key}`));
  await keyv.clear();
  await adapter().clear();
  expect(await keyv.hasMany(['10', '39'])).toEqual([false, false]);
  expect(await other.get('10')).toBe('kept');
});

it('serves Keyv 6, which can share its keys with Keyv 5', async () => {
  const keyv = new Keyv6({ store: adapter(), namespace: 'both' });
  const older = new Keyv(adapter(), { namespace: 'both', useKeyPrefix: false });
  await keyv.set('a', 1, 60_000);
  await older.set('b', 2);
  expect((await client.getEntry('keyv/both/a'))?.expiresAt).toBeLessThan(Date.now() + 120_000);
  expect([await older.get('a'), await keyv.get('b')]).toEqual([1, 2]);
  expect((await lastValueFrom(from(keyv.iterator()).pipe(toArray()))).join(' ')).toBe('a,1 b,2');
  await keyv.clear();
  expect(await keyv.hasMany(['a', 'b'])).toEqual([false, false]);
});

it('closes only a client that it has opened', async () => {
  const [own, shared] = [new KeyvRxraft(nodes.join()), adapter()];
  await own.set('a', '1');
  await Promise.all([own.disconnect(), shared.disconnect()]);
  await expect(own.get('a')).rejects.toThrow(/closed/);
  expect(await shared.get('a')).toBe('1');
  expect(() => new KeyvRxraft(undefined as never)).toThrow(/give the addresses/);
});

/** A Keyv, and its `error` events. */
function observed(store: KeyvRxraft): [Keyv, unknown[]] {
  const errors: unknown[] = [];
  const keyv = new Keyv(store, { namespace: 'observed' });
  keyv.on('error', (error) => errors.push(error));
  return [keyv, errors];
}

it('has no miss in a burst of reads', async () => {
  const [keyv] = observed(adapter());
  await keyv.set('a', 1);
  const values = await Promise.all(Array.from({ length: 2000 }, () => keyv.get('a')));
  expect(new Set(values)).toEqual(new Set([1]));
});

it.each<[string, (keyv: Keyv) => Promise<unknown> | undefined, unknown, number]>([
  ['get', (keyv) => keyv.get('a'), undefined, 1],
  ['set', (keyv) => keyv.set('a', 1), false, 1],
  ['setMany', (keyv) => keyv.setMany([{ key: 'a', value: 1 }]), [false], 1],
  ['delete', (keyv) => keyv.delete('a'), false, 1],
  ['deleteMany', (keyv) => keyv.deleteMany(['a']), false, 1],
  ['clear', (keyv) => keyv.clear(), undefined, 1],
  ['getMany', (keyv) => keyv.getMany(['a']), 'rejects', 0],
  ['has', (keyv) => keyv.has('a'), 'rejects', 0],
  ['hasMany', (keyv) => keyv.hasMany(['a']), 'rejects', 0],
  ['iterator', (keyv) => keyv.iterator?.(undefined).next(), 'rejects', 0],
])('reports once that %s has failed', async (_, call, result, events) => {
  const [keyv, errors] = observed(new KeyvRxraft(nodes));
  await keyv.disconnect();
  expect(await call(keyv)?.catch(() => 'rejects')).toEqual(result);
  expect(errors).toHaveLength(events);
});

it('says which entries of setMany were set', async () => {
  const [keyv, errors] = observed(adapter());
  const entries = [1, 2 << 20, 2].map((length) => ({
    key: `${length}`,
    value: 'x'.repeat(length),
  }));
  expect(await keyv.setMany(entries)).toEqual([true, false, true]);
  expect(await keyv.hasMany(entries.map(({ key }) => key))).toEqual([true, false, true]);
  expect(errors).toMatchObject([{ outcome: 'notApplied' }]);
});

it('lets a Keyv change its namespace, but not that of another Keyv', async () => {
  const store = adapter().on('error', () => undefined);
  const keyv = new Keyv(store);
  keyv.namespace = 'sessions';
  await keyv.set('a', 1);
  expect(await new Keyv(store, { namespace: 'sessions' }).get('a')).toBe(1);
  expect(() => (keyv.namespace = 'cache')).toThrow(TypeError);
});

describe('an adapter in two namespaces', () => {
  const entriesOf = (keyv: Keyv): Promise<unknown[]> =>
    lastValueFrom(from(keyv.iterator?.(undefined) ?? []).pipe(toArray()));
  const sharing = (prefix: string, useKeyPrefix = true): ((namespace: string) => Keyv) => {
    const store = new KeyvRxraft(client, { prefix });
    return (namespace) => new Keyv(store, { namespace, useKeyPrefix, throwOnErrors: true });
  };

  it('keeps them apart, and refuses to clear', async () => {
    const open = sharing('apart/');
    const cache = open('cache');
    await cache.set('a', 1);
    const sessions = open('sessions');
    await sessions.set('a', 2);
    await expect(cache.clear()).rejects.toThrow('give each namespace its own KeyvRxraft');
    expect([await cache.get('a'), await sessions.get('a')]).toEqual([1, 2]);
    expect([await entriesOf(cache), await entriesOf(sessions)]).toEqual([[['a', 1]], [['a', 2]]]);
  });

  it('refuses keys that do not name their namespace', async () => {
    const [cache] = ['cache', 'sessions'].map(sharing('bare/', false));
    await expect(cache?.set('a', 1)).rejects.toThrow('a key without a prefix');
  });

  it('finds the keys that release 0.3 stored under the last namespace', async () => {
    for (const key of 'abc') await client.put(`old/sessions/cache:${key}`, '{"value":1}');
    const open = sharing('old/');
    const [cache, sessions] = [open('cache'), open('sessions')];
    await cache.set('a', 2);
    expect([await cache.delete('b'), await cache.get('c')]).toEqual([true, 1]);
    expect((await entriesOf(cache)).join(' ')).toBe('a,2 c,1');
    expect(await entriesOf(sessions)).toEqual([]);
  });
});
