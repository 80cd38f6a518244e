/** The triggers of 0.8 noted no defaults of other tables, and its reads had none of a schema. */
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Version } from './versions.js';
import { baseline, current } from './versions.js';

afterEach(cleanUp);

const optional = z.string().optional();
const withDefault = z.string().default('b');

/** Returns a function that restarts the app with another program. */
async function shop() {
  const [listen = ''] = await freeAddresses(1);
  const folder = temporaryFolder();
  let stop = () => Promise.resolve();
  onTestFinished(() => stop());
  return async (version: Version, tag: z.ZodType<string | undefined>, defaults = {}) => {
    await stop();
    const { defineApp, table } = await version.import<typeof import('rxraft/app')>('rxraft/app');
    const { startApp } = await version.import<typeof import('rxraft/app/node')>('rxraft/app/node');
    const orders = table(z.object({ tag }), { defaults, indexes: { byTag: ['tag'] } });
    const tables = { orders, items: table(z.boolean()), totals: table(z.number()) };
    const { app, command, trigger } = defineApp({ user: z.string(), tables });
    const program = app({
      order: command.internal(z.string(), ({ db }, key) => db.orders.set(key, { tag: undefined })),
      add: command.internal(({ db }) => db.items.set('item', true)),
      remove: command.internal(({ db }) => db.items.delete('item')),
      tagged: trigger('orders', ({ db }) => db.totals.set('of b', db.orders.byTag('b').count())),
      byItem: trigger('items', ({ db }, { after }) => {
        const key = db.orders.get('first')?.tag ?? 'none';
        db.totals.set(key, (db.totals.get(key) ?? 0) + (after ? 1 : -1));
      }),
    });
    const node = startApp(program, { listen, folder, timeoutMs: 60_000, onWarning() {} });
    stop = node.stop;
    await node.started;
    return node;
  };
}

it('serves an unchanged program whose records have the default of their schema', async () => {
  const deploy = await shop();
  const old = await deploy(baseline, withDefault);
  await old.command.order('first');
  await old.command.add();
  const node = await deploy(current, withDefault);
  await node.command.order('second');
  await node.command.remove();
  expect(await node.read((db) => db.totals.entries())).toEqual([
    ['b', 0],
    ['of b', 2],
  ]);
});

it('refuses the default of a schema in a record that 0.8 has counted without it', async () => {
  const deploy = await shop();
  await (await deploy(baseline, optional)).command.order('first');
  await (await deploy(baseline, withDefault)).command.add();
  const node = await deploy(current, withDefault);
  await expect(node.command.remove()).rejects.toThrow('rxraft dismiss byItem');
});

it('refuses a default that changes after the upgrade, before the trigger runs again', async () => {
  const deploy = await shop();
  const old = await deploy(baseline, optional, { tag: 'a' });
  await old.command.order('first');
  await old.command.add();
  await (await deploy(current, optional, { tag: 'a' })).command.order('second');
  const node = await deploy(current, optional, { tag: 'b' });
  await expect(node.command.remove()).rejects.toThrow('rxraft dismiss byItem');
});
