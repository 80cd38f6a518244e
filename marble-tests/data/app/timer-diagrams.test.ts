/** When timers and crons fire, and in which order. See timeline.ts. */
import { asyncScheduler } from 'rxjs';
import { it } from 'vitest';
import { z } from 'zod';
import { cron } from '../../../adapters/data/app/index.js';
import { app, command, disksOf, procedures, startJournal } from './journal.js';
import { timeline } from './timeline.js';

const [minute, hour] = [60_000, 3_600_000];
const booleans = { T: true, F: false };

/** Each firing notes its `cronTime` as one digit, counted in `unitMs`. */
function every(expression: string, unitMs: number) {
  const tick = command.internal(({ db, cronTime = NaN }) => {
    db.texts.set('ann', `${db.texts.get('ann') ?? ''}${cronTime / unitMs}`);
  });
  return app({ ...procedures, tick: cron(expression, tick) });
}

it(
  'timers run for their user in the order of their times',
  timeline(1000, ({ act, see }) => {
    const { plan, noted$ } = startJournal();
    act('-x------', plan({ afterMs: 6000 }));
    act('--y-----', plan({ at: 5000 }));
    act('---z----', plan({}));
    see('---z-y-x', noted$);
  }),
);

it(
  'timers of one time run in the order in which they were set',
  timeline(1000, ({ act, see }) => {
    const { plan, noted$ } = startJournal(disksOf(5));
    act('-p------------------', () => plan({ at: 4000 })('zyxwvutsrqpo'));
    act('--ba----------------', plan({ at: 4000 }));
    see('----(zyxwvutsrqpoba)', noted$);
  }),
);

it(
  'a timer replaces the one with its key',
  timeline(1000, ({ act, see }) => {
    const { plan, noted$ } = startJournal(disksOf(5));
    act('-x-y----', plan({ afterMs: 4000, key: 'k' }));
    see('-------y', noted$);
  }),
);

it(
  'cancel removes the timer with its key, unless that has run',
  timeline(1000, ({ act, ask, see, outcome$ }) => {
    const { ann, plan, noted$ } = startJournal(disksOf(5));
    act('-xy------', (key) => plan({ afterMs: 4000, key })(key));
    ask('---x----y', ann.command.cancel);
    see('---T----F', outcome$, booleans);
    see('------y--', noted$);
  }),
);

it(
  'a timer sets itself again under its own key',
  timeline(1000, ({ act, see }) => {
    const countDown = command(z.coerce.number(), ({ db, user, schedule }, left) => {
      db.texts.set(user, `${db.texts.get(user) ?? ''}${left}`);
      if (left > 1) schedule({ afterMs: 2000, key: 'k' }, 'countDown', left - 1);
    });
    const { plan, noted$ } = startJournal(disksOf(5), app({ ...procedures, countDown }));
    act('-3----', plan({ key: 'k' }, 'countDown'));
    see('-3-2-1', noted$);
  }),
);

it(
  'an overdue timer cancels the next one, or sets one before it',
  timeline(1000, ({ act, see }) => {
    const insert = command(z.string(), ({ schedule }, letter) =>
      schedule({ at: 4 }, 'note', letter),
    );
    const overdue = command(z.string(), ({ schedule }) => {
      schedule({ at: 1 }, 'cancel', 'k');
      schedule({ at: 2, key: 'k' }, 'note', 'x');
      schedule({ at: 3 }, 'insert', 'y');
      schedule({ at: 5 }, 'note', 'z');
    });
    const { plan, noted$ } = startJournal(disksOf(5), app({ ...procedures, insert, overdue }));
    act('-p---', plan({}, 'overdue'));
    see('-(yz)', noted$);
  }),
);

it(
  'a timer takes effect once if its leader is cut off while it commits',
  timeline(1000, ({ act, cut, see }) => {
    const { cluster, plan, noted$ } = startJournal(disksOf(10));
    act('-xy----------', plan({ afterMs: 3000 }));
    cut('---- 5ms a--.', cluster);
    see('----xy-------', noted$);
  }),
);

