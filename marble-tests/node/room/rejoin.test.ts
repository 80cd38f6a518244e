/** Changing sides. A frame is a second: `group.ts` explains the letters. */
import { distinctUntilChanged, map, startWith, Subject, switchMap, timer } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { hardStateOf, identify } from '../../../adapters/node/room/identity.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { story, sums } from './group.js';

const rivals = (letters: string) => Array.from(letters, (each) => new RegExp(`^${each}: .*rejoin`));
const newDisk = () => new MemoryDisk<Uint8Array, Uint8Array>();
const withoutErase = (disk = newDisk()) => ({
  ...memoryStore(disk),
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
      const b = member('b', 'F2xJo-----------r');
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
    'sends a dispatch$ of before to the new room',
    story(({ member, shows }) => {
      member('a', '          C1--');
      const b = member('b', 'F-J-');
      const later$ = timer(1000).pipe(
        map(() => b.current().dispatch$(5)),
        switchMap((add$) => timer(2000).pipe(switchMap(() => add$))),
      );
      shows(later$, '        ---6');
    }, rivals('ab')),
  );

  it(
    'asks again in an idle room, if the first request is lost',
    story(({ member, shows }) => {
      member('a', '          -F1---------');
      const b = member('b', 'C-------xJo-');
      member('c', '          ^-----------', { mayVote: false });
      shows(b.answer$, '     ----------d-');
    }, rivals('abbc')),
  );

  it(
    'is no rival for the other side from then on',
    story(({ member, shows }) => {
      const a = member('a', 'C---');
      member('b', '          F-J-');
      shows(a.hasRival$, '   t-f-');
    }, rivals('ab')),
  );

  it(
    'founds nothing at a reload, and says so if the other side goes meanwhile',
    story(({ member, shows }) => {
      const a = member('a', 'C1---------------^-');
      const b = member('b', 'F2J----------!C----');
      // The first frame for the newcomer is the last one of that leader.
      let id: string | undefined;
      b.part(({ status$ }) => status$).subscribe(() => {
        id ??= b.current().id;
        if (id !== b.current().id && a.disk().recovered.generation === 1) a.close();
      });
      shows(b.answer$, '     -2----------u------', { u: 'OutcomeUnknown' });
      shows(b.phase$, '      r-j--------------r-');
      shows(b.state$, '      02---------------1-');
    }, rivals('ab')),
  );

  it.each([
    ['a newer reducer', { version: 2, previous: sums }, 't'],
    ['another initial state', { initialState: 7 }, 'f'],
  ])('keeps the data if the rival has %s', (_, options, shouldReload) =>
    story(({ member, shows }) => {
      member('a', '          C-------------', options);
      const b = member('b', 'F2J----------r');
      shows(b.answer$, '     -2----------n2', { n: 'NotApplied' });
      shows(b.shouldReload$, shouldReload);
    }, rivals('ab'))(),
  );

  it(
    "is refused on a store that can't be erased",
    story(({ member, shows }) => {
      member('a', '          C1--');
      const b = member('b', 'F2Jr', { store: () => withoutErase() });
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
    'keeps its data beside a room that was only founded with the same name',
    story(({ member, shows }) => {
      member('a', '          C1-!wC------');
      const b = member('b', '^-L---^-----');
      shows(b.state$, '      01----1-----');
      shows(b.hasRival$, '   f-----t-----');
    }, rivals('b')),
  );

  it(
    'returns to its own history if that is online, and then counts as a member again',
    story(({ member, shows }) => {
      member('a', '          C1---------!---------');
      const b = member('b', '^-L-------^-!^-------');
      member('c', '          ^--x----Ao-----------');
      member('d', '          ^----------!---------');
      shows(b.state$, '      01--------1--1-------');
      shows(b.hasRival$, '   f---------t----------');
    }, rivals('abbcd')),
  );

  it(
    'waits for a slow leader of its own history, although a rival is faster',
    story(({ member, shows }) => {
      let writeMs = 0;
      timer(10_000).subscribe(() => (writeMs = 1700));
      const store = () => memoryStore(newDisk(), { writeMs: () => writeMs });
      member('a', '          C1-----------------', { store });
      member('d', '          ^----------2-------');
      const b = member('b', '^-L--------^-------');
      member('c', '          ^--x----Ao7--------');
      shows(b.state$, '      01---------1--3----');
    }, rivals('abcd')),
  );

  it(
    'can leave again before it has changed sides',
    story(({ member, shows }) => {
      member('a', '          C1------A--');
      const b = member('b', '^-L------^L');
      member('c', '          ^--!-------');
      shows(b.answer$, '     --d-------d');
    }),
  );

  it(
    "shows the rival if its store can't be erased",
    story(({ member, shows }) => {
      const disk = newDisk();
      member('a', '          C1------A------');
      const b = member('b', '^-L------^-----', { store: () => withoutErase(disk) });
      member('c', '          ^--!-----------');
      shows(b.hasRival$, '   f--------t-----');
      shows(b.end$, '        --|------------');
    }, rivals('ab')),
  );

  it('has saved that as its last write', () => {
    const disk = newDisk();
    disk.erase(hardStateOf('sums', { id: 'b', history: 'h' }));
    const { store, saveLeft$ } = identify(memoryStore(disk), 'sums');
    const write = { type: 'persist', hardState: null, entries: null, snapshot: null } as const;
    const later$ = new Subject<typeof write & { sequence: number }>();
    const answered: number[] = [];
    store
      .storage(later$.pipe(startWith({ ...write, sequence: 1 })))
      .subscribe(({ sequence }) => answered.push(sequence));
    saveLeft$.subscribe(() => answered.push(0));
    later$.next({ ...write, sequence: 2, hardState: { currentTerm: 9, votedFor: null } as never });
    expect(answered).toEqual([1, 0]);
    expect(disk.recovered).toMatchObject({
      currentTerm: 1,
      votedFor: expect.stringMatching(/ b h {2}L$/) as string,
    });
  });

  it(
    'keeps its data if it was the last to leave',
    story(({ member, shows }) => {
      const a = member('a', 'C1-2L-------^-----r');
      member('b', '          ^-L--^----A--------');
      shows(a.answer$, '     -1-3d-------------3');
      const isMarked$ = timer(5000).pipe(map(() => +/L$/.test(a.disk().recovered.votedFor ?? '')));
      shows(isMarked$, '     -----0-------------');
    }, rivals('ab')),
  );
});
