/** What live queries and connections show, and when. See timeline.ts. */
import type { Observable } from 'rxjs';
import { distinctUntilChanged, filter, map, merge, of } from 'rxjs';
import { it } from 'vitest';
import { paged } from '../../../adapters/data/app/client/connect.js';
import { whileLeader } from '../../../adapters/node/recipes/index.js';
import { AppCluster } from '../../../adapters/tools/index.js';
import { startJournal } from './journal.js';
import { ann, notes } from './notes.js';
import { timeline } from './timeline.js';
import { tracker } from './tracker.js';

const statuses = { c: 'connecting', l: 'live', r: 'reconnecting', x: 'closed' };
const statusOf = (page: { status$: Observable<{ type: string }> }): Observable<string> =>
  page.status$.pipe(map(({ type }) => type));

it(
  'a query emits only when its result has changed',
  timeline(1000, ({ act, see }) => {
    const { cluster, ann } = startJournal();
    act('-x-x---y', ann.command.note);
    act('-----z--', cluster.connect('bob').command.note);
    see('.x-----y', ann.query.last());
  }),
);

it(
  'a page on a slow follower shows its write before the command resolves',
  timeline(10, ({ ask, see, outcome$ }) => {
    const { ann } = startJournal({ writeMs: { b: 50 } });
    const shown$ = ann.query.text().pipe(
      filter(Boolean),
      map((text) => `shows ${text}`),
    );
    ask('1s --x--------', ann.command.note);
    see('1s -------(Sx)', merge(outcome$, shown$), { S: 'shows x' });
  }),
);

it(
  'queries move together and never back, also if their page tries a node that is behind',
  timeline(1000, ({ act, ask, cut, see, outcome$ }) => {
    const cluster = new AppCluster(notes);
    const { command, query } = cluster.connect(ann, ['b', 'c', 'a']);
    const counts$ = merge(query.count('left'), query.count('right')).pipe(
      map((count) => String(count)),
    );
    cut('-----c------------', cluster);
    act('-----------d------', () => cluster.node('a').disconnect(ann));
    ask('-----A-----B------', () => command.add());
    see('(00)-(11A)---(22B)', merge(outcome$, counts$), { A: 1, B: 2 });
  }),
);

it(
  'the first value of a query has all earlier commands, also on a node that is behind',
  timeline(100, ({ act, ask, see, outcome$ }) => {
    const { cluster, ann } = startJournal({ writeMs: { c: 500 } });
    const { query } = cluster.connect('ann', ['c']);
    act('3s x-----', ann.command.note);
    ask('3s -s----', () => query.text());
    see('3s -----x', outcome$);
  }),
);

it(
  'a later subscriber of a query gets the current value, and never an outdated one',
  timeline(100, ({ act, see }) => {
    const { cluster, ann } = startJournal({ writeMs: { c: 500 } });
    const { query } = cluster.connect('ann', ['c']);
    act('3s -----x-----------', ann.command.note);
    see('3s (^.)------x------', query.text());
    see('3s ------^---x------', query.text());
    see('3s -------------(^x)', query.text());
  }),
);

it(
  'a page that was offline gets only the newest value',
  timeline(1000, ({ act, cut, see }) => {
    const { cluster, ann } = startJournal();
    cut('--b----.', cluster);
    act('-w-xyz--', cluster.connect('ann', ['a']).command.note);
    see('.w-----z', ann.query.last());
  }),
);

it(
  'the status follows the connection',
  timeline(1000, ({ act, cut, see }) => {
    const { cluster } = startJournal();
    const page = cluster.connect('ann', ['c', 'a']);
    cut('-----c--------', cluster);
    act('-------------x', page.close);
    see('(cl)---(rl)--x', statusOf(page), statuses);
  }),
);

it(
  'disconnect ends the connections of one user on all nodes, each time',
  timeline(1000, ({ act, see }) => {
    const { connect, node } = startJournal().cluster;
    act('-----d-----d---', () => node('b').disconnect('ann'));
    see('(cl)-(rl)--(rl)', statusOf(connect('ann', ['a'])), statuses);
    see('(cl)-(rl)--(rl)', statusOf(connect('ann', ['c'])), statuses);
    see('(cl)-----------', statusOf(connect('bob', ['c'])), statuses);
  }),
);

it(
  'a user who loses a right gets no later value of a shared query, and no command',
  timeline(1000, ({ act, ask, see, outcome$ }) => {
    const { connect, node } = new AppCluster(tracker);
    const [own, other] = [connect(ann, ['b']), connect({ name: 'eve' }, ['b'])];
    const secret = [['x', { rank: 1, title: 'the card x' }]];
    act('--b----', () => node('a').command.setRole(['ann', 'banned']));
    act('---x---', () => other.command.cards.put({ x: 1 }));
    see('0-#    ', own.query.cards.all(), { 0: [], '#': 'forbidden' });
    see('0--x---', other.query.cards.all(), { 0: [], x: secret });
    ask('-----q-', () => own.query.cards.all());
    ask('------c', () => own.command.cards.put({}));
    see('-----FF', outcome$, { F: 'forbidden: notApplied' });
  }),
);

it(
  'a paged list has no gap and no repeat while records move between its pages',
  timeline(1000, ({ act, ask, cut, see, outcome$ }) => {
    const cluster = new AppCluster(tracker);
    const { command, query } = cluster.connect(ann, ['b']);
    const { state$, more } = paged(query.cards.list, false, { size: 2 });
    const list$ = state$.pipe(
      map(({ items, hasMore }) => items.join('') + (hasMore ? '…' : '')),
      distinctUntilChanged(),
    );
    const lists = { A: 'uv…', B: 'uvwx…', C: 'vwux…', D: 'xvu…', E: 'xvuy' };
    act('p-----------', () => command.cards.put({ u: 1, v: 2, w: 3, x: 4, y: 5 }));
    ask('-s----------', () => list$.pipe(filter((list) => /\w/.test(list))));
    act('---m-------m', more);
    act('-----p------', () => command.cards.put({ u: 3.5 }));
    cut('-------a----', cluster);
    act('---------p--', () => command.cards.put({ x: 0, w: null }));
    see('-A-B-C---D-E', outcome$, lists);
  }),
);

it(
  'whileLeader runs on the node that leads',
  timeline(1000, ({ cut, see }) => {
    const { cluster } = startJournal();
    const leaders = cluster.ids.map((id) => whileLeader(cluster.node(id), () => of(id)));
    cut('---a', cluster);
    see('a--b', merge(...leaders));
  }),
);

it(
  'a page returns to its node after a restart',
  timeline(1000, ({ act, run, see }) => {
    const { cluster, ann } = startJournal();
    run('--!^------', cluster, 'b');
    act('-x-------y', ann.command.note);
    see('.x-------y', ann.query.last());
  }),
);
