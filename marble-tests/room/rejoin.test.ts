/** Changing sides. A frame is a second: `group.ts` explains the letters. */
import { distinctUntilChanged, map, timer } from 'rxjs';
import { describe, it } from 'vitest';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import { story } from './group.js';

const rivals = (letters: string) => Array.from(letters, (each) => new RegExp(`^${each}: .*rejoin`));
const withoutErase = () => ({
  ...memoryStore<Uint8Array, Uint8Array>(),
  erase: undefined as never,
});

describe('rejoin', () => {
  it(
    'brings two voters together again, on the same streams, and lasts',
    story(({ member, shows }) => {
      const a = member('a', 'C1x---A2o------r');
      const b = member('b', '^-----A5-J-4!^--');
      shows(b.answer$, '     ------d6-d-7----');
      shows(b.state$, '      01-----6-3-7-7--');
      shows(b.hasRival$, '   f-------tf------');
      shows(a.answer$, '     -1----d3-------7');
      shows(a.members$, '    p----qA--p------', { p: 'AB', q: 'AB?' });
    }, rivals('ab')),
  );

  it(
    'takes a new id, because the old one may still have a vote there',
    story(({ member, shows }) => {
      const a = member('a', 'C1x---Ao-J---');
      const b = member('b', '^------------');
      member('c', '          ^------------');
      const id$ = timer(500, 1000).pipe(
        map(() => a.current().id),
        distinctUntilChanged(),
        map((_, count) => count),
      );
      shows(id$, '           0--------1---');
      shows(b.members$, '    p----q---s---', { p: 'ABC', q: 'A?BC', s: 'BCA' });
    }, rivals('abc')),
  );

  it(
    'lets only one give up its data, if both call it at once',
    story(({ member, shows }) => {
      const a = member('a', 'C1xJo-----------r');
      const b = member('b', 'C2xJo-----------r');
      shows(a.answer$, '     -1-----------n--1', { n: 'NotApplied' });
      shows(b.answer$, '     -2-----------d--1');
    }, rivals('ab')),
  );

  it(
    'is refused without a rival, and the member goes on meanwhile',
    story(({ member, shows }) => {
      const a = member('a', 'C1J-2--------r');
      shows(a.answer$, '     -1--3-------n3', { n: 'NotApplied' });
    }),
  );

  it(
    'does not give up the only room that has a leader',
    story(({ member, shows }) => {
      const a = member('a', 'C1x---A2oJ----------r');
      member('b', '          ^--------------------');
      shows(a.answer$, '     -1----d3-----------n3', { n: 'NotApplied' });
    }, rivals('ab')),
  );

  it(
    'lets a guest follow its host, still without a vote',
    story(({ member, shows }) => {
      const a = member('a', 'C1-----A2---');
      member('b', '          ^-!---------');
      const c = member('c', '^--------J-r', { mayVote: false });
      shows(c.answer$, '     ---------d-3');
      shows(a.members$, '    p-----qA-s--', { p: 'ABc', q: 'AB?c', s: 'Ac' });
    }, rivals('ac')),
  );

  it(
    "is refused on a store that can't be erased",
    story(({ member, shows }) => {
      member('a', '          C1--');
      const b = member('b', 'C2Jr', { store: withoutErase });
      shows(b.answer$, '     -2n2', { n: 'NotApplied' });
    }, rivals('ab')),
  );
});

describe('a member that has left', () => {
  it(
    'returns as a newcomer after the host went on alone, and is offered nothing',
    story(({ member, shows }) => {
      member('a', '                C--------A2-------');
      const b = member('b', '      ^4L--------^-----r');
      member('c', '                ---^!-------------');
      shows(b.state$, '            04---------4--6---');
      shows(b.phase$, '            r-j-----------r---');
      shows(b.canContinueAlone$, ' f-----------------');
      shows(b.answer$, '           -4d--------------6');
    }),
  );

  it(
    'returns to its own history if that is online, and then counts as a member again',
    story(({ member, shows }) => {
      member('a', '          C1-------!-----------');
      const b = member('b', '^-L-^-----!^---------');
      member('c', '          ---C7----------------');
      shows(b.state$, '      01--1------1---------');
      shows(b.hasRival$, '   f---t----------------');
    }, rivals('abbc')),
  );

  it(
    'keeps its data if it was the last one',
    story(({ member, shows }) => {
      const a = member('a', 'C1-2L-------^-----r');
      member('b', '          ^-L--^----A--------');
      shows(a.answer$, '     -1-3d-------------3');
    }, rivals('ab')),
  );
});
