/** The app that is measured: counters in records of about 128 bytes. */
import { z } from 'zod';
import { defineApp, Refused, table } from '../../adapters/data/app/index.js';
import { blockKeys, keyName } from '../cluster/requests.js';

const { command, query, app } = defineApp({
  user: z.string(),
  tables: { counters: table(z.object({ count: z.number(), text: z.string() })) },
});

/** Each block has a further record that never changes, between two that do. */
export function constantKey(block: number): string {
  return `${keyName(block * blockKeys)}+`;
}

export const counters = app({
  fill: command(z.number(), ({ db }, block) => {
    const record = { count: 0, text: 'x'.repeat(113) };
    const keys = Array.from({ length: blockKeys }, (_, at) => keyName(block * blockKeys + at));
    for (const key of [...keys, constantKey(block)]) db.counters.set(key, record);
  }),
  increment: command(z.string(), ({ db }, key) => {
    const record = db.counters.get(key);
    if (record === undefined) throw new Refused('notFilled');
    db.counters.set(key, { ...record, count: record.count + 1 });
    return record.count + 1;
  }),
  byKey: query(z.string(), ({ db }, key) => db.counters.get(key)?.count),
  byPrefix: query(z.string(), ({ db }, prefix) => db.counters.range({ prefix }).first()?.count),
});
