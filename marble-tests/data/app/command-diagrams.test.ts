/** When commands are applied, in which order, and when they fail. See timeline.ts. */
import { map } from 'rxjs';
import { it } from 'vitest';
import { disksOf, startJournal } from './journal.js';
import { timeline } from './timeline.js';

const failures = { U: 'rxraft/unavailable: unknown', N: 'rxraft/unavailable: notApplied' };

it(
  'commands wait for the first leader, and keep their order',
  timeline(100, ({ ask, see, outcome$ }) => {
    const { ann, noted$ } = startJournal();
    ask('xyz------', ann.command.note);
    see('----(xyz)', outcome$);
    see('----(xyz)', noted$);
  }),
);

it(
  'a command resolves and shows only when a majority has stored it',
  timeline(10, ({ ask, see, outcome$ }) => {
    const { ann, noted$ } = startJournal({ writeMs: { a: 10, b: 40, c: 90 } });
    ask('1s x----', ann.command.note);
    see('1s ----x', outcome$);
    see('1s ----x', noted$);
  }),
);

it(
  'a command that fails writes nothing, and holds up no later one',
  timeline(1000, ({ ask, see, outcome$ }) => {
    const { ann, noted$ } = startJournal();
    ask('-(xRyEz)', ann.command.note);
    see('-(xRyEz)', outcome$, { R: 'no: notApplied', E: 'rxraft/internal: notApplied' });
    see('-(xyz)--', noted$);
  }),
);

it(
  'a page leaves a leader that is cut off during a command, which is applied once',
  timeline(1000, ({ ask, cut, see, outcome$ }) => {
    const { cluster, noted$ } = startJournal(disksOf(10));
    const { note } = cluster.connect('ann').command;
    ask('-x------', note);
    cut('- 5ms a-', cluster);
    ask('- 5ms y-', note);
    see('-x--y---', noted$);
    see('----(xy)', outcome$);
  }),
);

it(
  'the commands of the server keep their order through two failovers',
  timeline(1000, ({ ask, cut, see, outcome$ }) => {
    const { cluster, noted$ } = startJournal(disksOf(10));
    cut('--a-----.-b-.-', cluster);
    ask('-u(vwx)---y--z', cluster.node('c').as('ann').command.note);
    see('-u(vwx)---y--z', outcome$);
    see('-u(vwx)-----yz', noted$);
  }),
);

it(
  'an offline page keeps its values, and then sends its commands in order',
  timeline(1000, ({ ask, cut, see, outcome$ }) => {
    const { cluster, ann } = startJournal();
    cut('--b------.---', cluster);
    ask('-x----yz-----', ann.command.note);
    see('-x-------(yz)', outcome$);
    see('.x-------Z---', ann.query.text(), { Z: 'xyz' });
  }),
);

it(
  'a command fails after 30 seconds, as notApplied only if the page never sent it',
  timeline(1000, ({ ask, cut, see, outcome$ }) => {
    const { cluster } = startJournal();
    cut('-a----------------', cluster);
    ask('-x----y-----------', cluster.connect('ann', ['a']).command.note);
    see('------- 24s U----N', outcome$, failures);
  }),
);

it(
  'a command that has failed as notApplied is not sent when the node is back',
  timeline(1000, ({ ask, cut, see, outcome$ }) => {
    const { cluster, ann, noted$ } = startJournal();
    cut('-b----- 29s -.-------', cluster);
    ask('------x 29s --------y', ann.command.note);
    see('------- 29s N-------y', outcome$, failures);
    see('------- 29s --------y', noted$);
  }),
);

it(
  'a node finishes the commands of the server before it stops',
  timeline(10, ({ ask, run, see, outcome$ }) => {
    const { cluster } = startJournal({ ids: ['b'], ...disksOf(20) });
    ask('1s (xy)-----------', cluster.node('b').as('ann').command.note);
    run('1s !--------^-----', cluster);
    ask('1s ---------- 2s r', () => cluster.node('b').read((db) => db.texts.get('ann')));
    see('1s --(xy)---- 2s A', outcome$, { A: 'xy' });
  }),
);

it(
  'changes$ emits each change in order, also those that its node gets late',
  timeline(1000, ({ act, cut, see }) => {
    const { cluster, ann } = startJournal();
    const last$ = cluster
      .node('c')
      .changes$('texts')
      .pipe(map(({ after }) => after?.at(-1)));
    cut('--c--.-----', cluster);
    act('-w-xy-----z', ann.command.note);
    see('-w---(xy)-z', last$);
  }),
);

it(
  'a read on a node that is behind waits for all earlier commands',
  timeline(1000, ({ act, ask, cut, see, outcome$ }) => {
    const { cluster, ann } = startJournal();
    cut('-c---.', cluster);
    act('--x---', ann.command.note);
    ask('---r--', () => cluster.node('c').read((db) => db.texts.get('ann')));
    see('-----x', outcome$);
  }),
);
