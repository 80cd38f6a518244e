/** Records that other versions of the program have written, and keys that users have typed. */
import * as v from 'valibot';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import type { Database } from '../../adapters/app/index.js';
import { defineApp, table } from '../../adapters/app/index.js';
import type { Schema } from '../../adapters/app/schema.js';
import type { TableDefinitions } from '../../adapters/app/table.js';
import { SteppedCluster } from './stepped-cluster.js';

function program<Tables extends TableDefinitions>(
  tables: Tables,
  work: (db: Database<Tables>) => unknown = () => null,
) {
  const { command, app } = defineApp({ user: z.string(), tables });
  return app({ run: command.internal(({ db }) => void work(db)) });
}

async function having(records: Record<string, unknown>) {
  const cluster = new SteppedCluster(
    program({ rows: table(z.unknown()) }, ({ rows }) =>
      Object.entries(records).forEach(([key, record]) => rows.set(key, record)),
    ),
  );
  await cluster.settle(cluster.node('a').command.run());
  return cluster;
}

interface Row {
  n: number;
  tag?: string;
  place: { x: number };
  items: { id?: number; text: string }[];
}
type Rows = Database<{ rows: ReturnType<typeof table<Schema<object, Row>>> }>['rows'];

/** The record `k` after a command of a program with this schema, or what `onError` has got. */
async function after(schema: Schema, record: object, work: (rows: Rows, row: Row) => void) {
  const cluster = await having({ k: record });
  const tables = { rows: table(schema as Schema<object, Row>) };
  const old = await cluster.deploy(program(tables, ({ rows }) => work(rows, rows.get('k') as Row)));
  await cluster.codeOf(old.command.run());
  return cluster.reported[0] ?? cluster.select((db) => db.rows.first());
}

const ofZod = (object: (shape: z.ZodRawShape) => z.ZodType): Schema =>
  object({
    n: z.number(),
    tag: z.string().optional(),
    place: object({ x: z.number() }),
    items: z.array(object({ id: z.number().optional(), text: z.string() })),
  });
const ofValibot = (object: (shape: v.ObjectEntries) => v.GenericSchema): Schema =>
  object({
    n: v.number(),
    tag: v.optional(v.string()),
    place: object({ x: v.number() }),
    items: v.array(object({ id: v.optional(v.number()), text: v.string() })),
  });

const [a, b, c] = [{ text: 'a', by: 'ann' }, { id: 2, text: 'b', by: 'bob' }, { text: 'c' }];
const untagged = { n: 1, note: 'new', at: [new Date(5)], place: { x: 1, y: 2 }, items: [a, b, c] };
const stored = { ...untagged, tag: 't' };

describe.each([
  ['zod', ofZod(z.object), false],
  ['strict zod', ofZod(z.strictObject), true],
  ['valibot', ofValibot(v.object), false],
  ['strict valibot', ofValibot(v.strictObject), true],
])('with %s, unknown fields', (_, schema, isStrict) => {
  it.each<[string, (row: Row) => object, object]>([
    ['a spread', (row) => ({ ...row, n: 2 }), { ...stored, n: 2 }],
    [
      'a record that is built anew, without its optional field',
      () => ({
        n: 1,
        place: { x: 5 },
        items: [{ id: 2, text: 'B' }, { text: 'd' }, { text: 'a' }],
      }),
      { ...untagged, place: { x: 5, y: 2 }, items: [{ ...b, text: 'B' }, { text: 'd' }, a] },
    ],
    [
      'items that change and move',
      (row) => ({ ...row, items: row.items.map((item) => ({ ...item, text: 'x' })).reverse() }),
      { ...stored, items: [c, b, a].map((item) => ({ ...item, text: 'x' })) },
    ],
    ['a change in place', (row) => (Reflect.deleteProperty(row.place, 'y'), row), stored],
  ])('survive %s', async (__, change, expected) => {
    const found = await after(schema, stored, (rows, row) => rows.set('k', change(row)));
    expect(found).toEqual(expected);
  });

  it('go with a record to another key', async () => {
    const found = await after(schema, stored, (rows, row) => {
      rows.delete('k');
      rows.set('l', row);
    });
    expect(found).toEqual(stored);
  });

  it('survive in a record that is invalid for this program', async () => {
    const repair = (rows: Rows, row: Row): void => rows.set('k', { ...row, n: 1 });
    expect(await after(schema, { ...stored, n: 'one' }, repair)).toEqual(stored);
  });

  it.each([{ junk: 1 }, { note: 'forged' }, { place: { x: 1, z: 1 } }])(
    'never come from the input %j',
    async (input) => {
      const found = await after(schema, stored, (rows, row) => rows.set('k', { ...row, ...input }));
      expect(found).toEqual(isStrict ? expect.stringContaining('rows is invalid') : stored);
    },
  );
});

const options = [{ kind: z.literal('a'), x: z.number() }, { kind: z.literal('b') }] as const;
const Sorted = z
  .array(z.object({ text: z.string() }))
  .transform((items) => items.sort((x, y) => x.text.localeCompare(y.text)));

