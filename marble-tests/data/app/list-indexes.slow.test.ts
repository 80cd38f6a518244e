/** Indexes with an entry for each element of a list. */
import * as fc from 'fast-check';
import { expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import type { Database, ReadOnlyDatabase } from '../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { AppCluster } from '../../../adapters/tools/testing/app-cluster.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const Card = z.object({
  board: z.string(),
  tags: z.string().array().optional(),
  rank: z.number(),
});
type Card = z.infer<typeof Card>;
const tables = {
  cards: table(Card, {
    indexes: { byTag: ['board', { each: 'tags' }, 'rank'] },
  }),
  people: table(z.object({ mails: z.string().nullable().array() }), {
    indexes: { byMail: { unique: [{ each: 'mails' }] } },
  }),
};
type Work = (db: Database<typeof tables>) => unknown;

const card = (tags: string[], board = 'x'): Card => ({ board, tags, rank: 0 });
const many = (count: number) => card(upTo(count).map(String));

function start(first: object = tables) {
  let work: Work;
  const programOf = (given: typeof tables) => {
    const { command, query, app } = defineApp({
      user: z.string(),
      tables: given,
    });
    return app({
      run: command.internal(({ db }) => void work(db)),
      last: query(({ db }) => db.cards.byTag('x').range({ prefix: 'a' }).reverse().take(1).keys()),
    });
  };
  const cluster = new SteppedCluster(programOf(first as typeof tables));
  const run = (next: Work) => {
    work = next;
    return cluster.codeOf(cluster.node('b').command.run());
  };
  return { cluster, run, deploy: () => cluster.deploy(programOf(tables)) };
}

it('a selection has each record once, in a command and after it', async () => {
  const tag = fc.constantFrom('', 'a', 'aa', 'ab', 'b', 'ba', 'ä');
  const row = fc.record(
    {
      board: fc.constantFrom('x', 'x', 'y'),
      tags: fc.option(fc.array(tag, { maxLength: 5 }), { nil: undefined }),
      rank: fc.nat(2),
    },
    { noNullPrototype: true },
  );
  const step = fc.tuple(fc.nat(9).map(String), fc.option(row), tag, fc.boolean(), fc.boolean());
  const { cluster, run } = start();
  const model = new Map<string, Card>();
  for (const [key, record, text, isExact, isReversed] of await fc.sample(step, {
    numRuns: 150,
  })) {
    if (record) model.set(key, record);
    else model.delete(key);
    const places = [...model].flatMap(([id, { board, tags = [], rank }]) => {
      const [lowest] = tags
        .filter((each) => (isExact ? each === text : each.startsWith(text)))
        .sort();
      return board === 'x' && lowest !== undefined ? `${lowest} ${rank}${id}` : [];
    });
    const expected = places.sort().map((place) => place.slice(-1));
    if (isReversed) expected.reverse();
    const check = ({ cards }: ReadOnlyDatabase<typeof tables>) => {
      const forwards = isExact
        ? cards.byTag('x', text)
        : cards.byTag('x').range({ prefix: text, all: true });
      const found = isReversed ? forwards.reverse() : forwards;
      expect([found.keys(), found.count(), found.take(2).keys()]).toEqual([
        expected,
        expected.length,
        expected.slice(0, 2),
      ]);
      found
        .entries()
        .forEach((entry, at) =>
          expect(found.after(...entry).keys()).toEqual(expected.slice(at + 1)),
        );
      const pages = [found.page({ size: 2 })];
      for (const { hasMore, cursors } of pages) {
        if (hasMore) pages.push(found.page({ size: 2, after: cursors.end ?? '' }));
      }
      expect(pages.flatMap(({ items }) => items.map(([id]) => id))).toEqual(expected);
    };
    await run((db) => {
      if (record) db.cards.set(key, record);
      else db.cards.delete(key);
      check(db);
    });
    await cluster.select(check);
  }
  expect(cluster.reported).toEqual([]);
});

it('a live query follows an element beyond the entries that it has read', async () => {
  const { cluster, run } = start();
  const seen: string[] = [];
  cluster
    .connect('ann')
    .query.last()
    .subscribe((keys) => seen.push(...keys));
  for (const [key = '', ...tags] of [
    ['1', 'am'],
    ['2', 'az'],
    ['2', 'az', 'aa'],
    ['2', 'az'],
  ]) {
    await run((db) => db.cards.set(key, card(tags)));
    await cluster.pass(200);
  }
  expect(seen).toEqual(['1', '2', '1', '2']);
});

it('in a unique index, an element belongs to one record', async () => {
  const { run } = start();
  const set = (key: string, ...mails: (string | null)[]) =>
    run((db) => db.people.set(key, { mails }));
  expect(await set('ann', 'a', 'b', 'a', null)).toBe('done');
  expect(await set('bob', 'c', 'b')).toBe('duplicate');
  expect(await set('ann', 'c', 'a', null)).toBe('done');
  expect(await set('bob', 'b', null)).toBe('done');
});

it.each<[RegExp, Work]>([
  [/1000 entries .* cards.byTag: shorten the list tags/, (db) => db.cards.set('1', many(1001))],
  [/256 bytes/, (db) => db.cards.set('1', { ...many(900), board: 'x'.repeat(900_000) })],
  [/20000 entries/, (db) => upTo(21).forEach((at) => db.cards.set(String(at), many(1000)))],
])('writes nothing beyond the limit %s', async (message, work) => {
  const { cluster, run } = start();
  expect(await run(work)).toBe('rxraft/limit');
  expect(cluster.reported).toEqual([expect.stringMatching(message)]);
  expect(await cluster.select((db) => db.cards.count() + db.cards.byTag().count())).toBe(0);
});

it('a new index has all of a list beyond the limit, which only must not grow', async () => {
  const { cluster, run, deploy } = start({ cards: table(Card) });
  await run((db) => db.cards.set('1', many(21_000)));
  await deploy();
  expect(await cluster.select((db) => db.cards.byTag('x', '20999').keys())).toEqual(['1']);
  expect(await run((db) => db.cards.set('1', many(21_001)))).toBe('rxraft/limit');
  expect(await run((db) => db.cards.set('1', many(20_999)))).toBe('done');
  expect(await run((db) => db.cards.delete('1'))).toBe('done');
});

it('an index names one list', () => {
  const cards = table(Card, {
    indexes: { byBoth: [{ each: 'tags' }, { each: 'tags' }] },
  });
  const program = defineApp({ user: z.string(), tables: { cards } }).app({});
  expect(() => new AppCluster(program)).toThrow(/byBoth.*at most one list/);
  // @ts-expect-error It is no list.
  table(Card, { indexes: { byRank: [{ each: 'rank' }] } });
  // @ts-expect-error A list needs `each`.
  table(Card, { indexes: { byTag: ['tags'] } });
  expectTypeOf<Database<typeof tables>['people']['byMail']>().toBeCallableWith('a');
});
