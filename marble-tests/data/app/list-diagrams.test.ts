/** When a list begins again. See timeline.ts. */
import type { Observable } from 'rxjs';
import { debounceTime, distinctUntilChanged, map, switchMap, timer } from 'rxjs';
import { describe, it } from 'vitest';
import { z } from 'zod';
import type { Paged } from '../../../adapters/data/app/client/connect.js';
import { paged } from '../../../adapters/data/app/client/connect.js';
import { openList } from '../../../adapters/data/app/client/paged.js';
import type { ContextOf, Selection } from '../../../adapters/data/app/index.js';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import { AppCluster } from '../../../adapters/tools/index.js';
import { timeline } from './timeline.js';

const Letter = z.object({ shelf: z.string(), next: z.string(), letter: z.string() });
const indexes = { byShelf: ['shelf', 'letter'], byNext: ['next', 'letter'] } as const;
const { app, command, query } = defineApp({
  user: z.string(),
  tables: {
    choice: table(z.string()),
    letters: table(Letter, { indexes }),
    capitals: table(Letter, { indexes }),
  },
});

type Select = (db: ContextOf<typeof query>['db'], choice: string) => List;
type List = Pick<Selection<z.infer<typeof Letter>>, 'page'>;

const shelves = ['abcdef', 'klmnop', 'uvwxyz', 'q', 'r'];
const byShelf: Select = (db, choice) => db.letters.byShelf(choice);

function library(select: Select) {
  return app({
    fill: command(({ db }) =>
      shelves.forEach((letters, at) => {
        for (const letter of letters) {
          const record = { shelf: `${at}`, next: `${at + 1}`, letter };
          db.letters.set(`${at}/${letter}`, record);
          db.capitals.set(`${at}/${letter}`, { ...record, letter: letter.toUpperCase() });
        }
      }),
    ),
    choose: command(z.string(), ({ db }, choice) => db.choice.set('', choice)),
    list: query(({ db, page }) => {
      const { items, hasMore, cursors } = select(db, db.choice.get('') ?? '1').page(page);
      const letters = items.map(([, { letter }]) => letter);
      return { items: letters, hasMore, cursors };
    }),
  });
}

/** The list is read on node b, in pages of two letters. */
function start(select = byShelf) {
  const cluster = new AppCluster(library(select));
  const { fill, choose } = cluster.connect('bob', ['a']).command;
  void fill();
  const api = cluster.connect('ann', ['b']);
  return { cluster, api, choose, list: paged(api.query.list, undefined, { size: 2 }) };
}

/** Each state. `…` stands for `isLoading`. */
function textsOf({ state$ }: Paged<string>, fromMs = 1000): Observable<string> {
  return timer(fromMs).pipe(
    switchMap(() => state$),
    map(
      ({ items, isLoading, refusal }) =>
        (refusal?.code ?? '') + items.join('') + (isLoading ? '…' : ''),
    ),
  );
}

function settled(list: Paged<string>): Observable<string> {
  return textsOf(list).pipe(debounceTime(1), distinctUntilChanged());
}

const first = { a: 'kl', b: 'klmn' };
const either =
  (other: Select): Select =>
  (db, choice) =>
    (choice === '1' ? byShelf : other)(db, '1');

describe.each<[string, Select, string, string]>([
  ['index values, with earlier records', byShelf, '0', 'abcd'],
  ['index values, with later records', byShelf, '2', 'uvwx'],
  ['prefix', (db, prefix) => db.letters.range({ prefix }), '2', 'uvwx'],
  ['index', either((db) => db.letters.byNext('1')), '0', 'abcd'],
  ['table', either((db) => db.capitals.byShelf('1')), '0', 'KLMN'],
  ['direction', either((db) => db.letters.byShelf('1').reverse()), '0', 'ponm'],
])('after a change of its %s', (_, select, choice, letters) => {
  const values = { ...first, c: letters.slice(0, 2), d: letters };

  it(
    'a list begins again',
    timeline(1000, ({ act, see }) => {
      const { list, choose } = start(select);
      act('--m---m', list.more);
      act('----x--', () => choose(choice));
      see('-ab-c-d', settled(list), values);
    }),
  );
});

it(
  'until its first page arrives, a list shows only what it has of the new start',
  timeline(1000, ({ act, see }) => {
    const { list, choose } = start();
    act('--0----2----3----4', choose);
    see('-a(bc)-(de)-q----r', textsOf(list), { a: 'kl', b: 'ab…', c: 'ab', d: '…', e: 'uv' });
  }),
);

it(
  'a list that fits into one page begins again, too',
  timeline(1000, ({ act, see }) => {
    const { list, choose } = start();
    act('--3-1', choose);
    see('-aq-a', settled(list), first);
  }),
);

it(
  'a list begins again if its selection has changed while the page was offline',
  timeline(10_000, ({ act, run, see }) => {
    const { cluster, list, choose } = start();
    act('-m---', list.more);
    run('--!-^', cluster, 'b');
    act('---2-', choose);
    see('ab--c', settled(list), { ...first, c: 'uv' });
  }),
);

it(
  'a list keeps its pages when a bound moves',
  timeline(1000, ({ act, see }) => {
    const { list, choose } = start((db, gt) => db.letters.byShelf('1').range({ gt }));
    act('--m---', list.more);
    act('---k-a', choose);
    see('-abc-b', settled(list), { ...first, c: 'lmn' });
  }),
);

it(
  'a refusal ends a list, unless it recovers',
  timeline(1000, ({ act, see }) => {
    const { api, list, choose } = start((db, choice) => {
      if (choice === 'x') throw new Refused('x');
      return byShelf(db, choice);
    });
    const patient = paged(api.query.list, undefined, { size: 2, recovers: true });
    act('--m----', patient.more);
    act('---x1x2', choose);
    see('-a-#', settled(list), { ...first, '#': 'x' });
    see('-abxbxc', settled(patient), { ...first, c: 'uv' });
  }),
);

it(
  'a second list begins with its first page, but that of an offline hook with those of the first',
  timeline(10_000, ({ act, run, see }) => {
    const { cluster, api, list } = start();
    const another = (): Paged<string> => paged(api.query.list, undefined, { size: 2 });
    const offline = openList<string>(api.query.list, undefined, { size: 2 }, { mayBeOld: true });
    act('-m------', list.more);
    run('---!-^--', cluster, 'b');
    act('-------m', offline.more);
    see('ab------', settled(list), first);
    see('--a-----', textsOf(another(), 20_000), first);
    see('-----a--', textsOf(another(), 40_000), first);
    see('----b--(cd)', textsOf(offline, 40_000), { ...first, c: 'klmn…', d: 'klmnop' });
  }),
);