it.each<[string, Schema, object, (row: Row) => object, object]>([
  [
    'the fields of another option of a union',
    z.union(options.map((shape) => z.object(shape))),
    { kind: 'a', x: 1, note: 1 },
    (row) => ({ ...row, kind: 'b' }),
    { kind: 'b', note: 1 },
  ],
  [
    'the fields of a union of strict objects',
    z.union(options.map((shape) => z.strictObject(shape))),
    { kind: 'a', x: 1, note: 1 },
    (row) => ({ ...row, x: 2 }),
    { kind: 'a', x: 2, note: 1 },
  ],
  [
    'the keys of a dictionary',
    z.record(z.string(), z.object({})),
    { x: {}, constructor: { note: 1 } },
    () => ({ y: {} }),
    { y: {} },
  ],
  [
    'the items of a list that the schema sorts',
    z.object({ items: Sorted }),
    { items: [a] },
    ({ items }) => ({ items: [c, ...items] }),
    { items: [a, c] },
  ],
])('tells unknown fields from %s', async (_, schema, record, change, expected) => {
  expect(await after(schema, record, (rows, row) => rows.set('k', change(row)))).toEqual(expected);
});

it('removes unknown fields with their record, and by a migration', async () => {
  const Small = z.object({ n: z.number() });
  const anew = await after(Small, stored, (rows) => {
    rows.delete('k');
    rows.set('k', { n: 2 });
  });
  expect(anew).toEqual({ n: 2 });
  const cluster = await having({ k: stored });
  const migrations = { slim: (old: object) => old };
  await cluster.deploy(program({ rows: table(Small, { migrations }) }));
  expect(await cluster.select((db) => db.rows.get('k'))).toEqual({ n: 1 });
});

const Seat = z.looseObject({ cents: z.number().nullish(), tags: z.array(z.string()) });
const seats = table(Seat, { defaults: { cents: 25, tags: [] }, indexes: { byPrice: ['cents'] } });

it('shows defaults in reads and indexes, and leaves the stored records', async () => {
  const cluster = await having({ a: {}, b: { cents: 10 }, c: { cents: null }, d: {}, e: {} });
  let within: string[] = [];
  const node = await cluster.deploy(
    program({ rows: seats }, ({ rows }) => {
      rows.get('a')?.tags.push('only in this copy');
      rows.set('b', { tags: [] });
      rows.set('d', { tags: [], cents: 30 });
      rows.delete('e');
      within = rows.byPrice(25).keys();
    }),
  );
  await cluster.settle(node.command.run());
  expect(within).toEqual(['a', 'b']);
  expect(await cluster.settle(node.read((db) => db.rows.byPrice().values()))).toEqual(
    [null, 25, 25, 30].map((cents) => ({ cents, tags: [] })),
  );
  await cluster.deploy(program({ rows: table(z.unknown()) }));
  expect(await cluster.select((db) => db.rows.get('a'))).toEqual({});
});

it('adds the defaults to the result of a migration', async () => {
  const cluster = await having({ a: { euros: 2 } });
  const migrations = { cents: ({ euros }: { euros: number }) => ({ cents: euros * 100 }) };
  await cluster.deploy(program({ rows: { ...seats, migrations } }));
  expect(await cluster.select((db) => db.rows.get('a'))).toEqual({ cents: 200, tags: [] });
});

it('checks defaults, and the indexes of a loose schema', () => {
  program({ seats, plain: table(Seat) }, (db) => {
    expectTypeOf(db.seats.values().map(({ cents }) => cents)).toEqualTypeOf<(number | null)[]>();
    expectTypeOf(db.plain.values()).toEqualTypeOf<z.infer<typeof Seat>[]>();
    // @ts-expect-error The index has numbers.
    db.seats.byPrice('25');
  });
  table(v.looseObject({ n: v.number() }), { indexes: { byN: ['n'] }, defaults: { n: 1 } });
  table(z.object({ kind: z.enum(['a', 'b']) }), { defaults: { kind: 'a' } });
  // @ts-expect-error There is no such field.
  table(Seat, { indexes: { byPrice: ['price'] } });
  // @ts-expect-error There is no such field.
  table(Seat, { defaults: { cents: 1, price: 1 } });
  // @ts-expect-error A default is a value.
  const rows = table(Seat, { defaults: { cents: () => 1 } });
  expect(() => new SteppedCluster(program({ rows }))).toThrow('defaults of rows');
});

it.each([
  ['a lone surrogate', 'x\ud83d'],
  ['__proto__', '__proto__'],
  ['a long text', 'ä\0'.repeat(100_000)],
  ['an impossible date', '2020-99-99T99:99:99.000Z'],
])('finds nothing for %s', async (_, text) => {
  const cluster = await having({ A: { at: new Date(0) }, '😀': { at: '😀' } });
  const Event = z.object({ at: z.union([z.date(), z.string()]) });
  const node = await cluster.deploy(program({ rows: table(Event, { indexes: { by: ['at'] } }) }));
  const found = node.read(({ rows }) => [
    rows.get(text),
    rows.range({ prefix: text }).first(),
    rows.by(text).first(),
    rows.by().range({ gte: text, lte: text }).first(),
    rows.by().after(text, { at: text }).keys(),
  ]);
  expect(await cluster.settle(found)).toEqual([...Array<undefined>(4), ['😀']]);
});

it.each([
  [
    'that the schema changes',
    'a',
    (item: object) => ({ ...item, text: 'b ' }),
    (item: object) => item,
  ],
  ['that are equal', 'b', () => ({ text: 'b' }), () => ({ text: 'b' })],
])('keeps the unknown fields of items %s in their places', async (_, text, first, second) => {
  const schema = z.object({ items: z.array(z.object({ text: z.string().trim() })) });
  const stored = {
    items: [
      { text, x: 1 },
      { text: 'b', x: 2 },
    ],
  };
  const record = await after(schema, stored, (rows, { items }) =>
    rows.set('k', { items: items.map((item, at) => (at === 0 ? first : second)(item)) }),
  );
  expect(record).toEqual({
    items: [
      { text: 'b', x: 1 },
      { text: 'b', x: 2 },
    ],
  });
});
