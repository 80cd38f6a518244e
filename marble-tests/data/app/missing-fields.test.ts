/** Stored records that lack a field of a new schema. */
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import * as mini from 'zod/mini';
import { z as z3 } from 'zod/v3';
import type { TableLayout } from '../../../adapters/data/app/data/layout.js';
import { layoutOf } from '../../../adapters/data/app/data/layout.js';
import { missingFields } from '../../../adapters/data/app/data/missing-fields.js';
import { withDefaults } from '../../../adapters/data/app/data/rows.js';
import type { Database } from '../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import type { Schema } from '../../../adapters/data/app/model/schema.js';
import { SteppedCluster } from './stepped-cluster.js';

/** The record as a read gets it, or the paths of the fields that it lacks. */
function read(schema: Schema, stored: unknown, options: object = {}): unknown {
  const layout = layoutOf({ orders: table(schema, options) }).get('orders') as TableLayout;
  const row = withDefaults(layout, stored);
  const missing = missingFields(layout, row).map((path) => path.join('.'));
  return missing.length === 0 ? row : `lacks ${missing.join()}`;
}

const today = (): string => new Date().toISOString().slice(0, 10);
const Taxed = z.object({ tax: z.int() });
const Blank = z.string().transform((text) => text || undefined);

it.each<[string, Schema, unknown]>([
  ['zod', z.object({ tax: z.int().default(0) }), 0],
  ['zod, in a wrapper', z.object({ tax: z.int().default(0).nullable().describe('VAT') }), 0],
  ['a list', z.object({ tax: z.array(z.int()).default([1]) }), [1]],
  ['a date', z.object({ tax: z.date().default(new Date(5)) }), new Date(5)],
  ['valibot', v.object({ tax: v.optional(v.number(), 0) }), 0],
  ['null', v.object({ tax: v.nullish(v.number(), null) }), null],
])('reads the default of %s', (_, schema, tax) => {
  expect(read(schema, {})).toEqual({ tax });
});

it('prefers the stored value to the option defaults, and that to the schema', () => {
  const schema = z.object({ a: z.int().default(0), b: z.int().default(0) });
  expect(read(schema, { a: 2 }, { defaults: { a: 1, b: 1 } })).toEqual({ a: 2, b: 1 });
});

it.each<[string, Schema]>([
  ['zod', Taxed],
  ['zod 3', z3.object({ tax: z3.number(), note: z3.string().optional() })],
  ['Zod Mini', mini.object({ tax: mini.int(), note: mini.optional(mini.string()) })],
  ['valibot', v.object({ tax: v.number(), note: v.nullish(v.string()) })],
  ['a transform', z.object({ tax: z.number().transform(Math.round) })],
  ['a random default', z.object({ tax: z.string().default(() => crypto.randomUUID()) })],
  ['the time', z.object({ tax: z.number().default(Date.now) })],
  ['the day', z.object({ tax: z.string().default(today) })],
  ['the day in valibot', v.object({ tax: v.optional(v.string(), today) })],
  [
    'a function within a default',
    v.object({ tax: v.optional(v.object({ day: v.optional(v.string(), today) }), {}) }),
  ],
])('names a missing field of %s', (_, schema) => {
  expect(read(schema, {})).toBe('lacks tax');
});

const Tree: z.ZodType = z.object({ tax: z.int(), below: z.array(z.lazy(() => Tree)) });
const Union = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('free') }),
  Taxed.extend({ kind: z.literal('paid') }),
]);
const Variant = v.variant('kind', [
  v.object({ kind: v.literal('free') }),
  v.object({ kind: v.literal('paid'), tax: v.number() }),
]);

it.each<[string, Schema, unknown, string]>([
  ['a list', z.object({ lines: z.array(Taxed) }), { lines: [{ tax: 1 }, {}] }, 'lines.1.tax'],
  ['a tuple', z.tuple([z.string(), Taxed]), ['a', {}], '1.tax'],
  ['a map', z.record(z.string(), Taxed), { a: {} }, 'a.tax'],
  ['an optional object', z.object({ a: Taxed.nullish() }), { a: {} }, 'a.tax'],
  ['a default', z.array(z.object({ tax: z.int().default(0) })), [{}], '0.tax'],
  ['a tree', Tree, { tax: 1, below: [{ below: [] }] }, 'below.0.tax'],
  ['a union', Union, { kind: 'paid' }, 'tax'],
  ['a variant', v.array(Variant), [{ kind: 'free' }, { kind: 'paid' }], '1.tax'],
])('names a nested field in %s', (_, schema, stored, path) => {
  expect(read(schema, stored)).toBe(`lacks ${path}`);
});

