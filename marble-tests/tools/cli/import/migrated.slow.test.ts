/** An import takes only the lines that have passed exactly the migrations of their table. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, migration, table } from '../../../../adapters/data/app/index.js';
import { startApp } from '../../../../adapters/data/app/node.js';
import { AdminClient } from '../../../../adapters/tools/cli/app/admin-client.js';
import { ImportSender } from '../../../../adapters/tools/cli/app/import-sender.js';
import { newFolder } from '../../../data/app/served.js';
import { freeAddresses } from '../../../free-addresses.js';
import { openApp } from './app.js';

const toCents = migration((euros: number) => euros * 100);
const round = migration((cents: number) => Math.round(cents));

it('refuses a line that has passed only the first of two migrations', async () => {
  const rows = table(z.number(), { migrations: { toCents, round } });
  const { client, load, records } = await openApp({ rows });
  const tables = await client.ask({ type: 'tables' });
  const line = (migrated: string) => JSON.stringify({ key: 'a', record: 12, migrated });
  await expect(load(line('toCents'), { tables })).rejects.toThrow('before the migration round');
  expect(await records()).toEqual({});
  await vi.waitFor(() => load(line('round'), { tables }), 60_000);
  expect(await records()).toEqual({ a: 12 });
});

it('refuses the next lines after a deploy has migrated their table', async () => {
  const [listen = ''] = await freeAddresses(1);
  const options = { listen, folder: newFolder(), timeoutMs: 60_000, onWarning: vi.fn() };
  const start = (migrations: Record<string, typeof toCents>) => {
    const tables = { prices: table(z.number(), { migrations }) };
    return startApp(defineApp({ user: z.string(), tables }).app({}), options);
  };
  let node = start({});
  onTestFinished(() => node.stop());
  await node.started;
  const sender = new ImportSender(new AdminClient({ nodes: [listen], timeout: 60 }), undefined);
  const send = (key: string) => sender.send([{ type: 'set', table: 'prices', key, record: '12' }]);
  await send('a');
  await node.stop();
  node = start({ toCents });
  await expect.poll(() => node.read((db) => db.prices.values())).toEqual([1200]);
  expect((await send('b')).error?.message).toContain('a migration has run in prices');
  expect(await node.read((db) => db.prices.values())).toEqual([1200]);
});
