/** Tables and indexes against a sorted list. */
import * as fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import type { Database, ReadOnlyDatabase, Selection } from '../../../adapters/data/app/index.js';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';
import { seed } from '../../search.js';

const Row = z.object({
  text: z.string(),
  rank: z.number().nullable(),
  code: z.number().nullable(),
});
type Row = z.infer<typeof Row>;
type Value = string | number | null;
const tables = {
  rows: table(Row, { indexes: { byBoth: ['text', 'rank'], byCode: { unique: ['code'] } } }),
};
const { command, app } = defineApp({ user: z.string(), tables });

const text = fc.constantFrom('', '\0', 'a', 'a\0', 'a\0\x01', 'ab', '/', 'ÿ', '\uffff', '😀');
const number = fc.constantFrom(-1e300, -2, -0.5, 0, 5e-324, 1, 256, 2 ** 53);
const key = fc.tuple(text, text).map((parts) => parts.join(''));
const row = fc.record({ text, rank: fc.option(number), code: fc.option(fc.nat(60)) });
const bound = fc.constantFrom('gt', 'gte', 'lt', 'lte', 'prefix');
const read = fc.record({
  /** How many values the index gets. Null: no index. */
  fixed: fc.option(fc.nat(2), { freq: 3 }),
  row,
  bounds: fc.array(fc.record({ bound, text, number }), { maxLength: 2 }),
  isReversed: fc.boolean(),
  after: fc.option(key, { freq: 2 }),
  take: fc.constantFrom(0, 1, 3, 1000, 1000),
});
type Read = typeof read extends fc.Arbitrary<infer T> ? T : never;
const step = fc.record({
  writes: fc.array(fc.tuple(key, fc.option(row)), { maxLength: 4 }),
  reads: fc.array(read, { minLength: 3, maxLength: 3 }),
  isRefused: fc.constantFrom(false, false, false, true),
});

function boundsOf({ fixed, bounds }: Read): (readonly [string, Value])[] {
  if (fixed !== 1) return bounds.map((each) => [each.bound, each.text]);
  return bounds.filter((each) => each.bound !== 'prefix').map((each) => [each.bound, each.number]);
}

function actual({ rows }: ReadOnlyDatabase<typeof tables>, how: Read): unknown {
  const { text, rank } = how.row;
  const sources = [rows.byBoth(), rows.byBoth(text), rows.byBoth(text, rank), rows];
  let found = sources[how.fixed ?? 3] as Selection<Row, Value>;
  for (const [name, value] of boundsOf(how)) found = found.range({ [name]: value, all: true });
  if (how.isReversed) found = found.reverse();
  if (how.after !== null) found = found.after(how.after, how.row);
  found = found.take(how.take);
  return [found.entries(), found.keys(), found.count(), found.first() ?? null];
}

function compare(a: Value = null, b: Value = null): number {
  if (a === null || b === null) return Number(a !== null) - Number(b !== null);
  return typeof a === 'number' ? a - Number(b) : Buffer.from(a).compare(Buffer.from(String(b)));
}

function expected(model: Map<string, Row>, how: Read): unknown {
  const fixed = how.fixed ?? 0;
  const placeOf = ([id, { text, rank }]: [string, Row]): Value[] =>
    how.fixed === null ? [id] : [text, rank, id];
  const order = (a: Value[], b: Value[]): number =>
    (a.map((each, at) => compare(each, b[at])).find(Boolean) ?? 0) * (how.isReversed ? -1 : 1);
  const cursor = placeOf([how.after ?? '', how.row]);
  const isWithin = (value: Value = null): boolean =>
    boundsOf(how).every(([name, limit]) => {
      const sign = compare(value, limit);
      const prefix = String(value).startsWith(String(limit));
      return (
        value !== null &&
        { gt: sign > 0, gte: sign >= 0, lt: sign < 0, lte: sign <= 0, prefix }[name]
      );
    });
  const found = [...model]
    .filter((entry) => order(placeOf(entry).slice(0, fixed), cursor) === 0)
    .filter((entry) => isWithin(placeOf(entry)[fixed]))
    .filter((entry) => how.after === null || order(placeOf(entry), cursor) > 0)
    .sort((a, b) => order(placeOf(a), placeOf(b)))
    .slice(0, how.take);
  return [found, found.map(([id]) => id), found.length, found[0]?.[1] ?? null];
}

function write({ rows }: Database<typeof tables>, id: string, record: Row | null): unknown {
  if (record === null) return rows.delete(id);
  try {
    rows.set(id, record);
    return 'set';
  } catch (error) {
    return (error as Refused).code;
  }
}

function writeModel(model: Map<string, Row>, id: string, record: Row | null): unknown {
  if (record === null) return model.delete(id);
  const collides = ([other, { code }]: [string, Row]) => other !== id && code === record.code;
  if (record.code !== null && [...model].some(collides)) return 'duplicate';
  model.set(id, record);
  return 'set';
}

