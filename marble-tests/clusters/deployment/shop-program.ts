/** An app whose orders are written through each door. Each version adds triggers that sum them. */
import { z } from 'zod';
import { defineLogin } from '../../../adapters/data/app/auth/index.js';
import {
  cron,
  defineApp,
  migration,
  Refused,
  table,
  triggerState,
} from '../../../adapters/data/app/index.js';

/** `door` names the last writer. The cents are random, so their sum is a checksum. */
const Order = z.object({ cents: z.number(), door: z.string() });
export type Order = z.infer<typeof Order>;

/** `gap`: the first change whose `before` was not the last `after` of its key. */
const Total = z.object({ count: z.number(), cents: z.number(), gap: z.string().nullable() });
export type Total = z.infer<typeof Total>;
export const noTotal: Total = { count: 0, cents: 0, gap: null };

/** The tasks of one key are numbered. */
const Job = z.object({ key: z.string(), number: z.number() });
export type Job = z.infer<typeof Job>;

export const login = defineLogin({
  user: { additionalFields: { cents: { type: 'number' }, door: { type: 'string' } } },
});

export const summedTables = ['orders', 'visits', 'auth.user'] as const;
export const orderCount = 80;
export const taskTimeoutMs = 1500;

export const keyOf = (place: number): string => String(place).padStart(6, '0');
export const anyKey = (): string => keyOf(below(orderCount));
export const orderBy = (door: string): Order => ({ cents: below(1e6), door });
const below = (end: number): number => Math.floor(Math.random() * end);

/** The triggers with `existing` that a program has. Version 1 has no trigger at all. */
export function sumsOf(newest: number) {
  return Array.from({ length: newest - 1 }, (_, at) => at + 2).flatMap((version) =>
    summedTables.map((of) => ({ name: `${of.replace('auth.', '')}${version}`, of, version })),
  );
}

interface Program {
  readonly version: number;
  readonly migrations: number;
  /** Runs within the newest trigger on the orders, after its first writes. It may throw. */
  readonly onInsert: (order: Order) => void;
  readonly compute: (ms: number) => void;
  readonly send: (job: Job, signal: AbortSignal) => Promise<void>;
}

export type Shop = ReturnType<typeof shopApp>;

function tablesOf({ migrations }: Program) {
  const change = (order: Order): Order => (below(4) === 0 ? order : orderBy('a migration'));
  const migrate = migration(change, { triggers: 'all' });
  const steps = Array.from({ length: migrations }, (_, at) => [`step${at}`, migrate] as const);
  return {
    orders: table(Order, { migrations: Object.fromEntries(steps) }),
    visits: table(Order),
    /** A trigger copies these to the orders. */
    carts: table(Order),
    totals: table(Total),
    /** The cents that a trigger has seen last, by its name and the key. */
    seen: table(z.number()),
    /** The ids of the applied calls, in their order. */
    journal: table(z.string()),
    /** The number of the last job that was scheduled, and of the last one that has run. */
    scheduled: table(z.number()),
    sent: table(z.number()),
  };
}

const builderOf = (program: Program) =>
  defineApp({ user: z.object({ id: z.string() }), tables: tablesOf(program) });

