/**
 * Keyv's own tests of an adapter, on three processes. The suite depends on sqlite3, which downloads
 * a binary, but never imports it: `overrides` in package.json replaces it.
 */
import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite';
import { Keyv } from 'keyv';
import * as vitest from 'vitest';
import { afterAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { keyValueClient } from '../../adapters/key-value/client.js';
import { KeyvRxraft } from '../../adapters/key-value/keyv.js';
import { cleanUp, Cluster } from './cluster.js';

const { nodes } = await Cluster.start();
const client = keyValueClient(nodes, { webSocket: WebSocket });
const adapter = (): KeyvRxraft => new KeyvRxraft(client);

afterAll(async () => {
  client.close();
  await cleanUp();
});

describe('@keyv/test-suite', () => {
  keyvTestSuite(vitest, Keyv, adapter);
  keyvIteratorTests(vitest, Keyv, adapter);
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

it('closes only a client that it has opened', async () => {
  const [own, shared] = [new KeyvRxraft(nodes.join()), adapter()];
  await own.set('a', '1');
  await Promise.all([own.disconnect(), shared.disconnect()]);
  await expect(own.get('a')).rejects.toThrow(/closed/);
  expect(await shared.get('a')).toBe('1');
  expect(() => new KeyvRxraft(undefined as never)).toThrow(/give the addresses/);
});
