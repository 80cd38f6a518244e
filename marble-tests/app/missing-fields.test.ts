/** The warning for stored records that lack a field of a new schema. */
import * as v from 'valibot';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../adapters/app/index.js';
import type { Schema } from '../../adapters/app/model/schema.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

function shopOf(schema: Schema, options: object = {}) {
  const tables = { orders: table(schema, options) };
  const { app, command } = defineApp({ user: z.string(), tables });
  const Batch = z.object({ first: z.number(), rows: z.array(z.unknown()) });
  return app({
    put: command.internal(Batch, ({ db }, { first, rows }) =>
      rows.forEach((row, at) => db.orders.set(`${1e6 + first + at}`, row)),
    ),
  });
}

async function storing(rows: readonly unknown[], batch = 1000) {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const cluster = new SteppedCluster(shopOf(z.unknown()));
  const put = (first: number, some: unknown[]) =>
    cluster.settle(cluster.node('a').command.put({ first, rows: some }));
  for (let at = 0; at < rows.length; at += batch) await put(at, rows.slice(at, at + batch));
  const warningsOf = async (schema: Schema, options?: object, ids = ['b']): Promise<string[]> => {
    await cluster.deploy(shopOf(schema, options), ids);
    await cluster.pass(2000);
    return warn.mock.calls.map(String).filter((text) => text.startsWith('stored records'));
  };
  return { put, warningsOf };
}

const custom = (validate: Schema['~standard']['validate']): Schema => ({
  '~standard': { version: 1, vendor: 'custom', validate },
});
const Taxed = z.object({ tax: z.int().default(0) });
const Required = z.object({ tax: z.int() });
const [top, nested] = [['field tax'], ['nested field tax']];
const fieldsOf = (texts: string[]) => texts.map((text) => /lack the (.*?),/.exec(text)?.[1]);

it('names the table, the field and defaults, once', async () => {
  const { warningsOf } = await storing([{ cents: 1 }, { cents: 2 }]);
  expect(await warningsOf(Taxed)).toEqual([
    'stored records of orders lack the field tax, which the schema requires or fills in. Reads ' +
      'do not apply the schema, so they get undefined: give the table the option defaults: ' +
      '{ tax: … }, or add a migration',
  ]);
});

it.each<[string, Schema, unknown, string[]]>([
  ['a required field of zod', Required, {}, top],
  ['a default of valibot', v.object({ tax: v.optional(v.number(), 0) }), {}, top],
  ['a required field of valibot', v.object({ tax: v.number() }), {}, top],
  [
    'a change in place',
    custom((row) => ({ value: Object.assign(row ?? {}, { tax: 0 }) })),
    {},
    top,
  ],
  ['a computed field', z.object({}).transform(() => ({ tax: 1 })), {}, top],
  ['an item of a list', z.object({ lines: z.array(Taxed) }), { lines: [{ tax: 1 }, {}] }, nested],
  ['a value of a map', z.record(z.string(), Required), { secret: { note: 'secret' } }, nested],
  ['an optional field', Required.partial(), {}, []],
  ['a null', v.object({ tax: v.nullish(v.number(), 0) }), { tax: null }, []],
  ['a value of another type', Required, { tax: 'secret' }, []],
  ['a record that is no object', Required, 5, []],
  ['a field that is renamed', Required.transform(({ tax }) => ({ vat: tax })), { vat: 1 }, []],
  ['a key that is changed', z.record(z.string().trim(), z.int()), { ' secret@b.org': 1 }, []],
])('judges %s, and quotes no data', async (_, schema, row, fields) => {
  const warnings = await (await storing([row])).warningsOf(schema);
  expect(fieldsOf(warnings)).toEqual(fields);
  expect(warnings.join()).not.toContain('secret');
});

it.each<[string, Schema]>([
  ['rejects', Taxed.extend({ url: z.string().refine((url) => new URL(url)) })],
  [
    'throws',
    v.object({ tax: v.number(), url: v.custom((url) => new URL(url as string).host !== '') }),
  ],
])('goes on after a record at which the schema %s', async (_, schema) => {
  const { warningsOf } = await storing([{ url: '' }, { url: 'https://example.com' }]);
  expect(fieldsOf(await warningsOf(schema))).toEqual(top);
});

it.each([
  ['defaults', { defaults: { tax: 0 } }],
  ['a migration', { migrations: { addTax: () => ({ tax: 0 }) } }],
  ['a migration that is stuck', { migrations: { addTax: () => ({ tax: '' }) } }],
])('is silent for a table with %s', async (_, options) => {
  expect(await (await storing([{}])).warningsOf(Taxed, options)).toEqual([]);
});

it('warns on each node after a restart of all, but not of a repaired record', async () => {
  const { put, warningsOf } = await storing([{}]);
  await put(0, [{ cents: 1 }]);
  const warnings = await warningsOf(Required.extend({ cents: z.int() }), {}, ['a', 'b', 'c']);
  expect(fieldsOf(warnings)).toEqual([...top, ...top, ...top]);
});

it('finds one old record among the first hundred', async () => {
  const { warningsOf } = await storing(upTo(150).map((tax) => (tax === 99 ? {} : { tax })));
  expect(fieldsOf(await warningsOf(Taxed))).toEqual(top);
});

it('names at most ten fields of a table', async () => {
  const Wide = z.object(Object.fromEntries(upTo(12).map((at) => [`field${at}`, z.int()])));
  expect(await (await storing([{}])).warningsOf(Wide)).toHaveLength(10);
});

it.each([
  { count: 3, bytes: 1, batch: 1000, checked: 3 },
  { count: 101, bytes: 1, batch: 1000, checked: 100 },
  { count: 5, bytes: 1 << 18, batch: 1, checked: 4 },
])(
  'checks $checked of $count records of $bytes bytes',
  async ({ count, bytes, batch, checked }) => {
    const { warningsOf } = await storing(Array(count).fill('x'.repeat(bytes)), batch);
    let calls = 0;
    await warningsOf(custom(() => ({ value: (calls += 1) })));
    expect(calls).toBe(checked);
  },
);
