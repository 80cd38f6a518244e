/** The default clock, and the traffic of an idle room. `group.ts` explains the letters. */
import { asyncScheduler, filter, map, NEVER, startWith, take } from 'rxjs';
import { expect, it } from 'vitest';
import { subjectChannel } from '../../../adapters/network/channel/channel-network.js';
import { idleClock } from '../../../adapters/node/room/idle-clock.js';
import { story } from './group.js';
import { marbles } from '../../marbles.js';

const usual = { clock: undefined as never };

it(
  'an idle page of four gets about a kilobyte a second, and all stay online',
  story(({ member, shows, relay$, checks, end$ }) => {
    const script = '-'.repeat(69);
    const a = member('a', `C${script}`, usual);
    const others = ['b', 'c', 'd'].map((each) => member(each, `^${script}`, usual));
    let sent = 0;
    const counting = relay$.subscribe((text) => {
      if (asyncScheduler.now() >= 10_000) sent += String(text).length;
    });
    end$.subscribe(() => counting.unsubscribe());
    for (const { members$, phase$ } of [a, ...others]) {
      shows(members$, `p${script}`, { p: 'ABCD' });
      shows(phase$, `r${script}`);
    }
    // Each text reaches three of the four pages.
    checks.push(() => expect((sent * 0.75) / 60).toBeLessThan(1100));
  }),
);

it.each([
  ['within seconds', 12_500, 'r---------w--r'],
  ['after 20 seconds at most', 19_000, 'r---------w--------------------r'],
])('a reloaded page that misses the announcements gets them %s', (_, untilMs, expected) =>
  story(({ member, shows, relay$ }) => {
    const isLost = (text: unknown) =>
      asyncScheduler.now() < untilMs && atob(String(text).split(' ')[6] ?? '').includes('announce');
    const lossy$ = relay$.pipe(filter((text) => !isLost(text)));
    const channels = subjectChannel(
      Object.assign(lossy$, { next: (text: string) => relay$.next(text) }),
    );
    member('a', '          C----------', usual);
    const b = member('b', '^--------!^', { mayVote: false }, { mayVote: false, channels });
    shows(b.phase$, expected);
  })(),
);

it(
  'an idle leader without answers steps down after about two seconds',
  story(({ member, shows }) => {
    const a = member('a', 'C-------------', usual);
    member('b', '          ^---------!---', usual);
    shows(a.phase$, '      r-----------w-');
  }),
);

it(
  'a leader waits 800 ms only while the room is idle, and a follower as usual',
  marbles((m) => {
    const first = (role: 'leader' | 'follower', isIdle: () => boolean) =>
      NEVER.pipe(
        startWith({ type: 'setElectionTimeout', role } as const),
        idleClock(isIdle, asyncScheduler),
        take(1),
        map(({ type }) => type[0]),
      );
    m.expect(first('leader', () => false)).toBeObservable('200ms (t|)');
    m.expect(first('leader', () => true)).toBeObservable('800ms (t|)');
    m.expect(first('leader', () => asyncScheduler.now() < 300)).toBeObservable('400ms (t|)');
    m.expect(first('follower', () => true)).toBeObservable('1500ms (m|)');
  }),
);
