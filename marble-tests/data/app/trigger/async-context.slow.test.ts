/** What one run puts into an `AsyncLocalStorage` reaches its triggers, and no other run. */
import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { noop } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { migration } from '../../../../adapters/data/app/index.js';
import { startApp } from '../../../../adapters/data/app/node.js';
import { watchdogOf } from '../../../../adapters/data/app/run/watchdog.js';
import { freeAddresses } from '../../../free-addresses.js';
import { newFolder } from '../served.js';
import { upTo } from '../stepped-cluster.js';
import { app, command, Shop, trigger, version } from './shop.js';

const actor = new AsyncLocalStorage<string>();
const audit = trigger('orders', ({ db }, { key }) => {
  db.loose.set(key, actor.getStore() ?? 'none');
  actor.enterWith('the trigger');
});

it.each([10_000, Infinity])('commands and timers, with maxRunMs %d', async (maxRunMs) => {
  const write = command.internal(z.string(), ({ db }, key) => db.orders.set(key, { cents: 1 }));
  const edit = command.use(({ user }) => actor.enterWith(user))(
    z.number(),
    ({ db, schedule }, at) => {
      db.orders.set(`ann ${at}`, { cents: 1 });
      schedule({}, write, `start timer ${at}`);
    },
  );
  const [listen = ''] = await freeAddresses(1);
  const options = { listen, folder: newFolder(), maxRunMs, timeoutMs: 30_000, onWarning: noop };
  const node = actor.run('start', () => startApp(app({ audit, edit, write }), options));
  onTestFinished(node.stop);
  await Promise.all(
    upTo(20).flatMap((at) => [node.as('ann').command.edit(at), node.command.write(`start ${at}`)]),
  );
  await expect.poll(() => node.read((db) => db.loose.count()), { timeout: 20_000 }).toBe(60);
  const entries = await node.read((db) => db.loose.entries());
  expect(entries).toEqual(entries.map(([key]) => [key, key.split(' ')[0]]));
});

it('each record of a migration and of a pass', async () => {
  const shop = await new Shop().fill(3);
  const seen: unknown[] = [];
  const note = <Row>(row: Row): Row => {
    seen.push(actor.getStore());
    actor.enterWith('the record before');
    return row;
  };
  await shop.complete(version({}, { orders: { note: migration(note) } }));
  const passing = trigger('orders', note, { existing: true });
  const orders = { note: migration(note, { triggers: 'none' }) };
  await shop.complete(version({ passing }, { orders }));
  expect(seen.length).toBeGreaterThanOrEqual(6);
  expect(new Set(seen)).toEqual(new Set([undefined]));
});

it('a run within another one returns its result or throws its error, once', () => {
  const isolate = watchdogOf().isolate ?? expect.unreachable();
  let runs = 0;
  expect(isolate(() => isolate(() => (runs += 1)))).toBe(1);
  expect(() => isolate(() => isolate(() => JSON.parse('{') as unknown))).toThrow(SyntaxError);
  expect(runs).toBe(1);
});

it('a process with async hooks survives the forced stop of a run', async () => {
  const hook = createHook({ init: noop, before: noop }).enable();
  onTestFinished(() => void hook.disable());
  const watchdog = watchdogOf();
  const loop = (): void => {
    for (;;);
  };
  const hasEnded = AsyncLocalStorage.snapshot()(() => watchdog(() => watchdog.isolate?.(loop), 50));
  await new Promise((resolve) => setImmediate(resolve));
  expect([hasEnded, watchdog.isolate?.(() => 'next')]).toEqual([false, 'next']);
});
