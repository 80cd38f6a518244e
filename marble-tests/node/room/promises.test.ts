/** The promises of a room. A frame is a second: `group.ts` explains the letters. */
import { catchError, map, of, switchMap, timer } from 'rxjs';
import { describe, it } from 'vitest';
import { story } from './group.js';

describe('joining', () => {
  it(
    'the founder leads at once, and a newcomer votes within a second',
    story(({ member, shows }) => {
      const a = member('a', 'C2---');
      const b = member('b', '--^3-');
      shows(a.answer$, '     -2---');
      shows(b.state$, '      --25-');
      shows(b.answer$, '     ---5-');
      shows(a.members$, '    p-q--', { p: 'A', q: 'AB' });
    }),
  );

  it(
    'no member founds a room because the others are silent',
    story(({ member, shows }) => {
      const a = member('a', '^1---------------');
      const b = member('b', '^----------------');
      member('c', '          ---------------C-');
      shows(a.answer$, '     -----------n-----', { n: 'NotLeader' });
      shows(b.phase$, '      j--------------r-');
      shows(b.state$, '      ---------------0-');
    }),
  );

  it(
    'five members vote, and the others dispatch and read as learners',
    story(({ member, members, shows }) => {
      const a = member('a', 'C---');
      members('bcdef', '     -^--');
      const g = member('g', '-^4r');
      shows(g.answer$, '     --44');
      shows(a.members$, '    pq--', { p: 'A', q: 'ABCDEfg' });
    }),
  );

  it(
    'create has no effect on a store with data',
    story(({ member, shows }) => {
      const a = member('a', 'C--!-C-');
      const b = member('b', '-^3----');
      member('c', '          -^-----');
      shows(a.state$, '      0-3--3-');
      shows(b.hasRival$, '   -f-----');
    }),
  );

  it(
    'a member keeps its id and its data when it returns',
    story(({ member, shows }) => {
      const a = member('a', '            C2!^3');
      shows(a.answer$, '                 -2--5');
      shows(a.id$.pipe(map(() => 'i')), 'i----');
    }),
  );

  it(
    "an empty store is a new member, and can't outvote an acknowledged command",
    story(({ member, shows }) => {
      member('a', '          C2-4!--------------^----');
      member('b', '          ^---!w^-----------------');
      const c = member('c', '^-!---^r---------------r');
      shows(c.answer$, '     -----------------n-----6', { n: 'NotLeader' });
    }),
  );

  it(
    'a page with another initial state is refused, and the room goes on',
    story(({ member, shows }) => {
      const a = member('a', 'C-1');
      const b = member('b', '-^-', { initialState: 100 });
      shows(b.end$, '        -e-', { e: 'ConfigError' });
      shows(a.members$, '    A--');
      shows(a.answer$, '     --1');
    }),
  );

  it(
    'rooms of other names share the relay',
    story(({ member, shows }) => {
      const a = member('a', 'C1-');
      const b = member('b', 'C2-', { name: 'other' });
      const c = member('c', '--^', { name: 'other' });
      shows(a.members$, '    A--');
      shows(b.hasRival$, '   f--');
      shows(c.state$, '      --2');
    }),
  );

  it(
    'two rooms of one name refuse each other, and say so',
    story(
      ({ member, shows }) => {
        const a = member('a', 'C1-r-----');
        const b = member('b', '--F2!----');
        shows(a.answer$, '     -1-1-----');
        shows(b.answer$, '     ---2-----');
        shows(a.members$, '    A--------');
        shows(a.hasRival$, '   f-t----f-');
      },
      [/^a: .*another room has the same name/, /^b: .*another room has the same name/],
    ),
  );
});

describe('absence', () => {
  it(
    'the others go on without the founder',
    story(({ member, shows }) => {
      member('a', '          C2!----');
      const b = member('b', '^--3---');
      const c = member('c', '^------');
      shows(b.answer$, '     ---5---');
      shows(c.state$, '      02-5---');
    }),
  );

  it(
    'a learner replaces a silent voter, which is removed later, and joins again',
    story(({ member, members, shows }) => {
      const a = member('a', 'C-----------------7--');
      const b = member('b', '^-!----------------^-');
      members('cdef', '      ^--------------------');
      shows(a.members$, '    p-----q-----------rs-', {
        p: 'ABCDEf',
        q: 'Ab?CDEF',
        r: 'ACDEF',
        s: 'ACDEFb',
      });
      shows(b.state$, '      0------------------7-');
    }),
  );

  it(
    'a member that was removed while it was cut off joins again',
    story(({ member, members, shows }) => {
      const a = member('a', 'C------------------------');
      const b = member('b', '^-x-----------------o---1');
      members('cd', '        ^------------------------');
      shows(a.members$, '    p-----q-----------r-s----', {
        p: 'ABCD',
        q: 'Ab?CD',
        r: 'ACD',
        s: 'ACDB',
      });
      shows(b.answer$, '     ------------------------1');
    }),
  );

  it(
    'any two of three members can go on, however long the third was away',
    story(({ member, shows }) => {
      member('a', '          C-------------------2!----');
      member('b', '          ^--------------------!^---');
      const c = member('c', '^!--------------------^--r');
      shows(c.answer$, '     -------------------------2');
    }),
  );

  it(
    'a member without a majority shows its stored state, and whom it waits for',
    story(({ member, shows }) => {
      const a = member('a', 'C2!-^A------');
      member('b', '          ^-!------^--');
      member('c', '          ^-!---------');
      shows(a.state$, '      02--2-------');
      shows(a.answer$, '     -2---n------', { n: 'NotApplied' });
      shows(a.phase$, '      r---w-----r-');
      shows(a.waitingFor$, ' n------p-n--', { n: '', p: 'B?C?' });
    }),
  );

  it(
    'a member shows the initial state if its first command is still open',
    story(({ member, shows }) => {
      const a = member('a', 'C-1!^');
      member('b', '          ^!---');
      shows(a.answer$, '     ---u-', { u: 'OutcomeUnknown' });
      shows(a.state$, '      0---0');
    }),
  );

  it(
    'a member that missed its own removal also shows whom the room waits for',
    story(({ member, members, shows }) => {
      member('a', '          C-------!^-----');
      member('b', '          ^-------!^-----');
      members('cd', '        ^-------!------');
      const e = member('e', '^!-------^-----');
      shows(e.waitingFor$, ' n------------p-', { n: '', p: 'C?D?' });
    }),
  );

  it(
    'a learner notices that the majority is gone',
    story(({ member, members, shows }) => {
      member('a', '          C-!----');
      members('bc', '        ^-!----');
      members('de', '        ^------');
      const f = member('f', '-^-----');
      shows(f.phase$, '      -r---w-');
      shows(f.waitingFor$, ' -n---p-', { n: '', p: 'A?B?C?' });
    }),
  );
});

