/** Results and inputs on their way through JSON. */
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { firstValueFrom } from 'rxjs';
import { expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { Refused } from '../../../adapters/data/app/wire/errors.js';
import { optimistic, preload } from '../../../adapters/data/app/client/connect.js';
import type { AsJson } from '../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { parseJson, strictJson } from '../../../adapters/data/app/wire/json.js';
import { encodeInput } from '../../../adapters/data/app/live/input.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const jsonOf = (value: unknown): string | undefined => strictJson(value, 'the result');
const nested = (depth: number): unknown => upTo(depth).reduce<unknown>((inner) => [inner], 1);
const keys = ['__proto__', 'constructor', 'toJSON', 'then', 'length', '\ud83c'];
const circle: unknown[] = [];
circle.push(circle, circle);

class Point {
  x = 1;
}

it.each<[string, unknown]>([
  ['half an emoji', '🎉'.slice(0, 1)],
  ['any key', Object.fromEntries(keys.map((key) => [key, { key }]))],
  ['999 levels', nested(999)],
  ['dates and missing values', { at: new Date(0), none: undefined, list: [undefined] }],
  ['an object without a prototype', Object.assign(Object.create(null), { a: 1 })],
  ['values of another realm', runInNewContext('({ list: [new Date(0)] })')],
  ['a value with toJSON', new URL('https://shop.example')],
])('writes %s as JSON.stringify does', (_, value) => {
  // The URL takes the result off the fast path.
  for (const result of [value, [value, new URL('a:b')]]) {
    expect(jsonOf(result)).toBe(JSON.stringify(result));
  }
});

it('writes any JSON value unchanged', async () => {
  for (const value of await fc.sample(fc.jsonValue(), { numRuns: 500 })) {
    expect(JSON.parse(jsonOf({ toJSON: () => value }) ?? '')).toEqual(value);
  }
});

it.each([[[1]], [{ constructor: 1 }], [new Date(0)], [null]])(
  'writes the other fields after a query has assigned %j to the name __proto__',
  (value) => {
    const byName: Record<string, unknown> = {};
    for (const name of ['ann', '__proto__']) byName[name] = value;
    expect(jsonOf(byName)).toBe(JSON.stringify({ ann: value }));
  },
);

const invalid: [string, unknown][] = [
  ['NaN', NaN],
  ['-Infinity', -Infinity],
  ['NaN', { toJSON: () => NaN }],
];

const changed: [string, unknown][] = [
  ['an invalid date', new Date(NaN)],
  ['binary data', Float64Array.of(7)],
  ['binary data', Uint8Array.of(7)],
  ['binary data', Buffer.from('a')],
];

const numbers = [NaN, Infinity, -Infinity, -0, 0, null, 'null\t', 1e300];

it('writes each number as JSON that any parser reads, and NaN as null for those', () => {
  const json = jsonOf({ numbers }) ?? '';
  expect(parseJson(json)).toEqual({ numbers });
  expect(JSON.parse(json)).toEqual({ numbers: [null, ...numbers.slice(1)] });
});

it('refuses a number that overflows in the text of a command, with its path', () => {
  expect(() => encodeInput(JSON.parse('{"cents":-1e999}'), true)).toThrow(/cents: .* too large/);
});

const withoutData: [string, unknown][] = [
  ['a symbol', Symbol()],
  ['a function', () => 1],
];

const lossy: [string, unknown][] = [
  ['a bigint', 1n],
  ['of the class DataView', new DataView(new ArrayBuffer(1))],
  ['of the class Map', new Map()],
  ['of the class Set', new Set()],
  ['of the class Error', new Error()],
  ['of the class Promise', Promise.resolve()],
  ['of the class Array Iterator', [].values()],
];

it.each([...lossy, ...changed, ...withoutData, ['of the class Point', new Point()]])(
  'refuses what is %s',
  (kind, value) => {
    expect(() => jsonOf({ rows: [0, value] })).toThrow(
      `the result is not JSON: rows.1 is ${kind}.`,
    );
  },
);

it('refuses circles and more than 1,000 levels, with a short path on one line', () => {
  for (const value of [circle, nested(1000), nested(50_000)]) {
    expect(() => jsonOf({ 'a\nb': value })).toThrow(/^.{1,300} is circular, or nested/);
  }
});

it('has the types that arrive', () => {
  const json = jsonOf([undefined, new URL('a:b')]) ?? '';
  expect(JSON.parse(json)).toEqual([null, 'a:b']);
  expectTypeOf<AsJson<(URL | undefined)[]>>().toEqualTypeOf<(string | null)[]>();
  expectTypeOf<AsJson<[string, Date][]>>().toEqualTypeOf<[string, string][]>();
});

const { command, query, app } = defineApp({
  user: z.string(),
  tables: { posts: table(z.unknown()) },
});
const board = app({
  post: command(z.unknown(), ({ db, user }, post) => db.posts.set(user, post)),
  all: query(({ db }) => ({ byUser: Object.fromEntries(db.posts.entries()) })),
  echo: query(z.unknown(), (_, input) => input),
  initials: query(({ db }) => db.posts.keys().map((key) => key[0])),
});

it('keeps a query alive, whatever other users store', async () => {
  const cluster = new SteppedCluster(board);
  const posts: [string, unknown][] = [
    ['__proto__', { constructor: 1, toJSON: 2, hasOwnProperty: 3 }],
    ['toJSON', nested(64)],
    ['🎉', 1],
  ];
  for (const [user, post] of posts) await cluster.settle(cluster.connect(user).command.post(post));
  const { all, initials } = cluster.connect('ann').query;
  expect(Object.entries((await cluster.settle(firstValueFrom(all()))).byUser)).toEqual(posts);
  expect(await cluster.settle(firstValueFrom(initials()))).toEqual(['_', 't', '\ud83c']);
});

it("refuses a page's input whose content JSON would lose, with its path", async () => {
  const cluster = new SteppedCluster(board);
  const page = cluster.connect('ann');
  for (const [kind, value] of [...lossy, ...invalid, ...changed, ...withoutData]) {
    for (const ask of [
      page.command.post,
      (input: unknown) => firstValueFrom(page.query.echo(input)),
    ]) {
      const asked = cluster.settle<unknown>(ask([value]));
      await expect(asked).rejects.toMatchObject({ code: 'rxraft/invalid', outcome: 'notApplied' });
      await expect(asked).rejects.toMatchObject({ issues: [{ path: [0] }] });
      await expect(asked).rejects.toThrow(`the input is not JSON: input.0 is ${kind}.`);
    }
  }
});

const padding = 'long enough for a patch '.repeat(8);
const Index = z.int();
const measures = app({
  pick: command(Index, ({ db }, at) => (db.posts.set('at', at), numbers[at])),
  refuse: command(() => {
    throw new Refused('no', 'no', numbers);
  }),
  bytes: command(({ db }) => (db.posts.set('at', 1), { icon: Uint8Array.of(1) })),
  plain: query(({ db }) => numbers[Number(db.posts.get('at') ?? 0)]),
  patched: query(({ db }) => [padding, NaN, numbers[Number(db.posts.get('at') ?? 0)]]),
  icon: query(() => ({ icon: Uint8Array.of(1) })),
});

it.each(['a page', 'node.as'])('%s gets each number as it was', async (door) => {
  const cluster = new SteppedCluster(measures);
  const api = door === 'a page' ? cluster.connect('ann') : cluster.node('b').as('ann');
  const [plain, patched, results]: [unknown[], unknown[], unknown[]] = [[], [], []];
  api.query.plain().subscribe((value) => plain.push(value));
  api.query.patched().subscribe((value) => patched.push(value));
  await cluster.until(() => plain.length > 0 && patched.length > 0);
  for (const at of numbers.keys()) results.push(await cluster.settle(api.command.pick(at)));
  expect([plain, results]).toEqual([numbers, numbers]);
  expect(patched).toEqual(numbers.map((value) => [padding, NaN, value]));
  await expect(cluster.settle(api.command.refuse())).rejects.toHaveProperty('data', numbers);
});

it('keeps the numbers in a stored result, a preloaded value and an optimistic update', async () => {
  const cluster = new SteppedCluster(measures);
  for (const id of ['a', 'b']) {
    const { command } = cluster.node(id).as('ann', { requestId: 'r' });
    expect(await cluster.settle(command.pick(0))).toBeNaN();
  }
  const preloaded = await cluster.settle(preload(cluster.node('a').as('ann').query.plain));
  expect([preloaded.value, parseJson(preloaded.exact ?? '')]).toEqual([NaN, NaN]);
  const page = cluster.connect('ann');
  const shown: unknown[] = [];
  page.query.patched().subscribe((value) => shown.push(value.slice(1)));
  await cluster.until(() => shown.length > 0);
  const pick = optimistic(page.command.pick, (view) =>
    view.update(page.query.patched, undefined, (value) => value.with(2, Infinity)),
  );
  await cluster.settle(pick(1));
  expect(shown).toEqual([
    [NaN, NaN],
    [NaN, Infinity],
  ]);
});

it('names NaN and Infinity for an operator', async () => {
  const cluster = new SteppedCluster(measures);
  const admin = cluster.adminOfB();
  const picked = await cluster.settle(admin.run({ name: 'pick', input: '0', user: '"ann"' }));
  const patched = await cluster.settle(admin.run({ name: 'patched', user: '"ann"' }));
  expect([picked, patched]).toEqual([{ $number: 'NaN' }, [padding, picked, picked]]);
});

it('refuses bytes in a result by their path, and undoes the command', async () => {
  const cluster = new SteppedCluster(measures);
  const { command, query } = cluster.connect('ann');
  expect(await cluster.codeOf(command.bytes())).toBe('rxraft/internal');
  expect(await cluster.codeOf(firstValueFrom(query.icon()))).toBe('rxraft/internal');
  expect(await cluster.select((db) => db.posts.count())).toBe(0);
  expect(cluster.reported).toEqual(Array(2).fill(expect.stringContaining('icon is binary data')));
});

it('takes instances, methods and events from a page', async () => {
  const cluster = new SteppedCluster(board);
  const input = [new Point(), { y: 2, save: () => null }, new URL('a:b'), new Event('click')];
  const echo = firstValueFrom(cluster.connect('ann').query.echo(input));
  expect(await cluster.settle(echo)).toEqual(JSON.parse(JSON.stringify(input)));
});