it.each([seed, seed + 1, seed + 2])(
  'reads equal the model, with pending writes and after snapshots: seed %i',
  async (seed) => {
    const steps = await fc.sample(step, { seed, numRuns: 240 });
    const program = app({
      step: command.internal(z.number(), ({ db }, at) => {
        const { writes = [], reads = [], isRefused } = steps[at] ?? {};
        const written = writes.map((each) => write(db, ...each));
        if (isRefused) throw new Refused('undone');
        return [written, reads.map((how) => actual(db, how))];
      }),
    });
    const cluster = new SteppedCluster(program, {
      snapshotEvery: { entries: 3 },
      writeMs: { a: 30, b: 30 },
    });
    await cluster.pass(1000);
    cluster.cut$.next(['c']);
    const results: Promise<unknown>[] = [];
    for (const at of upTo(steps.length)) {
      results.push(cluster.node('a').command.step(at).catch(String));
      if (at % 10 === 0) await cluster.pass(20);
    }
    const model = new Map<string, Row>();
    for (const [at, { writes, reads, isRefused }] of steps.entries()) {
      const result = isRefused
        ? 'Refused: undone'
        : [
            writes.map((each) => writeModel(model, ...each)),
            reads.map((how) => expected(model, how)),
          ];
      expect(await cluster.settle(Promise.resolve(results[at])), JSON.stringify(reads)).toEqual(
        result,
      );
    }
    cluster.cut$.next([]);
    await cluster.deploy(program, ['b']);
    const reads = await fc.sample(read, { seed, numRuns: 100 });
    for (const id of cluster.ids) {
      const found = await cluster.select((db) => reads.map((how) => actual(db, how)), id);
      expect(found).toEqual(reads.map((how) => expected(model, how)));
    }
  },
);

it.each<[string, (rows: Database<typeof tables>['rows']) => unknown]>([
  ['a key must be a string', (rows) => rows.get(1 as never)],
  ['a range has no from', (rows) => rows.range({ from: 'a' } as never)],
  ['prefix is empty', (rows) => rows.range({ prefix: '' })],
  ['prefix is undefined', (rows) => rows.range({ prefix: undefined })],
  ['gte is empty', (rows) => rows.range({ gte: '', lt: 'm' })],
  ['lt is undefined', (rows) => rows.byCode().range({ lt: undefined })],
  ['gte is null', (rows) => rows.byCode().range({ gte: null })],
  ['take needs a number', (rows) => rows.take(NaN)],
  ['call take after', (rows) => rows.take(1).reverse()],
  ['byBoth needs both', (rows) => rows.byBoth().after('a')],
  ['an index has no object', (rows) => rows.byCode({ code: 1 } as never).keys()],
  ['an index has no NaN', (rows) => rows.byCode().range({ gte: NaN }).keys()],
  ['byCode has only the fields code', (rows) => rows.byCode(...([1, 2] as never as [1])).keys()],
  ['a record of rows is invalid: text', (rows) => rows.set('a', {} as never)],
  ['read a selection', (rows) => rows.byCode(1)],
])('reports the mistake: %s', async (message, use) => {
  const cluster = new SteppedCluster(app({ use: command(({ db }) => use(db.rows)) }));
  expect(await cluster.codeOf(cluster.connect('ann').command.use())).toBe('rxraft/internal');
  expect(cluster.reported).toEqual([expect.stringContaining(message)]);
});

it('takes a date that went through a page for that date', async () => {
  const tables = { posts: table(z.object({ at: z.date() }), { indexes: { byTime: ['at'] } }) };
  const { command, app } = defineApp({ user: z.string(), tables });
  const fill = command(({ db }) => {
    for (const at of upTo(3)) db.posts.set(`${at}`, { at: new Date(at) });
    const last = JSON.parse(JSON.stringify(db.posts.get('1'))) as { at: Date };
    const all = db.posts.byTime();
    const pages = [all.after('1', last), all.range({ lt: last.at }), db.posts.byTime(last.at)];
    return pages.map((page) => page.keys());
  });
  const cluster = new SteppedCluster(app({ fill }));
  expect(await cluster.settle(cluster.connect('ann').command.fill())).toEqual([
    ['2'],
    ['0'],
    ['1'],
  ]);
});

it('warns of duplicates in a new unique index, and of a migration that was removed', async () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const versionOf = (options: object) => {
    const tables = { names: table(z.object({ name: z.string() }), options) };
    const { command, app } = defineApp({ user: z.string(), tables });
    return app({ add: command(({ db, user }) => db.names.set(user, { name: 'same' })) });
  };
  const cluster = new SteppedCluster(versionOf({ migrations: { keep: (old: unknown) => old } }));
  for (const user of ['ann', 'bob']) await cluster.settle(cluster.connect(user).command.add());
  await cluster.deploy(versionOf({ indexes: { byName: { unique: ['name'] } } }), ['b']);
  await cluster.pass(5000);
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/^b lacks the migration keep.*byName/)]]);
});
