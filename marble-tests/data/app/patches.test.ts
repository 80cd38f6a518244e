/** Differences of values, and what the subscribers of a page make of them. */
import * as fc from 'fast-check';
import { concat, firstValueFrom, from, of, startWith, switchMap, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { connect, preload } from '../../../adapters/data/app/client/connect.js';
import { copyOf, reuse } from '../../../adapters/data/app/client/identity.js';
import { applyPatch, diff } from '../../../adapters/data/app/wire/patch.js';
import { freeze } from '../../../adapters/codec/freeze.js';
import { seen } from './slow-link.js';
import type { tracker } from './tracker.js';
import { started } from './tracker.js';

const viaJson = <T>(value: T): T => freeze(JSON.parse(JSON.stringify(value)) as T);

const { alike } = fc.letrec((tie) => ({
  alike: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(0, 1, '', 'id', null),
    fc.array(tie('alike'), { maxLength: 5 }),
    fc.dictionary(
      fc.constantFrom('id', 'a', '0', '7', '__proto__', 'toJSON', 'length'),
      tie('alike'),
      { maxKeys: 4 },
    ),
  ),
}));

it.each([
  ['any two JSON values', fc.jsonValue()],
  ['values with many equal parts', alike],
])('a patch gives the very text of the new value: %s', async (_, values) => {
  let patches = 0;
  const property = fc.property(values.map(viaJson), values.map(viaJson), (first, second) => {
    for (const [old, fresh] of [
      [first, second],
      [
        [first, 1, second],
        [second, first, first],
      ],
    ]) {
      const patch = viaJson(diff(old, fresh));
      if (patch) expect(JSON.stringify(applyPatch(old, patch))).toBe(JSON.stringify(fresh));
      expect(JSON.stringify(reuse(old, fresh))).toBe(JSON.stringify(fresh));
      patches += Number(patch !== null);
    }
  });
  await fc.assert(property, { numRuns: 1000 });
  expect(patches).toBeGreaterThan(1000);
});

it.each([
  ['changed', { c250: 250.5 }],
  ['inserted', { fresh: 100.5 }],
  ['moved', { c3: 400.5 }],
  ['deleted', { c77: null }],
])('one %s card of 500 is a short frame, and a whole one for plain pages', async (_, change) => {
  const { cluster, put } = await started(500);
  const [patched, plain] = [true, false].map((patches) => {
    const [socket, texts] = [cluster.socket(), [] as string[]];
    const frames = [
      { type: 'hello', page: 'p', attempt: 0, patches },
      { type: 'subscribe', name: 'cards.all' },
    ];
    socket.on('open', () =>
      frames
        .slice(patches ? 0 : 1)
        .forEach((frame, id) => socket.send(JSON.stringify({ id, ...frame }))),
    );
    socket.on('message', (data: Buffer) => texts.push(String(data)));
    return texts;
  });
  await cluster.pass(500);
  await put(change);
  expect(patched?.at(-1)).toMatch(/^\{"id":1,"type":"next","patch":.{1,120}$/);
  expect(JSON.parse(plain?.at(-1) ?? '')).toMatchObject({
    value: await cluster.select((db) => db.cards.byRank().entries()),
  });
});

describe('a subscriber', () => {
  it('gets the same objects for unchanged rows, also after a reconnect', async () => {
    const { cluster, put, api } = await started(20);
    const values = seen(api.query.cards.all()) as unknown[][];
    await cluster.pass(100);
    await put({ c0: 30 });
    cluster.cut$.next(['b']);
    await put({ c1: 31 });
    await cluster.pass(8000);
    expect(values.map((rows) => rows.filter((row) => values[0]?.includes(row)).length)).toEqual([
      20, 19, 18,
    ]);
  });

  it('may change its value in place', async () => {
    const { cluster, put, api } = await started(20);
    const texts: string[] = [];
    api.query.cards.all().subscribe((rows) => {
      texts.push(JSON.stringify(rows));
      for (const [, card] of rows.reverse().splice(5)) Object.assign(card, { rank: 0, rows });
    });
    const others = seen(api.query.cards.all());
    await cluster.pass(100);
    await put({ c7: 30 });
    expect(texts).toEqual(others.map((each) => JSON.stringify(each)));
    expect(others[1]).toEqual(await cluster.select((db) => db.cards.byRank().entries()));
  });

  it.each<[string, (row: object) => unknown]>([
    ['a Map for an empty object', (row) => Object.assign(row, { votes: new Map([['ann', 1]]) })],
    ['a class', (row) => Reflect.setPrototypeOf(row, Error.prototype)],
  ])('gets a plain row again after it gave the last one %s', (_, change) => {
    const [row, copies] = [{ votes: {} }, new WeakMap<object, unknown>()];
    change(copyOf(row, copies) as object);
    expect(copyOf(row, copies)).toStrictEqual({ votes: {} });
  });

  it('shares an equal subscription, and begins with all that was committed', async () => {
    const { cluster, put } = await started(0, { userLimits: { subscriptions: 1 } });
    const page = cluster.page({ delayMs: 300 });
    const first = seen(page.query('cards.keys', undefined));
    await cluster.pass(3000);
    await put({ a: 1 });
    expect(first).toEqual([[]]);
    expect(await cluster.settle(firstValueFrom(page.query('cards.keys', undefined)))).toEqual([
      'a',
    ]);
    await put({ b: 2 });
    await cluster.pass(1000);
    expect(first).toEqual([[], ['a'], ['a', 'b']]);
  });
});

it('a query function is a value for from, but a scheduler for of and startWith', async () => {
  const { cluster, api } = await started(1);
  const { keys } = api.query.cards;
  const choice$ = from([keys]);
  const forms = [choice$, concat(from([keys]), choice$), of(keys), choice$.pipe(startWith(keys))];
  const values = forms.map((query$) => seen(query$.pipe(switchMap((query) => query()))));
  await cluster.pass(100);
  expect(values).toEqual([[['c0']], [['c0']], [], []]);
});

it('a server render has an idle client, and preloads for a user', async () => {
  const { cluster, setRole } = await started(3);
  const idle = connect<typeof tracker>('/live');
  expect(await firstValueFrom(idle.query.cards.all().pipe(toArray()))).toEqual([]);
  await expect(idle.command.cards.put({})).rejects.toThrow('ws://localhost');
  await expect(preload(idle.query.cards.all)).rejects.toThrow('node.as(user)');
  const { list } = cluster.node('b').as({ name: 'ann' }).query.cards;
  expect(await cluster.settle(preload(list, true, { size: 2 }))).toMatchObject({
    name: 'cards.list',
    input: true,
    value: { items: ['c2', 'c1'], hasMore: true },
  });
  await setRole('ann', 'banned');
  expect(await cluster.codeOf(preload(list, true))).toBe('forbidden');
});

it('a later subscriber does not get a refusal from before its time', async () => {
  const { cluster, setRole } = await started();
  const page = cluster.page({ delayMs: 300 });
  const first = seen(page.query('cards.all', undefined));
  await cluster.pass(3000);
  for (const role of ['banned', 'admin']) await setRole('ann', role);
  const second = seen(page.query('cards.all', undefined));
  await cluster.pass(3000);
  expect([first, second]).toEqual([[[], 'forbidden'], [[]]]);
});
