/** `create` on an empty store. A frame is a second: `group.ts` explains the letters. */
import { delay, Subject, switchMap, take } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { subjectChannel } from '../../../adapters/network/channel/channel-network.js';
import type { RoomStatus } from '../../../adapters/node/room/room.js';
import { room } from '../../../adapters/node/room/room.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import { pass } from '../../stepped-time.js';
import { story, sums } from './group.js';

it(
  'a second device joins the room, and never shows the initial state',
  story(({ member, shows }) => {
    const a = member('a', 'C1----');
    const b = member('b', '--C2--');
    const first$ = b.state$.pipe(take(1));
    shows(first$, '        --1---');
    shows(b.answer$, '     ---3--');
    shows(a.hasRival$, '   f-----');
    shows(a.members$, '    A-p---', { p: 'AB' });
  }),
);

it(
  'a founder that has lost its store waits while a member of its room is online',
  story(({ member, shows }) => {
    const a = member('a', 'C1!wC-----------');
    const b = member('b', '^--------!------', { mayVote: false });
    shows(a.phase$, '      r---j-------r---');
    shows(b.hasRival$, '   f---------------');
  }),
);

it(
  'a page founds the room only when it has reached the relay',
  story(({ member, shows }) => {
    const a = member('a', 'XC---o---');
    shows(a.phase$, '      -j---r---');
  }),
);

it(
  'a page that waits for its invitation does not hold up the founder',
  story(({ member, shows }) => {
    const a = member('a', '^---');
    member('b', '          --C-');
    shows(a.phase$, '      j-r-');
  }),
);

describe('on a link that takes 100 ms', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it.each([0, 300, 1900, 5000])('two pages that create %i ms apart share a room', async (ms) => {
    const relay$ = new Subject<string>();
    const statuses: RoomStatus[][] = [[], []];
    for (const seen of statuses) {
      const link$ = Object.assign(relay$.pipe(delay(100)), {
        next: (text: string) => relay$.next(text),
      });
      const channels = subjectChannel(link$);
      const tab = room({ ...sums, channels, create: true, store: () => memoryStore() })
        .pipe(switchMap(({ status$ }) => status$))
        .subscribe((status) => seen.push(status));
      onTestFinished(() => tab.unsubscribe());
      await pass(ms);
    }
    await pass(10_000);
    expect(statuses.flat().filter(({ hasRival }) => hasRival)).toEqual([]);
    const last = statuses.map((seen) => seen.at(-1));
    expect(last).toMatchObject([{ isReady: true }, { isReady: true }]);
    expect(last.map((status) => status?.role).sort()).toEqual(['follower', 'leader']);
  });
});
