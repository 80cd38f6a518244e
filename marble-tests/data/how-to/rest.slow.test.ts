/** The REST route of examples/shop, on a real port and a node in virtual time. */
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import express from 'express';
import { expect, it, onTestFinished } from 'vitest';
import type { AppNode, CallOptions } from '../../../adapters/data/app/node.js';
import { rest } from '../../../examples/shop/rest.js';
import { shop } from '../../../examples/shop/your-code.js';
import { SteppedCluster } from '../app/stepped-cluster.js';

async function served() {
  const cluster = new SteppedCluster(shop, { ids: ['b'], timeoutMs: 100, writeMs: { b: 300 } });
  await cluster.pass(5000);
  const as = (user: string, options: CallOptions) => {
    server.emit('called');
    return cluster.node('b').as(user, options);
  };
  const server = express()
    .use(rest({ as } as AppNode<typeof shop>))
    .listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/orders`;
  /** Resolves when the route has the post. No virtual time passes meanwhile. */
  async function post(key: string, cents: unknown, signal: AbortSignal | null = null) {
    const headers = {
      Authorization: 'Bearer demo',
      'Idempotency-Key': key,
      'Content-Type': 'application/json',
    };
    const answer = fetch(url, {
      method: 'POST',
      headers,
      body: JSON.stringify({ cents }),
      signal,
    }).then(
      async (response) => [response.status, (await response.json()) as unknown],
      () => 'gone',
    );
    await once(server, 'called');
    return () => cluster.pass(1000).then(() => answer);
  }
  return {
    cluster,
    server,
    url,
    post,
    ask: async (key: string, cents: unknown) => (await post(key, cents))(),
  };
}

it('makes one order for a key, and gives each failure its status', async () => {
  const { cluster, url, ask } = await served();
  expect(await ask('a', 5)).toEqual([201, 1]);
  expect(await ask('a', 5)).toEqual([201, 1]);
  expect(await ask('a', 6)).toMatchObject([422, { code: 'rxraft/invalid' }]);
  expect(await ask('b', 'x')).toMatchObject([422, { issues: [{ path: ['cents'] }] }]);
  expect(await ask('c', 0)).toMatchObject([409, { code: 'empty' }]);
  expect((await fetch(url, { method: 'POST' })).status).toBe(401);
  await cluster.settle(cluster.stop());
  expect(await ask('a', 5)).toMatchObject([504, { outcome: 'unknown' }]);
});

it('answers 503 to a post that has waited too long, and takes its repetition', async () => {
  const { cluster, post, ask } = await served();
  await post('a', 5);
  await cluster.pass(20);
  expect(await ask('b', 6)).toMatchObject([503, { outcome: 'notApplied' }]);
  expect(await ask('c', 7)).toEqual([201, 2]);
  expect(await ask('b', 6)).toEqual([201, 3]);
});

it('makes no order for a client that has gone away', async () => {
  const { server, post, ask } = await served();
  const client = new AbortController();
  const [[, response]] = await Promise.all([
    once(server, 'request') as Promise<[unknown, ServerResponse]>,
    post('a', 5, client.signal),
  ]);
  client.abort();
  await once(response, 'close');
  expect(await ask('b', 6)).toEqual([201, 1]);
});
