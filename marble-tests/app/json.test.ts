/** Results and inputs on their way through JSON. */
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { firstValueFrom } from 'rxjs';
import { expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { publicError, Refused } from '../../adapters/app/wire/errors.js';
import type { AsJson } from '../../adapters/app/index.js';
import { defineApp, table } from '../../adapters/app/index.js';
import { strictJson } from '../../adapters/app/wire/json.js';
import { encodeInput } from '../../adapters/app/live/input.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const jsonOf = (value: unknown): string | undefined =>
  strictJson(value, 'the result', (text) => expect.fail(text));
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
  ['dates and missing values', { at: new Date(0), none: undefined, list: [undefined, -0] }],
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
    expect(jsonOf({ toJSON: () => value })).toBe(JSON.stringify(value));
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
  ['an invalid date', new Date(NaN)],
];

const binary: [string, unknown][] = [
  ['binary data', Uint8Array.of(7)],
  ['binary data', Buffer.from('a')],
];

it.each([...invalid, ...binary])(
  'writes %s as JSON.stringify does, with one warning',
  (kind, value) => {
    const warn = vi.fn();
    const result = { rows: [0, value, value] };
    expect(strictJson(result, 'the result', warn)).toBe(JSON.stringify(result));
    expect(warn.mock.calls).toEqual([
      [expect.stringContaining(`the result has ${kind} at rows.1,`)],
    ]);
  },
);

it('writes NaN in the data of a Refused as null, with a warning', () => {
  const warn = vi.fn();
  const error = publicError(new Refused('a', 'b', { left: NaN }), warn);
  expect(error.toJSON().data).toEqual({ left: null });
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('NaN at left, which arrives as null')],
  ]);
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

it.each([...lossy, ...withoutData, ['of the class Point', new Point()]])(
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
  for (const [kind, value] of [...lossy, ...invalid]) {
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

it("sends a page's input as JSON changes it, and warns once for each procedure", async () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const cluster = new SteppedCluster(board);
  const page = cluster.connect('ann');
  for (const [, value] of [...binary, ...withoutData]) {
    const input = { value, list: [value] };
    const arrived: unknown = JSON.parse(JSON.stringify(input));
    await cluster.settle(page.command.post(input));
    expect(await cluster.select((db) => db.posts.get('ann'))).toEqual(arrived);
    expect(await cluster.settle(firstValueFrom(page.query.echo(input)))).toEqual(arrived);
  }
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('post: the input has binary data at input.value,')],
    [expect.stringContaining('echo: the input has binary data at input.value,')],
  ]);
});

it('takes instances, methods and events from a page', async () => {
  const cluster = new SteppedCluster(board);
  const input = [new Point(), { y: 2, save: () => null }, new URL('a:b'), new Event('click')];
  const echo = firstValueFrom(cluster.connect('ann').query.echo(input));
  expect(await cluster.settle(echo)).toEqual(JSON.parse(JSON.stringify(input)));
});
