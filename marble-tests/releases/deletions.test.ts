/** The command line of one version exports and repairs an app of another. */
import { writeFileSync } from 'node:fs';
import { afterEach, expect, it } from 'vitest';
import { z } from 'zod';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { bothWays, current, releasesWithStateCodec, type Version } from './versions.js';

afterEach(cleanUp);

async function startShop(version: Version, folder: string, address: string) {
  const { defineApp, table } = await version.import<typeof import('rxraft/app')>('rxraft/app');
  const { startApp } = await version.import<typeof import('rxraft/app/node')>('rxraft/app/node');
  const { app, command } = defineApp({
    user: z.string(),
    tables: {
      orders: table(z.object({ at: z.date() })),
      notes: table(z.string()),
      coupons: table(z.string(), { secret: true }),
    },
  });
  const shop = app({
    order: command(z.string(), ({ db }, key) => {
      db.orders.set(key, { at: new Date(key.length) });
      db.notes.set(key, 'fresh');
      db.coupons.set(key, 'free');
    }),
    cancel: command(z.string(), ({ db }, key) => void db.orders.delete(key)),
  });
  const archive = { folder: `${folder}/archive` };
  const place = { id: 'a', nodes: { a: address }, folder: `${folder}/data`, archive };
  const node = startApp(shop, { ...place, timeoutMs: 60_000 });
  await node.started;
  return node;
}

const linesOf = (text: string): object[] =>
  text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as object);

it.each(bothWays)(
  'the command line of $to.number exports chosen tables of $from.number, also a secret one',
  async ({ from, to }) => {
    const [address = ''] = await freeAddresses(1);
    const node = await startShop(from, temporaryFolder(), address);
    try {
      await node.as('ann').command.order('tea');
      const line = ['export', '--tables', 'coupons,notes', '--nodes', address];
      const { code, stdout, stderr } = await to.start(line).ended;
      expect([code, stderr]).toEqual([0, expect.stringContaining('Exported 2 records')]);
      expect(linesOf(String(stdout))).toMatchObject([
        { table: 'coupons', key: 'tea', record: 'free' },
        { table: 'notes', key: 'tea', record: 'fresh' },
      ]);
    } finally {
      await node.stop();
    }
  },
);

it.each(releasesWithStateCodec)(
  'lists the history and the deletions in an archive of $number as it does, and imports its file',
  async (release) => {
    const [address = ''] = await freeAddresses(1);
    const folder = temporaryFolder();
    const old = await startShop(release, folder, address);
    const { order, cancel } = old.as('ann').command;
    try {
      for (const key of ['tea', 'milk', 'bread']) await order(key);
      for (const key of ['tea', 'milk']) await cancel(key);
    } finally {
      await old.stop();
    }

    /** Returns the output of the release. This version may add fields to its lines. */
    const compare = async (line: string): Promise<string> => {
      const args = [...line.split(' '), '--from', `${folder}/archive`];
      const [before, now] = await Promise.all([release.rxraft(...args), current.rxraft(...args)]);
      expect(linesOf(now)).toMatchObject(linesOf(before));
      return before;
    };
    const history = linesOf(await compare('history orders/ --json')) as { revision: number }[];
    expect(history).toHaveLength(5);
    const since = `--since ${history[3]?.revision}`;
    expect(linesOf(await compare(`history --prefix orders/m --json ${since}`))).toHaveLength(1);
    const file = `${folder}/deleted.jsonl`;
    writeFileSync(file, await compare(`export --deleted --tables orders ${since}`));

    const node = await startShop(current, folder, address);
    try {
      await current.rxraft('import', file, '--missing', '--nodes', address);
      expect(await node.read((db) => db.orders.entries())).toEqual([
        ['bread', { at: new Date(5) }],
        ['milk', { at: new Date(4) }],
      ]);
    } finally {
      await node.stop();
    }
  },
);
