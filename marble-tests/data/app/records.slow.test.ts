/** Records that other versions of the program have written, and keys that users have typed. */
import * as v from 'valibot';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import type { Schema } from '../../../adapters/data/app/model/schema.js';
import type { Database, TableDefinitions } from '../../../adapters/data/app/model/table.js';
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
      'items that change and move',
      (row) => ({ ...row, items: row.items.map((item) => ({ ...item, text: 'x' })).reverse() }),
      { ...stored, items: [c, b, a].map((item) => ({ ...item, text: 'x' })) },
    ],
  ])('survive %s', async (__, change, expected) => {
    const found = await after(schema, stored, (rows, row) => rows.set('k', change(row)));
    expect(found).toEqual(expected);
  });

  it('are removed if the new value lacks them', async () => {
    const anew = { n: 1, place: { x: 1 }, items: [{ text: 'a' }, { id: 2, text: 'b' }, c] };
    expect(await after(schema, stored, (rows) => rows.set('k', anew))).toEqual(anew);
  });

  it('survive a patch, except within a field that it replaces', async () => {
    const found = await after(schema, stored, (rows, { items }) =>
      rows.patch('k', { tag: undefined, place: { x: 5 }, items: items.slice(1) }),
    );
    expect(found).toStrictEqual({ ...untagged, place: { x: 5 }, items: [b, c] });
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

  it.each([
    [{ junk: 1 }, stored],
    [{ note: 'forged' }, { ...stored, note: undefined }],
    [{ place: { x: 1, y: 2, z: 1 } }, stored],
  ])('never come from the input %j', async (input, expected) => {
    const found = await after(schema, stored, (rows, row) => rows.set('k', { ...row, ...input }));
    expect(found).toEqual(isStrict ? expect.stringContaining('rows is invalid') : expected);
  });
});

const options = [{ kind: z.literal('a'), x: z.number() }, { kind: z.literal('b') }] as const;
const Sorted = z
  .array(z.object({ text: z.string(), id: z.number().optional() }))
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
    Object.fromEntries([
      ['x', {}],
      ['constructor', { note: 1 }],
    ]),
    () => ({ y: {} }),
    { y: {} },
  ],
  [
    'the items of a list that the schema sorts',
    z.object({ items: Sorted }),
    { items: [a] },
    ({ items }) => ({ items: [...items, c] }),
    { items: [a, c] },
  ],
  [
    'the optional fields of items that the schema moves',
    z.object({ items: Sorted }),
    { items: [c, { id: 2, text: 'b' }] },
    (row) => row,
    { items: [{ id: 2, text: 'b' }, c] },
  ],
  [
    'the fields of items that the schema drops',
    z.object({ items: Sorted.transform((items) => items.slice(-1)) }),
    { items: [{ text: 'a' }, c] },
    (row) => row,
    { items: [c] },
  ],
])('tells unknown fields from %s', async (_, schema, record, change, expected) => {
  expect(await after(schema, record, (rows, row) => rows.set('k', change(row)))).toEqual(expected);
});

describe('the items of a list with unknown fields', () => {
  type Item = Row['items'][number];
  const Item = z.object({ text: z.string().trim(), id: z.number().default(0) });
  const withList = (change: (items: z.infer<typeof Item>[]) => unknown[]) =>
    z.object({ items: z.array(Item).transform(change) });
  const byText = (items: Item[]) => items.sort((x, y) => x.text.localeCompare(y.text));
  const unique = (items: Item[]) => [...new Map(items.map((item) => [item.text, item])).values()];
  const next = (items: z.infer<typeof Item>[]) =>
    items.map((item) => ({ ...item, id: item.id + 1 }));
  /** `m:ann` is the text m with the unknown field `by`, and `m1` has the id 1. */
  const itemsOf = (text: string): Item[] =>
    text.split(',').map((word) => {
      const [, own = '', id, by] = /^([ a-z]+)(\d)?(?::(.*))?$/.exec(word) ?? [];
      return { text: own, id: Number(id ?? 0), ...(by && { by }) };
    });
  const write = (change: Parameters<typeof withList>[0], before: string, given: Item[]) =>
    after(withList(change), { items: itemsOf(before) }, (rows) => rows.set('k', { items: given }));

  it.each([
    ['sorts', byText, 'm:ann,p:bob', 'm:ann,p:bob,l', 'l,m:ann,p:bob'],
    ['sorts and trims a new one', byText, 'm:ann', 'm:ann, l', 'l,m:ann'],
    ['trims two new ones', byText, 'a:ann', 'a:ann, b, c', 'a:ann,b,c'],
    ['sorts equal ones', byText, 'm:ann,m:bob', 'm:ann,m:bob,l', 'l,m:ann,m:bob'],
    ['drops one', (items: Item[]) => items.slice(-2), 'a:ann,b:bob', 'a:ann,b:bob,c', 'b:bob,c'],
    ['merges others', unique, 'a:ann,b', 'b,a:ann,b', 'b,a:ann'],
  ])('keep their own if the schema %s', async (_, change, before, given, expected) => {
    expect(await write(change, before, itemsOf(given))).toEqual({ items: itemsOf(expected) });
  });

  it.each([
    ['alone', {}],
    ['beside an unknown field', { junk: 1 }],
  ])('keep their own if an optional field tells two apart, %s', async (_, more) => {
    const Line = z.object({ text: z.string(), id: z.number().optional() });
    const lines = z.array(Line).transform((all) => all.sort((x, y) => (y.id ?? 0) - (x.id ?? 0)));
    const found = await after(z.object({ items: lines }), { items: [a] }, (rows, { items }) =>
      rows.set('k', { items: [...items, { text: 'a', id: 1, ...more }] }),
    );
    expect(found).toEqual({ items: [{ text: 'a', id: 1 }, a] });
  });

  it('fail the write if the schema turns one into another', async () => {
    const found = await write(next, 'a1,a2:ann', itemsOf('a1,a2:ann'));
    expect(found).toMatch('would change the field items again');
  });

  it('keep their own while the schema fills in a field, and sorts', async () => {
    const found = await write(byText, 'm:ann', [{ text: 'm', by: 'ann' } as Item, { text: 'l' }]);
    expect(found).toEqual({ items: itemsOf('l,m:ann') });
  });

  it.each([
    ['changes and moves one', byText, 'm:ann,p', itemsOf('p, a:ann')],
    ['keeps one of two that look equal', unique, 'a:ann', itemsOf('a:ann,a')],
    [
      'fills in what tells two apart',
      (items: Item[]) => items.sort((x, y) => y.text.localeCompare(x.text)),
      'a:ann',
      [{ text: 'a', by: 'ann' }, ...itemsOf('b,a5,c')],
    ],
  ])('fail the write if the schema %s', async (_, change, before, given) => {
    expect(await write(change, before, given)).toMatch("can't keep the unknown field items[].by");
  });
});

