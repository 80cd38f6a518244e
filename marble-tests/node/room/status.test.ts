/** What the status says of the relay and of deploys. `group.ts` explains the letters. */
import { auditTime, combineLatest, distinctUntilChanged, filter, map, timer } from 'rxjs';
import { it } from 'vitest';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { story, sums } from './group.js';

it(
  'while the relay is down, no member may go on alone',
  story(({ member, members, shows }) => {
    const a = member('a', '      C1X-----A-o-----2');
    members('bc', '              ^-X-------o------');
    shows(a.isConnected$, '      t-f-------t------');
    shows(a.canContinueAlone$, ' f----------------');
    shows(a.answer$, '           -1------n-------3', { n: 'NotApplied' });
  }),
);

it(
  'when the relay is back, the others get three seconds to connect',
  story(({ member, shows }) => {
    const a = member('a', '      C1X-----o-------A');
    member('b', '                ^-!--------------');
    shows(a.isConnected$, '      t-f-----t--------');
    shows(a.canContinueAlone$, ' f----------t----f');
    shows(a.answer$, '           -1--------------d');
  }),
);

it(
  'the offer stays while a lone page renews its connection',
  story(({ member, shows }) => {
    const a = member('a', '      C1-------------------------');
    member('b', '                ^-!------------------------');
    const offer$ = a
      .part(({ status$ }) => status$)
      .pipe(
        map(({ canContinueAlone }) => (canContinueAlone ? 't' : 'f')),
        distinctUntilChanged(),
      );
    shows(offer$, '              f-----t--------------------');
  }),
);

it(
  'an old page should reload while a newer one is online',
  story(({ member, shows }) => {
    const second = { version: 2, previous: sums };
    const a = member('a', '  C---!^--', {}, second);
    const b = member('b', '  --^-----', second);
    shows(a.shouldReload$, ' f-t--f--');
    shows(b.shouldReload$, ' --f-----');
  }),
);

it(
  'a member is ready while it has a leader, also as a guest',
  story(({ member, shows }) => {
    const a = member('a', '--C-!-------^--');
    const b = member('b', '^--------------', { mayVote: false });
    shows(a.isReady$, '    --t------------');
    shows(b.isReady$, '    f-t--f------t--');
  }),
);

it(
  'a learner that is about to vote is not ready, but a sixth member is',
  story(({ member, members, shows }) => {
    member('a', '          C-----');
    const slow = () =>
      memoryStore(new MemoryDisk<Uint8Array, Uint8Array>(), { writeMs: () => 400 });
    const b = member('b', '^-----', { store: slow });
    members('cde', '       ---^--');
    const f = member('f', '-----^');
    const isEarly$ = b
      .part(({ status$, members$ }) => combineLatest([status$, members$]))
      .pipe(
        auditTime(0),
        filter(([{ isReady }, [, own]]) => isReady && own?.isVoter !== true),
      );
    shows(isEarly$, '      ------');
    shows(b.isReady$, '    ft----');
    shows(f.isReady$, '    -----t');
  }),
);

it(
  'a member whose store hangs is not ready',
  story(({ member, shows }) => {
    const disk = new MemoryDisk<Uint8Array, Uint8Array>();
    member('a', '          C-1-------------------');
    member('b', '          ^---------------------');
    const c = member('c', '^---------------------', { store: () => memoryStore(disk) });
    timer(1500).subscribe(() => disk.hold());
    timer(19_500).subscribe(() => disk.release());
    shows(c.isReady$, '    t---------f--------t--');
  }),
);
