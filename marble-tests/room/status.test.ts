/** What the status says of the relay and of deploys. `group.ts` explains the letters. */
import { distinctUntilChanged, map } from 'rxjs';
import { it } from 'vitest';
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
