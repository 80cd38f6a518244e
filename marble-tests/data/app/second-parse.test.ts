/** A table's schema may change a record only once. */
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { requireStableOutput } from '../../../adapters/data/app/data/second-parse.js';
import type { Schema } from '../../../adapters/data/app/model/schema.js';
import { SteppedCluster } from './stepped-cluster.js';

function shop(schema: Schema, migrations = {}) {
  const tables = { rows: table(schema as Schema<object>, { migrations }) };
  const { app, command } = defineApp({ user: z.string(), tables });
  return app({
    set: command.internal(z.any(), ({ db }, row: object) => db.rows.set('k', row)),
    patch: command.internal(z.any(), ({ db }, row: object) => db.rows.patch('k', row)),
  });
}

const Cents = z.number().transform((euros) => euros * 100);
const Priced = z.object({ price: Cents });
const Split = z.string().transform((text) => text.split(','));
const refusal = 'the schema would change the field price again at each write';

async function stored(schema: Schema, row: object): Promise<unknown> {
  const cluster = new SteppedCluster(shop(schema));
  await cluster.codeOf(cluster.node('a').command.set(row));
  return cluster.reported[0] ?? cluster.select((db) => db.rows.get('k'));
}

it.each<[string, Schema, object]>([
  ['zod', Priced, { price: 12 }],
  [
    'valibot',
    v.object({
      price: v.pipe(
        v.number(),
        v.transform((n) => n * 100),
      ),
    }),
    { price: 12 },
  ],
  ['a list', z.object({ price: z.array(Cents) }), { price: [12] }],
  ['a schema that refuses its output', Priced.extend({ tags: Split }), { price: 12, tags: 'a' }],
])('refuses a transform that would repeat, in %s', async (_, schema, row) => {
  expect(await stored(schema, row)).toContain(refusal);
});

it.each<[string, Schema, unknown, unknown]>([
  ['trim and toLowerCase', z.string().trim().toLowerCase(), ' Ann', 'ann'],
  ['a coercion', z.coerce.date(), 5, new Date(5)],
  ['a random default', z.uuid().default(() => crypto.randomUUID()), undefined, expect.any(String)],
  ['a transform that refuses its output', Split, 'a,b', ['a', 'b']],
])('stores the output of %s', async (_, schema, given, field) => {
  expect(await stored(z.object({ field: schema }), { field: given })).toEqual({ field });
});

it('reads a field that a transform has emptied in a patch', async () => {
  const note = z.string().transform((text) => text || undefined);
  const cluster = new SteppedCluster(shop(z.object({ note })));
  await cluster.settle(cluster.node('a').command.set({ note: 'a' }));
  await cluster.settle(cluster.node('a').command.patch({ note: '' }));
  expect(await cluster.select((db) => db.rows.get('k'))).toEqual({});
});

it('refuses it in a patch, an edit and a migration, and still reads the record', async () => {
  const cluster = new SteppedCluster(shop(z.unknown()));
  await cluster.settle(cluster.node('a').command.set({ price: 1200 }));
  await cluster.codeOf((await cluster.deploy(shop(Priced))).command.patch({ price: 1200 }));
  const edit = cluster.adminOfB().set('rows', 'k', '{"price":1200}');
  await expect(cluster.settle(edit)).rejects.toThrow(refusal);
  expect(await cluster.select((db) => db.rows.get('k'))).toEqual({ price: 1200 });
  await cluster.deploy(shop(Priced, { keep: (old: object) => old }));
  await cluster.until(() => cluster.reported.length > 1);
  expect(cluster.reported.slice(0, 2)).toEqual(Array(2).fill(expect.stringContaining(refusal)));
});

describe.each([1, 2, 3, 4, 5, Infinity])('with a clock that ticks after %d reads', (reads) => {
  type Row = { price: number; at?: number; meta?: object };
  type Change = (row: Row, now: () => number) => Row;
  const Row = z.custom<Row>();

  /** `isFast`: the clock also ticks at each later read. */
  function issueOf(change: Change, isFast: boolean): string | undefined {
    let count = 0;
    const now = (): number => Math.min(Math.max((count += 1) - reads, 0), isFast ? Infinity : 1);
    const schema = Row.transform((row) => change(row, now));
    const given = { price: 12 };
    try {
      requireStableOutput(schema, given, schema.parse(given), (issue) => new Error(issue));
      return undefined;
    } catch (error) {
      return (error as Error).message;
    }
  }

  describe.each<[string, Change]>([
    ['in a copy', (row, now) => ({ ...row, at: now() })],
    ['in place', (row, now) => Object.assign(row, { at: now() })],
    ['in a nested field', (row, now) => ({ ...row, meta: { at: [new Date(now())] } })],
  ])('a time stamp %s', (_, stamp) => {
    it.each([false, true])('is accepted (fast: %s)', (isFast) => {
      expect(issueOf(stamp, isFast)).toBeUndefined();
    });

    it.each([false, true])('does not hide a repeated transform (fast: %s)', (isFast) => {
      const copying: Change = (row, now) => stamp({ ...row, price: row.price * 100 }, now);
      const inPlace: Change = (row, now) =>
        stamp(Object.assign(row, { price: row.price * 100 }), now);
      expect(issueOf(copying, isFast)).toContain(refusal);
      expect(issueOf(inPlace, isFast)).toContain(refusal);
    });
  });
});

it('refuses a repeated transform beside a random value in the same field', async () => {
  const price = z.object({ net: Cents }).transform((each) => ({ ...each, id: Math.random() }));
  expect(await stored(z.object({ price }), { price: { net: 12 } })).toContain(refusal);
});

it('stores a record whose schema adds a random value', async () => {
  const schema = z.object({}).transform(() => ({ id: Math.random() }));
  expect(await stored(schema, {})).toEqual({ id: expect.any(Number) as unknown });
});