function triggersOf({ trigger }: ReturnType<typeof builderOf>, program: Program) {
  const sums = sumsOf(program.version).map(({ name, of, version }) => {
    const sum = trigger(
      of as 'orders',
      ({ db }, { key, before, after, migration }) => {
        const { count, cents, gap } = db.totals.get(name) ?? noTotal;
        const last = db.seen.get(`${name}/${key}`);
        db.totals.set(name, {
          count: count + (after ? 1 : 0) - (before ? 1 : 0),
          cents: cents + (after?.cents ?? 0) - (before?.cents ?? 0),
          gap: gap ?? (before?.cents === last ? null : `${key} ${last}, then ${before?.cents}`),
        });
        if (after === undefined) return void db.seen.delete(`${name}/${key}`);
        db.seen.set(`${name}/${key}`, after.cents);
        if (of !== 'orders' || version !== program.version) return;
        if (before === undefined) program.onInsert(after);
        if (below(6) > 0) return;
        if (migration !== undefined || after.door === 'the trigger itself')
          return db.orders.set(key, orderBy('the trigger itself'));
        // A neighbor is often in the same batch of the pass.
        const near = keyOf((Number(key) + orderCount + below(5) - 2) % orderCount);
        if (below(4) === 0) db.orders.delete(near);
        else db.orders.set(near, orderBy('the trigger itself'));
      },
      { existing: true },
    );
    return [name, sum] as const;
  });
  return {
    ...Object.fromEntries(sums),
    checkOut: trigger(
      'carts',
      ({ db }, { key, after }) => {
        db.orders.set(key, orderBy('another trigger'));
        if (after) db.orders.set(key, after);
      },
      { existing: false },
    ),
    refuse: trigger(
      'orders',
      (_, { after }) => {
        if (after?.door.startsWith('forbidden')) throw new Refused('forbidden');
      },
      { existing: false },
    ),
  };
}

export function shopApp(program: Program) {
  const builder = builderOf(program);
  const { app, command, presence, query, task } = builder;
  const hasTriggers = program.version > 1;
  const tick = command.internal(({ db }) => db.orders.set(anyKey(), orderBy('a cron')));
  const shop = app({
    ...(hasTriggers && (triggersOf(builder, program) as object)),
    fill: command.internal(({ db }) => {
      for (let at = 0; at < orderCount; at += 1) db.orders.set(keyOf(at), orderBy('a command'));
    }),
    order: command(z.string(), ({ db, now, schedule }, id) => {
      db.journal.set(keyOf(db.journal.count()), id);
      const key = anyKey();
      const catchThrow = (): void => {
        try {
          db[below(2) ? 'orders' : 'carts'].set(key, orderBy('forbidden'));
          // This leader has no triggers.
          db.orders.set(key, orderBy('a command'));
        } catch (error) {
          if (!(error instanceof Refused)) throw error;
          db.orders.set(below(2) ? key : anyKey(), orderBy('a command that caught a throw'));
        }
      };
      const scheduleJob = (job: string): void => {
        const number = (db.scheduled.get(job) ?? 0) + 1;
        db.scheduled.set(job, number);
        schedule({ key: job }, 'send', { key: job, number });
      };
      const steps = [
        () => db.orders.set(key, orderBy('a command')),
        () => db.orders.get(key) && db.orders.patch(key, orderBy('a command')),
        () => db.orders.delete(key),
        () => db.carts.set(key, orderBy('another trigger')),
        () => schedule({ at: now + below(500) }, 'write', 'a timer'),
        () => scheduleJob(`${below(2)}`),
        catchThrow,
      ];
      for (let count = below(3); count >= 0; count -= 1) steps[below(steps.length)]?.();
    }),
    slowOrder: command(z.string(), ({ db }, id) => {
      db.journal.set(keyOf(db.journal.count()), id);
      program.compute(30);
    }),
    write: command.internal(z.string(), ({ db }, door) => db.orders.set(anyKey(), orderBy(door))),
    tick: cron('* * * * * *', tick),
    send: task(
      Job,
      async ({ run, signal }, job) => {
        await program.send(job, signal);
        await run('onSent', job);
      },
      { backoffMs: 20, timeoutMs: taskTimeoutMs },
    ),
    onSent: command.internal(Job, ({ db }, { key, number }) => {
      db.sent.set(key, Math.max(number, db.sent.get(key) ?? 0));
      db.orders.set(anyKey(), orderBy('a task'));
    }),
    visit: presence('visits', z.string(), (_, door) => orderBy(door)),
    isComplete: query(({ db }) =>
      sumsOf(program.version).every(({ name }) => triggerState(db, name).isComplete),
    ),
    isSent: query(({ db }) => db.scheduled.values().join() === db.sent.values().join()),
  });
  return login.addTo(shop);
}
