/** The programs whose data is recorded. Their checks must also hold for the older records. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, vi } from 'vitest';
import { WebSocket } from 'ws';
import { z } from 'zod';
import { defineApp, table } from '../../adapters/data/app/index.js';
import { startApp } from '../../adapters/data/app/node.js';
import { keyValueNode } from '../../adapters/data/key-value/embedded.js';
import { replica } from '../../adapters/node/reducer/replica.js';

export type Sample = (
  folder: string,
  address: string,
  cluster: string,
  options?: { readonly onDisk?: boolean; readonly archive?: { readonly folder: string } },
) => {
  /** Tea goes into the snapshot, and milk into the log after it. */
  readonly write: (word: 'tea' | 'milk') => Promise<unknown>;
  /** `facts`: the results of both writes. */
  readonly check: (facts: unknown) => Promise<void>;
  readonly stop: () => Promise<void>;
};

export const optionsOf = (...[folder, address, cluster, options]: Parameters<Sample>) => ({
  id: 'a',
  nodes: { a: address },
  folder,
  cluster,
  timeoutMs: 20_000,
  ...options,
});

export const writtenAt = Date.UTC(2026, 0, 1);
export const dayMs = 86_400_000;

/** Deadlines and request ids depend on the time of day. */
export function setClock(time: number): void {
  const shift = time - performance.now();
  vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(performance.now() + shift));
}

export const words: Sample = (...place) => {
  const node = replica({
    ...optionsOf(...place),
    initialState: new Map<string, number>(),
    reducer: (counts: ReadonlyMap<string, number>, word: string) => {
      const count = (counts.get(word) ?? 0) + 1;
      return { state: new Map([...counts, [word, count]]), result: count };
    },
  });
  return {
    write: (word) => node.dispatch(word, word === 'tea' ? { requestId: 'first' } : {}),
    async check() {
      expect(await node.dispatch('tea', { requestId: 'first' })).toBe(1);
      expect([...(await node.read((counts) => counts))]).toEqual([
        ['tea', 1],
        ['milk', 1],
      ]);
    },
    stop: () => node.stop(),
  };
};

export const store: Sample = (folder, address, cluster, options) => {
  setClock(writtenAt);
  const node = keyValueNode(optionsOf(folder, address, cluster, options));
  const leases = (method: string, path: string): Promise<Response> =>
    fetch(`http://${address}/leases${path}`, { method });
  const values = async (): Promise<string[]> =>
    (await node.list()).entries.map(({ key, value }) => `${key}=${value}`);
  return {
    async write(word) {
      for (const key of ['price', 'deleted', 'range/1']) await node.put(`${word}/${key}`, '1');
      const price = `${word}/price`;
      const revision = (await node.getEntry(price))?.revision ?? 0;
      const lease = (await (await leases('POST', '?ttl=86400')).json()) as { id: number };
      await node.transaction({
        checks: [
          { key: price, revision },
          { key: price, value: '1' },
          { key: word, absent: true },
        ],
        operations: [
          { put: price, value: '2 €' },
          { put: `${word}/fresh`, value: 'yes', ttlMs: dayMs },
          { put: `${word}/leased`, value: 'ann', lease },
          { delete: `${word}/deleted` },
          { deleteRange: { prefix: `${word}/range/` } },
          { get: price },
          { list: { prefix: word } },
          { count: { prefix: word } },
        ],
      });
      await node.transaction({
        checks: [{ key: price, revision }],
        operations: [{ delete: price }],
      });
      await leases('PUT', `/${lease.id}`);
      return { lease: lease.id, entries: (await node.list({ prefix: word })).entries };
    },
    async check(facts) {
      const written = facts as { lease: number; entries: unknown[] }[];
      expect((await node.list()).entries).toEqual(
        [...written].reverse().flatMap(({ entries }) => entries),
      );
      expect(await values()).toEqual(expect.arrayContaining(['milk/leased=ann', 'tea/leased=ann']));
      for (const { lease } of written) await leases('DELETE', `/${lease}`);
      expect(await values()).toEqual([
        'milk/fresh=yes',
        'milk/price=2 €',
        'tea/fresh=yes',
        'tea/price=2 €',
      ]);
      setClock(writtenAt + 2 * dayMs);
      await expect.poll(values).toEqual(['milk/price=2 €', 'tea/price=2 €']);
    },
    stop: () => node.stop(),
  };
};

/** `runs` gets each run of the migration, a timer or a task. */
function shop(runs: Set<string>) {
  const Order = z.object({ owner: z.string(), at: z.date(), code: z.string() });
  const { app, command, task } = defineApp({
    user: z.object({ id: z.string() }),
    tables: {
      orders: table(Order, {
        indexes: { byOwner: ['owner', 'at'], byCode: { unique: ['code'] } },
        migrations: {
          first: (old: object) => (runs.add('migration'), old as z.infer<typeof Order>),
        },
      }),
    },
  });
  return app({
    order: command(z.string(), ({ db, user, schedule }, word) => {
      db.orders.set(word, { owner: user.id, at: new Date(word.length), code: word.toUpperCase() });
      schedule({ afterMs: dayMs, key: word }, 'remind', word);
      schedule({ afterMs: dayMs }, 'mail', word);
      return crypto.randomUUID();
    }),
    remind: command.internal(
      z.string(),
      ({ user }, word) => void runs.add(`${word} for ${user?.id}`),
    ),
    mail: task(z.string(), async (_, word) => void runs.add(`mail of ${word}`)),
  });
}

export const app: Sample = (...place) => {
  setClock(writtenAt);
  const runs = new Set<string>();
  const node = startApp(shop(runs), optionsOf(...place));
  const server = createServer().listen(0, '127.0.0.1');
  node.attach(server, { authenticate: () => ({ id: 'ann' }) });

  /** Only a page can choose its request id. */
  async function order(input: string): Promise<unknown> {
    await vi.waitFor(() => node.read((db) => db.orders.count()), 30_000);
    const socket = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/live`);
    await once(socket, 'open');
    socket.send(JSON.stringify({ id: 1, type: 'command', name: 'order', input, requestId: input }));
    const [data] = (await once(socket, 'message')) as [Buffer];
    socket.terminate();
    const { value, error } = JSON.parse(data.toString()) as {
      value?: string;
      error?: { code: string };
    };
    return value ?? error?.code;
  }

  return {
    write: order,
    async check(tickets) {
      expect(await node.read((db) => db.orders.byOwner('ann').entries())).toEqual([
        ['tea', { owner: 'ann', at: new Date(3), code: 'TEA' }],
        ['milk', { owner: 'ann', at: new Date(4), code: 'MILK' }],
      ]);
      expect([await order('tea'), await order('milk')]).toEqual(tickets);
      expect(await order('Tea')).toBe('duplicate');
      expect([...runs]).toEqual([]);
      setClock(writtenAt + 2 * dayMs);
      await expect
        .poll(() => [...runs].sort())
        .toEqual(['mail of milk', 'mail of tea', 'milk for ann', 'tea for ann']);
    },
    stop: () => node.stop().finally(() => server.close()),
  };
};
