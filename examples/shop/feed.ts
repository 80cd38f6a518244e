/**
 * A feed of all changes to another system, in order, through an outbox. The receiver must store the
 * highest `number` with each event, and skip repeated events. It starts from an export, taken after
 * the deploy, and needs another after `rxraft dismiss feed`.
 */
import { cron, defineApp, table } from 'rxraft/app';
import { z } from 'zod';
import { deliver } from './your-code.js';

const maxBacklog = 100_000;
const Order = z.object({ customer: z.string(), cents: z.int() });
// Deploy one migration of orders at a time: this schema may reject an intermediate shape.
const Event = z.object({ number: z.int(), key: z.string(), order: Order.nullable() });
// Never import `counters` or `outbox`: after a lower number, the receiver skips new events.
// A restore lowers it, too. Then give the receiver an export, set its number to 0, and resume.
const tables = { orders: table(Order), outbox: table(Event), counters: table(z.int()) };
const { app, command, query, task, trigger } = defineApp({ user: z.string(), tables });

const feed = trigger(
  'orders',
  ({ db, schedule }, { key, after }) => {
    const number = (db.counters.get('feed') ?? 0) + 1;
    const backlog = number - (db.outbox.first()?.number ?? number);
    // Otherwise an outage would fill the nodes.
    if (backlog >= maxBacklog)
      throw new Error('the outbox is full: check the receiver of the feed');
    db.counters.set('feed', number);
    db.outbox.set(String(number).padStart(16, '0'), { number, key, order: after ?? null });
    if (backlog === 0) schedule({ key: 'feed' }, send);
  },
  { existing: false },
);

// Take fewer if events exceed 50 KiB, because this query blocks its node.
const oldest = query.internal(({ db }) => db.outbox.take(100).entries());

const send = task(async ({ run, signal }) => {
  const batch = await run(oldest);
  const keys = batch.map(([key]) => key);
  const events = batch.map(([, event]) => event);
  if (events.length > 0) await deliver(events, { signal });
  await run(proceed, keys);
});

const proceed = command.internal(z.string().array().default([]), ({ db, schedule }, delivered) => {
  for (const key of delivered) db.outbox.delete(key);
  if (db.outbox.first()) schedule({ key: 'feed' }, send);
});

// The cron restarts a task that has failed, or was cancelled or never scheduled.
export const shop = app({ feed, oldest, send, proceed, restart: cron('* * * * *', proceed) });
