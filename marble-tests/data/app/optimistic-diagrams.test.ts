/** When an optimistic update shows, and when it is taken back. See timeline.ts. */
import { filter, switchMap, timer } from 'rxjs';
import { it } from 'vitest';
import { optimistic } from '../../../adapters/data/app/client/connect.js';
import { disksOf, startJournal } from './journal.js';
import { timeline } from './timeline.js';

/** Each write to a disk takes 40 ms. The page subscribes after a second. */
function start() {
  const { cluster, ann } = startJournal(disksOf(40));
  const note = optimistic(ann.command.note, (view, letter) =>
    view.update(ann.query.text, undefined, (text) => text + letter),
  );
  return { cluster, note, text$: timer(1000).pipe(switchMap(() => ann.query.text())) };
}

it(
  'an update shows at once, and its commit changes nothing',
  timeline(10, ({ ask, see, outcome$ }) => {
    const { note, text$ } = start();
    ask('1s --x----', note);
    see('1s .-x----', text$);
    see('1s ------x', outcome$);
  }),
);

it(
  'an update stays on top of the changes of others',
  timeline(10, ({ act, ask, see, outcome$ }) => {
    const { cluster, note, text$ } = start();
    const stored$ = cluster.connect('ann', ['b']).query.text().pipe(filter(Boolean));
    act('1s --o--------', cluster.connect('ann', ['c']).command.note);
    ask('1s ---x-------', note);
    see('1s .--x----B--', text$, { B: 'ox' });
    see('1s --------o-B', stored$, { B: 'ox' });
    see('1s ----------x', outcome$);
  }),
);

it(
  'a refusal takes back only its own update',
  timeline(10, ({ ask, see, outcome$ }) => {
    const { note, text$ } = start();
    ask('1s --Rx-------', note);
    see('1s .-RB--x----', text$, { B: 'Rx' });
    see('1s ------R---x', outcome$, { R: 'no: notApplied' });
  }),
);

it(
  'an update neither flickers nor doubles in a failover',
  timeline(1000, ({ ask, cut, see, outcome$ }) => {
    const { cluster, note, text$ } = start();
    cut('--a', cluster);
    ask('--x', note);
    see('-.x', text$);
    see('--x', outcome$);
  }),
);

it(
  'an update is taken back at the timeout of its command',
  timeline(1000, ({ ask, cut, see, outcome$ }) => {
    const { cluster, note, text$ } = start();
    cut('--b------', cluster);
    ask('--x------', note);
    see('-.x 29s .', text$);
    see('--- 29s U', outcome$, { U: 'rxraft/unavailable: unknown' });
  }),
);