it('a migration removes the stored fields that the schema no longer has', async () => {
  const Small = z.object({ n: z.number() });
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

it('keeps the unknown fields of an item that the schema makes equal to another', async () => {
  const Item = z.object({ text: z.string().trim(), n: z.number().default(0) });
  const items = [a, { text: 'b', by: 'bob' }].map((item) => ({ ...item, n: 0 }));
  const found = await after(z.object({ items: z.array(Item) }), { items }, (rows, row) =>
    rows.set('k', { items: [{ ...row.items[0], text: 'b ' }, row.items[1]] }),
  );
  expect(found).toEqual({ items: items.map(({ by }) => ({ text: 'b', n: 0, by })) });
});

describe('patch', () => {
  const Pair = z.object({ n: z.number(), m: z.number() });

  it('stores a missing field that the schema fills in', async () => {
    const schema = z.object({ n: z.number(), m: z.number().default(7) });
    const found = await after(schema, { n: 2 }, (rows) => rows.patch('k', { n: 5 }));
    expect(found).toEqual({ n: 5, m: 7 });
  });

  it('stores a field that the schema computes from a changed one', async () => {
    const schema = Pair.transform(({ n }) => ({ n, m: 2 * n }));
    const found = await after(schema, { n: 2, m: 4 }, (rows) => rows.patch('k', { n: 5 }));
    expect(found).toEqual({ n: 5, m: 10 });
  });

  describe('with a union', () => {
    const [Token, Empty] = [z.object({ token: z.string() }), z.object({})];
    const docOf = (shared: z.ZodRawShape, hidden: z.ZodRawShape) =>
      z.discriminatedUnion('access', [
        z.object({ access: z.literal('link'), ...shared }),
        z.object({ access: z.literal('private'), ...hidden }),
      ]);
    const ofValibot = v.variant('access', [
      v.object({ access: v.literal('link'), token: v.string() }),
      v.object({ access: v.literal('private') }),
    ]);
    const [old, kept] = [{ token: 't', note: 'unknown' }, { note: 'unknown' }];

    it.each<[string, Schema, object, object]>([
      ['in the record', docOf(Token.shape, {}), old, kept],
      ['in a record of valibot', ofValibot, old, kept],
      ['in an object', docOf({ to: Token }, { to: Empty }), { to: old }, { to: kept }],
      [
        'in a list',
        docOf({ to: z.array(Token) }, { to: z.array(Empty) }),
        { to: [old, old] },
        { to: [kept, kept] },
      ],
    ])('drops a field of the old option %s, and no unknown one', async (_, schema, from, to) => {
      const found = await after(schema, { ...from, access: 'link' }, (rows) =>
        rows.patch('k', { access: 'private' }),
      );
      expect(found).toEqual({ ...to, access: 'private' });
    });

    it('drops a field of the old option of a nested union', async () => {
      const doc = { ...old, access: 'link' };
      const found = await after(z.object({ doc: docOf(Token.shape, {}) }), { doc }, (rows) =>
        rows.patch('k', { doc: { ...doc, access: 'private' } }),
      );
      expect(found).toEqual({ doc: { ...kept, access: 'private' } });
    });

    const sizeOf = (item: object): number => Object.keys(item).length;
    it.each<[string, (items: object[]) => object[], object[]]>([
      ['moves', (items) => items.sort((x, y) => sizeOf(x) - sizeOf(y)), [{}, { token: 't' }]],
      ['filters', (items) => items.filter(sizeOf), [{ token: 't' }]],
    ])(
      'keeps the fields of the items of a list that the new option %s',
      async (_, change, left) => {
        const List = z.array(Token.partial());
        const to = [{ token: 't' }, {}];
        const schema = docOf({ to: List }, { to: List.transform(change) });
        const found = await after(schema, { access: 'link', to }, (rows) =>
          rows.patch('k', { access: 'private' }),
        );
        expect(found).toEqual({ access: 'private', to: left });
      },
    );
  });

  it.each<[string, object, object, string]>([
    ['the removal of a required field', { n: 2, m: 2 }, { n: undefined }, 'is invalid: n:'],
    ['a field that the schema strips', { n: 2, m: 2 }, { junk: 1 }, 'drop the field junk'],
    ['a record that is no object', [1], { n: 1 }, 'use set'],
    ['changes that are no object', { n: 2, m: 2 }, [1], 'use set'],
  ])('fails for %s', async (_, record, changes, text) => {
    expect(await after(Pair, record, (rows) => rows.patch('k', changes))).toMatch(text);
  });

  it('needs a record, obeys indexes, and stores no default', async () => {
    const cluster = await having({ a: { cents: 1 }, b: { cents: 2 } });
    const rows = table(Seat, { defaults: { tags: [] }, indexes: { by: { unique: ['cents'] } } });
    const node = await cluster.deploy(
      program({ rows }, (db) => {
        const refused = (code: string): Error => expect.objectContaining({ code }) as Error;
        expect(() => db.rows.patch('c', { cents: 3 })).toThrow(refused('missing'));
        expect(() => db.rows.patch('a', { cents: 2 })).toThrow(refused('duplicate'));
        db.rows.patch('a', { cents: 3 });
        expect(db.rows.by().keys()).toEqual(['b', 'a']);
      }),
    );
    await cluster.settle(node.command.run());
    await cluster.deploy(program({ rows: table(z.unknown()) }));
    expect(await cluster.select((db) => db.rows.values())).toEqual([{ cents: 3 }, { cents: 2 }]);
  });

  it('yields to an index of its name, as page does', async () => {
    const rows = table(Pair, { indexes: { patch: ['n'], page: ['m'] } });
    const cluster = new SteppedCluster(
      program({ rows }, (db) => {
        db.rows.set('k', { n: 1, m: 2 });
        expect([db.rows.patch(1).keys(), db.rows.page(2).keys()]).toEqual([['k'], ['k']]);
      }),
    );
    await cluster.settle(cluster.node('a').command.run());
  });

  it('is typed', async () => {
    const tables = { pairs: table(Pair), texts: table(z.string()) };
    const wrong = program(tables, (db) => {
      // @ts-expect-error There is no such field.
      db.pairs.patch('k', { x: 1 });
      // @ts-expect-error A text has no fields.
      db.texts.patch('k', 'text');
    });
    const cluster = new SteppedCluster(wrong);
    expect(await cluster.codeOf(cluster.node('a').command.run())).toBe('missing');
  });
});

describe('db', () => {
  const Any = table(z.unknown());

  it('lists its tables, and keeps a change for one run', async () => {
    const cluster = new SteppedCluster(
      program({ x: Any, y: Any, z: Any }, (db) => {
        expect(['z' in db, db.y.get('k')]).toEqual([true, undefined]);
        db.y.get = () => 'wrapped';
        Object.assign(db, { x: db.y });
        Reflect.deleteProperty(db, 'z');
        expect(Object.keys(db)).toEqual(['x', 'y']);
        expect([{ ...db }.x.get('k'), db.z]).toEqual(['wrapped', undefined]);
      }),
    );
    await cluster.settle(cluster.node('a').command.run());
    await cluster.settle(cluster.node('a').command.run());
    expect(await cluster.select((db) => Object.freeze(db).x.count())).toBe(0);
  });

  it('waits only for the migration of a table that is used', async () => {
    const cluster = await having({ k: 1 });
    const rows = table(Seat, { migrations: { broken: () => 1 } });
    let use = (db: Database<{ rows: typeof rows }>): unknown => ({ ...db });
    const node = await cluster.deploy(program({ rows }, (db) => use(db)));
    await cluster.settle(node.command.run());
    const uses: (typeof use)[] = [
      (db) => db.rows.get('k'),
      (db) => db.rows.count(),
      (db) => db.rows.set('k', { tags: [] }),
      (db) => db.rows.patch('k', {}),
      (db) => db.rows.delete('k'),
    ];
    for (use of uses) expect(await cluster.codeOf(node.command.run())).toBe('rxraft/unavailable');
  });
});

it('continues after a record without the field of the index, if a refinement throws', async () => {
  const cluster = await having({ k: { link: 'ws://a' } });
  const Link = z.object({ link: z.string().optional() }).refine(({ link = '' }) => new URL(link));
  const node = await cluster.deploy(program({ rows: table(Link, { indexes: { by: ['link'] } }) }));
  expect(await cluster.settle(node.read((db) => db.rows.by().after('k', {}).count()))).toBe(1);
});
