/** Members with `mayVote: false`. A frame is a second: `group.ts` explains the letters. */
import { it } from 'vitest';
import { story } from './group.js';

const guest = { mayVote: false };

it(
  'guests dispatch and read, and their closed tabs never stop the host',
  story(({ member, shows }) => {
    const a = member('a', 'C--1-1-1-1-1-1-1-1-1-1');
    const b = member('b', '^-2-r!----------------', guest);
    member('c', '          ^!--------------------', guest);
    shows(a.answer$, '     ---3-4-5-6-7-8-9-p-q-s', { p: '10', q: '11', s: '12' });
    shows(b.answer$, '     --2-3-----------------');
    shows(a.phase$, '      r---------------------');
    shows(a.members$, '    p----q---s-------t---A', { p: 'Abc', q: 'Abc?', s: 'Ab?c?', t: 'Ab?' });
  }),
);

it(
  'a guest does not replace a voter that has gone',
  story(({ member, members, shows }) => {
    const a = member('a', 'C-------');
    members('bc', '        ^-------');
    member('d', '          ^!------');
    member('e', '          ^-------', guest);
    shows(a.members$, '    p----q--', { p: 'ABCDe', q: 'ABCd?e' });
  }),
);

it(
  'one option serves all pages: the founder votes, also after a reload',
  story(({ member, shows }) => {
    const a = member('a', 'C1-!^-2', guest);
    const b = member('b', '^------', guest);
    shows(a.answer$, '     -1----3');
    shows(b.members$, '    p------', { p: 'Ab' });
  }),
);

it(
  'guests wait for the host, and none of them may go on alone',
  story(({ member, shows }) => {
    member('a', '                C1!------^--');
    const b = member('b', '      ^-------A--2', guest);
    shows(b.waitingFor$, '       n----p---n--', { n: '', p: 'A?' });
    shows(b.canContinueAlone$, ' f-----------');
    shows(b.answer$, '           --------n--3', { n: 'NotApplied' });
  }),
);

it(
  'a guest with newer data does not keep a voter from going on alone',
  story(
    ({ member, shows }) => {
      member('a', '          C1-2!------');
      const b = member('b', '^-!--^----A');
      member('c', '          ^---!------');
      const d = member('d', '^----------', guest);
      shows(d.state$, '      01-3-------');
      shows(b.answer$, '     ----------d');
    },
    [/^b: .*another room/, /^d: .*another room/],
  ),
);

it(
  'the host leaves at once, and so does a guest without the host',
  story(({ member, shows }) => {
    const a = member('a', 'C1L-----^r');
    const b = member('b', '^------L--', guest);
    shows(a.answer$, '     -1d------1');
    shows(b.end$, '        -------|--');
  }),
);

it(
  'a founder with that option may go on alone',
  story(({ member, shows }) => {
    const a = member('a', 'C1-----A2', guest);
    member('b', '          ^-!------');
    shows(a.answer$, '     -1-----d3');
  }),
);
