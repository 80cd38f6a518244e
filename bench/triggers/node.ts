/**
 * A node of a shop whose callers are in its own process. Its argument is `Settings` as JSON. Each
 * line of its input is a JSON array of an action and its argument, and it prints the numbers.
 */
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { firstValueFrom } from 'rxjs';
import { z } from 'zod';
import type * as Apps from '../../adapters/data/app/index.js';
import type * as Nodes from '../../adapters/data/app/node.js';

export interface Settings {
  /** The URL of the folder `dist/` whose code runs. */
  readonly build: string;
  readonly hasTrigger: boolean;
  readonly options: Nodes.AppOptions;
}

export interface Load {
  readonly name: 'plain' | 'byHand' | 'triggered';
  readonly callers: number;
  /** For each command. */
  readonly writes: number;
  readonly ms: number;
  /** The load ends early when the pass has seen this many further records. */
  readonly maxPassed?: number;
}

const { build, hasTrigger, options } = JSON.parse(process.argv[2] ?? '') as Settings;
const apps = (await import(`${build}bundles/library/app.js`)) as typeof Apps;
const { startApp } = (await import(`${build}bundles/library/app-node.js`)) as typeof Nodes;

const Order = z.object({ customer: z.string(), cents: z.int() });
const Batch = z.object({ first: z.int(), count: z.int() });
const { app, command, trigger } = apps.defineApp({
  user: z.string(),
  tables: { orders: apps.table(Order), quotes: apps.table(Order), totals: apps.table(z.int()) },
});

/** Each write changes its record, because a `set` that changes nothing fires no trigger. */
const orderOf = (at: number): z.infer<typeof Order> => ({ customer: `c${at % 100}`, cents: at });
/** These keys come before the stored ones, so their writes also fire the trigger during a pass. */
const keyOf = (at: number): string => `live${at % 1000}`;
let [written, passed] = [0, 0];

const commands = {
  fill: command.internal(Batch, ({ db }, { first, count }) => {
    for (let at = first; at < first + count; at += 1) db.orders.set(`stored${at}`, orderOf(at));
  }),
  plain: command.internal(Batch, ({ db }, { first, count }) => {
    for (let at = first; at < first + count; at += 1) db.quotes.set(keyOf(at), orderOf(at));
  }),
  byHand: command.internal(Batch, ({ db }, { first, count }) => {
    for (let at = first; at < first + count; at += 1) {
      const [key, after] = [keyOf(at), orderOf(at)];
      const change = after.cents - (db.quotes.get(key)?.cents ?? 0);
      db.quotes.set(key, after);
      db.totals.set('quotes', (db.totals.get('quotes') ?? 0) + change);
    }
  }),
  triggered: command.internal(Batch, ({ db }, { first, count }) => {
    for (let at = first; at < first + count; at += 1) db.orders.set(keyOf(at), orderOf(at));
  }),
};
const triggers: object = !hasTrigger
  ? {}
  : {
      revenue: trigger(
        'orders',
        ({ db }, { key, before, after }) => {
          if (key.startsWith('stored')) passed += 1;
          const change = (after?.cents ?? 0) - (before?.cents ?? 0);
          db.totals.set('orders', (db.totals.get('orders') ?? 0) + change);
        },
        { existing: true },
      ),
    };
const node = startApp(app({ ...commands, ...triggers }), { ...options, timeoutMs: 120_000 });

const actions = {
  async leads(): Promise<number[]> {
    await node.read(() => null);
    return [Number(await firstValueFrom(node.isLeader$))];
  },

  async fill(records: number): Promise<number[]> {
    for (let first = 0; first < records; first += 500)
      await node.command.fill({ first, count: 500 });
    return [records];
  },

  /** Commands per second, records of the pass per second, and its records so far. */
  async load({ name, callers, writes, ms, maxPassed = Infinity }: Load): Promise<number[]> {
    const [begin, writtenBefore, passedBefore] = [performance.now(), written, passed];
    const goesOn = (): boolean =>
      performance.now() - begin < ms && passed - passedBefore < maxPassed;
    const repeat = async (work: () => Promise<unknown>): Promise<void> => {
      while (goesOn()) await work();
    };
    const call = (): Promise<unknown> =>
      node.command[name]({ first: (written += writes), count: writes });
    if (callers === 0) await repeat(() => sleep(10));
    await Promise.all(Array.from({ length: callers }, () => repeat(call)));
    const seconds = (performance.now() - begin) / 1000;
    return [
      (written - writtenBefore) / writes / seconds,
      (passed - passedBefore) / seconds,
      passed,
    ];
  },

  /** Waits for the end of the pass. Throws unless the total then equals a scan. */
  async verify(): Promise<number[]> {
    while (!(await node.read((db) => apps.triggerState(db, 'revenue').isComplete))) await sleep(50);
    const error = await node.read((db) =>
      db.orders.values().reduce((rest, { cents }) => rest - cents, db.totals.get('orders') ?? 0),
    );
    if (error !== 0) throw new Error(`the total differs from a scan by ${error}`);
    return [passed];
  },
};

export type Actions = typeof actions;

await node.started;
for await (const line of createInterface({ input: process.stdin })) {
  const [action, argument] = JSON.parse(line) as [keyof Actions, never];
  console.log((await actions[action](argument)).join(' '));
}
process.exit();