it(
  'timers that were due during a downtime run after it, and later ones on time',
  timeline(1000, ({ act, run, see }) => {
    const { cluster, plan, noted$ } = startJournal();
    act('-xy-----------', plan({ afterMs: 3000 }));
    act('--z-----------', plan({ at: 13_000 }));
    run('---!--^-------', cluster);
    see('-------(^xy)-z', noted$);
  }),
);

it(
  'a timer that throws is repeated until a deploy corrects it, and one that refuses ends',
  timeline(1000, ({ act, run, see }) => {
    const { cluster, plan, noted$, report$ } = startJournal(disksOf(5));
    const note = command(z.string(), ({ db, user }, letter) =>
      db.texts.set(user, (db.texts.get(user) ?? '') + letter),
    );
    const report = (attempt: number) => `command note (attempt ${attempt} of 20): broken`;
    act('-(ERx)---------', plan({}));
    see('-12-3----------', report$, { 1: report(1), 2: report(2), 3: report(3) });
    run('-----!^--------', cluster, 'abc', app({ ...procedures, note }));
    see('-x---!         ', noted$);
    see('----------(^xE)', noted$);
  }),
);

it(
  'a clock that goes back delays a timer by its error, and repeats none',
  timeline(1000, ({ act, see }) => {
    let errorMs = 0;
    const { plan, noted$ } = startJournal({ now: () => asyncScheduler.now() + errorMs });
    act('-x-y------', plan({ afterMs: 3000 }));
    act('-----b----', () => (errorMs = -3000));
    see('----x----y', noted$);
  }),
);

it(
  'a cron fires once at each of its times, through a failover and a restart',
  timeline(1000, ({ cut, run, see }) => {
    const { cluster, noted$ } = startJournal(disksOf(10), every('*/8 * * * * *', 8000));
    cut('--------a.----------------', cluster);
    run('----------!^--------------', cluster);
    see('--------1-!               ', noted$);
    see('------------(^1)2-------3!', noted$);
  }),
);

it(
  'a command starts, replaces and cancels a cron',
  timeline(1000, ({ act, see }) => {
    const { ann, plan, noted$ } = startJournal();
    act('-x---------------', plan({ cron: '*/2 * * * * *', key: 'k' }));
    act('-----y-----------', plan({ cron: '*/3 * * * * *', key: 'k' }));
    act('----------k------', ann.command.cancel);
    see('--x-x-y--y------!', noted$);
  }),
);

it(
  'after a downtime, the first missed firing runs, and those of the last five minutes',
  timeline(1000, ({ act, run, see }) => {
    let now = 0;
    const { cluster, noted$ } = startJournal({ now: () => now }, every('*/2 * * * *', 2 * minute));
    run('-!-^--------', cluster);
    act('--9---------', (firing) => (now = Number(firing) * 2 * minute));
    see('----(^1789)!', noted$);
  }),
);

it(
  'a leader whose clock is behind repeats no firing',
  timeline(1000, ({ act, run, see }) => {
    let now = 0;
    const { cluster, noted$ } = startJournal({ now: () => now }, every('@hourly', hour));
    act('-h--------h--', () => cluster.advance(hour));
    act('--------m----', () => cluster.advance(minute));
    act('---b---------', () => (now -= minute));
    run('---!^--------', cluster, 'abc', every('0 * * * *', hour));
    see('-1-!         ', noted$);
    see('-----(^1)-2-!', noted$);
  }),
);

it(
  'a firing waits while a program without its cron leads',
  timeline(1000, ({ act, run, see }) => {
    const { cluster, noted$ } = startJournal({}, every('@hourly', hour));
    act('-t------------', () => cluster.advance(59 * minute));
    run('--!^----------', cluster, 'abc', app(procedures));
    act('-----t--------', () => cluster.advance(10 * minute));
    see('----^--!      ', noted$);
    run('-------!^-----', cluster);
    see('---------(^1)!', noted$);
  }),
);