describe('leave', () => {
  it(
    'hands over first, so that the room shrinks to one',
    story(({ member, shows }) => {
      const a = member('a', 'C1L---');
      const b = member('b', '^--2L-');
      const c = member('c', '^----3');
      shows(a.end$, '        --|---');
      shows(b.answer$, '     ---3d-');
      shows(c.answer$, '     -----6');
      shows(c.members$, '    p-q-C-', { p: 'ABC', q: 'BC' });
    }),
  );

  it(
    'lets all members leave, and return to their data',
    story(({ member, shows }) => {
      const a = member('a', 'C1L-^r');
      const b = member('b', '^-L-^-');
      const c = member('c', '^-L-^-');
      shows(a.answer$, '     -1d--1');
      shows(b.end$, '        --|---');
      shows(c.end$, '        --|---');
    }),
  );

  it(
    'does not leave the votes to a member that has just crashed',
    story(({ member, shows }) => {
      const a = member('a', 'C-------1');
      member('b', '          ^-!------');
      const c = member('c', '^-L------');
      shows(c.end$, '        ------|--');
      shows(a.answer$, '     --------1');
    }),
  );

  it(
    'rejects without a majority, and the member stays',
    story(({ member, shows }) => {
      const a = member('a', 'C-L---------------');
      member('b', '          ^!-----------^----');
      shows(a.answer$, '     ------------n-----', { n: 'NotApplied' });
      shows(a.members$, '    p----q-------p----', { p: 'AB', q: 'AB?' });
    }),
  );

  it(
    'rejects without a majority, although the program goes on dispatching',
    story(({ member, shows }) => {
      const a = member('a', 'C----1-----1------');
      member('b', '          ^!----------------');
      const left$ = timer(6000).pipe(
        switchMap(() => a.current().leave()),
        catchError((error: unknown) => of((error as Error).name)),
      );
      shows(a.answer$, '     ---------------n--', { n: 'NotLeader' });
      shows(left$, '         ----------------n-', { n: 'NotApplied' });
    }),
  );

  it(
    'ends a newcomer that no room has added, and may be called again',
    story(({ member, shows }) => {
      const a = member('a', '^LL');
      shows(a.answer$, '     -dd');
      shows(a.end$, '        -|-');
    }),
  );
});

describe('continueAlone', () => {
  it(
    'begins a new history, which lasts, and which an old member does not join by itself',
    story(
      ({ member, shows }) => {
        const a = member('a', 'C2-----A3!^------r');
        const b = member('b', '^-!--------^!w^---');
        shows(a.answer$, '     -2-----d5--------5');
        shows(b.state$, '      02---------2--5---');
        shows(b.hasRival$, '   f----------t--f---');
      },
      [/^a: .*another room/, /^b: .*another room/],
    ),
  );

  it(
    'keeps the two sides of a partition apart',
    story(
      ({ member, shows }) => {
        const a = member('a', 'C1x---A2o--r');
        const b = member('b', '^------5---r');
        member('c', '          ^-----------');
        shows(a.answer$, '     -1----d3---3');
        shows(b.answer$, '     -------6---6');
      },
      [/^a: .*another room/, /^b: .*another room/, /^c: .*another room/],
    ),
  );

  it(
    'is left to the online member with the newest data',
    story(({ member, shows }) => {
      const a = member('a', 'C1L--^---A--');
      const b = member('b', '^--4!^----Ar');
      member('c', '          ^---!-------');
      shows(a.answer$, '     -1d------n--', { n: 'NotApplied' });
      shows(b.answer$, '     ---5------d5');
    }, []),
  );

  it(
    'is refused in a room that works, and on an empty store',
    story(({ member, shows }) => {
      const a = member('a', 'CA');
      const b = member('b', '^A', { name: 'other' });
      shows(a.answer$, '     -n', { n: 'NotApplied' });
      shows(b.answer$, '     -n', { n: 'NotApplied' });
    }),
  );
});