it.each<[string, Schema, unknown]>([
  ['an optional field', Taxed.partial(), {}],
  ['an optional field with a transform', z.object({ a: z.string().optional().pipe(z.any()) }), {}],
  ['what a transform has emptied', z.object({ note: Blank }), { note: undefined }],
  ['another option of a union', Union, { kind: 'free' }],
  ['a null', z.object({ a: Taxed.nullable() }), { a: null }],
  ['a value of another type', Taxed, { tax: 'high' }],
  ['a record that is no object', Taxed, 5],
  ['a renamed field', Taxed.transform(({ tax }) => ({ vat: tax })), { vat: 1 }],
  [
    'a renamed field of valibot',
    v.pipe(
      v.object({ tax: v.number() }),
      v.transform(({ tax }) => ({ vat: tax })),
    ),
    { vat: 1 },
  ],
])('reads %s as it is stored', (_, schema, stored) => {
  expect(read(schema, stored)).toEqual(stored);
});

describe('an old order', () => {
  const Order = z.object({ cents: z.int(), tax: z.int() });
  const tablesOf = (schema: Schema) => ({
    orders: table(schema as typeof Order, { indexes: { byCents: ['cents'], byTax: ['tax'] } }),
    totals: table(z.number()),
  });
  type Db = Database<ReturnType<typeof tablesOf>>;
  const lacks = 'the stored record "k" of orders lacks the field tax: give the table the option';

  function shop(schema: Schema, work: (db: Db) => unknown, summed?: 'cents' | 'tax') {
    const { app, command, trigger } = defineApp({ user: z.string(), tables: tablesOf(schema) });
    const sum = trigger('orders', ({ db }, { before, after }) => {
      const old = summed === 'tax' ? { ...before } : before;
      if (summed) db.totals.set('change', (after?.[summed] ?? 0) - (old?.[summed] ?? 0));
    });
    return app({ run: command.internal(({ db }) => work(db) ?? null), sum });
  }

  async function deployed(...next: Parameters<typeof shop>) {
    const old = { cents: 1 } as z.infer<typeof Order>;
    const cluster = new SteppedCluster(shop(z.unknown(), (db) => db.orders.set('k', old)));
    await cluster.settle(cluster.node('a').command.run());
    const node = await cluster.deploy(shop(...next));
    const outcome = (): Promise<unknown> =>
      cluster.settle(node.command.run().catch(() => cluster.reported[0]));
    return { cluster, outcome };
  }

  it.each<[string, (db: Db) => unknown]>([
    ['get', (db) => db.orders.get('k')],
    ['a range', (db) => db.orders.range({ prefix: 'k' }).entries()],
    ['an index', (db) => db.orders.byCents(1).first()],
    ['a patch of another field', (db) => db.orders.patch('k', { cents: 2 })],
  ])('fails %s by name', async (_, work) => {
    expect(await (await deployed(Order, work)).outcome()).toContain(lacks);
  });

  it('is in an index under the default of its schema', async () => {
    const schema = Order.extend({ tax: z.int().default(7) });
    const { outcome } = await deployed(schema, (db) => db.orders.byTax(7).values());
    expect(await outcome()).toEqual([{ cents: 1, tax: 7 }]);
  });

  it.each<[string, (db: Db) => unknown, unknown]>([
    ['set', (db) => db.orders.set('k', { cents: 3, tax: 1 }), [[{ cents: 3, tax: 1 }], 2]],
    ['patch', (db) => db.orders.patch('k', { tax: 1 }), [[{ cents: 1, tax: 1 }], 0]],
    ['delete', (db) => db.orders.delete('k'), [[], -1]],
  ])('is repaired by %s, also under a trigger', async (_, repair, expected) => {
    const work = (db: Db) => (repair(db), [db.orders.values(), db.totals.get('change')]);
    expect(await (await deployed(Order, work, 'cents')).outcome()).toEqual(expected);
  });

  it('fails a trigger that uses the missing field, also in a copy', async () => {
    const { outcome } = await deployed(Order, (db) => db.orders.delete('k'), 'tax');
    expect(await outcome()).toContain(lacks);
  });

  it('is read and repaired by an operator', async () => {
    const { cluster, outcome } = await deployed(Order, (db) => db.orders.get('k'), 'cents');
    const admin = cluster.adminOfB();
    expect(await cluster.settle(admin.get('orders', 'k'))).toMatchObject({ record: '{"cents":1}' });
    await cluster.settle(admin.set('orders', 'k', '{"cents":1,"tax":2}'));
    expect(await outcome()).toEqual({ cents: 1, tax: 2 });
  });
});
